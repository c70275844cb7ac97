#pragma once
// Compares a client's existing subscriptions with the current rewrite rules.

#include "actors/clients/access/topic_rewrites.hpp"
#include "actors/clients/client_info.hpp"

#include <string>
#include <vector>

namespace troupe::actors {

/// Borrows the rules and the client.
struct stored_rewrites {
  /// A filter that the client has sent, and that now leads to another one.
  struct change {
    std::string sent;
    std::string filter; ///< with the mountpoint
  };

  /// Null without rules, which leaves each filter as it was sent.
  const topic_rewrites* rules;
  topic_rewrites::client from;

  /// `info_of`, with a guess if the record does not say what was sent.
  subscription_info resumed(const shard::subscription_record& stored) const;
  /// Nothing follows from a guess, or from a filter that a rule now refuses.
  std::vector<change> changes_of(const subscription_info& one) const;
  /// One subscription for each change, with its one sent filter.
  std::vector<subscription_info>
  moved(const std::vector<shard::subscription_record>& stored) const;
};

} // namespace troupe::actors
