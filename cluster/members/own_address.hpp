#pragma once
// Keeps a storing node's address in the member list equal to its configuration.

#include "cluster/members/node_list.hpp"

#include <string>
#include <utility>
#include <vector>

namespace troupe::cluster::members {

/// Storing nodes dial each other, so a link comes up even if one of the two
/// addresses is wrong. Edge nodes only dial, and need every address. A node
/// therefore replaces its listed address with the one in its own configuration,
/// unless that one is evidently of no use to others. Not thread-safe.
class own_address {
public:
  struct decision {
    std::string address{}; ///< to be listed; empty if the list stays as it is
    std::string message{}; ///< for the log; empty if there is nothing new
  };

  /// @param configured  this node's entry in its own configuration.
  /// @param bind        the `ADDRESS:PORT` on which this node listens.
  own_address(known_node configured, std::string bind)
    : configured_(std::move(configured)),
      bind_(std::move(bind)) {}

  /// Takes this node's address from a lookup in the DNS, if it is there.
  void follow(const std::vector<known_node>& discovered) {
    configured_ = as_listed_in(discovered, configured_);
  }
  decision compare(const node_list& list);

private:
  known_node configured_;
  std::string bind_;
  std::string reported_; ///< the listed address of the last message
};

} // namespace troupe::cluster::members
