#pragma once
// Answers questions of operators: here, on another node, or on all.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/ctl/ctl_nodes.hpp"
#include "admin/ctl/ctl_workers.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {
class membership;
} // namespace troupe::server

namespace troupe::admin {

/// On the thread that runs `control`, like all that it calls. What asks here,
/// `troupe ctl` or another node, asks the same and gets the same.
class ctl_answers {
public:
  using reply = std::function<void(std::string)>;
  using listener = std::function<void(ctl_answer)>;
  /// For the answer of another node; longer if it changes something there,
  /// which may wait for shards.
  static constexpr std::chrono::milliseconds patience{1'800};
  static constexpr std::chrono::milliseconds patience_of_changes{12'000};

  ctl_answers(admin_service& service, server::broker& of,
              boost::asio::io_context& control)
    : service_(service),
      of_(of),
      workers_(control) {}

  /// @param request  a line of `troupe ctl`, or of `question_of`.
  /// @param by  who asks; empty: another node, whose question says it.
  void answer(std::string_view request, const std::string& by,
              const reply& done);
  /// For programs inside the broker, such as an HTTP API: the same for a
  /// request that is read already.
  void ask(ctl_request asked, listener done);
  admin_service& service() { return service_; }
  /// Waits for what is being answered; nothing may be asked from then on.
  void join() { workers_.join(); }

private:
  void ask_here(const ctl_request& asked, const listener& done);
  /// @param live  only for what is connected there.
  void ask_others(const ctl_request& asked,
                  const std::vector<std::string>& whom, bool live,
                  std::function<void(std::vector<ctl_part>)> done);
  ctl_answer tell(const ctl_request& asked, ctl_answer&& answer);

  admin_service& service_;
  server::broker& of_;
  ctl_workers workers_;
};

} // namespace troupe::admin
