#pragma once
// What RocketMQ's name servers say about brokers and the queues of a topic.

#include "net/drivers/endpoint.hpp"

#include <optional>

namespace troupe::rules::connectors::rocketmq {

/// The queues of a topic on one broker, which are numbered from 0.
struct broker_queues {
  std::string name{};
  /// Missing while only replicas of this broker run.
  std::optional<net::drivers::endpoint> master{};
  std::uint32_t readable = 0;
  std::uint32_t writable = 0;

  bool operator==(const broker_queues&) const = default;
};

/// Sorted by name, as in RocketMQ's Java client.
using route = std::vector<broker_queues>;

/// @throws failure
route read_route(std::string_view body);
/// Returns the masters in a description of the whole cluster.
/// @throws failure
std::vector<net::drivers::endpoint> read_masters(std::string_view body);

struct queue_address {
  net::drivers::endpoint broker;
  std::uint32_t id = 0;
  std::string broker_name{};
  std::uint32_t among = 0; ///< the number of the topic's writable queues
};

/// The absolute value of Java's `String.hashCode`.
std::uint32_t java_hash(std::string_view text);

/// Selects a writable queue. For an ASCII key, it is the queue that Java's
/// `SelectMessageQueueByHash` selects.
/// @param topic  for the message.
/// @throws failure  there is none.
queue_address select_queue(const route& brokers, std::string_view key,
                           std::string_view topic);

} // namespace troupe::rules::connectors::rocketmq
