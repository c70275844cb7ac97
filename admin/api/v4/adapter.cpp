#include "admin/api/v4/adapter.hpp"

#include "actors/observation/trace_event.hpp"
#include "admin/api/answer_budget.hpp"
#include "admin/api/api_audit.hpp"
#include "admin/api/api_callers.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/api_workers.hpp"
#include "admin/api/redaction.hpp"
#include "admin/api/v4/forwarding.hpp"
#include "admin/operations/audit/audit_log.hpp"
#include "base/wall_time.hpp"
#include "rules/connectors/mqtt/emqx_api.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin::v4 {

namespace json = boost::json;

namespace {

/// A larger answer is translated by a worker, so that it delays no publish.
constexpr std::size_t quick_answer_max = 65'536;
constexpr std::string_view idempotency_header = "Idempotency-Key";

std::string_view whole_path(const http_request& request) {
  return request.target.substr(0, request.target.find('?'));
}

/// Runs a part of a route. JSON of an unexpected shape throws.
template <class Part>
step guarded(const Part& part) {
  try {
    return part();
  } catch (const std::exception& error) {
    return result_of({result_code::other, error.what(), 500});
  }
}

} // namespace

/// Carries out the steps of one request. To `api_server` it looks like the
/// connection of the same caller.
class adapter::exchange : public http_exchange,
                          public std::enable_shared_from_this<exchange>,
                          private http_headers {
public:
  exchange(adapter& owner, const api_call& v5_call, const http_request& request,
           http_reply to)
    : owner_(owner),
      v5_call_(v5_call),
      to_(std::move(to)),
      authorization_(request.headers.find("Authorization")),
      address_(owner.api_.callers().address_of(request)),
      is_local_(is_local_program(request)) {
    if (request.headers.has(idempotency_header))
      idempotency_key_ = request.headers.find_all(idempotency_header);
  }

  /// The request goes on to the other broker if this one's answer calls for it.
  void allow_forwarding(forwardable request, const api_caller& who) {
    forwardable_ = std::move(request);
    caller_ = caller_name(who);
  }

  void run(step&& next) {
    kept_.reset();
    if (auto charge = owner_.api_.unread_answers().charge(next.kept_bytes))
      kept_ = std::move(*charge);
    else
      return finish(result_of(outcome_of(answer_budget::refusal())));
    bool is_forwarded = false;
    if (next.result && forwardable_)
      next = guarded([&] {
        is_forwarded = forwardable_->is_due(*next.result, answer_.status);
        return std::move(next);
      });
    if (is_forwarded)
      return forward(*next.result);
    if (next.result)
      return finish(std::move(*next.result));
    if (next.request.method == api_method::get && !to_.waits())
      return finish(api_result::nothing());
    then_ = std::move(next.then);
    const auto target = std::string{api_base} + next.request.target;
    const http_request translated{to_string(next.request.method),
                                  target,
                                  *this,
                                  next.request.body,
                                  address_,
                                  is_local_};
    // `adapter::check` has already counted the first request.
    owner_.api_.answer(translated, http_reply{weak_from_this()},
                       std::exchange(has_sent_, true));
  }

  void answer(http_answer&& with) override {
    if (const auto on_status = std::exchange(on_status_, nullptr))
      on_status(with.status);
    answer_ = std::move(with);
    const auto self = shared_from_this();
    if (answer_.body.size() <= quick_answer_max
        || !owner_.workers_.submit(v5_call_, [self] { self->translate(); }))
      translate();
  }

  void observe(http_observer&& observer) override {
    on_status_ = std::move(observer.on_status);
  }

  // No route uses an answer without an end.
  void begin(http_answer&&) override {}
  bool send(std::string&&) override { return false; }

private:
  std::string_view find(std::string_view name) const override {
    if (name == idempotency_header && idempotency_key_)
      return *idempotency_key_;
    return name == "Authorization" ? std::string_view{authorization_}
                                   : std::string_view{};
  }
  bool has(std::string_view name) const override {
    return name == idempotency_header ? idempotency_key_.has_value()
                                      : !find(name).empty();
  }

  /// For any thread. The next step is posted, so that a batch whose requests
  /// are answered at once neither recurses nor keeps other connections waiting.
  void translate() {
    const auto next = std::make_shared<step>(guarded([this] {
      api_result parsed{answer_.status, std::nullopt};
      const auto body = std::move(answer_.body);
      if (answer_.status == 200 && answer_.content_type.starts_with("text/"))
        parsed = api_result::bytes(answer_.content_type, body);
      else if (!body.empty())
        parsed.body = json::parse(body);
      return std::exchange(then_, nullptr)(std::move(parsed));
    }));
    answer_.charge.reset();
    owner_.api_.later(
      [self = shared_from_this(), next] { self->run(std::move(*next)); });
  }

  void forward(const api_result& here) {
    const auto method = forwardable_->to->method;
    auto path = audit_text(
      std::string{base_path}
      + forwardable_->target.substr(0, forwardable_->target.find('?')));
    auto submitted = masked_submission(parse_audit_line(forwardable_->body));
    owner_.forwarder_->send(
      std::move(*forwardable_), here,
      [self = shared_from_this(), method, path,
       submitted](api_result&& result) {
        auto& api = self->owner_.api_;
        if (method != api_method::get)
          api.audit().add(
            {{"at", actors::utc_of(base::wall_ms())},
             {"who", self->caller_},
             {"from", self->address_},
             {"method", to_string(method)},
             {"path", path},
             {"before", nullptr},
             {"after",
              {{"forwarded", true},
               {"submitted", submitted},
               {"succeeded", result.body->as_object().contains("code")
                               && result.body->at("code") == 0}}},
             {"status", result.status}},
            audit_kind::change);
        api.later([self, result = std::move(result)]() mutable {
          self->finish(std::move(result));
        });
      });
  }

  void finish(api_result&& result) {
    // These are Retry-After, WWW-Authenticate and Troupe-Missing-Nodes.
    for (auto& header : answer_.headers)
      result.headers.push_back(std::move(header));
    const auto self = shared_from_this();
    owner_.open_.erase(self);
    auto response = to_http(std::move(result));
    response.charge = std::move(kept_);
    to_(std::move(response));
  }

  adapter& owner_;
  const api_call& v5_call_;
  http_reply to_;
  std::string authorization_;
  std::string address_;
  bool is_local_;
  std::optional<std::string> idempotency_key_;
  std::optional<forwardable> forwardable_;
  std::string caller_; ///< for the audit log
  bool has_sent_ = false;
  step::continuation then_;
  std::function<void(unsigned)> on_status_;
  std::shared_ptr<const void> kept_; ///< the charge of `step::kept_bytes`
  http_answer answer_;               ///< the latest one of /api/v5
};

