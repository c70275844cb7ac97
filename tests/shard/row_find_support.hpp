#pragma once
// Rows of a shard that is asked for some of them.

#include "shard/state/row_codec.hpp"
#include "tests/shard/memory_rows.hpp"
#include "tests/shard/record_source.hpp"

#include <string>
#include <utility>

namespace troupe::test {

/// The shard that is asked.
inline constexpr std::uint16_t found_shard = 3;

/// Rows of a shard, and the same ones of the shards before and behind it.
struct found_disk {
  memory_rows rows;

  template <class F>
  void write(F&& f) {
    for (const std::uint16_t of :
         {found_shard - 1, +found_shard, found_shard + 1}) {
      shard::row_collector out{of, record_times};
      f(out);
      rows.write(out.take());
    }
  }
  void hold(const std::string& client_id, std::uint32_t filter,
            std::uint64_t start) {
    const shard::holder_row x{start, {}, filter};
    write([&](auto& out) { out.holder(client_id, filter, &x); });
  }
  void hold_up_to(const std::string& client_id, std::uint64_t cursor) {
    write([&](auto& out) { out.holder_cursor(client_id, &cursor); });
  }
  void page(std::uint32_t filter, const shard::page_row& x) {
    write([&](auto& out) { out.page(filter, x.entries.back().sequence, &x); });
  }

  shard::row_finds rows_of(const shard::row_wants& what) const {
    return get<shard::row_finds>(what);
  }
  shard::backlog_finds backlog(const shard::backlog_wants& what) const {
    return get<shard::backlog_finds>(what);
  }
  shard::retained_finds::page
  retained(const shard::retained_search& what) const {
    return get<shard::retained_finds>(shard::retained_wants{{what}})
      .pages.at(0);
  }
  shard::clean_finds clean(const shard::clean_wants& what) const {
    return get<shard::clean_finds>(what);
  }

private:
  template <class T>
  T get(const shard::disk_wants& what) const {
    return std::get<T>(shard::find(rows, found_shard, record_times, what));
  }
};

inline protocol::message_ptr message_of(const std::string& topic,
                                        std::uint64_t sequence = 0) {
  protocol::message_options made;
  made.topic = topic;
  made.publisher = sequence;
  made.received_at = record_times.rounded(record_start);
  return protocol::message::make(made);
}

} // namespace troupe::test
