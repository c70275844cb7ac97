#include "admin/operations/messages/stream_trimmer.hpp"

#include "actors/node.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/routing/metadata/stored_split.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/node_storage.hpp"
#include "admin/operations/messages/stream_limits.hpp"
#include "admin/operations/messages/streams.hpp"
#include "shard/streams/stream_codec.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace troupe::admin {

namespace {
namespace stream_trimming {

constexpr std::chrono::seconds interval{1};
/// The space of removed messages has returned after this time.
constexpr std::chrono::minutes budget_duration{2};
constexpr std::string_view alarm_name = "streams_cut";
constexpr std::chrono::hours alarm_duration{1};

/// Leaves out the shards that do not answer, which can only lower a floor.
std::vector<shard::stream_usage>
usages(actors::shared_state& node, const shard::stream_usage_query& query) {
  std::vector<shard::stream_usage> all;
  for (const auto& answer : actors::shard_queries{node}.ask_all(query))
    if (answer)
      all.insert(all.end(), answer->rows.begin(), answer->rows.end());
  return all;
}

/// @returns whether it has removed messages.
bool trim(actors::node& node, const shard::stream_definition& stream,
          std::uint64_t max_bytes) {
  std::vector<shard::stream_segment> segments;
  for (const auto& part : usages(node.shared(), {{stream.id}, true}))
    segments.insert(segments.end(), part.segments.begin(), part.segments.end());
  const shard::stream_floor floor{
    stream.id, ops::common_floor(std::move(segments), max_bytes)};
  actors::commands_by_shard commands;
  for (std::size_t i = 0; i < node.shared().shard_count(); ++i)
    commands[static_cast<std::uint16_t>(i)].emplace_back(
      shard::put_record_command{std::string{shard::stream_floor::key},
                                shard::encode_stream_part(floor),
                                shard::put_record_command::any});
  // The next run repeats what has failed.
  return floor.position != 0
         && actors::apply_and_wait(node, std::move(commands));
}

void trim_split_streams(actors::node& node) {
  auto& shared = node.shared();
  const auto split = actors::stored_split(shared);
  if (split.streams.empty())
    return;
  std::map<std::uint64_t, std::uint64_t> bytes;
  for (const auto& part : usages(shared, {split.streams}))
    bytes[part.stream] += part.total.bytes;
  for (const auto& stream : ops::stored_streams(shared))
    if (bytes[stream.id] > stream.max_bytes)
      trim(node, stream, stream.max_bytes);
}

/// Cuts the streams that have no size limit.
class shortage {
public:
  explicit shortage(actors::node& node) : node_(node), shared_(node.shared()) {}

  void relieve() {
    const auto all = ops::stored_streams(shared_);
    const bool is_low =
      shared_.storage != nullptr
      && shared_.storage->quota_space() != storage::space_level::enough;
    if (!is_low)
      budget_.reset();
    std::map<std::string, std::vector<const shard::stream_definition*>>
      by_owner;
    for (const auto& stream : all)
      if (!stream.has_limit() && (is_low || !stream.tenant.empty()))
        by_owner[stream.tenant].push_back(&stream);
    if (by_owner.empty() || !measure())
      return;
    std::vector<std::uint64_t> owners_bytes;
    owners_bytes.reserve(by_owner.size());
    for (const auto& [owner, streams] : by_owner)
      owners_bytes.push_back(std::ranges::fold_left(
        sizes_of(streams), std::uint64_t{0}, std::plus{}));
    const auto of_disk =
      is_low ? ops::fair_limit(owners_bytes,
                               budget(std::ranges::fold_left(
                                 owners_bytes, std::uint64_t{0}, std::plus{})))
             : shard::stream_definition::unlimited;
    for (const auto& [owner, streams] : by_owner) {
      const auto of_tenant = tenants_share(*streams.front(), all);
      const auto limit =
        ops::fair_limit(sizes_of(streams), std::min(of_disk, of_tenant));
      for (const auto* stream : streams)
        if (bytes_[stream->id] > limit && trim(node_, *stream, limit))
          report(*stream, of_disk <= of_tenant
                            ? "the disk is low"
                            : "its tenant has its share of the disk");
    }
  }

