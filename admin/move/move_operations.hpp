#pragma once
// The operations of `troupe ctl move take`, `back` and `status`. The command
// sends them one after the other, each for a part of its list.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

inline constexpr std::size_t move_branches_max = 1'000;

/// Returns rows with `clientid`, `topic` and `qos` from the other broker: those
/// of `devices`, or else a page of all. An empty page is the last one.
struct list_remote_subscriptions {
  static constexpr operation_traits traits{.name = "move subscriptions",
                                           .takes_long = true};
  std::vector<std::string> devices{};
  std::uint64_t page = 0; ///< from 1
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_remote_subscriptions, (), (devices, page))

// An `action` is `take`, `back` or `count`. A `text` is a JSON object that maps
// client IDs to their `subscriptions`, and to `connected_at` once
// `check_moved_devices` has returned these. `groups` is for `listed_filters`.
// With `any_node`, sessions are resumed through `move.server`, whichever node
// of the other broker has them.

/// Returns an entry for each client, as in `text`, with `here`, `there`,
/// `known`, and the `error` that a hand-over would meet. Except for `count`, it
/// refuses a client that does not fit the tenant. It changes nothing. For a
/// `take`, `unlinked` is a filter of the client that the link does not cover.
struct check_moved_devices {
  static constexpr operation_traits traits{.name = "move check list",
                                           .takes_long = true};
  std::string action{};
  std::string tenant{};
  std::vector<std::string> devices{};
  std::string text{};
  std::string groups{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(check_moved_devices, (),
                      (action, tenant, devices, text, groups))

/// Notes that a run has reached a branch, of whose `listed` clients `here` have
/// a session here. Except for `count`, it tests the link first. A dry run only
/// does that.
struct begin_branch {
  static constexpr operation_traits traits{
    .name = "move begin", .changes = true, .takes_long = true};
  std::string action{};
  std::string branch{};
  std::uint64_t listed = 0;
  std::uint64_t here = 0;
  std::uint64_t no_session = 0;
  std::uint64_t unknown = 0;
  bool any_node = false;
  bool dry_run = false;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(begin_branch, (),
                      (action, branch, listed, here, no_session, unknown,
                       any_node, dry_run))

/// Removes a branch from the status. No session changes.
struct forget_branch {
  static constexpr operation_traits traits{
    .name = "move forget", .changes = true, .takes_long = true};
  std::string branch{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(forget_branch, (), (branch))

/// Hands over one batch. Only one runs in a cluster at a time.
struct hand_over {
  static constexpr operation_traits traits{
    .name = "move", .changes = true, .takes_long = true};
  std::string action{};
  std::string tenant{};
  std::vector<std::string> devices{};
  std::string text{};
  std::string groups{};
  std::string branch{};
  bool any_node = false;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(hand_over, (),
                      (action, tenant, devices, text, groups, branch, any_node))

/// Returns one row if this node runs a `hand_over`.
struct find_handover {
  static constexpr operation_traits traits{.name = "move running",
                                           .scope = operation_scope::rows};
  operation_result run(const operation_context& context) const;
};

/// See `actors::visit_connected`. The rows have `id` and `tenant`.
struct visit_moved_clients {
  static constexpr operation_traits traits{
    .name = "move clients", .scope = operation_scope::rows, .changes = true};
  std::vector<std::string> devices{};
  bool disconnects = false;
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(visit_moved_clients, (), (devices, disconnects, tenant))

struct show_move {
  static constexpr operation_traits traits{.name = "move status",
                                           .scope = operation_scope::shared};
  operation_result run(const operation_context& context) const;
};

/// Tests the link, and counts what the other broker still has. The reply has
/// `link_error`, and either `api_error` or `sessions`, `delayed` and
/// `link_queue`.
struct probe_move {
  static constexpr operation_traits traits{.name = "move probe",
                                           .takes_long = true};
  operation_result run(const operation_context& context) const;
};

/// Returns the rows of all nodes that may have clients. It repeats the
/// operation while one is silent, until that node is declared dead.
base::result<boost::json::array>
ask_active_nodes(const operation_context& context, const operation& what);

} // namespace troupe::admin::ops
