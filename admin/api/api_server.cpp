#include "admin/api/api_server.hpp"

#include "admin/api/answer_budget.hpp"
#include "admin/api/api_audit.hpp"
#include "admin/api/api_callers.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/api/api_input.hpp"
#include "admin/api/api_rights.hpp"
#include "admin/api/api_services.hpp"
#include "admin/api/metrics_audience.hpp"
#include "admin/api/redaction.hpp"
#include "admin/api/upload_reader.hpp"
#include "admin/operations/cluster/sites.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/json.hpp>

namespace troupe::admin {

namespace asio = boost::asio;

namespace {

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

/// The framing of a form would otherwise be taken for a part of the file.
std::string check_raw_body(const http_request& request) {
  if (request.headers.find("Content-Type").starts_with("multipart/"))
    return "the body has to be the file itself, and not a form; with curl, "
           "use --upload-file or --data-binary";
  return {};
}

/// Whether the route publishes or consumes, which only the active site does.
bool moves_messages(const api_call& call) {
  return call.method != api_method::get
         && (call.access == api_access::publish
             || call.access == api_access::consume);
}

api_result no_such_call(const api_router::missing& why) {
  if (why.allowed.empty())
    return api_result::failure(
      404, "API_NOT_EXIST",
      "there is no such path; GET /api/v5/openapi.json lists all paths");
  auto made =
    api_result::failure(405, "METHOD_NOT_ALLOWED",
                        "this path allows only the methods " + why.allowed);
  made.headers.emplace_back("Allow", why.allowed);
  return made;
}

http_answer refuse_request(api_server& api, const api_request& request,
                           const http_request& head, api_result&& refusal) {
  // The dashboard asks without credentials whether it needs a login.
  const bool asks_for_login =
    refusal.status == 401 && request.call->method == api_method::get
    && request.call->access == api_access::authenticated
    && !head.headers.has("Authorization");
  if (!asks_for_login)
    audit_refusal(api, request, path_of(head), refusal);
  return to_http(std::move(refusal));
}

/// Audits consumption, and ends a stream when its caller loses the right to it.
void observe_request(api_server& api, const api_request& request,
                     const http_request& head, const http_reply& to) {
  http_observer observer{consumption_auditor(api, request, path_of(head))};
  if (request.call->method == api_method::get
      && std::holds_alternative<api_quick>(request.call->answer))
    observer.may_continue =
      [&api, request,
       authorization = std::string{head.headers.find("Authorization")}] {
        return api.callers().still_allows(authorization, request);
      };
  to.observe(std::move(observer));
}

} // namespace

struct api_server::state {
  explicit state(const config::settings& settings)
    : body_max(settings.http.max_body_size),
      router(api_subjects()),
      callers(settings.http, token_rate_of(settings.api_key.rate_limit)) {}

