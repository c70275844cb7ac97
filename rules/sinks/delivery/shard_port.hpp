#pragma once
// What sinks ask of the shards.

#include "base/cluster_history.hpp"
#include "base/result.hpp"
#include "protocol/client_session.hpp"
#include "protocol/origin.hpp"
#include "protocol/topic_keys.hpp"
#include "rules/sinks/dead_letters/dead_letter.hpp"
#include "rules/sinks/delivery/rule_trace.hpp"
#include "shard/leader_term.hpp"

#include <chrono>
#include <cstdint>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

namespace troupe::rules::sinks {

class delivery_notes;

/// Thread-safe. Calls wait for reactors, so they are for other threads.
class shard_port {
public:
  struct place {
    std::uint16_t shard = 0;
    std::uint64_t after = 0; ///< or behind the holder's cursor, if that is on
  };
  struct page {
    std::uint16_t shard = 0;
    std::vector<protocol::outbound> messages{};
    std::uint64_t up_to = 0; ///< all up to here has been looked at
    bool complete = false;   ///< nothing waits behind it
  };
  struct publication {
    protocol::message_ptr message;
    std::uint32_t delay_seconds = 0;
    /// On a registered device's topic, it is a shadow or job request.
    bool may_request = false;
    /// Schema validations may drop it, which counts as published.
    bool is_validated = false;
    /// Its topic is a rule's or a source's, which rewrite rules may change.
    bool may_rewrite = false;
    /// Set by `publish`: why a validation could not judge the message, or a
    /// rewrite rule has refused it. It is not published then, and another try
    /// does not help. The caller may set it too, to the `size_refusal`.
    std::string unjudged{};
    /// Set by `publish`: a full disk or a quota has refused the message.
    bool lacks_room = false;
    /// A stored message waits for it, so it may exceed the disk quotas.
    bool is_reply = false;
    shard::leader_term writer{}; ///< see `term_of`
    /// Set by `publish`: a later leader than `writer` has taken over.
    bool is_superseded = false;
  };
  /// How much may wait in one shard on purpose, well below the limits that
  /// delete messages, refuse publishers or raise an alarm.
  struct waiting_limits {
    std::uint64_t bytes = UINT64_MAX;
    std::chrono::seconds age = std::chrono::days{2};
  };

  virtual ~shard_port() = default;

  virtual std::size_t shards() const = 0;
  virtual const protocol::topic_keys& topic_keys() const = 0;
  /// As `split_record::sequence`, once the only shard was split.
  virtual std::optional<std::uint64_t> split_sequence() const { return {}; }
  /// Whether this node leads the shard, as of a moment ago.
  virtual bool leads(std::uint16_t shard) const = 0;
  /// The Raft term in which this node has led the shard last; 0 on a single
  /// node. It changes before `leads` becomes true.
  virtual std::uint64_t term_of(std::uint16_t /*shard*/) const { return 0; }
  /// A page of each shard that answers in time.
  virtual std::vector<page> read(const std::string& holder,
                                 std::span<const place> from, std::size_t limit,
                                 std::stop_token stop) = 0;
  /// The shard may forget what it keeps for the holder up to `sequence`. Does
  /// not wait: if it is lost, messages come again.
  virtual void advance(const std::string& holder, std::uint16_t shard,
                       std::uint64_t sequence) = 0;
  /// Like `advance`, but has no effect after a later leader's
  /// `fence_own_shard`.
  virtual void advance_as(shard::leader_term leader, const std::string& holder,
                          std::uint64_t sequence) {
    advance(holder, leader.shard, sequence);
  }
  /// Waits until the promise of a PUBACK holds.
  /// @returns the places of those for which it does not, ascending.
  virtual std::vector<std::size_t> publish(std::span<publication> what,
                                           std::stop_token stop) = 0;
  /// Likewise; only these stay in `what`.
  void publish_from(std::vector<publication>& what, std::stop_token stop) {
    std::vector<publication> left;
    for (const auto i : publish(what, std::move(stop)))
      left.push_back(what[i]);
    what.swap(left);
  }
  /// Waits until the letters are committed: see `dead_letter_store::add`.
  virtual base::result<void>
  store_dead_letters(std::span<const dead_letter> letters,
                     const std::stop_token& stop) = 0;

  /// Whether no node had a newer revision of the rule when this was called.
  /// Waits for a commit; false also if none comes in time.
  virtual bool is_newest(const std::string& rule, std::uint64_t revision,
                         std::stop_token stop) = 0;

  /// For `message_options::received_at`.
  virtual protocol::time_point now() const = 0;
  /// `now`, by which a message expires; see `actors::skipped_downtime`.
  virtual protocol::time_point now_for(const protocol::message& /*of*/) const {
    return now();
  }
  /// As `connectors::position::received_ms`.
  virtual std::int64_t received_ms(const protocol::message& of) const = 0;
  /// For a message that is made now; the publisher is missing.
  virtual protocol::origin new_origin() const = 0;
  /// @param cause  a fixed text: the rate of lines is limited for each.
  virtual void log(bool warning, std::string_view cause,
                   std::string_view text) = 0;
  /// The path of a group of devices; empty if there is no such group.
  virtual std::string device_group_path(std::string_view /*id*/) const {
    return {};
  }
  /// Whether the topic is a tenant's that has used up its share of the disk.
  virtual bool is_of_full_tenant(std::string_view /*topic*/) const {
    return false;
  }
  /// Why a new message is too large to be published; empty if it is not.
  virtual std::string size_refusal(const protocol::message& /*message*/) const {
    return {};
  }
  virtual waiting_limits limits_of_waiting() const { return {}; }
  /// The history of this node's data, for the fences in targets.
  virtual base::cluster_history data_history() const { return {}; }
  /// Waits until a shard refuses the publications of its own earlier leaders.
  /// @returns false if it does not answer.
  virtual bool fence_own_shard(shard::leader_term /*leader*/,
                               const std::stop_token& /*stop*/) {
    return true;
  }
  /// Whether this is a standby node, which connects to no target.
  virtual bool is_standby() const { return false; }
  /// Null in tests without a target that stores cursors.
  virtual delivery_notes* notes() { return nullptr; }
  /// Writes to the traces that follow the rule now.
  virtual rule_trace trace_of(const std::string& /*rule*/) { return {}; }
};

} // namespace troupe::rules::sinks
