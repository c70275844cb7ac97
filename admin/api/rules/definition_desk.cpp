#include "admin/api/rules/definition_desk.hpp"

#include "actors/node.hpp"
#include "actors/routing/metadata/restore_drill.hpp"
#include "admin/api/rules/definition_views.hpp"
#include "admin/operations/devices/device_kinds.hpp"
#include "admin/operations/messages/rule_status.hpp"
#include "protocol/topic.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/rule_service.hpp"
#include "rules/sinks/validations/validation_checks.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;
using rules::sinks::definition;
using rules::sinks::subject;
using waiting = rules::sinks::catalog::waiting;

namespace {

/// For other nodes to follow a change, and for the first check of a target.
constexpr std::chrono::seconds settles_within{3};

struct no_success : std::runtime_error {
  no_success(unsigned number, std::string_view name, const std::string& text)
    : std::runtime_error(text),
      status(number),
      code(name) {}
  unsigned status;
  std::string_view code;
};

no_success is_of_file(const definition& x) {
  return {409, "CONFLICT",
          x.title() + " is in the configuration file of " + x.files.front()
            + ": change it there, and reload"};
}

api_result failure_of(const rules::sinks::refusal& x) {
  using kind = rules::sinks::refusal::kind;
  switch (x.why) {
  case kind::in_use:
    return api_result::failure(400, "BAD_REQUEST", x.what());
  case kind::messages_wait:
    return api_result::failure(409, "MESSAGES_WAITING", x.what());
  case kind::conflict:
  case kind::needs_finalize:
    return api_result::failure(409, "CONFLICT", x.what());
  case kind::no_majority:
    break;
  }
  return api_result::failure(503, "SERVICE_UNAVAILABLE", x.what());
}

/// By the filters of `GET /rules`.
bool passes(const definition& rule, const api_request& request) {
  using text = const std::string&;
  const auto fits = [&](std::string_view name, const auto& test) {
    const auto all = request.all(name);
    return all.empty() || std::any_of(all.begin(), all.end(), test);
  };
  const auto from_fits = [&](std::string_view name, const auto& test) {
    return fits(name, [&](text x) {
      return std::any_of(rule.from.begin(), rule.from.end(),
                         [&](text filter) { return test(filter, x); });
    });
  };
  const auto has = [](text whole, text part) {
    return whole.find(part) != std::string::npos;
  };
  return fits("enable", [&](text x) { return rule.enabled() == (x == "true"); })
         && fits("like_id", [&](text x) { return has(rule.id, x); })
         && fits("like_description",
                 [&](text x) {
                   return has(server::text_in(rule.settings, "description"), x);
                 })
         && fits("action",
                 [&](text x) { return rule.uses({subject::action, x}); })
         && fits("source",
                 [&](text x) { return rule.uses({subject::source, x}); })
         && from_fits("from", std::equal_to{}) && from_fits("like_from", has)
         && from_fits("match_from", [](text filter, text x) {
              return protocol::is_valid_topic_name(x)
                     && protocol::matches(filter, x);
            });
}

} // namespace

definition_desk::definition_desk(api_server& api, const api_request& request,
                                 subject of)
  : api_(api),
    request_(request),
    of_(of),
    rules_(*api.on_control([](server::broker& x) { return &x.rules(); })) {}

api_result definition_desk::answer(api_server& api, const api_request& request,
                                   subject of, call what) try {
  return (definition_desk{api, request, of}.*what)();
} catch (const no_success& e) {
  return api_result::failure(e.status, e.code, e.what());
} catch (const rules::sinks::refusal& e) {
  return failure_of(e);
} catch (const std::invalid_argument& e) {
  return api_result::failure(400, "BAD_REQUEST", e.what());
}

definition definition_desk::named() const {
  // As in EMQX, a PUT names its validation in the body.
  const auto id = of_ == subject::validation && !request_.has("id")
                    ? server::text_in(body(), "name")
                    : request_.parameter("id");
  if (auto found = rules_.catalog().find(of_, id))
    return std::move(*found);
  throw no_success{404, "NOT_FOUND",
                   "there is no " + std::string{name_of(of_)} + ' '
                     + server::printable(server::shortened(id, 200))
                     + (of_ == subject::rule || of_ == subject::validation
                            || is_of_schema_registry(of_)
                          ? ""
                          : "; an id is type:name")};
}

const json::object& definition_desk::body() const {
  if (!request_.body.is_object())
    throw std::invalid_argument{"the body has to be an object"};
  return request_.body.get_object();
}

