#include "admin/operations/stream_trimmer.hpp"

#include "actors/node.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/operations/shard_queries.hpp"
#include "actors/split/stored_split.hpp"
#include "admin/operations/stream_limits.hpp"
#include "admin/operations/streams.hpp"
#include "shard/streams/stream_codec.hpp"

#include <map>
#include <utility>

namespace troupe::admin {

namespace {
namespace stream_trimming {

constexpr std::chrono::seconds interval{1};

/// Leaves out the shards that do not answer, which can only lower a floor.
std::vector<shard::stream_usage>
usages(actors::shared_state& node, const shard::stream_usage_query& query) {
  std::vector<shard::stream_usage> all;
  for (const auto& answer : actors::shard_queries{node}.ask_all(query))
    if (answer)
      all.insert(all.end(), answer->rows.begin(), answer->rows.end());
  return all;
}

void trim(actors::node& node, const shard::stream_definition& stream) {
  std::vector<shard::stream_segment> segments;
  for (const auto& part : usages(node.shared(), {{stream.id}, true}))
    segments.insert(segments.end(), part.segments.begin(), part.segments.end());
  const shard::stream_floor floor{
    stream.id, ops::common_floor(std::move(segments), stream.max_bytes)};
  actors::commands_by_shard commands;
  for (std::size_t i = 0; i < node.shared().shard_count(); ++i)
    commands[static_cast<std::uint16_t>(i)].emplace_back(
      shard::put_record_command{std::string{shard::stream_floor::key},
                                shard::encode_stream_part(floor),
                                shard::put_record_command::any});
  if (floor.position != 0) // The next run repeats what has failed.
    actors::apply_and_wait(node, std::move(commands));
}

void trim_all(actors::node& node) {
  auto& shared = node.shared();
  const auto split = actors::stored_split(shared);
  if (split.streams.empty() || shared.layout.is_splitting()
      || shared.locations.leader(0) != shard::node_of(shared.options.life))
    return;
  std::map<std::uint64_t, std::uint64_t> bytes;
  for (const auto& part : usages(shared, {split.streams}))
    bytes[part.stream] += part.total.bytes;
  for (const auto& stream : ops::stored_streams(shared))
    if (bytes[stream.id] > stream.max_bytes)
      trim(node, stream);
}

} // namespace stream_trimming
} // namespace

void stream_trimmer::start(
  actors::node& node, std::function<void(const std::string& what)> on_error) {
  task_.start({.name = "stream limits", .on_error = std::move(on_error)},
              [&node] {
                stream_trimming::trim_all(node);
                return stream_trimming::interval;
              });
}

} // namespace troupe::admin