  void clear_old_alarm() {
    if (shared_.options.world.now() > alarm_until_)
      shared_.alarms.clear(alarm_name, shared_.options.world.wall_ms());
  }

private:
  /// @returns false unless all shards have answered.
  bool measure() {
    usage_.clear();
    bytes_.clear();
    for (const auto& answer :
         actors::shard_queries{shared_}.ask_all(shard::stream_usage_query{})) {
      if (!answer)
        return false;
      usage_.push_back(*answer);
      for (const auto& row : answer->rows)
        bytes_[row.stream] += row.total.bytes;
    }
    return true;
  }

  std::vector<std::uint64_t>
  sizes_of(const std::vector<const shard::stream_definition*>& streams) {
    std::vector<std::uint64_t> sizes;
    sizes.reserve(streams.size());
    for (const auto* stream : streams)
      sizes.push_back(bytes_[stream->id]);
    return sizes;
  }

  /// On a low disk they lose a tenth at a time, down to `durable.stream_share`.
  std::uint64_t budget(std::uint64_t bytes) {
    if (const auto now = shared_.options.world.now();
        !budget_ || now >= budget_until_) {
      auto room = bytes;
      for (const auto& of_shard : usage_)
        room += of_shard.free_bytes;
      budget_ = std::max(
        bytes - bytes / 10,
        actors::share_of(shared_.options.stream_storage_percent, room, 0));
      budget_until_ = *budget_ < bytes ? now + budget_duration : now;
    }
    return *budget_;
  }

  /// What the stream's tenant could still reserve, in all shards together.
  std::uint64_t
  tenants_share(const shard::stream_definition& stream,
                std::span<const shard::stream_definition> all) const {
    const auto percent =
      stream.tenant.empty()
        ? actors::whole_share
        : shared_.tenants.storage().stats(stream.tenant).percent;
    if (percent >= actors::whole_share)
      return shard::stream_definition::unlimited;
    return usage_.size()
           * ops::allowance_of(
               stream, all, usage_,
               {shared_.options.stream_storage_percent, percent})
               .bytes;
  }

  void report(const shard::stream_definition& stream, const std::string& why) {
    const auto name =
      stream.tenant.empty() ? stream.name : stream.tenant + '/' + stream.name;
    const auto text =
      "the stream " + name
      + " has lost its oldest messages before their retention ended, because "
      + why + ": add disk space, or shorten the retention";
    shared_.log({actors::log_level::warning, "streams.cut", text});
    shared_.alarms.raise(alarm_name, text, {{"stream", name}},
                         shared_.options.world.wall_ms());
    alarm_until_ = shared_.options.world.now() + alarm_duration;
  }

  actors::node& node_;
  actors::shared_state& shared_;
  std::vector<shard::stream_usages> usage_;
  std::map<std::uint64_t, std::uint64_t> bytes_; ///< by stream
  std::optional<std::uint64_t> budget_;
  shard::time_point budget_until_;
  shard::time_point alarm_until_;
};

} // namespace stream_trimming
} // namespace

void stream_trimmer::start(
  actors::node& node, std::function<void(const std::string& what)> on_error) {
  task_.start({.name = "stream limits", .on_error = std::move(on_error)},
              [&node, unlimited = stream_trimming::shortage{node}]() mutable {
                const auto& shared = node.shared();
                if (!shared.layout.is_splitting()
                    && shared.locations.leader(0)
                         == shard::node_of(shared.options.life)) {
                  stream_trimming::trim_split_streams(node);
                  unlimited.relieve();
                }
                unlimited.clear_old_alarm();
                return stream_trimming::interval;
              });
}

} // namespace troupe::admin
