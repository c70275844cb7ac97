#include "actors/clients/connection/publish_window.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::actors {

namespace {

/// A reactor's largest window is this part of `overload.max_inflight_bytes`.
/// The rest is for shards that make no progress, so that they do not stop the
/// others.
constexpr std::int64_t windows_per_node = 8;
/// A slow disk needs large batches, so the window keeps this part in any case.
constexpr std::int64_t starting_window_part = 8;
/// Consumers that take less than this part of the messages are slow. Nothing
/// that the node does lets them catch up.
constexpr std::uint32_t slow_consumer_part = 8;
/// A consumer gets at most `mqtt.max_inflight` messages in each iteration.
constexpr std::int64_t turn_budget = 256 * publish_window::message_load;
constexpr std::int64_t short_turn_budget = 64 * publish_window::message_load;
constexpr std::chrono::milliseconds window_look_interval{1};
constexpr std::chrono::milliseconds window_adapt_interval{20};
/// What has filled the node for this long waits for a shard without a quorum.
constexpr std::chrono::seconds lasting_stall{5};

} // namespace

publish_window::publish_window(const overload_options& options,
                               std::size_t reactors)
  : reactors_(static_cast<std::int64_t>(reactors)) {
  set_options(options);
}

void publish_window::set_options(const overload_options& options) {
  is_enabled_ = options.enable;
  const auto most = static_cast<std::int64_t>(options.max_inflight_bytes);
  bytes_max_ = std::min(most, static_cast<std::int64_t>(options.node_bytes));
  stalled_bytes_max_ =
    std::max(bytes_max_, static_cast<std::int64_t>(options.node_bytes / 2));
  window_max_ = most / std::max(windows_per_node, reactors_);
  window_ = window_max_ / starting_window_part;
  due_at_ = {};
}

void publish_window::adapt(bool has_waiting, time_point now) {
  const auto passed = std::min<std::chrono::nanoseconds>(
    now - std::exchange(adapted_at_, now), target_delay);
  const auto proposed = recent_load_;
  recent_load_ -= recent_load_ * (100 * passed / target_delay) / 100;
  const auto acks = std::exchange(backlog_acks_, 0);
  const auto publishes = std::exchange(publishes_, 0);
  has_backlog_ = acks != 0;
  favours_consumers_ =
    has_waiting && acks != 0 && acks >= publishes / slow_consumer_part;
  window_ =
    std::clamp(proposed, window_max_ / starting_window_part, window_max_);
}

void publish_window::begin_turn(const figures& node, bool has_waiting,
                                time_point now) {
  spent_before_ = std::exchange(spent_, 0);
  due_at_ = now + window_look_interval;
  // What the API and the rules publish counts too.
  const auto load = node.commit_load / reactors_;
  const auto added = load - std::exchange(commit_load_, load);
  recent_load_ += std::max(spent_before_, added);
  if (node.uncommitted_bytes < bytes_max_
      || below_bytes_max_at_ == time_point{})
    below_bytes_max_at_ = now;
  const auto bytes_left =
    (now - below_bytes_max_at_ < lasting_stall ? bytes_max_
                                               : stalled_bytes_max_)
    - node.uncommitted_bytes;
  if (now >= adapted_at_ + window_adapt_interval) {
    adapt(has_waiting, now);
    has_trickle_ = has_waiting && bytes_left > 0 && !node.lacks_credit;
  }
  is_turn_limited_ = false;
  if (!is_enabled_) {
    budget_ = std::numeric_limits<std::int64_t>::max();
    return;
  }
  if (node.storage_is_behind || node.cluster_is_behind
      || node.consumers_are_starved) {
    cause_ = node.storage_is_behind   ? slowed_by::storage
             : node.cluster_is_behind ? slowed_by::cluster
                                      : slowed_by::consumers;
    budget_ = 0;
    return;
  }
  cause_ = favours_consumers_ ? slowed_by::consumers : slowed_by::commits;
  const auto room =
    node.lacks_credit ? 0 : std::min(window_ - load, bytes_left / reactors_);
  // Sockets are read once in each iteration, so long ones starve consumers.
  const bool is_contended =
    has_waiting || has_backlog_ || node.has_many_sockets;
  const auto most = favours_consumers_ ? short_turn_budget
                    : is_contended     ? turn_budget
                                       : room;
  budget_ = std::min(room - spent_before_, most);
  is_turn_limited_ = room > 0 && (spent_before_ != 0 || most < room);
}

} // namespace troupe::actors