json::object definition_desk::put(definition x,
                                  const std::optional<definition>& before) {
  if (before && !before->files.empty()) {
    if (x.settings != before->settings)
      throw is_of_file(*before);
    x.files = before->files;
  }
  x.awaits_start = false;
  const auto made = rules_.catalog().put(std::move(x), before,
                                         request_.parameter("discard") == "true"
                                           ? waiting::discard
                                           : waiting::refuse);
  const auto until = std::chrono::steady_clock::now() + settles_within;
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{20})) {
    const definition_views now{api_, request_, rules_.catalog(), &made};
    if (now.is_settled(made) || std::chrono::steady_clock::now() > until)
      return now.show(made);
  }
}

api_result definition_desk::list() {
  const definition_views now{api_, request_, rules_.catalog()};
  if (of_ == subject::registry) {
    json::object by_name;
    for (const auto& x : rules_.catalog().all(of_))
      by_name[x.id] = now.show(x);
    return {200, std::move(by_name)};
  }
  json::array rows;
  auto all = rules_.catalog().all(of_);
  if (of_ == subject::validation)
    std::sort(all.begin(), all.end(), &rules::sinks::runs_before);
  for (const auto& x : all)
    if (of_ != subject::rule || passes(x, request_))
      rows.push_back(now.show(x));
  return of_ == subject::rule ? api_page(std::move(rows), request_)
                              : json::value(std::move(rows));
}

api_result definition_desk::show() {
  const auto x = named();
  return {200, definition_views{api_, request_, rules_.catalog(), &x}.show(x)};
}

api_result definition_desk::create() {
  auto made = rules::sinks::checked(of_, body());
  if (rules_.catalog().find(of_, made.id))
    throw no_success{400,
                     of_ == subject::rule ? "BAD_REQUEST" : "ALREADY_EXISTS",
                     made.title() + " exists already: change it with PUT"};
  return {201, put(std::move(made), std::nullopt)};
}

api_result definition_desk::change() {
  const auto before = named();
  auto given = body();
  for (const auto& x : before.settings) // a rule may be changed in part
    if (of_ == subject::rule || x.key() == "type" || x.key() == "name")
      given.emplace(x.key(), x.value());
  auto made = rules::sinks::checked(of_, std::move(given), &before);
  if (made.id != before.id)
    throw std::invalid_argument{"the body names " + made.id + ", and the path "
                                + before.id + ": an id cannot be changed"};
  if (of_ == subject::schema
      && server::text_in(made.settings, "type") != "json")
    if (const auto unused = ops::check_no_kind_uses(api_.node(), made.id);
        !unused)
      return to_api(unused.error());
  return {200, put(std::move(made), before)};
}

api_result definition_desk::remove() {
  const auto x = named();
  if (!x.files.empty() && request_.parameter("discard") != "true")
    throw is_of_file(x);
  if (of_ == subject::schema)
    if (const auto unused = ops::check_no_kind_uses(api_.node(), x.id); !unused)
      return to_api(unused.error());
  rules_.catalog().remove(x, waiting::discard);
  return api_result::nothing();
}

api_result definition_desk::enable() {
  const auto before = named();
  auto after = before;
  after.settings["enable"] = request_.parameter("enable") == "true";
  put(std::move(after), before);
  return api_result::nothing();
}

api_result definition_desk::start() {
  const auto x = named();
  if (!x.enabled())
    throw std::invalid_argument{x.title() + " is disabled: enable it"};
  put(x, x);
  return api_result::nothing();
}

api_result definition_desk::probe() {
  if (actors::is_restore_drill(api_.node().shared().records))
    return api_result::failure(400, "TEST_FAILED",
                               actors::restore_drill_reason);
  const auto before =
    rules_.catalog().find(of_, server::text_in(body(), "type") + ':'
                                 + server::text_in(body(), "name"));
  const auto x =
    rules::sinks::checked(of_, body(), before ? &*before : nullptr);
  const auto said =
    rules::sinks::probe(x, rules_.catalog().connector_of(x), rules_.stopping());
  if (said.what != rules::connectors::outcome::kind::done)
    return api_result::failure(400, "TEST_FAILED", said.reason);
  return api_result::nothing();
}

api_result definition_desk::metrics() {
  const auto x = named();
  return {200,
          definition_views{api_, request_, rules_.catalog(), &x}.metrics(x)};
}

api_result definition_desk::reset_metrics() {
  auto said =
    ask_all(api_, request_,
            ops::reset_rule_metrics{std::string{name_of(of_)}, named().id});
  return said.failure ? to_api(*said.failure)
                      : naming_missing(api_result::nothing(), said);
}

} // namespace troupe::admin
