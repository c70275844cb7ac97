#pragma once
// Starts the back ends of a node, and owns their threads.

#include "auth/backends/backend_link.hpp"
#include "auth/backends/definition.hpp"

#include <memory>

namespace troupe::auth::backends {

class thread_group;

/// Thread-safe, but not for reactors: its calls read files and join threads.
class runtime {
public:
  runtime();
  runtime(const runtime&) = delete;
  runtime& operator=(const runtime&) = delete;
  ~runtime();

  /// Starts a back end without waiting for it to connect. `enable` is left to
  /// the caller. If this node cannot use the definition, for example because a
  /// file is missing, the link is `disconnected` and fails every request.
  std::shared_ptr<backend_link> start(purpose used_for,
                                      const boost::json::object& definition,
                                      const link_options& options);

  /// Interrupts all requests and joins all threads, which takes a few tenths of
  /// a second. No callback runs on another thread afterwards.
  void stop();

private:
  std::unique_ptr<thread_group> threads_;
};

} // namespace troupe::auth::backends
