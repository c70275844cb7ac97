#pragma once
// Asks RocketMQ's name servers where topics and brokers are.

#include "rules/connectors/rocketmq/channel.hpp"
#include "rules/connectors/rocketmq/master_health.hpp"
#include "rules/connectors/rocketmq/route.hpp"

#include <mutex>

namespace troupe::rules::connectors::rocketmq {

/// All connections and sources of a connector share one. Thread-safe. Topics
/// are named with their namespace. Calls block for up to the connect timeout,
/// and throw `failure`.
class directory {
public:
  explicit directory(const client_options& options) : options_{options} {}

  /// Returns the remembered route, which is renewed every 30 seconds. While no
  /// name server has a new one, the old one is used.
  std::shared_ptr<const route> route_of(const std::string& topic,
                                        const std::stop_token& stop);
  /// Has the next `route_of` renew the route, because a broker has failed.
  void expire(const std::string& topic);
  master_health& masters() { return masters_; }

  route fetch_route(const std::string& topic,
                    const std::stop_token& stop) const;
  /// @returns nullopt if the server does not list brokers, as a proxy does not.
  std::optional<std::vector<net::drivers::endpoint>>
  fetch_masters(const std::stop_token& stop) const;

private:
  using clock = std::chrono::steady_clock;
  struct known_route {
    std::shared_ptr<const route> brokers;
    clock::time_point renew_at;
  };

  /// Returns the first success, or else the last response of any name server.
  frame ask(const request& question, const std::stop_token& stop) const;

  const client_options& options_;
  master_health masters_;
  std::mutex mutex_; ///< guards `routes_`
  std::map<std::string, known_route> routes_;
};

} // namespace troupe::rules::connectors::rocketmq
