#pragma once
// Answers the requests that arrive on the socket of `troupe ctl`.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/worker_pool.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace troupe::admin {

/// Runs the operation of each request on a worker thread, and records changes
/// in the audit log.
class ctl_answers {
public:
  using reply = std::function<void(std::string)>;

  /// Both arguments outlive this.
  ctl_answers(operation_runner& runner, boost::asio::io_context& control);

  /// Called on the thread that runs `control`, and so is `done`.
  /// @param by  the user who asks, for example `uid 1000`
  void answer(std::string_view request, const std::string& by,
              const reply& done);
  /// Waits for the requests in progress, and refuses further ones.
  void join() { workers_.join(); }

private:
  ctl_answer run(const ctl_request& asked, const std::string& by);
  /// @param audited  the reply's `audited_member`, or an empty object.
  void record(const ctl_request& asked, const std::string& by, bool succeeded,
              boost::json::object audited);

  operation_runner& runner_;
  boost::asio::io_context& control_;
  worker_pool workers_;
};

} // namespace troupe::admin
