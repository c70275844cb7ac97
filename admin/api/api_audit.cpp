#include "admin/api/api_audit.hpp"

#include "actors/node.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/redaction.hpp"
#include "admin/operations/audit/audit_log.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// Whether it is for the audit log.
bool is_noted(const api_call& x) {
  return x.method != api_method::get && x.audit != api_auditing::none
         && (x.access == api_access::change || x.access == api_access::people);
}

/// The body, unless it is a file. A single value gets the name that its path
/// ends with, which tells whether it is a secret.
json::value submitted_in(const api_request& request) {
  const auto* declared = request.call->body;
  if (declared == nullptr || declared->type == api_type::file)
    return nullptr;
  if (declared->unparsed)
    return masked_submission(parse_audit_line(request.body_text));
  if (request.body.is_structured())
    return masked_submission(request.body);
  json::object named;
  named[request.parameters.empty() ? "value"
                                   : request.parameters.front().second] =
    request.body;
  return masked_submission(std::move(named));
}

void mask_all_texts(json::value& value) {
  if (value.is_string())
    value = "******";
  else if (auto* items = value.if_array())
    std::ranges::for_each(*items, mask_all_texts);
  else if (auto* members = value.if_object())
    for (auto& member : *members)
      mask_all_texts(member.value());
}

/// An invalid request may have a secret under a misspelt name. It has changed
/// nothing, so its entry needs only the texts that the route itself declares.
json::value without_undeclared_texts(json::value given, const api_field& body) {
  if (auto* items = given.if_array())
    for (auto& item : *items)
      item = without_undeclared_texts(std::move(item), body);
  else if (auto* members = given.if_object())
    for (auto& member : *members)
      if (const std::string_view key = member.key();
          key != "name" && key != "type"
          && !std::ranges::contains(body.fields, key, &api_field::name))
        mask_all_texts(member.value());
  return given;
}

/// What a call has made: its answer, or else what it was given. A change that
/// has failed, for example by a timeout, may take effect all the same.
json::value made_by(const api_request& request, const api_result& result) {
  if (request.call->audit != api_auditing::full)
    return nullptr;
  if (result.status == 400 && request.call->body != nullptr)
    return without_undeclared_texts(submitted_in(request), *request.call->body);
  if (result.status >= 300)
    return submitted_in(request);
  if (result.audited)
    return without_secrets(*result.audited);
  return result.body ? without_secrets(*result.body) : submitted_in(request);
}

/// The query names the object of some calls.
json::object query_parameters_of(const api_request& request) {
  json::object given;
  for (const auto& [name, value] : request.parameters)
    if (!request.call->path.contains('{' + std::string{name} + '}'))
      given[name] = given.contains(name)
                      ? server::text_in(given, name) + ',' + value
                      : value;
  return given;
}

/// The body of a bulk change lists client IDs, or objects that have one.
json::array clients_in(const json::value& body) {
  constexpr std::size_t clients_max = 1'000;
  json::array ids;
  if (const auto* items = body.if_array())
    for (const auto& item : *items) {
      const auto* id =
        item.is_object() ? item.get_object().if_contains("clientid") : &item;
      if (id != nullptr && id->is_string() && ids.size() < clients_max)
        ids.push_back(without_secrets(*id));
    }
  return ids;
}

/// A client may escape only some bytes of a character. Escaping the others too
/// gives a text that names the same object.
std::string audited_path(const std::string& path) {
  if (protocol::is_valid_utf8(path))
    return path;
  std::string escaped;
  for (const char c : path)
    if (static_cast<unsigned char>(c) < 0x80)
      escaped += c;
    else
      escaped.append("%").append(base::to_hex(std::string_view{&c, 1}));
  return escaped;
}

} // namespace

std::string audit_text(std::string_view text) {
  return server::printable(server::shortened(text, 200));
}

std::string caller_name(const api_caller& x) {
  return x.as == api_caller::kind::nobody
           ? std::string{"somebody"}
           : (x.as == api_caller::kind::key ? "key " : "user ")
               + server::one_word(x.name)
               + (x.display_name.empty()
                    ? ""
                    : " (" + server::one_word(x.display_name) + ')');
}

api_result run_audited(api_server& api, const api_router& router,
                       api_patient handler, const api_request& request) {
  // A viewer's change of their own password counts as a login, so that only
  // administrators can add changes to the log, and thereby displace old ones.
  if (!is_noted(*request.call) || request.who.role != api_role::administrator)
    return handler(api, request);
  // What there is at the path now is for its GET to say.
  std::optional<json::value> before;
  const auto shown = router.find("GET", request.path);
  if (const auto* found = std::get_if<api_router::found>(&shown);
      found != nullptr && found->call->audit == api_auditing::full
      && (!found->places.empty() || request.call->method == api_method::put)) {
    auto asked = request;
    asked.call = found->call;
    if (const auto* show = std::get_if<api_patient>(&found->call->answer))
      if (auto said = (*show)(api, asked); said.status == 200)
        before = std::move(said.body);
  }
  auto result = api_result{500, std::nullopt};
  std::exception_ptr thrown;
  try {
    result = handler(api, request);
  } catch (const std::exception&) { // The storage layer throws.
    thrown = std::current_exception();
  }
  if (result.audited_before)
    before = result.audited_before;
  json::object change{
    {"at", actors::utc_of(base::wall_ms())},
    {"who", caller_name(request.who)},
    {"from", request.from},
    {"method", to_string(request.call->method)},
    {"path", audited_path(request.path)},
    {"before", before ? without_secrets(*before) : json::value(nullptr)},
    {"after", made_by(request, result)},
    {"status", result.status}};
  if (auto ids = clients_in(request.body); !ids.empty())
    change["devices"] = std::move(ids);
  if (auto query = query_parameters_of(request); !query.empty())
    change["query"] = without_secrets(query);
  const bool is_tenant = !request.who.tenant.empty();
  if (is_tenant)
    change["namespace"] = request.who.tenant;
  api.audit().add(std::move(change),
                  is_tenant ? audit_kind::tenant_change : audit_kind::change);
  api.audit().await_replication();
  if (thrown)
    std::rethrow_exception(thrown);
  return result;
}

audit_event audit_event_of(audit_kind kind, const api_request& request,
                           std::string_view path) {
  return {.kind = kind,
          .who = caller_name(request.who),
          .from = request.from,
          .method = std::string{to_string(request.call->method)},
          .path = audit_text(path),
          .tenant = request.who.tenant};
}

void audit_refusal(api_server& api, const api_request& request,
                   std::string_view path, const api_result& refusal) {
  if (refusal.status != 401 && refusal.status != 403)
    return;
  const bool is_known =
    refusal.status == 403 && request.who.as != api_caller::kind::nobody;
  auto event = audit_event_of(
    is_known ? audit_kind::forbidden : audit_kind::unauthorized, request, path);
  event.status = refusal.status;
  event.detail = audit_text(
    server::text_in(refusal.body->as_object(), is_known ? "message" : "code"));
  api.audit().note(std::move(event));
}

std::function<void(unsigned)> consumption_auditor(api_server& api,
                                                  const api_request& request,
                                                  std::string_view path) {
  const auto access = request.call->access;
  if (access != api_access::consume && access != api_access::payloads)
    return {};
  auto event = audit_event_of(audit_kind::consume, request, path);
  const auto* body = request.body.if_object();
  event.detail = audit_text(body != nullptr ? server::text_in(*body, "topic")
                                            : request.parameter("topic"));
  return [&log = api.audit(), event](unsigned status) mutable {
    event.status = status;
    log.note(std::move(event));
  };
}

} // namespace troupe::admin
