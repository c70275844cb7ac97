#include "actors/streams/stream_catalog.hpp"

#include "actors/routing/origins.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "actors/streams/stream_merger.hpp"
#include "shard/streams/stream_rollbacks.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

shard::stream_rollbacks read_stream_rollbacks(const routing_shared& node) {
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

std::uint64_t latest_stream_rollback(const routing_shared& node) {
  return read_stream_rollbacks(node).latest();
}

void follow_stream_rollbacks(const routing_shared& node,
                             stream_cursor& cursor) {
  const auto rollbacks = read_stream_rollbacks(node);
  const auto position_max = rollbacks.position_max(cursor.rollback);
  for (auto& position : cursor.positions)
    position = std::min(position, position_max);
  cursor.rollback = rollbacks.latest();
}

stream_merger make_stream_merger(const routing_shared& node,
                                 shard::stream_selection selection,
                                 stream_cursor cursor) {
  const auto& keys = node.layout.map().keys;
  // A restore that changes the keys removes none from a used stream.
  return {std::move(selection), std::move(cursor), keys,
          keys.empty() ? std::vector<std::uint64_t>{}
                       : read_stream_rollbacks(node).positions(),
          node.layout.position()};
}

void stream_clock::read_history() const {
  const auto now_ms =
    shard_ms(*node_, node_->message_clock.at(node_->options.world.now()));
  // A running broker adds a step some seconds before it begins.
  known_before_ = static_cast<std::uint64_t>(now_ms + 1'000) * 1'000;
  const auto stored = node_->records.find(shard::clock_history::record_key);
  history_ = shard::clock_history{stored ? stored->value : std::string{}};
}

std::uint64_t stream_clock::time_of(std::uint64_t position) const {
  if (position >= known_before_)
    read_history();
  return history_.time_of(position);
}

std::uint64_t stream_clock::position_before(std::uint64_t time) const {
  read_history();
  return history_.position_before(time);
}

} // namespace troupe::actors
