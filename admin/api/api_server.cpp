#include "admin/api/api_server.hpp"

#include "actors/clients/inside_door.hpp"
#include "actors/observation/trace_event.hpp"
#include "admin/api/api_callers.hpp"
#include "admin/api/api_input.hpp"
#include "admin/api/caller_rate_limit.hpp"
#include "admin/api/device_asker.hpp"
#include "admin/api/group_consumers.hpp"
#include "admin/api/http_publisher.hpp"
#include "admin/api/trace_plans.hpp"
#include "admin/ctl/ctl_answers.hpp"
#include "admin/operations/audit_log.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/text.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

namespace troupe::admin {

namespace asio = boost::asio;
namespace json = boost::json;

namespace {

constexpr std::size_t patient_max = 64; ///< calls that wait or run
constexpr std::size_t workers = 4;

std::string_view path_of(const http_request& x) {
  auto path = x.target.substr(0, x.target.find('?'));
  path.remove_prefix(api_base.size());
  return path;
}

std::string_view query_of(const http_request& x) {
  const auto mark = x.target.find('?');
  return mark == std::string_view::npos ? std::string_view{}
                                        : x.target.substr(mark + 1);
}

api_result no_such_call(const api_router::missing& why) {
  if (why.allowed.empty())
    return api_result::failure(404, "API_NOT_EXIST",
                               "there is no such path; GET "
                               "/api/v5/openapi.json has all of them");
  auto made = api_result::failure(405, "METHOD_NOT_ALLOWED",
                                  "this path takes " + why.allowed);
  made.headers.emplace_back("Allow", why.allowed);
  return made;
}

std::string caller_name(const api_caller& x) {
  return x.as == api_caller::kind::nobody
           ? std::string{"somebody"}
           : (x.as == api_caller::kind::key ? "key " : "user ")
               + server::one_word(x.name);
}

/// Who looks at lists must not slow devices down: the calling thread gets a
/// processor that nobody else wants, from its first call on.
void give_way() {
  thread_local const bool done = [] {
    const sched_param none{};
    ::sched_setscheduler(0, SCHED_OTHER, &none);
    return ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), 10) == 0;
  }();
  static_cast<void>(done);
}

base::token_rate token_rate_of(const std::optional<config::rate>& setting) {
  return setting ? base::token_rate{setting->count, setting->per}
                 : base::token_rate{};
}

/// Whether it is for the audit log.
bool is_noted(const api_call& x) {
  return x.method != api_method::get && x.path != "/rule_test"
         && x.path != "/rule_check"
         && (x.access == api_access::change || x.access == api_access::people);
}

/// What a call has made: its answer, or if it has none what it was given.
json::value made_by(const api_request& request, const api_result& result) {
  // A probe makes nothing, and only answers hide the secrets of a connector.
  if (result.status >= 300 || request.call->path.ends_with("_probe"))
    return nullptr;
  if (result.body)
    return without_secrets(*result.body);
  return request.body.is_structured() ? without_secrets(request.body) : nullptr;
}

} // namespace

struct api_server::state {
  state(asio::io_context& own, asio::io_context& of_broker, server::broker& x,
        ctl_answers& ctl_of, const config::settings& settings)
    : io(own),
      control(of_broker),
      of(x),
      ctl(ctl_of),
      body_max(settings.http.max_body_size),
      router(api_subjects()),
      callers(token_rate_of(settings.api_key.rate_limit)),
      client_list_limit(token_rate_of(settings.http.client_list_rate_limit)),
      changes(std::filesystem::path{settings.node.data_dir} / "audit.jsonl"),
      threads(workers) {}

  /// Looks at the planned traces again and again, as long as there are some.
  void follow_trace_plans(api_server& api) {
    if (follows_plans || joined
        || api.node().shared().records.all(trace_plan_records).empty())
      return;
    follows_plans = true;
    asio::post(threads, [this, &api] {
      give_way();
      try {
        start_due_traces(api);
      } catch (const std::exception& e) {
        of.log().error("api", std::string{"planned traces: "} + e.what());
      }
      api.later([this, &api] { await_trace_plans(api); });
    });
  }
  void await_trace_plans(api_server& api) {
    plan_timer.expires_after(trace_plan_step);
    plan_timer.async_wait([this, &api](const boost::system::error_code& error) {
      if (error)
        return;
      follows_plans = false;
      follow_trace_plans(api);
    });
  }

