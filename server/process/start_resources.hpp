#pragma once
// What an operator reads when the system refuses the broker memory or threads.

#include <exception>
#include <string>

namespace troupe::server {

/// @param why  what was caught, or null.
/// @returns its text; for want of memory or threads with the limits of the
///          process that there are and how to raise them.
std::string text_of_failure(const std::exception* why);

/// RocksDB and CAF end the process when they get no thread, wherever that is
/// caught. As long as this lives, the process says why and ends with
/// `exit_unavailable`; afterwards it aborts again, which leaves a core dump.
class start_resources {
public:
  start_resources();
  ~start_resources();
  start_resources(const start_resources&) = delete;
  start_resources& operator=(const start_resources&) = delete;

private:
  std::terminate_handler before_;
};

} // namespace troupe::server
