#include "rules/sinks/parking/parking_log.hpp"

#include "protocol/hash.hpp"
#include "shard/command.hpp"
#include "shard/delivery_holders.hpp"
#include "shard/parking_names.hpp"

#include <cassert>

namespace troupe::rules::sinks {
namespace {

constexpr std::size_t entries_per_page = 500;
constexpr std::size_t entries_per_retry = 16;

/// For one shard. Records for further destinations stall the worker.
std::size_t queues_max(std::size_t shards) {
  return std::max<std::size_t>(16'000 / shards, 1'000);
}

std::string topic_in_shard(const std::string& prefix, std::uint16_t wanted,
                           std::size_t shards) {
  for (std::size_t salt = 0;; ++salt)
    if (auto topic = prefix + std::to_string(salt);
        shard::shard_of(topic, shards) == wanted)
      return topic;
}

/// As `queue_label::topic`. Events and sources have no topic key.
std::uint32_t topic_hash(const protocol::topic_keys& keys,
                         const connectors::record& one) {
  return one.topic.starts_with('$')
           ? one.order_key
           : static_cast<std::uint32_t>(keys.hash_of(one.topic));
}

} // namespace

std::uint64_t destination_hash(const connectors::action& action,
                               const connectors::record& one) {
  return protocol::hash64(action.destination_of(one));
}

parking_log::parking_log(const sink_plan& plan, shard_port& port,
                         shard::leader_term leader, std::stop_token stop)
  : action_(*plan.action->templates),
    port_(port),
    leader_(leader),
    stop_(std::move(stop)),
    sink_holder_(shard::sink_holder(plan.rule->id, plan.id)),
    holder_(sink_holder_ + shard::parked_suffix),
    topic_prefix_(shard::parked_prefix(plan.id)) {}

std::optional<shard_port::page> parking_log::fetch(const std::string& holder,
                                                   std::uint64_t after,
                                                   std::size_t limit) {
  const shard_port::place from{leader_.shard, after};
  auto pages = port_.read(holder, {&from, 1}, limit, stop_);
  if (pages.empty())
    return std::nullopt;
  return std::move(pages.front());
}

bool parking_log::load() {
  if (!is_loaded_ && !port_.fence_own_shard(leader_, stop_))
    return false;
  std::optional<shard_port::page> cursor;
  while (!is_loaded_) {
    const auto found = fetch(holder_, read_up_to_, entries_per_page);
    if (!found)
      return false;
    for (const auto& stored : found->messages) {
      if (!cursor)
        cursor = fetch(sink_holder_, 0, shard::only_the_cursor);
      if (!cursor)
        return false;
      replay(stored, cursor->up_to);
    }
    read_up_to_ = found->up_to;
    is_loaded_ = found->complete;
  }
  return true;
}

void parking_log::replay(const protocol::outbound& stored,
                         std::uint64_t sink_cursor) {
  is_subscribed_ = needs_trim_ = true;
  const auto sequence = stored.position.sequence;
  const auto entry =
    decode_parking_entry(*stored.message, leader_.shard, sequence);
  auto queue = std::ranges::find_if(
    queues_, [&](const auto& one) { return one.label.id == entry.label.id; });
  if (queue == queues_.end()) {
    const auto later = std::ranges::find_if(queues_, [&](const auto& one) {
      return one.label.rank > entry.label.rank;
    });
    queue = queues_.insert(
      later,
      {.label = entry.label, .read_after = sequence - 1, .goes_first = true});
    if (entry.label.topic
        && entry.label.key_patterns != port_.topic_keys().patterns())
      queue->former_keys.emplace(entry.label.key_patterns);
  }
  note_added(*queue, entry.outputs);
  for (const auto& one : entry.outputs)
    if (one.at.sequence > sink_cursor)
      ahead_of_cursor_.insert(one.key);
  queue->label = entry.label;
  queue->delivered = std::max(queue->delivered, entry.delivered);
  queue->waiting = entry.waiting;
  if (entry.waiting == 0)
    queues_.erase(queue);
}

parked_queue* parking_log::queue_for(const connectors::record& one) {
  assert(is_loaded_);
  if (queues_.empty())
    return nullptr;
  const auto destination = destination_hash(action_, one);
  const output_key key{one.at.sequence, one.at.item};
  const auto topic = topic_hash(port_.topic_keys(), one);
  for (auto& queue : queues_)
    if (const auto& label = queue.label;
        label.destination == destination
        && (!label.topic
            || label.topic
                 == (queue.former_keys ? topic_hash(*queue.former_keys, one)
                                       : topic))
        && (label.is_stored ? key >= queue.next && key.first != 0
                            : key.first == 0)
        && action_.partition_hash(one) % label.partitions == label.partition)
      return &queue;
  return nullptr;
}

// This node can know a rule before the shard has its subscriptions, and a
// message without a subscriber is acknowledged too.
bool parking_log::prove_subscription() {
  if (is_subscribed_)
    return true;
  auto blank = entry_for({}, {});
  needs_trim_ = true;
  port_.publish({&blank, 1}, stop_);
  const auto found = fetch(holder_, read_up_to_, 1);
  is_subscribed_ = found && !found->messages.empty();
  return is_subscribed_;
}

parked_queue* parking_log::open(const connectors::record& first,
                                std::uint32_t partitions) {
  if (queues_.size() >= queues_max(port_.shards()) || !prove_subscription())
    return nullptr;
  const auto& at = first.at;
  const auto rank = queues_.empty() ? 0 : queues_.back().label.rank + 1;
  auto& queue = queues_.emplace_back();
  queue.label = {
    .id = std::to_string(at.sequence) + '-' + std::to_string(at.item) + '-'
          + std::to_string(at.received_ms) + '-' + std::to_string(rank),
    .rank = rank,
    .destination = destination_hash(action_, first),
    .partition = action_.partition_hash(first) % partitions,
    .partitions = partitions,
    .is_stored = at.sequence != 0};
  queue.read_after = std::max(read_up_to_, at.sequence);
  queue.next = {at.sequence, at.item};
  return &queue;
}

parked_queue* parking_log::open_for_topic(const connectors::record& first) {
  auto* queue = open(first, 1);
  if (queue != nullptr) {
    queue->label.topic = topic_hash(port_.topic_keys(), first);
    queue->label.key_patterns = port_.topic_keys().patterns();
  }
  return queue;
}

shard_port::publication
parking_log::entry_for(const parked_queue& queue,
                       std::vector<parked_output> outputs) const {
  const auto waiting = queue.waiting + outputs.size();
  const auto bytes = encode_parking_entry(
    {queue.label, std::move(outputs), queue.delivered, waiting});
  const auto topic =
    topic_in_shard(topic_prefix_, leader_.shard, port_.shards());
  return {.message =
            protocol::message::make({.topic = topic,
                                     .payload = connectors::bytes_in(bytes),
                                     .qos = protocol::qos::at_least_once,
                                     .received_at = port_.now()}),
          .is_reply = true,
          .writer = leader_};
}

void parking_log::note_added(parked_queue& queue,
                             std::span<const parked_output> outputs) {
  if (outputs.empty())
    return;
  const auto& last = outputs.back().at;
  queue.next = std::max(queue.next, {last.sequence, last.item + 1});
  queue.waiting += outputs.size();
  if (queue.oldest_ms == 0)
    queue.oldest_ms = outputs.front().at.received_ms;
  newest_parked_ = std::max(newest_parked_, last.sequence);
}

std::optional<parking_log::page> parking_log::read(const parked_queue& queue) {
  const auto found =
    fetch(holder_, queue.read_after,
          queue.trouble.empty() ? entries_per_page : entries_per_retry);
  if (!found)
    return std::nullopt;
  read_up_to_ = std::max(read_up_to_, found->up_to);
  page result{{}, {}, found->up_to, found->complete};
  auto last = queue.delivered;
  for (const auto& stored : found->messages) {
    const auto sequence = stored.position.sequence;
    auto entry = decode_parking_entry(*stored.message, leader_.shard, sequence);
    if (entry.label.id != queue.label.id)
      continue;
    // An entry whose commit was in doubt has been written again.
    for (auto& one : entry.outputs)
      if (one.key > last) {
        last = one.key;
        result.outputs.push_back(std::move(one));
        result.found_after.push_back(sequence - 1);
      }
  }
  return result;
}

bool parking_log::store_progress(parked_queue& queue) {
  needs_trim_ = true;
  auto entry = entry_for(queue, {});
  if (!port_.publish({&entry, 1}, stop_).empty())
    return false;
  if (queue.waiting == 0)
    queues_.remove_if([&](const auto& one) { return &one == &queue; });
  return true;
}

void parking_log::trim() {
  const bool is_current = !planned_trim_;
  for (bool has_end = !is_current || !queues_.empty(); !has_end;) {
    const auto rest = fetch(holder_, read_up_to_, entries_per_page);
    if (!rest)
      return;
    read_up_to_ = rest->up_to;
    has_end = rest->complete;
  }
  if (is_current) {
    auto up_to = read_up_to_;
    for (const auto& queue : queues_)
      up_to = std::min(up_to, queue.read_after);
    planned_trim_ = {up_to, newest_parked_};
  }
  // Until the cursor has passed a message, only its entry tells the next leader
  // not to send it again.
  const auto cursor = fetch(sink_holder_, 0, shard::only_the_cursor);
  if (!cursor || cursor->up_to < planned_trim_->second)
    return;
  port_.advance(holder_, leader_.shard, planned_trim_->first);
  planned_trim_.reset();
  needs_trim_ = !is_current;
}

} // namespace troupe::rules::sinks
