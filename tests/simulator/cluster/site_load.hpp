#pragma once
// Clients of a story that follow the active site, and publish steadily.

#include "tests/simulator/cluster/stage.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace troupe::simulator {

/// Returns a node of the active site that a load balancer would choose.
std::optional<std::uint32_t> draw_serving_node(stage& on);

/// The messages use every shard, with and without the log. One client keeps
/// adding wildcard filters, so the shards also send each other commands. The
/// client "archive" stays offline, so the shards store all its messages.
class site_load {
public:
  /// Waits until the clients have subscribed.
  /// @param name  begins their identifiers and topics.
  /// @param level  of the durable sessions. A promotion may repeat QoS 2.
  site_load(stage& on, std::string name, qos level);

  /// Makes requests five times a second, once the earlier ones are answered.
  /// Returns the longest wait for the answers, including reconnects.
  milliseconds run(milliseconds time, const std::function<bool()>& until = {});
  /// Makes one round of requests if the clients are ready. No time passes.
  void act();

  /// Takes the recovery point of a promotion, as a value of `nodes::elapsed`.
  void lose_since(milliseconds recovery_point);
  /// Checks S2 with the archive and a new reader of retained messages.
  void check_kept();

private:
  struct participant {
    client* its = nullptr;
    std::string filter{}; ///< that it subscribes to in each new session
    qos level = qos::at_least_once;
    std::uint32_t node = 0;
  };
  struct instant {
    milliseconds time{0};
    moment next = 0; ///< All earlier moments are not after `time`.
  };

  client& add(const std::string& role, bool is_durable,
              const std::string& filter = {}, qos level = qos::at_least_once);
  void prepare(participant& x);
  bool is_ready() const;

  stage& on_;
  std::string name_;
  qos level_;
  std::vector<participant> online_;
  client& writer_;
  client& sender_;
  client& collector_; ///< adds the filters
  client& archive_;
  std::uint32_t filters_ = 0;
  std::vector<instant> rounds_;
  /// The archive's messages that were acknowledged before the recovery point,
  /// and those that were acknowledged later.
  std::vector<std::size_t> owed_;
  std::vector<std::size_t> late_;
};

} // namespace troupe::simulator
