#pragma once
// Answers a GET with what both brokers have, during a move.

#include "admin/api/v4/forwarding.hpp"

#include <functional>

namespace troupe::admin::v4 {

/// Sends a GET for a target below `base_path` to the other broker.
/// @throws net::drivers::failure
using other_broker = std::function<boost::json::object(const std::string&)>;

// These add to `ours`, which is this broker's successful answer. They throw if
// an answer has an unexpected shape.

/// Continues this broker's list with that of the other one.
void continue_list(const forwardable& request, boost::json::object& ours,
                   const other_broker& ask);
/// Joins two lists that share most of their rows. `ours` has all of its rows.
void join_bans(const forwardable& request, boost::json::object& ours,
               const other_broker& ask);
/// Appends rows or adds numbers. Rows with the same `id` become one.
void add_data(const forwardable& request, boost::json::object& ours,
              const other_broker& ask);
/// Replaces the answer if the node in the path belongs to the other broker.
void ask_remote_node(const forwardable& request, boost::json::object& ours,
                     const other_broker& ask);

} // namespace troupe::admin::v4