  asio::io_context& io;
  asio::io_context& control;
  server::broker& of;
  ctl_answers& ctl;
  const std::uint64_t body_max;
  api_router router;
  api_callers callers;
  caller_rate_limit client_list_limit;
  /// Before there are reactors.
  std::shared_ptr<net::descriptor_channel> channel =
    std::make_shared<net::descriptor_channel>();
  // From `start` on:
  std::optional<http_publisher> publisher;
  std::optional<actors::inside_door> door;
  std::optional<device_asker> devices;
  std::optional<group_consumers> consumers;
  audit_log changes;
  asio::steady_timer plan_timer{io};
  bool follows_plans = false;
  std::atomic<std::size_t> patient{0};
  std::atomic<bool> joined{false};
  asio::thread_pool threads;
};

api_result from_ctl(ctl_answer&& said, std::string_view missing) {
  if (auto* x = std::get_if<json::value>(&said))
    return std::move(*x);
  const auto& why = std::get<ctl_failure>(said);
  switch (why.code) {
  case server::exit_usage:
  case server::exit_configuration:
    return api_result::failure(400, "BAD_REQUEST", why.text);
  case server::exit_unavailable:
    return api_result::failure(503, "SERVICE_UNAVAILABLE", why.text);
  case server::exit_storage:
    return api_result::failure(500, "INTERNAL_ERROR", why.text);
  case server::exit_success:
  case server::exit_failure:
    break;
  }
  return api_result::failure(404, missing, why.text);
}

api_server::api_server(asio::io_context& io, asio::io_context& control,
                       server::broker& of, ctl_answers& ctl,
                       const config::settings& settings)
  : state_(std::make_unique<state>(io, control, of, ctl, settings)) {}

api_server::~api_server() = default;

void api_server::start(std::vector<api_key> of_file,
                       const actors::mqtt_options& mqtt) {
  auto& keys = state_->callers.keys();
  auto& records = node().shared().records;
  auto& s = *state_;
  s.publisher.emplace(s.io, node(), mqtt);
  s.door.emplace(node(), s.channel);
  s.devices.emplace(s.io, *s.door, *s.publisher);
  s.consumers.emplace(s.io, *s.door);
  s.callers.begin(records);
  keys.set_file(std::move(of_file));
  for (const auto& [key, x] : records.all(api_key_records))
    keys.changed(key, &x.value);
  records.watch(std::string{api_key_records},
                [this, &keys](const std::string& key,
                              const actors::record_board::record* now) {
                  later([&keys, key,
                         value = now == nullptr ? std::nullopt
                                                : std::optional{now->value}] {
                    keys.changed(key, value ? &*value : nullptr);
                  });
                });
  records.watch(std::string{trace_plan_records},
                [this](const auto&, const auto*) {
                  later([this] { state_->follow_trace_plans(*this); });
                });
}

void api_server::change(std::vector<api_key> of_file,
                        const actors::mqtt_options& mqtt) {
  later([this, all = std::move(of_file), mqtt] {
    auto& keys = state_->callers.keys();
    state_->publisher->set_limits(mqtt);
    keys.set_file(std::vector<api_key>{all});
    for (const auto& [key, x] : node().shared().records.all(api_key_records))
      keys.changed(key, &x.value);
  });
}

void api_server::join() {
  state_->joined = true;
  state_->threads.join();
}

login_tokens& api_server::tokens() { return state_->callers.tokens(); }

asio::io_context& api_server::io() { return state_->io; }

http_publisher& api_server::publisher() { return *state_->publisher; }

actors::inside_door& api_server::door() { return *state_->door; }

device_asker& api_server::devices() { return *state_->devices; }

group_consumers& api_server::consumers() { return *state_->consumers; }

caller_rate_limit& api_server::client_list_limit() {
  return state_->client_list_limit;
}

void api_server::turn_ends() { state_->publisher->flush(); }

actors::node& api_server::node() { return state_->of.node(); }

void api_server::later(std::function<void()> f) {
  asio::post(state_->io, std::move(f));
}

void api_server::run_on_control(std::function<void(server::broker&)> f) {
  asio::post(state_->control, [this, f = std::move(f)] { f(state_->of); });
}

// ---- answering
// ---------------------------------------------------------------

std::variant<std::uint64_t, http_answer>
api_server::admit(const http_request& head) {
  const auto found = state_->router.find(head.method, path_of(head));
  if (const auto* none = std::get_if<api_router::missing>(&found))
    return to_http(no_such_call(*none));
  const auto& call = *std::get<api_router::found>(found).call;
  auto may = state_->callers.check(head, call, false);
  if (may.refusal)
    return to_http(std::move(*may.refusal));
  return call.body == nullptr ? small_body : state_->body_max;
}

