#pragma once
// Rows of one shard, decoded out of the state database.

#include "shard/state/row_codec.hpp"
#include "shard/state/row_reads.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::shard {

/// Keeps the last row of each kind.
struct last_row final : row_target {
  std::optional<session_row> session;
  std::optional<filter_row> filter;
  std::optional<retained_row> retained;
  std::optional<timer_row> timer;
  page_row page;
  message_row message;
  group_row group;

  void load_session(const std::string&, session_row&& x) override {
    session = std::move(x);
  }
  void load_filter(filter_name&&, const filter_row& x) override { filter = x; }
  void load_retained(retained_row&& x) override { retained = std::move(x); }
  void load_timer(timer_row&& x) override { timer = std::move(x); }
  void load_page(std::uint32_t, std::uint64_t, page_row&& x) override {
    page = std::move(x);
  }
  void load_message(std::uint64_t, message_row&& x) override {
    message = std::move(x);
  }
  void load_group(std::uint32_t, group_row&& x) override {
    group = std::move(x);
  }
};

/// Blocks on the disk. What it reads of outlives it.
class shard_reader {
public:
  using cursor = row_source::cursor;

  shard_reader(const row_source& from, std::uint16_t shard,
               const time_base& times)
    : from_(from),
      shard_(shard),
      times_(times) {}

  std::uint16_t shard() const noexcept { return shard_; }
  const row_source& source() const noexcept { return from_; }
  const time_base& times() const noexcept { return times_; }

  void decode(row_family family, std::string_view key, std::string_view value,
              row_target& into) const {
    load_row(family, key, value, shard_, times_, into);
  }
  /// Decodes one row. @returns whether it is there.
  bool get(row_family family, const std::string& key, row_target& into) const {
    const auto value = from_.get(family, key);
    if (value)
      decode(family, key, *value, into);
    return value.has_value();
  }
  /// Calls `f(key, value)` for rows whose keys begin with `prefix`, from `at`
  /// on, until it answers false.
  template <class F>
  void scan(row_family family, const std::string& prefix, const std::string& at,
            F&& f) const {
    const auto rows = from_.open(family, prefix);
    for (rows->seek(at); rows->valid(); rows->next())
      if (!f(rows->key(), rows->value()))
        return;
  }

private:
  const row_source& from_;
  std::uint16_t shard_;
  const time_base& times_;
};

/// What can be cleaned away, and what cannot and for whom.
clean_finds find_to_clean(const shard_reader& in, const clean_wants& what);

} // namespace troupe::shard
