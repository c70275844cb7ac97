#pragma once
// The HTTP API: who may ask, what is asked, and who answers.

#include "admin/api/api_call.hpp"
#include "admin/ctl/ctl_commands.hpp"

#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

namespace boost::asio {
class io_context;
} // namespace boost::asio

namespace troupe::actors {
class inside_door;
struct mqtt_options;
} // namespace troupe::actors

namespace troupe::config {
struct settings;
} // namespace troupe::config

namespace troupe::admin {

struct api_key;
class ctl_answers;
class audit_log;
class caller_rate_limit;
class device_asker;
class group_consumers;
class http_publisher;
class login_tokens;

/// Where all paths of the API begin, as EMQX's.
inline constexpr std::string_view api_base = "/api/v5";

/// All calls there are.
std::span<const api_subject> api_subjects();

/// Answers requests below `api_base`. On the thread that runs `io`, unless said
/// otherwise.
class api_server : public http_handler {
public:
  /// @param control  where the broker and `ctl` are. All outlive this.
  api_server(boost::asio::io_context& io, boost::asio::io_context& control,
             server::broker& of, ctl_answers& ctl,
             const config::settings& settings);
  ~api_server() override;
  api_server(const api_server&) = delete;
  api_server& operator=(const api_server&) = delete;

  std::variant<std::uint64_t, http_answer>
  admit(const http_request& head) override;
  void answer(const http_request& request, const http_reply& to) override;
  void turn_ends() override;

  /// Begins with the node that has started; before `io` runs.
  void start(std::vector<api_key> of_file, const actors::mqtt_options& mqtt);
  /// After a reload. Any thread.
  void change(std::vector<api_key> of_file, const actors::mqtt_options& mqtt);
  /// Waits for patient calls; none is begun from then on. Any thread but
  /// theirs and that of `control`, which has to run.
  void join();

  // For quick calls:

  boost::asio::io_context& io();
  http_publisher& publisher();
  actors::inside_door& door();
  device_asker& devices();
  group_consumers& consumers();
  /// Enforces `http.client_list_rate_limit`.
  caller_rate_limit& client_list_limit();
  /// For those that have to wait before they can go on: `first` may wait, and
  /// what it answers is the end. Without that `then` follows, on the thread
  /// that replies are for.
  using preparation = std::optional<api_result> (*)(api_server& api,
                                                    api_request& request);
  void after(preparation first, api_request&& request, const http_reply& to,
             std::function<void(api_request&&)> then);

  // For calls, on any thread:

  actors::node& node();
  login_tokens& tokens();
  audit_log& changes();
  /// Runs `f` on the thread that replies are for.
  void later(std::function<void()> f);

  // For patient calls:

  /// Asks as `troupe ctl` does: here, or where the command says.
  /// @param node  the one to ask; empty: as the command has it
  ctl_answer ask(const api_request& by, std::string_view command,
                 boost::json::object with = {}, const std::string& node = {},
                 bool all_nodes = false);

  /// For use within `on_control` only.
  admin_service& service();
  /// `f(broker&)` on the thread of `control`; waits for it.
  template <class F>
  auto on_control(F f) -> std::invoke_result_t<F, server::broker&> {
    using result = std::invoke_result_t<F, server::broker&>;
    std::promise<result> done;
    run_on_control([&](server::broker& of) {
      try {
        if constexpr (std::is_void_v<result>) {
          f(of);
          done.set_value();
        } else {
          done.set_value(f(of));
        }
      } catch (...) {
        done.set_exception(std::current_exception());
      }
    });
    return done.get_future().get();
  }

private:
  struct state;

  void run_on_control(std::function<void(server::broker&)> f);
  using next = std::function<void()>;
  /// Runs `f`, which may wait, and then what it returns, as `later` does.
  void wait(const api_call& of, const http_reply& to, std::function<next()> f);
  static next answering(const http_reply& to, api_result&& x);
  void run(api_patient what, api_request&& request, const http_reply& to);
  /// Carries out a change, and keeps who made it.
  api_result note(api_patient what, const api_request& request);

  std::unique_ptr<state> state_;
};

/// What a failure of a command is in HTTP.
/// @param missing  the code if there is no such thing, e.g. CLIENTID_NOT_FOUND.
api_result from_ctl(ctl_answer&& said, std::string_view missing = "NOT_FOUND");

} // namespace troupe::admin