  const std::uint64_t body_max;
  api_router router;
  api_callers callers;
  answer_budget unread_answers;
};

api_server::api_server(api_services& services, const config::settings& settings)
  : services_(services),
    state_(std::make_unique<state>(settings)) {}

api_server::~api_server() = default;

void api_server::start(std::vector<api_key> of_file) {
  auto& keys = state_->callers.keys();
  auto& records = node().shared().records;
  state_->callers.begin(records, node().shared().tenants,
                        runner().services().logins);
  keys.set_file(std::move(of_file));
  const auto stored = api_key_table(records);
  for (const auto& key : stored.texts().all())
    keys.changed(key.name, &key.value);
  stored.watch([this, &keys](actors::record_update update) {
    later([&keys, key = std::move(update)] {
      keys.changed(key.name, key.value ? &*key.value : nullptr);
    });
  });
}

void api_server::change(std::vector<api_key> of_file) {
  later([this, all = std::move(of_file)] {
    auto& keys = state_->callers.keys();
    keys.set_file(std::vector<api_key>{all});
    const auto stored = api_key_table(node().shared().records);
    for (const auto& key : stored.texts().all())
      keys.changed(key.name, &key.value);
  });
}

api_callers& api_server::callers() { return state_->callers; }

login_tokens& api_server::tokens() { return state_->callers.tokens(); }

asio::io_context& api_server::io() { return services_.io; }

http_publisher& api_server::publisher() { return *services_.publisher; }

actors::inside_door& api_server::door() { return *services_.door; }

device_asker& api_server::devices() { return *services_.devices; }

group_consumers& api_server::consumers() { return *services_.consumers; }

caller_rate_limit& api_server::client_list_limit() {
  return services_.client_list_limit;
}

void api_server::turn_ends() { services_.publisher->flush(); }

actors::node& api_server::node() { return runner().node(); }

operation_runner& api_server::runner() { return services_.runner; }

audit_log& api_server::audit() { return runner().services().audit; }

const answer_budget& api_server::unread_answers() {
  return state_->unread_answers;
}

operation_result api_server::run(const api_request& by, const operation& what) {
  return runner().run(what, caller_of(by));
}

operation_result api_server::run_on(const std::string& node_name,
                                    const api_request& by,
                                    const operation& what) {
  return runner().run_on(node_name, what, caller_of(by));
}

std::string caller_of(const api_request& request) {
  return caller_name(request.who) + " at " + request.from;
}

void api_server::later(std::function<void()> f) {
  asio::post(services_.io, std::move(f));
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
    return refuse_request(
      *this,
      {.call = &call, .who = may.who, .from = callers().address_of(head)}, head,
      std::move(*may.refusal));
  const bool is_authenticated = may.who.as != api_caller::kind::nobody;
  if (call.streams_body() && is_authenticated)
    return streamed_body;
  return call.body != nullptr && is_authenticated ? state_->body_max
                                                  : small_body;
}

std::variant<metrics_audience, http_answer>
api_server::admit_to_metrics(const http_request& head) {
  auto call = *std::get<api_router::found>(
                 state_->router.find("GET", "/prometheus/stats"))
                 .call;
  call.tenants = api_tenancy::by_owner;
  auto may = callers().check_metrics(head, call, true);
  if (!may.refusal)
    return metrics_audience{may.who};
  audit_refusal(
    *this, {.call = &call, .who = may.who, .from = callers().address_of(head)},
    "/metrics", *may.refusal);
  return to_http(std::move(*may.refusal));
}

void api_server::answer(const http_request& request, const http_reply& to) {
  answer(request, to, true);
}

void api_server::answer(const http_request& request, const http_reply& to,
                        bool counts) {
  const auto found = state_->router.find(request.method, path_of(request));
  if (const auto* none = std::get_if<api_router::missing>(&found))
    return to(to_http(no_such_call(*none)));
  const auto& route = std::get<api_router::found>(found);
  const auto& call = *route.call;
  auto may = state_->callers.check(request, call, counts);
  api_request made;
  made.call = &call;
  made.who = std::move(may.who);
  made.from = callers().address_of(request);
  if (may.refusal)
    return to(refuse_request(*this, made, request, std::move(*may.refusal)));
  auto wrong = read_parameters(route, query_of(request), made);
  if (wrong.empty())
    wrong = call.streams_body() ? check_raw_body(request)
                                : read_body(call, request.body, made);
  if (!wrong.empty())
    return to(to_http(api_result::failure(400, "BAD_REQUEST", wrong)));
  if (const auto allowed = check_targets(made, may.key); !allowed)
    return to(
      refuse_request(*this, made, request, refusal_of(allowed.error())));
  if (moves_messages(call))
    if (const auto served = ops::check_site_is_active(node()); !served)
      return to(to_http(to_api(served.error())));
  observe_request(*this, made, request, to);
  if (call.streams_body())
    made.upload = std::make_shared<upload_reader>(services_.io, request, to,
                                                  services_.stopping);
  if (call.method != api_method::get)
    made.path = path_of(request);
  else
    made.wants_json = request.headers.find("Accept").find("application/json")
                      != std::string_view::npos;
  if (call.needs_token)
    if (const auto token =
          credentials_in(request.headers.find("Authorization"), "Bearer"))
      made.token = *token;
  if (call.target == api_target::stored_topic && may.key != nullptr)
    made.bound_topics = may.key->bindings.topics;
  if (call.takes_idempotency_key && request.headers.has("Idempotency-Key"))
    made.idempotency_key = request.headers.find_all("Idempotency-Key");
  if (const auto* quick = std::get_if<api_quick>(&call.answer))
    return (*quick)(*this, std::move(made), to);
  dispatch(std::get<api_patient>(call.answer), std::move(made), to);
}

void api_server::wait(const api_call& route, const http_reply& to,
                      std::function<next()> f) {
  const auto accepted =
    services_.workers.submit(route, [this, &route, to, f = std::move(f)] {
      next then;
      try {
        then = f();
      } catch (const std::exception& e) { // The storage layer throws.
        runner().log_error("api", std::string{to_string(route.method)} + ' '
                                    + std::string{route.path}
                                    + " failed: " + e.what());
        then = answering(route, to,
                         api_result::failure(500, "INTERNAL_ERROR", e.what()));
      }
      later(std::move(then));
    });
  if (accepted)
    return;
  auto refusal = to_api(accepted.error());
  refusal.headers.emplace_back("Retry-After", "1");
  to(to_http(std::move(refusal)));
}

api_server::next api_server::answering(const api_call& route,
                                       const http_reply& to, api_result&& x) {
  // Every route answers for the whole cluster. A node without a quorum may have
  // missed the creation of the object, so it never reports one as missing.
  if (x.status == 404 && runner().lacks_quorum())
    x = to_api(ops::unknown_without_majority());
  auto source = std::exchange(x.next_part, nullptr);
  const auto size = x.parts_size;
  auto response = to_http(std::move(x));
  // A change must get its answer, and a slow reader must not end the scraping.
  if (route.method == api_method::get && !route.is_scraped && !source
      && !response.charge) {
    if (auto charge = unread_answers().charge(response.body.capacity()))
      response.charge = std::move(*charge);
    else
      response = to_http(answer_budget::refusal());
  }
  if (source) {
    const auto shared =
      std::make_shared<api_result::part_source>(std::move(source));
    response.next_part = [this, shared](const http_part_callback& done) {
      fetch_part(shared, done);
    };
    response.parts_size = size;
  }
  return [to, made = std::move(response)]() mutable { to(std::move(made)); };
}

void api_server::fetch_part(
  const std::shared_ptr<api_result::part_source>& source,
  const http_part_callback& done) {
  const auto accepted = services_.workers.submit_download([this, source, done] {
    http_part part{.failed = true};
    try {
      if (auto bytes = (*source)()) {
        const auto owner = std::make_shared<std::string>(std::move(*bytes));
        part = {owner, *owner};
      } else {
        runner().log_error("api",
                           "a download was cut off: " + bytes.error().message);
      }
    } catch (const std::exception& e) { // The storage layer throws.
      runner().log_error("api",
                         std::string{"a download was cut off: "} + e.what());
    }
    later([done, part] { done(part); });
  });
  if (!accepted)
    done({.failed = true});
}

void api_server::dispatch(api_patient what, api_request&& request,
                          const http_reply& to) {
  const auto& call = *request.call;
  wait(call, to, [this, what, to, request = std::move(request)] {
    auto result = run_audited(*this, state_->router, what, request);
    redact_answer(request, result);
    return answering(*request.call, to, std::move(result));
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
           return answering(*request.call, to, std::move(*refusal));
         return
           [then = std::move(then), request = std::move(request)]() mutable {
             then(std::move(request));
           };
       });
}

} // namespace troupe::admin
