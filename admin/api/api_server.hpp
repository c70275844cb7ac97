#pragma once
// The HTTP API: who may ask, what is asked, and who answers.

#include "admin/api/api_call.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/operations/operation_runner.hpp"

#include <functional>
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
} // namespace troupe::actors

namespace troupe::config {
struct settings;
} // namespace troupe::config

namespace troupe::admin {

struct api_key;
struct api_services;
class answer_budget;
class api_callers;
class audit_log;
class caller_rate_limit;
class device_asker;
class group_consumers;
class http_publisher;
class login_tokens;
class metrics_audience;

/// Where all paths of the API begin, as EMQX's.
inline constexpr std::string_view api_base = "/api/v5";

/// All calls there are.
std::span<const api_subject> api_subjects();

/// Routes the requests below `api_base`, checks the caller and the input, and
/// calls the handler. It gives handlers access to `api_services`, which it does
/// not own. It belongs to the HTTP thread, unless said otherwise.
class api_server : public http_handler {
public:
  /// @param services  outlive this.
  api_server(api_services& services, const config::settings& settings);
  ~api_server() override;
  api_server(const api_server&) = delete;
  api_server& operator=(const api_server&) = delete;

  std::variant<std::uint64_t, http_answer>
  admit(const http_request& head) override;
  void answer(const http_request& request, const http_reply& to) override;
  /// @param counts  towards the limit of a key.
  void answer(const http_request& request, const http_reply& to, bool counts);
  void turn_ends() override;
  /// Checks the caller of `/metrics`, which is no route of the API.
  std::variant<metrics_audience, http_answer>
  admit_to_metrics(const http_request& head);

  /// Begins with the node that has started; before `io` runs.
  void start(std::vector<api_key> of_file);
  /// After a reload. Any thread.
  void change(std::vector<api_key> of_file);

  // For quick calls:

  boost::asio::io_context& io();
  api_callers& callers();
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
  operation_runner& runner();
  audit_log& audit();
  const answer_budget& unread_answers();
  /// Runs `f` on the thread that replies are for.
  void later(std::function<void()> f);

  // For blocking handlers:

  /// Runs an operation on the nodes that its traits call for.
  operation_result run(const api_request& by, const operation& what);
  operation_result run_on(const std::string& node_name, const api_request& by,
                          const operation& what);
  /// Runs `f(broker&)` on the control thread and returns its result.
  template <class F>
  auto on_control(F f) -> std::invoke_result_t<F, server::broker&> {
    return runner().on_control(std::move(f));
  }

private:
  struct state;

  using next = std::function<void()>;
  /// Runs `f`, which may wait, and then what it returns, as `later` does.
  void wait(const api_call& route, const http_reply& to,
            std::function<next()> f);
  next answering(const api_call& route, const http_reply& to, api_result&& x);
  /// Has a worker make the next part of a streamed response.
  void fetch_part(const std::shared_ptr<api_result::part_source>& source,
                  const http_part_callback& done);
  void dispatch(api_patient what, api_request&& request, const http_reply& to);

  api_services& services_;
  std::unique_ptr<state> state_;
};

/// The caller of a request as operations name it: `key billing at 192.0.2.7`.
std::string caller_of(const api_request& request);

/// The handler of a call that runs an operation without fields.
template <class Op>
api_result run_plain(api_server& api, const api_request& request) {
  return to_api(api.run(request, Op{}));
}

} // namespace troupe::admin
