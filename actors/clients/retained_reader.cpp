#include "actors/clients/retained_reader.hpp"

#include "protocol/topic.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// The first shard from `from` on that may have retained messages for
/// `filter`, or `shard_position::none`.
std::uint16_t first_retained_shard(retained_reader::shard_counts counts,
                                   std::string_view filter, std::size_t from) {
  constexpr auto none = protocol::shard_position::none;
  if (!protocol::has_wildcard(filter)) {
    const auto only = shard::shard_of(filter, counts.size());
    return from == 0 && counts[only].load() > 0 ? only : none;
  }
  for (auto number = from; number < counts.size(); ++number)
    if (counts[number].load() > 0)
      return static_cast<std::uint16_t>(number);
  return none;
}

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

shard::retained_read retained_reader::scan::next_read(shard::client_ref who,
                                                      std::size_t limit) {
  parked = false;
  return {filter, who, token, after, limit};
}

retained_reader::scan& retained_reader::add(std::uint32_t token,
                                            std::uint16_t shard,
                                            std::string_view filter,
                                            packed_options options,
                                            std::uint32_t identifier) {
  auto& added = scans_[token];
  added.token = token;
  added.filter = filter;
  added.options = options;
  added.identifier = identifier;
  added.shard = shard;
  return added;
}

retained_reader::scan* retained_reader::begin(std::uint32_t token,
                                              shard_counts counts,
                                              std::string_view filter,
                                              packed_options options,
                                              std::uint32_t identifier) {
  const auto first = first_retained_shard(counts, filter, 0);
  if (first == protocol::shard_position::none)
    return nullptr;
  auto& added = add(token, first, filter, options, identifier);
  added.in_order = true;
  return &added;
}

retained_reader::scan* retained_reader::begin_topic(std::uint32_t token,
                                                    std::uint16_t shard,
                                                    std::string_view topic,
                                                    packed_options options,
                                                    std::uint32_t identifier) {
  if (std::any_of(scans_.begin(), scans_.end(),
                  [&](const auto& x) { return x.second.filter == topic; }))
    return nullptr;
  return &add(token, shard, topic, options, identifier);
}

retained_reader::scan* retained_reader::find(std::uint32_t token) noexcept {
  const auto found = scans_.find(token);
  return found == scans_.end() ? nullptr : &found->second;
}

bool retained_reader::next_shard(shard_counts counts, scan& current) {
  const auto next =
    first_retained_shard(counts, current.filter, current.shard + 1U);
  if (next == protocol::shard_position::none) {
    scans_.erase(scans_.find(current.token));
    return false;
  }
  current.shard = next;
  std::erase_if(current.seen, [&](const auto& x) { return x.shard < next; });
  return true;
}

void retained_reader::cancel(std::string_view filter) {
  std::erase_if(scans_,
                [&](const auto& x) { return x.second.filter == filter; });
}

void retained_reader::note_live(protocol::shard_position position,
                                std::string_view topic) {
  // A client that reads nothing must not fill the memory with positions. A
  // message that is forgotten here arrives twice at worst, live and retained.
  constexpr std::size_t seen_max = 16'384;
  for (auto& entry : scans_) {
    auto& x = entry.second;
    if (position.shard < x.shard || !protocol::matches(x.filter, topic))
      continue;
    if (x.seen.size() == seen_max)
      x.seen.erase(x.seen.begin(), x.seen.begin() + seen_max / 2);
    x.seen.push_back(position);
  }
}

bool retained_reader::must_wait(shard_counts counts,
                                const protocol::outbound& x) const {
  if (x.group != nullptr)
    return false;
  const auto topic = x.message->topic();
  const auto number = shard::shard_of(topic, counts.size());
  // A held message may have the same topic, whose retained message has been
  // removed since.
  if (counts[number].load() == 0 && held_.empty())
    return false;
  // A client may read for tens of thousands of filters. The order is kept only
  // for the scans that come next.
  auto left = std::size_t{256};
  for (const auto& entry : scans_) {
    if (left-- == 0)
      return false;
    if (entry.second.in_order && entry.second.shard <= number
        && protocol::matches(entry.second.filter, topic))
      return true;
  }
  return false;
}

void retained_reader::append(protocol::outbound&& x) {
  held_bytes_ += x.message->memory();
  held_.push_back(std::move(x));
}

bool retained_reader::hold(protocol::outbound&& x) {
  constexpr std::size_t held_max = 1'000;
  constexpr std::size_t held_bytes_max = 1'048'576;
  append(std::move(x));
  return held_.size() < held_max && held_bytes_ < held_bytes_max;
}

void retained_reader::give_up_order() noexcept {
  for (auto& entry : scans_)
    entry.second.in_order = false;
}

std::vector<protocol::outbound>
retained_reader::extract_older(protocol::shard_position position,
                               std::string_view topic) {
  const auto is_older = [&](const protocol::outbound& x) {
    return x.position && x.position.shard == position.shard
           && x.position.sequence < position.sequence
           && x.message->topic() == topic;
  };
  std::vector<protocol::outbound> older;
  if (std::any_of(held_.begin(), held_.end(), is_older))
    for (auto& x : std::exchange(held_, {}))
      (is_older(x) ? older : held_).push_back(std::move(x));
  return older;
}

} // namespace troupe::actors
