#include "rules/sinks/archive/range_finder.hpp"

#include "protocol/origin.hpp"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <iterator>
#include <ranges>

namespace troupe::rules::sinks {

base::result<void> inherited_objects::list(std::int64_t timestamp_ms) {
  const auto& action = context_.action;
  const auto prefix =
    action.names.prefix_of(context_.plan.id, shard_, timestamp_ms);
  if (listed_.contains(prefix))
    return {};
  auto client = action.client_for(action.bucket, context_.stop);
  const auto keys = client.list(prefix);
  if (!keys)
    return storage_error(client, keys.error());
  for (const std::string_view key : *keys) {
    const auto range =
      connectors::object_names::range_in(key.substr(prefix.size()));
    if (!range)
      continue;
    // After the backup, the writer has given the sequences to other messages.
    const auto is_shared = [&](std::uint64_t sequence) {
      return std::ranges::contains(
        context_.plan.action->lineage.writers_of(shard_, sequence),
        range->writer);
    };
    if (!is_shared(range->first))
      continue;
    const auto offsets =
      std::views::iota(std::uint64_t{0}, range->last - range->first + 1);
    const auto shared = std::ranges::partition_point(
      offsets, [&](auto offset) { return is_shared(range->first + offset); });
    last_by_first_[range->first] = range->first + *std::ranges::prev(shared);
  }
  listed_.insert(prefix);
  return {};
}

base::result<std::uint64_t>
inherited_objects::last_with(std::uint64_t sequence,
                             std::int64_t timestamp_ms) {
  if (context_.plan.action->lineage.writers_of(shard_, sequence).size() == 1)
    return 0;
  if (const auto period = context_.action.names.period_of(timestamp_ms);
      period.start_ms != listed_period_ms_) {
    if (const auto listed = list(timestamp_ms); !listed)
      return listed.error();
    listed_period_ms_ = period.start_ms;
  }
  const auto next = last_by_first_.upper_bound(sequence);
  const auto last =
    next == last_by_first_.begin() ? 0 : std::prev(next)->second;
  return last >= sequence ? last : 0;
}

base::result<void>
range_finder::scan(const shard_port::waiting_limits& limits) {
  assert(!is_closed_);
  is_behind_ = true;
  const auto page = context_.read(scanned_);
  if (!page)
    return page.error();
  const auto& action = context_.action;
  for (const auto& one : page->messages) {
    const auto sequence = one.position.sequence;
    const auto received_ms = context_.port.received_ms(*one.message);
    const auto timestamp_ms =
      received_ms
      + protocol::decode_origin(one.message->origin()).clock_lead_ms;
    const auto inherited = inherited_.last_with(sequence, timestamp_ms);
    if (!inherited)
      return inherited.error();
    if (range_.first == 0) {
      period_end_ms_ = action.names.period_of(timestamp_ms).end_ms;
      const std::chrono::milliseconds left{period_end_ms_ - timestamp_ms};
      range_ = {sequence, sequence, 0, timestamp_ms,
                received_ms + left.count()};
      first_received_at_ = one.message->received_at();
      period_ends_at_ = first_received_at_ + left;
      is_inherited_ = *inherited != 0;
    } else if (*inherited != 0 || timestamp_ms >= period_end_ms_) {
      is_closed_ = true;
      return {};
    }
    scanned_.after = range_.last = std::max(sequence, *inherited);
    ++range_.messages;
    bytes_ += one.message->memory();
    is_closed_ = is_inherited_ || range_.messages >= action.messages_max
                 || bytes_ >= std::min(action.bytes_max, limits.bytes);
    if (is_closed_)
      return {};
  }
  scanned_.after = std::max(scanned_.after, page->up_to);
  is_behind_ = !page->complete;
  return {};
}

bool range_finder::is_due(const shard_port::waiting_limits& limits) const {
  // The last messages of a period may still be on their way to the shard.
  constexpr std::chrono::milliseconds grace{250};
  const auto now = context_.port.now();
  return is_closed_
         || (range_.first != 0 && !is_behind_
             && (now >= period_ends_at_ + grace || bytes_ >= limits.bytes
                 || now - first_received_at_ >= limits.age));
}

} // namespace troupe::rules::sinks
