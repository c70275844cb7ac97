#pragma once
// What a command finds out about the clients of its list before it changes
// anything.

#include "admin/move/handover.hpp"

namespace troupe::admin::move {

/// The clients of one step, each only once.
struct client_batch {
  /// @param text  see `move_operations.hpp`
  client_batch(const std::vector<std::string>& ids, const std::string& text);

  boost::json::object listed; ///< the parsed text
  std::map<std::string, moved_client> by_id;
  clients all;
};

/// Returns the reply of `ops::check_moved_devices`.
/// @param action  `take`, `back` or `count`
/// @throws net::drivers::failure
base::result<boost::json::object>
survey(handover& batch, const client_batch& list, std::string_view action);

} // namespace troupe::admin::move
