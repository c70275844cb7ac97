#include "admin/api/chain_handlers.hpp"

#include "admin/api/all_nodes.hpp"
#include "admin/operations/access/backends.hpp"
#include "admin/operations/errors.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;
using server::text_in;

namespace {

json::object built_in_authenticator(std::string_view mechanism, bool enable,
                                    const std::string& file) {
  json::object row{{"id", std::string{mechanism} + ":built_in_database"},
                   {"mechanism", mechanism},
                   {"backend", "built_in_database"},
                   {"enable", enable}};
  if (!file.empty())
    row["file"] = file;
  return row;
}

} // namespace

std::vector<const json::object*> rows_of_backend(const json::array& rows,
                                                 server::chain_kind kind,
                                                 const std::string& id) {
  std::vector<const json::object*> found;
  for (const auto& item : rows)
    if (const auto& row = item.as_object();
        text_in(row, "kind") == server::chain_name(kind)
        && text_in(row, "id") == id)
      found.push_back(&row);
  return found;
}

json::object combined_status(const std::vector<const json::object*>& rows) {
  std::string status;
  std::string reason;
  json::object sums;
  json::array statuses;
  json::array metrics;
  json::array errors;
  for (const auto* row : rows) {
    const auto node = text_in(*row, "node");
    const auto own_status = text_in(*row, "status");
    const auto own_reason = text_in(*row, "reason");
    status =
      status.empty() || status == own_status ? own_status : "inconsistent";
    statuses.push_back(json::object{
      {"node", node}, {"status", own_status}, {"status_reason", own_reason}});
    if (!own_reason.empty()) {
      reason = own_reason;
      errors.push_back(json::object{{"node", node}, {"error", own_reason}});
    }
    const auto& counters = row->at("metrics").as_object();
    for (const auto& counter : counters) {
      auto& sum = sums.emplace(counter.key(), 0).first->value();
      sum = server::number_of(sum.to_number<double>()
                              + counter.value().to_number<double>());
    }
    metrics.push_back(json::object{{"node", node}, {"metrics", counters}});
  }
  return {{"status", status},
          {"status_reason", reason},
          {"node_status", std::move(statuses)},
          {"metrics", std::move(sums)},
          {"node_metrics", std::move(metrics)},
          {"node_error", std::move(errors)}};
}

chain_handlers::chain_handlers(api_server& api, const api_request& request,
                               server::chain_kind kind)
  : api_(api),
    request_(request),
    kind_(kind),
    editor_(api.node().shared(), kind,
            api.on_control([kind](server::broker& broker) {
              return broker.accounts().of_files().chains[kind];
            })) {}

const std::string& chain_handlers::id() const {
  return request_.parameter(of_logins() ? "id" : "type");
}

json::object chain_handlers::row_of(const server::chain_link& link) const {
  auto row = auth::backends::without_secrets(kind_, link.definition);
  row[of_logins() ? "id" : "type"] = link.id;
  row["enable"] = auth::backends::is_enabled(link.definition);
  row["from_file"] = link.from_file;
  return row;
}

json::array chain_handlers::rows() {
  const auto [users, has_certificates, acl_file] =
    api_.on_control([](server::broker& broker) {
      const auto& settings = broker.settings();
      return std::tuple{settings.auth_users, settings.auth_certificate.enable,
                        settings.auth_acl.file};
    });
  json::array all;
  for (const auto& link : editor_.links()) {
    json::object row;
    if (!server::is_built_in(kind_, link.id))
      row = row_of(link);
    else if (of_logins())
      row = built_in_authenticator("password_based", true, users.file);
    else if (link.id == server::built_in_acl_id)
      row = {{"type", link.id}, {"enable", true}};
    else if (!acl_file.empty())
      row = {{"type", link.id}, {"enable", true}, {"path", acl_file}};
    else
      continue;
    if (link.from_file)
      row["from_file"] = true;
    all.push_back(std::move(row));
  }
  if (of_logins()) {
    all.push_back(built_in_authenticator("scram", users.scram, users.file));
    all.push_back(json::object{{"id", "certificate"},
                               {"mechanism", "certificate"},
                               {"enable", has_certificates}});
  }
  return all;
}

