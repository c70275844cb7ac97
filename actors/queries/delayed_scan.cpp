#include "actors/queries/delayed_scan.hpp"

#include "storage/keys.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// The first key of a delayed message that can follow a timer of any kind.
shard::timer_key delayed_key_after(const shard::timer_key& key) {
  if (key.kind == shard::timer_kind::delayed)
    return shard::delayed_key(key.due, storage::get<std::uint64_t>(key.of) + 1);
  return shard::delayed_key(key.due + std::chrono::milliseconds{1}, 0);
}

protocol::message_ptr without_payload(const protocol::message& message) {
  auto parts = message.parts();
  parts.payload = {};
  return protocol::message::make(parts);
}

} // namespace

delayed_scan::delayed_scan(const shard::shard_state_machine& state,
                           delayed_query query, const shard::time_base& times)
  : query_(std::move(query)),
    times_(times),
    total_(state.delayed_count()) {
  query_.limit = std::clamp<std::size_t>(query_.limit, 1, page_limits::rows);
  if (total_ == 0)
    return;
  for (auto& row : state.timers().delayed_from(first_key(), query_.limit))
    rows_.insert(std::move(row));
  removed_ = state.timers().removed_delayed();
  if (rows_.size() == query_.limit && rows_.size() < total_)
    end_ = delayed_key_after(rows_.rbegin()->first);
}

shard::timer_key delayed_scan::first_key() const {
  return shard::delayed_key(due_time(query_.first, times_),
                            query_.first.number);
}

delayed_position delayed_scan::position_of(const shard::timer_key& key) const {
  return {times_.to_stored(key.due), storage::get<std::uint64_t>(key.of),
          key.due - times_.rounded(key.due)};
}

void delayed_scan::add_stored(const shard::shard_reader& disk) {
  std::size_t examined = 0;
  std::size_t found = 0;
  std::size_t bytes = 0;
  disk.scan(
    shard::row_family::timer, storage::key_of(disk.shard()),
    shard::timer_row_key(disk.shard(), first_key(), times_),
    [&](std::string_view key, std::string_view value) {
      shard::last_row row;
      disk.decode(shard::row_family::timer, key, value, row);
      const auto& at = row.timer->first;
      const auto& message = row.timer->second;
      if (at.due == shard::never || (end_ && !(at < *end_)))
        return false;
      if (message
          && !std::binary_search(removed_.begin(), removed_.end(), at)) {
        rows_.emplace(at, message);
        bytes += message->memory();
        ++found;
      }
      if (!needs_disk()) // only timers of other kinds follow
        return false;
      if (++examined < page_limits::examined_rows && found < query_.limit
          && bytes < page_limits::bytes)
        return true;
      end_ = delayed_key_after(at);
      return false;
    });
}

delayed_page delayed_scan::finish(const shard::shard_reader* disk) {
  if (disk != nullptr)
    add_stored(*disk);
  delayed_page page{.total = total_};
  std::size_t bytes = 0;
  for (const auto& [key, message] : rows_) {
    if (end_ && !(key < *end_))
      break;
    if (page.rows.size() == query_.limit || bytes >= page_limits::bytes) {
      end_ = key;
      break;
    }
    if (!query_.topic.empty() && message->topic() != query_.topic)
      continue;
    page.rows.push_back({position_of(key), query_.with_payloads
                                             ? message
                                             : without_payload(*message)});
    bytes += page.rows.back().message->memory();
  }
  if (end_)
    page.next = position_of(*end_);
  return page;
}

} // namespace troupe::actors
