#include "actors/clients/session/retained_reader.hpp"

#include "protocol/topic.hpp"
#include "shard/passed_cursors.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// A session's scans share this many parts, because it may have tens of
/// thousands of filters. Each scan gets at least one.
constexpr std::size_t parts_max = 256;
/// A live message is compared with this many scans, and waits for no others.
constexpr std::size_t compared_scans_max = 256;

} // namespace

std::vector<std::uint64_t>
retained_reader::scan::seen_in(std::uint16_t number) const {
  std::vector<std::uint64_t> found;
  for (const auto& x : seen)
    if (x.shard == number)
      found.push_back(x.sequence);
  std::sort(found.begin(), found.end());
  return found;
}

retained_reader::part*
retained_reader::scan::part_in(std::uint16_t number) noexcept {
  const auto found = std::ranges::find(parts, number, &part::shard);
  return found == parts.end() ? nullptr : &*found;
}

bool retained_reader::scan::has_to_read(std::uint16_t number) const noexcept {
  return number >= later
         || std::ranges::binary_search(parts, number, {}, &part::shard);
}

retained_reader::scan& retained_reader::add(std::uint32_t token,
                                            std::string_view filter,
                                            packed_options options,
                                            std::uint32_t identifier) {
  if (resumed_)
    if (const auto former = resumed_->tokens.find(filter);
        former != resumed_->tokens.end())
      scans_.erase(former->second);
  auto& added = scans_[token];
  added.token = token;
  added.filter = filter;
  added.options = options;
  added.identifier = identifier;
  return added;
}

void retained_reader::open_parts(shard_counts counts, scan& current) const {
  const auto most = std::max<std::size_t>(parts_max / scans_.size(), 1);
  for (; current.later < counts.size() && current.parts.size() < most;
       ++current.later)
    if (counts[current.later].load() > 0)
      current.parts.push_back({current.later, {}});
  current.has_asked = false;
}

retained_reader::scan* retained_reader::begin(
  std::uint32_t token, shard_counts counts, const protocol::topic_keys& keys,
  std::string_view filter, packed_options options, std::uint32_t identifier) {
  const auto only = shard::only_shard_of(filter, counts.size(), keys);
  if (only && counts[*only].load() <= 0)
    return nullptr;
  auto& added = add(token, filter, options, identifier);
  added.in_order = true;
  if (!only) {
    added.later = 0;
    open_parts(counts, added);
  } else {
    added.parts.push_back({*only, {}});
  }
  if (!added.parts.empty())
    return &added;
  scans_.erase(token);
  return nullptr;
}

retained_reader::scan* retained_reader::begin_topic(std::uint32_t token,
                                                    std::uint16_t shard,
                                                    std::string_view topic,
                                                    packed_options options,
                                                    std::uint32_t identifier) {
  if (std::any_of(scans_.begin(), scans_.end(), [&](const auto& x) {
        return x.second.filter == topic && x.second.identifier == identifier;
      }))
    return nullptr;
  auto& added = add(token, topic, options, identifier);
  added.parts.push_back({shard, {}});
  return &added;
}

void retained_reader::resume_passed(std::uint32_t token,
                                    const shard::retained_cursor& from) {
  if (from.parts.empty() || scans_.empty())
    return;
  if (!passed_)
    passed_ = std::make_unique<passed_topics>();
  const auto& words = from.parts.front().after;
  if (shard::is_passed(from, shard::earlier_passed))
    passed_->decode_earlier(words, from.identifier != 0, token);
  else
    passed_->decode_latest(words, token);
}

void retained_reader::resume(std::uint32_t token, shard_counts counts,
                             const shard::retained_cursor& from) {
  if (shard::is_passed(from, shard::earlier_passed)
      || shard::is_passed(from, shard::latest_passed))
    return resume_passed(token, from);
  auto& added = add(token, from.filter, from.options, from.identifier);
  added.parts = from.parts;
  added.later = from.later;
  added.in_order = added.parked = added.is_resumed = true;
  if (added.parts.empty())
    open_parts(counts, added);
  if (added.parts.empty())
    scans_.erase(token);
  if (!resumed_)
    resumed_ = std::make_unique<resumption>();
  resumed_->tokens[from.filter] = token;
}

std::vector<shard::retained_cursor> retained_reader::cursors() const {
  std::vector<shard::retained_cursor> all;
  for (const auto& entry : scans_)
    if (entry.second.is_owed())
      all.push_back(static_cast<const shard::retained_cursor&>(entry.second));
  return all;
}

std::uint64_t
retained_reader::append_passed(std::vector<shard::retained_cursor>& cursors,
                               std::uint64_t stored) const {
  if (!passed_ || cursors.empty())
    return 0;
  const auto digest = passed_->earlier_digest();
  if (digest != 0) {
    cursors.push_back({std::string{shard::earlier_passed},
                       0,
                       passed_->is_filter() ? 1U : 0U,
                       {}});
    if (digest != stored)
      cursors.back().parts.push_back({0, passed_->encode_earlier()});
  }
  cursors.push_back(
    {std::string{shard::latest_passed}, 0, 0, {{0, passed_->encode_latest()}}});
  return digest;
}

retained_reader::scan* retained_reader::find(std::uint32_t token) noexcept {
  const auto found = scans_.find(token);
  return found == scans_.end() ? nullptr : &found->second;
}

