#pragma once
// Whether a running node could start again.

#include <string>
#include <vector>

namespace troupe::admin {

class operation_runner;

/// Reads the configuration and the files that it names as a start would, and
/// returns the errors. It changes nothing. For a worker thread.
std::vector<std::string> find_restart_problems(operation_runner& runner);

} // namespace troupe::admin