adapter::adapter(api_server& api, api_workers& workers, std::uint64_t body_max)
  : api_(api),
    workers_(workers),
    body_max_(body_max),
    v5_routes_(api_subjects()),
    forwarder_(std::make_unique<forwarder>()) {}

adapter::~adapter() = default;

void adapter::set_link(std::shared_ptr<const server::link_options> link) {
  api_.later([this, link = std::move(link)] { link_ = link; });
}

void adapter::join() { forwarder_->join(); }

std::variant<adapter::permitted, api_result>
adapter::check(const http_request& head, bool counts) {
  if (!enabled_)
    return result_of({result_code::other,
                      "/api/v4 is switched off; use /api/v5, or set "
                      "http.api_v4 = true",
                      404});
  const auto path = whole_path(head).substr(base_path.size());
  const auto* found = find_route(head.method, path);
  if (found == nullptr)
    return no_such_route(head.method, path);
  const auto* call =
    std::get<api_router::found>(
      v5_routes_.find(to_string(found->method), found->v5_path))
      .call;
  auto& callers = api_.callers();
  auto may = callers.check(head, *call, counts);
  if (!may.refusal)
    return permitted{found, call, std::move(may.who)};
  audit_refusal(
    api_, {.call = call, .who = may.who, .from = callers.address_of(head)},
    whole_path(head), *may.refusal);
  auto refusal = result_of(outcome_of(*may.refusal));
  refusal.headers = std::move(may.refusal->headers);
  return refusal;
}

std::variant<std::uint64_t, http_answer>
adapter::admit(const http_request& head) {
  auto checked = check(head, false);
  if (auto* refusal = std::get_if<api_result>(&checked))
    return to_http(std::move(*refusal));
  // Nobody may POST without credentials.
  return std::get<permitted>(checked).to->method == api_method::post
           ? body_max_
           : small_body;
}

void adapter::answer(const http_request& request, const http_reply& to) {
  auto checked = check(request, true);
  if (auto* refusal = std::get_if<api_result>(&checked))
    return to(to_http(std::move(*refusal)));
  const auto& allowed = std::get<permitted>(checked);
  const auto path = whole_path(request);
  const auto query =
    request.target.substr(std::min(request.target.size(), path.size() + 1));
  const auto started =
    std::make_shared<exchange>(*this, *allowed.v5_call, request, to);
  auto first = guarded([&]() -> step {
    auto read = read_request(*allowed.to, path.substr(base_path.size()), query,
                             request.body);
    if (auto* refusal = std::get_if<api_result>(&read))
      return std::move(*refusal);
    auto& understood = std::get<v4_request>(read);
    understood.has_idempotency_key = request.headers.has(idempotency_header);
    // The other broker knows no tenants, and would show or change any client.
    understood.is_joined =
      link_ && allowed.who.tenant.empty() && forwardable::covers(*allowed.to)
      && !request.headers.has(rules::connectors::no_forwarding_header);
    if (understood.is_joined)
      started->allow_forwarding(
        {link_, allowed.to,
         std::string{request.target.substr(base_path.size())},
         std::string{request.body}, understood.items, understood.path,
         understood.fields},
        allowed.who);
    return allowed.to->translate(understood);
  });
  open_.insert(started);
  started->run(std::move(first));
}

} // namespace troupe::admin::v4
