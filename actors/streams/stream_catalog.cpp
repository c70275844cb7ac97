#include "actors/streams/stream_catalog.hpp"

#include "actors/routing/reactor.hpp"
#include "actors/rules/origins.hpp"
#include "actors/streams/stream_cursor.hpp"
#include "shard/streams/stream_codec.hpp"
#include "shard/streams/stream_rollbacks.hpp"

#include <algorithm>
#include <cstdlib>

namespace troupe::actors {

namespace {

std::int64_t wall_clock_lead_us(const shared_state& node) {
  const auto& world = node.options.world;
  const std::chrono::milliseconds lead{
    world.wall_ms() - shard_ms(node, node.message_clock.at(world.now()))};
  if (std::abs(lead.count()) < 1'000)
    return 0;
  // Rounding keeps a message's time the same from one read to the next.
  return std::chrono::microseconds{
    std::chrono::round<std::chrono::seconds>(lead)}
    .count();
}

shard::stream_rollbacks read_stream_rollbacks(const shared_state& node) {
  const auto stored = node.records.find(shard::stream_rollbacks::record_key);
  return shard::stream_rollbacks{stored ? stored->value : std::string{}};
}

} // namespace

stream_catalog::stream_catalog(std::vector<shard::stream_definition> all)
  : all_(std::move(all)) {
  for (std::uint32_t i = 0; i < all_.size(); ++i)
    filters_.add(all_[i].filter, i);
}

const shard::stream_definition*
stream_catalog::find(std::string_view tenant,
                     std::string_view name) const noexcept {
  for (const auto& stream : all_)
    if (stream.tenant == tenant && stream.name == name)
      return &stream;
  return nullptr;
}

bool stream_catalog::matches(std::string_view topic) const {
  thread_local std::vector<std::uint32_t> found;
  found.clear();
  filters_.match(topic, found);
  return !found.empty();
}

void follow_streams(shared_state& node) {
  node.records.watch(
    std::string{shard::streams_record},
    [&node](const std::string& key, const shard::shared_record* now) {
      if (key != shard::streams_record)
        return;
      std::shared_ptr<const stream_catalog> catalog;
      if (now != nullptr)
        catalog = std::make_shared<const stream_catalog>(
          shard::decode_stream_list(now->value));
      for (const auto& one : node.reactors)
        one->post([on = one.get(), catalog] { on->set_streams(catalog); });
    });
}

std::uint64_t latest_stream_rollback(const shared_state& node) {
  return read_stream_rollbacks(node).latest();
}

void follow_stream_rollbacks(const shared_state& node, stream_cursor& cursor) {
  const auto rollbacks = read_stream_rollbacks(node);
  const auto position_max = rollbacks.position_max(cursor.rollback);
  for (auto& position : cursor.positions)
    position = std::min(position, position_max);
  cursor.rollback = rollbacks.latest();
}

std::vector<std::uint64_t> stream_key_changes(const shared_state& node) {
  // Only a restore changes the keys, and it removes none from a used stream.
  if (node.options.actors.topic_keys.empty())
    return {};
  return read_stream_rollbacks(node).positions();
}

stream_clock::stream_clock(const shared_state& node)
  : lead_us_(wall_clock_lead_us(node)) {}

std::uint64_t stream_clock::time_of(std::uint64_t position) const noexcept {
  return static_cast<std::uint64_t>(
    std::max<std::int64_t>(static_cast<std::int64_t>(position) + lead_us_, 0));
}

std::uint64_t stream_clock::position_before(std::uint64_t time) const noexcept {
  return static_cast<std::uint64_t>(
    std::max<std::int64_t>(static_cast<std::int64_t>(time) - lead_us_ - 1, 1));
}

} // namespace troupe::actors
