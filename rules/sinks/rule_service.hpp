#pragma once
// Rules and sinks of a running broker.

#include "rules/sinks/catalog.hpp"
#include "rules/sinks/engine.hpp"
#include "rules/sinks/node_port.hpp"

#include <condition_variable>
#include <thread>

namespace troupe::rules::sinks {

/// Thread-safe, but for `follow_file` and `stop`, which do not overlap.
class rule_service {
public:
  /// @param of  has started, and has the records that all nodes share.
  explicit rule_service(actors::node& of);
  ~rule_service() { stop(); }
  rule_service(const rule_service&) = delete;
  rule_service& operator=(const rule_service&) = delete;

  sinks::catalog& catalog() { return catalog_; }
  sinks::engine& engine() { return engine_; }
  std::stop_token stopping() const { return stop_.get_token(); }

  /// Makes what the configuration file has, and takes away what it had. What
  /// cannot be done yet is logged, and tried until it can.
  /// @returns whether all was done within `patience`.
  bool follow_file(std::vector<sinks::definition> all,
                   std::chrono::seconds patience);
  /// Before the node stops. Whoever waits in here gives up.
  void stop();

private:
  void run();
  bool carry_out(const std::vector<sinks::definition>& all);
  void declare(sinks::definition x);
  void withdraw(const sinks::definition& x);

  std::stop_source stop_;
  sinks::node_port port_;
  sinks::engine engine_;
  sinks::catalog catalog_;

  std::mutex mutex_; ///< guards the next four
  std::condition_variable_any moved_;
  std::vector<sinks::definition> of_file_;
  std::uint64_t asked_ = 0; ///< counts `follow_file`
  std::uint64_t tried_ = 0;
  bool done_ = true;
  std::thread thread_;
};

} // namespace troupe::rules::sinks