void api_server::answer(const http_request& request, const http_reply& to) {
  const auto found = state_->router.find(request.method, path_of(request));
  if (const auto* none = std::get_if<api_router::missing>(&found))
    return to(to_http(no_such_call(*none)));
  const auto& route = std::get<api_router::found>(found);
  const auto& call = *route.call;
  auto may = state_->callers.check(request, call, true);
  if (may.refusal)
    return to(to_http(std::move(*may.refusal)));
  api_request made;
  made.call = &call;
  made.who = std::move(may.who);
  auto wrong = read_parameters(route, query_of(request), made);
  if (wrong.empty())
    wrong = read_body(call, request.body, made);
  if (!wrong.empty())
    return to(to_http(api_result::failure(400, "BAD_REQUEST", wrong)));
  made.from = request.address;
  if (call.method != api_method::get)
    made.path = path_of(request);
  else
    made.wants_json = request.headers.find("Accept").find("application/json")
                      != std::string_view::npos;
  if (call.access == api_access::people || call.path == "/logout")
    if (const auto token =
          credentials_in(request.headers.find("Authorization"), "Bearer"))
      made.token = *token;
  if (const auto* quick = std::get_if<api_quick>(&call.answer))
    return (*quick)(*this, std::move(made), to);
  run(std::get<api_patient>(call.answer), std::move(made), to);
}

void api_server::wait(const api_call& of, const http_reply& to,
                      std::function<next()> f) {
  auto& s = *state_;
  if (s.joined || s.patient >= patient_max) {
    auto no = api_result::failure(503, "SERVICE_UNAVAILABLE",
                                  s.joined ? "the node is stopping"
                                           : "too many calls wait already");
    no.headers.emplace_back("Retry-After", "1");
    return to(to_http(std::move(no)));
  }
  ++s.patient;
  asio::post(s.threads, [this, &of, to, f = std::move(f)] {
    give_way();
    next then;
    try {
      then = f();
    } catch (const std::exception& e) { // of the disk
      state_->of.log().error("api", std::string{to_string(of.method)} + ' '
                                      + std::string{of.path}
                                      + " failed: " + e.what());
      then =
        answering(to, api_result::failure(500, "INTERNAL_ERROR", e.what()));
    }
    --state_->patient;
    later(std::move(then));
  });
}

api_server::next api_server::answering(const http_reply& to, api_result&& x) {
  return [to, made = to_http(std::move(x))]() mutable { to(std::move(made)); };
}

void api_server::run(api_patient what, api_request&& request,
                     const http_reply& to) {
  const auto& call = *request.call;
  wait(call, to, [this, what, to, request = std::move(request)] {
    return answering(to, is_noted(*request.call) ? note(what, request)
                                                 : what(*this, request));
  });
}

void api_server::after(preparation first, api_request&& request,
                       const http_reply& to,
                       std::function<void(api_request&&)> then) {
  const auto& call = *request.call;
  wait(call, to,
       [this, to, first, then = std::move(then),
        request = std::move(request)]() mutable -> next {
         if (auto refusal = first(*this, request))
           return answering(to, std::move(*refusal));
         return
           [then = std::move(then), request = std::move(request)]() mutable {
             then(std::move(request));
           };
       });
}

api_result api_server::note(api_patient what, const api_request& request) {
  // What there is at the path now is for its GET to say.
  std::optional<json::value> before;
  const auto shown = state_->router.find("GET", request.path);
  if (const auto* found = std::get_if<api_router::found>(&shown);
      found != nullptr
      && (!found->places.empty() || request.call->method == api_method::put)) {
    auto asked = request;
    asked.call = found->call;
    if (const auto* show = std::get_if<api_patient>(&found->call->answer))
      if (auto said = (*show)(*this, asked); said.status == 200)
        before = std::move(said.body);
  }
  auto result = what(*this, request);
  json::object change{
    {"at", actors::utc_of(base::wall_ms())},
    {"who", caller_name(request.who)},
    {"from", request.from},
    {"method", to_string(request.call->method)},
    {"path", request.path},
    {"before", before ? without_secrets(*before) : json::value(nullptr)},
    {"after", made_by(request, result)},
    {"status", result.status}};
  if (const auto why = state_->changes.add(std::move(change)); !why.empty())
    state_->of.log().error("audit", "a change is not in the audit log: " + why);
  return result;
}

admin_service& api_server::service() { return state_->ctl.service(); }
audit_log& api_server::changes() { return state_->changes; }

ctl_answer api_server::ask(const api_request& by, std::string_view command,
                           json::object with, const std::string& node,
                           bool all_nodes) {
  const auto all = ctl_commands();
  const auto what = std::find_if(
    all.begin(), all.end(), [&](const auto& x) { return x.name == command; });
  if (what == all.end())
    return ctl_failure{server::exit_failure, "there is no such command"};
  with["by"] = caller_name(by.who) + " at " + by.from;
  std::promise<ctl_answer> done;
  asio::post(state_->control, [&] {
    state_->ctl.ask({&*what, std::move(with), node, all_nodes},
                    [&done](ctl_answer x) { done.set_value(std::move(x)); });
  });
  return done.get_future().get();
}

} // namespace troupe::admin
