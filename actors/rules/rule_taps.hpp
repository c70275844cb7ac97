#pragma once
// All that reactors know of rules: which messages and events they want, and
// which topics are validated.

#include "actors/routing/rule_event.hpp"
#include "protocol/origin.hpp"
#include "shard/state/filter_set.hpp"

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace troupe::shard {
struct publish_command;
} // namespace troupe::shard

namespace troupe::actors {

class routing_reactor;
class validation_table;
struct match_result;

/// The name of an event in FROM: `$events/client/connected`.
std::string_view topic_of(rule_event x) noexcept;

/// A rule, for reactors: any of them calls it, and it must not wait.
class rule_tap {
public:
  virtual ~rule_tap() = default;
  /// A shard that this node leads keeps one more message for the rule.
  virtual void stored(std::uint16_t shard) = 0;
  /// The shard may keep a QoS 0 message for a session that has the same filter.
  /// It stays there until the rule's cursors have passed it too.
  virtual void stored_for_others(std::uint16_t shard) = 0;
  /// A message that no shard keeps, as it has QoS 0.
  virtual void passing(std::uint16_t shard, protocol::message_ptr what) = 0;
  /// A copy for the rule was not stored: the disk is full, or far behind.
  virtual void missed() = 0;
};

/// What no shard would keep by itself, as a message that it keeps for one rule.
/// @param topic  `rule_taps::rule::own_topic`
/// @param about  gives payload and properties; may be null.
protocol::message_ptr copy_for_rule(std::string_view topic,
                                    const protocol::message* about,
                                    const protocol::origin& from,
                                    protocol::time_point at);

/// Made once, then read by all reactors.
class rule_taps {
public:
  struct rule {
    /// Null: it is about to be made, and messages are to have their origin.
    std::shared_ptr<rule_tap> tap{};
    /// Of its copies: no client can name it, and its sinks hold it everywhere.
    std::string own_topic{};
    rule_events events = 0;
    bool stores_qos0 = false;
  };

  void add(rule x, std::span<const std::string> filters);
  rule_events events() const noexcept { return events_; }
  /// @param table  null if no validation is enabled.
  void set_validations(std::shared_ptr<const validation_table> table) {
    validations_ = std::move(table);
  }
  bool validates(std::string_view topic) const;
  /// Only if it `validates` a topic.
  const validation_table& validations() const noexcept { return *validations_; }
  /// Sets `rules`, `ruled` and `validated`.
  void match(std::string_view topic, match_result& into) const;
  /// Whether one of those that match does.
  bool store_qos0(const match_result& of) const;

  /// A message that is `ruled` goes to its receivers: once in a cluster.
  /// @param wanted  false: it has none.
  void published(routing_reactor& on, const protocol::message_ptr& what,
                 const match_result& to, std::uint16_t shard,
                 bool wanted) const;
  /// Such a message has passed the log; see `rule_tap::stored_for_others`.
  void logged(const protocol::message& what, const match_result& to,
              std::uint16_t shard) const;
  /// Stores an event for each rule that wants it.
  /// @param key    events with the same one keep their order.
  /// @param facts  its columns, an object of JSON.
  /// @param about  the message that it is about; may be null.
  /// @param into  takes the commands instead of the shard, unless it is null.
  void happened(routing_reactor& on, rule_event what, std::string_view key,
                std::string_view facts, const protocol::message* about,
                std::vector<shard::publish_command>* into = nullptr) const;

private:
  std::vector<rule> all_;
  shard::filter_set filters_; ///< to places in `all_`
  rule_events events_ = 0;
  std::shared_ptr<const validation_table> validations_;
};

} // namespace troupe::actors
