#pragma once
// Operations on dead letters, and on the record that blocks an action.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

struct list_dead_letter_queues {
  static constexpr operation_traits traits{.name = "dead-letters list",
                                           .scope = operation_scope::shared};
  operation_result run(const control_context& context) const;
};

struct list_dead_letters {
  static constexpr operation_traits traits{.name = "dead-letters show",
                                           .scope = operation_scope::shared,
                                           .replicated = true};
  std::string queue{};
  std::uint64_t after = 0; ///< an id
  /// A page of large letters has fewer.
  std::uint64_t limit = 100;
  /// False leaves out the payloads, and the reasons, which may quote them.
  bool payloads = true;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_dead_letters, (), (queue, after, limit, payloads))

struct replay_dead_letters {
  static constexpr operation_traits traits{.name = "dead-letters replay",
                                           .scope = operation_scope::shared,
                                           .changes = true,
                                           .replicated = true};
  std::string queue{};
  std::optional<std::uint64_t> up_to{}; ///< an id; nullopt means all
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(replay_dead_letters, (), (queue, up_to))

/// Delivers one letter of the queue `sessions`, and leaves it in that queue.
struct deliver_dead_letter {
  static constexpr operation_traits traits{.name = "dead-letters deliver",
                                           .scope = operation_scope::owner,
                                           .changes = true};
  std::uint64_t id = 0;
  operation_result run(const operation_context& context) const;
  std::string log_text() const { return std::to_string(id); }
};
BOOST_DESCRIBE_STRUCT(deliver_dead_letter, (), (id))

/// Gives up the message that the alarm `receiver_failing` names. It becomes a
/// dead letter in place of its next delivery by the node that has the alarm.
struct add_dead_letter {
  static constexpr operation_traits traits{.name = "dead-letters add",
                                           .scope = operation_scope::owner,
                                           .changes = true};
  std::string id{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(add_dead_letter, (), (id))

struct purge_dead_letters {
  static constexpr operation_traits traits{.name = "dead-letters purge",
                                           .scope = operation_scope::shared,
                                           .changes = true,
                                           .replicated = true};
  std::string queue{};
  std::optional<std::uint64_t> up_to{}; ///< an id; nullopt means all
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(purge_dead_letters, (), (queue, up_to))

/// Finds the node that has an action's oldest failing record, and runs
/// `skip_local_records` there.
struct skip_records {
  static constexpr operation_traits traits{.name = "rules skip",
                                           .scope = operation_scope::shared,
                                           .changes = true,
                                           .replicated = true};
  static constexpr std::uint64_t count_max = 1'000'000;
  std::string action{};
  std::uint64_t count = 1;
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(skip_records, (), (action, count))

/// Fails with `conflict` if no record of the action is failing on this node.
struct skip_local_records {
  static constexpr operation_traits traits{.name = "rules skip on node",
                                           .changes = true};
  std::string action{};
  std::uint64_t count = 1;
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(skip_local_records, (), (action, count))

} // namespace troupe::admin::ops
