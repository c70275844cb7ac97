#pragma once
// Keeps a new node out of service while it would refuse clients whom other
// nodes admit (ADR 82).

#include "admin/operations/operation.hpp"
#include "base/background_task.hpp"

#include <mutex>
#include <string>
#include <vector>

namespace troupe::admin {

class operation_runner;

namespace ops {

/// The fields say what the asking node lacks. The reply names one of these
/// things that this node has, or is empty.
struct find_admission_need {
  static constexpr operation_traits traits{.name = "node admission needs"};
  std::vector<std::string> listeners{}; ///< without their revocation lists
  std::vector<std::string> backends{};  ///< `KIND:ID`
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(find_admission_need, (), (listeners, backends))

} // namespace ops

/// Compares a node that has just started with its peers, until it lacks nothing
/// that they have. It ends then, so no later outage makes the node unready.
class admission_watch {
public:
  explicit admission_watch(operation_runner& runner) : runner_(runner) {}

  /// For the control thread.
  void start(server::broker& broker);
  void join() { task_.stop(); }
  /// Why no client should be sent here; mostly empty. Any thread may ask.
  std::string unready() const;

private:
  std::string compare_with_peers();
  void set_reason(std::string reason);

  operation_runner& runner_;
  mutable std::mutex mutex_; ///< guards `reason_`
  std::string reason_;
  base::background_task task_;
};

} // namespace troupe::admin