api_result chain_handlers::list() {
  if (of_logins())
    return json::value(rows());
  json::object body;
  body["sources"] = rows();
  return json::value(std::move(body));
}

api_result chain_handlers::show() {
  for (auto& row : rows())
    if (text_in(row.as_object(), of_logins() ? "id" : "type") == id())
      return std::move(row);
  return to_api(editor_.no_such_link(id()));
}

base::result<server::chain_link>
chain_handlers::link_of_body(bool id_from_path) const {
  if (!request_.body.is_object())
    return ops::invalid(
      "the body must be a JSON object with the settings of the back end");
  auto given = request_.body.get_object();
  if (!id_from_path)
    return editor_.prepare(std::move(given));
  const auto colon = id().find(':');
  given.emplace(of_logins() ? "mechanism" : "type", id().substr(0, colon));
  if (of_logins() && colon != std::string::npos)
    given.emplace("backend", id().substr(colon + 1));
  if (auth::backends::id_of(kind_, given) != id())
    return ops::invalid("the body describes another type than " + id()
                        + "; create that type with POST instead");
  return editor_.prepare(std::move(given));
}

server::shared_access& accounts_of(api_server& api) {
  return *api.on_control(
    [](server::broker& of) { return &of.shared_accounts(); });
}

api_result put_in_force(api_server& api, const base::result<void>& change) {
  if (!change)
    return to_api(change.error());
  api.on_control(
    [](server::broker& broker) { broker.shared_accounts().apply(); });
  return api_result::nothing();
}

api_result chain_handlers::create() {
  const auto link = link_of_body(false);
  if (!link)
    return to_api(link.error());
  auto result = put_in_force(api_, editor_.create(*link));
  result.audited.emplace(row_of(*link));
  // As in EMQX, only an authenticator is shown in the answer.
  if (result.status == 204 && of_logins())
    return json::value(row_of(*link));
  return result;
}

api_result chain_handlers::replace() {
  if (const auto editable = editor_.check_editable(id()); !editable)
    return to_api(editable.error());
  const auto link = link_of_body(true);
  if (!link)
    return to_api(link.error());
  auto result = put_in_force(api_, editor_.replace(*link));
  result.audited.emplace(row_of(*link));
  return result;
}

api_result chain_handlers::remove() {
  return put_in_force(api_, editor_.remove(id()));
}

api_result chain_handlers::move() {
  return put_in_force(
    api_, editor_.move(id(), of_logins() ? request_.parameter("position")
                                         : text_in(request_.body.as_object(),
                                                   "position")));
}

api_result chain_handlers::test() {
  const auto link = link_of_body(false);
  if (!link)
    return to_api(link.error());
  const auto stop = api_.on_control(
    [](server::broker& broker) { return broker.rules().stopping(); });
  if (const auto tested =
        auth::backends::test_connection(kind_, link->definition, stop);
      !tested)
    return api_result::failure(400, "TEST_FAILED", tested.error().message);
  auto result = api_result::nothing();
  result.audited.emplace(row_of(*link));
  return result;
}

api_result chain_handlers::types() {
  return json::value(auth::backends::describe_types(kind_));
}

api_result chain_handlers::status() {
  const auto all = ask_all(api_, request_, ops::list_backends{});
  if (all.failure)
    return to_api(*all.failure);
  const auto of_backend = rows_of_backend(all.rows, kind_, id());
  if (of_backend.empty())
    return to_api(editor_.no_such_link(id()));
  return naming_missing(json::value(combined_status(of_backend)), all);
}

api_result chain_handlers::set_no_match() {
  const auto decision = text_in(request_.body.as_object(), "no_match");
  return put_in_force(
    api_, editor_.set_no_match(decision == "auto" ? std::string{} : decision));
}

api_result chain_handlers::reset_cache() {
  const auto all =
    ask_all(api_, request_,
            ops::reset_backend_cache{std::string{server::chain_name(kind_)}});
  if (all.failure)
    return to_api(*all.failure);
  return naming_missing(api_result::nothing(), all);
}

} // namespace troupe::admin