bool retained_reader::finish_page(shard_counts counts, scan& current,
                                  std::uint16_t shard, bool is_last) {
  current.parked = --current.awaited == 0;
  if (!is_last)
    return true;
  const auto is_there = [shard](const auto& x) { return x.shard == shard; };
  std::erase_if(current.parts, is_there);
  std::erase_if(current.seen, is_there);
  if (current.parts.empty())
    open_parts(counts, current);
  if (!current.parts.empty())
    return true;
  scans_.erase(scans_.find(current.token));
  return false;
}

void retained_reader::cancel(std::string_view filter) {
  std::erase_if(scans_,
                [&](const auto& x) { return x.second.filter == filter; });
}

void retained_reader::spread(shard::retained_cursor& reading,
                             const shard_map& to) {
  const auto only = shard::only_shard_of(reading.filter, to.count, to.keys);
  if (reading.parts.size() != 1 || reading.parts.front().shard != 0
      || (!only && reading.later != 1
          && reading.later != protocol::shard_position::none))
    return; // It follows the new map already.
  const auto after = std::move(reading.parts.front().after);
  reading.parts.clear();
  shard::for_each_shard_of(reading.filter, to.count, to.keys,
                           [&](std::uint16_t number) {
                             reading.parts.push_back({number, after});
                           });
  reading.later = static_cast<std::uint16_t>(to.count);
}

void retained_reader::switch_shards(const shard_map& to) {
  for (auto& entry : scans_) {
    auto& x = entry.second;
    spread(x, to);
    x.skips_page = std::exchange(x.awaited, 0) != 0;
    x.has_asked = false;
    for (const auto& live : std::exchange(x.seen, {}))
      for (const auto& one : x.parts)
        x.seen.push_back({one.shard, live.sequence});
  }
}

bool retained_reader::must_wait(shard_counts counts,
                                const protocol::topic_keys& keys,
                                const protocol::outbound& x) const {
  return x.group == nullptr
         && (!held().empty() || awaits_scan(counts, keys, x));
}

bool retained_reader::awaits_scan(shard_counts counts,
                                  const protocol::topic_keys& keys,
                                  const protocol::outbound& x) const {
  const auto topic = x.message->topic();
  const auto number = shard::shard_of_topic(topic, counts.size(), keys);
  return counts[number].load() != 0 && has_scan_for(number, topic, true);
}

bool retained_reader::has_scan_for(std::uint16_t shard, std::string_view topic,
                                   bool only_in_order) const {
  auto left = compared_scans_max;
  for (const auto& entry : scans_) {
    if (left-- == 0)
      return false;
    const auto& x = entry.second;
    if ((x.in_order || !only_in_order) && x.has_to_read(shard)
        && protocol::matches(x.filter, topic))
      return true;
  }
  return false;
}

void retained_reader::note_passing(shard_counts counts,
                                   const protocol::topic_keys& keys,
                                   protocol::outbound& x) {
  const auto topic = x.message->topic();
  const bool is_row = x.retain && !x.position;
  if (is_row || x.group != nullptr
      || (scans_.size() <= compared_scans_max
          && !has_scan_for(shard::shard_of_topic(topic, counts.size(), keys),
                           topic, false)))
    return;
  if (!passed_)
    passed_ = std::make_unique<passed_topics>();
  passed_->add(topic,
               {x.position ? x.position.sequence : passed_topics::unlogged,
                scans_.rbegin()->first});
  x.has_passed_scan = true;
}

void retained_reader::forget_passed(
  protocol::client_session& delivery) noexcept {
  if (!passed_ || !scans_.empty())
    return;
  passed_.reset();
  // The loss of these must not undo what passes a later scan.
  delivery.for_each_queued([](auto& x) { x.has_passed_scan = false; });
}

bool retained_reader::hold(protocol::outbound&& x) {
  constexpr std::size_t held_max = 1'000;
  constexpr std::size_t held_bytes_max = 1'048'576;
  held_bytes_ += x.message->memory();
  held_.push_back(std::move(x));
  return held().size() < held_max && held_bytes_ < held_bytes_max;
}

bool retained_reader::hold_restored(shard_counts counts,
                                    const protocol::topic_keys& keys,
                                    protocol::outbound& x) {
  if (!resumed_)
    return false;
  if (!x.retain && x.message->retain())
    resumed_->live_copies.emplace(x.message->topic(), x.message);
  // No scan finds an older message than one that goes out with RETAIN.
  if ((x.retain && held().empty()) || !must_wait(counts, keys, x))
    return false;
  hold(std::move(x));
  return true;
}

bool retained_reader::is_restored(const scan& reading,
                                  const protocol::message& row) const {
  if (!reading.is_resumed)
    return false;
  const auto copies = resumed_->live_copies.equal_range(row.topic());
  return std::any_of(copies.first, copies.second, [&](const auto& x) {
    return std::ranges::equal(x.second->payload(), row.payload());
  });
}

void retained_reader::let_messages_pass() noexcept {
  for (auto& entry : scans_)
    entry.second.in_order = false;
}

const protocol::message*
retained_reader::hold_behind_older(protocol::shard_position position,
                                   protocol::outbound& retained,
                                   bool was_split) {
  const auto topic = retained.message->topic();
  const auto is_older = [&](const protocol::outbound& x) {
    return x.position
           && (x.position.shard == position.shard
               || (was_split && x.position.shard == 0))
           && x.position.sequence < position.sequence
           && x.message->topic() == topic;
  };
  const auto last = std::find_if(held_.rbegin(), held_.rend(), is_older);
  if (last == held_.rend())
    return nullptr;
  held_bytes_ += retained.message->memory();
  return held_.insert(last.base(), std::move(retained))->message.get();
}

} // namespace troupe::actors
