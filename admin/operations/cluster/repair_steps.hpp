#pragma once
// What a running node does before it restarts to repair damage (ADR 80).

#include "base/result.hpp"

namespace troupe::admin {

class operation_runner;

/// See `server::operator_interfaces::prepare_repair`. After a failure, the node
/// serves as before, and the message completes "It waits because".
base::result<void> prepare_repair(operation_runner& runner);

} // namespace troupe::admin
