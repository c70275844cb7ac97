#include "rules/connectors/read_cursor.hpp"

#include "protocol/hash.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::rules::connectors {
namespace {

constexpr std::int64_t first_search_records = 64;
constexpr std::int64_t search_growth = 8;

} // namespace

std::uint32_t hash_of_record(std::string_view value, std::int64_t written_ms) {
  const auto hash =
    protocol::hash64(value, static_cast<std::uint64_t>(written_ms));
  return static_cast<std::uint32_t>(hash >> 32U) | 1U;
}

void read_cursor::check() {
  log_start_ = 0;
  if (at_.is_locating)
    return begin_search(at_.next, first_search_records);
  if (at_.last.offset < 0)
    return follow();
  phase_ = phase::checking;
  seek_ = at_.last.offset;
}

void read_cursor::follow() {
  phase_ = phase::following;
  seek_ = at_.next;
}

bool read_cursor::on_record(const record_mark& record) {
  assert(!seek_);
  switch (phase_) {
  case phase::checking:
    compare(record);
    return false;
  case phase::searching:
    examine(record);
    return false;
  case phase::confirming:
    // The offset has been that of a transaction's marker or aborted record.
    if (record.offset > at_.last.offset && record.offset < at_.next)
      move_back(record.offset);
    phase_ = phase::following;
    break;
  case phase::following:
    break;
  }
  if (record.offset < at_.next)
    return false;
  if (at_.last.epoch >= 0 && record.epoch != at_.last.epoch
      && std::exchange(checked_epoch_, record.epoch) != record.epoch) {
    check(); // A new leader may have begun before this position.
    return false;
  }
  set_last(record);
  at_.next = record.offset + 1;
  return true;
}

void read_cursor::on_end(std::int64_t end) {
  assert(!seek_);
  if (phase_ == phase::searching) {
    end_search(end);
  } else if (phase_ == phase::checking) {
    miss_last_record(end);
  } else if (end < at_.next) {
    begin_search(at_.next, at_.next - end + first_search_records);
  } else {
    phase_ = phase::following;
    at_.next = end;
  }
}

bool read_cursor::on_refusal(offset_range range) {
  log_start_ = range.first;
  if (at_.next < range.first) {
    if (at_.next >= 0)
      gap_ = "retention has deleted " + std::to_string(range.first - at_.next)
             + " records before they were read, the offsets "
             + std::to_string(at_.next) + " to "
             + std::to_string(range.first - 1);
    at_ = {range.first, {.written_ms = at_.last.written_ms}};
    follow();
    return true;
  }
  if (phase_ == phase::searching && search_.from >= range.first
      && search_.top <= range.end)
    return false;
  begin_search(std::min(at_.next, range.end), first_search_records);
  return true;
}

void read_cursor::compare(const record_mark& record) {
  if (record.offset != at_.last.offset
      || (at_.last.hash != 0 && record.hash != at_.last.hash)
      || (at_.last.epoch >= 0 && record.epoch > at_.last.epoch))
    return miss_last_record(at_.next);
  set_last(record);
  phase_ = phase::confirming;
}

void read_cursor::miss_last_record(std::int64_t end) {
  if (at_.last.hash != 0 || end < at_.next)
    return begin_search(at_.next, first_search_records);
  at_.last.offset = -1; // It has never been seen, and may be a marker.
  follow();
}

void read_cursor::begin_search(std::int64_t top, std::int64_t count) {
  phase_ = phase::searching;
  search_ = {std::max(log_start_, top - count), top};
  seek_ = search_.from;
}

void read_cursor::examine(const record_mark& record) {
  if (record.offset >= search_.top)
    return end_search(search_.top);
  const auto& last = at_.last;
  if (record.offset == last.offset && last.hash != 0)
    search_.has_replaced_record = record.hash != last.hash;
  if ((last.epoch >= 0 && record.epoch > last.epoch)
      || record.written_ms > last.written_ms) {
    search_.first_new = search_.first_new.value_or(record.offset);
    return;
  }
  search_.last_old = record;
  search_.first_new.reset(); // Its producer's clock was ahead.
}

void read_cursor::end_search(std::int64_t end) {
  if (search_.last_old.offset < 0 && search_.from > log_start_)
    return begin_search(search_.top,
                        search_growth * (search_.top - search_.from));
  const auto cut = search_.first_new.value_or(std::min(end, search_.top));
  if (std::exchange(at_.is_locating, false))
    at_.next = cut;
  else if (cut < at_.next || search_.has_replaced_record)
    move_back(cut);
  set_last(search_.last_old);
  follow();
}

void read_cursor::move_back(std::int64_t cut) {
  assert(cut <= at_.next);
  gap_ = "the server has lost records that it had delivered. The source was at "
         "the offset "
         + std::to_string(at_.next) + ", and continues at "
         + std::to_string(cut)
         + ", where the records that it has not seen begin";
  if (at_.last.epoch < 0 || cut == at_.next)
    gap_ += " according to their timestamps";
  at_.next = cut;
}

void read_cursor::set_last(record_mark record) {
  record.written_ms = std::max(record.written_ms, at_.last.written_ms);
  at_.last = record;
}

std::optional<std::int64_t> read_cursor::committable() const {
  return at_.next < 0 || at_.is_locating ? std::nullopt
                                         : std::optional{at_.next};
}

std::uint64_t read_cursor::behind(offset_range range) const {
  const auto next = std::max<std::int64_t>({0, range.first, at_.next});
  return range.end > next ? static_cast<std::uint64_t>(range.end - next) : 0;
}

} // namespace troupe::rules::connectors
