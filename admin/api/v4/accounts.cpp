// The routes of EMQX 4's plugin emqx_auth_mnesia: passwords and ACL rows.

#include "admin/api/v4/pages.hpp"
#include "admin/api/v4/routes.hpp"
#include "auth/backends/emqx4_dialect.hpp"
#include "server/text/json_fields.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <memory>

namespace troupe::admin::v4 {

namespace json = boost::json;

namespace {

using server::text_in;

/// `username` or `clientid`; `all` for the ACL rows of all clients.
std::string kind_in(const v4_request& request) {
  for (const auto* kind : {"username", "clientid"})
    if (request.route.find(kind) != std::string_view::npos)
      return kind;
  return "all";
}

/// The plugin answers its own errors with a word, and without a code.
api_result plugin_error(std::string_view word) {
  return json::value(json::object{{"message", word}});
}

bool has_text(const json::object& fields, std::string_view name) {
  const auto* value = fields.if_contains(name);
  return value != nullptr && value->is_string() && !value->get_string().empty();
}

/// Leaves the other errors of /api/v5 to `outcome_of`.
bool is_refused_as(const api_result& answer, std::string_view code) {
  return answer.status >= 400 && answer.body
         && text_in(answer.body->as_object(), "code") == code;
}

api_result batch_too_long() {
  return bad_parameter("a request may have at most "
                       + std::to_string(default_items_max)
                       + " items; send fewer in one request");
}

// ---- passwords --------------------------------------------------------------

std::string users_target(const std::string& kind, const std::string& name) {
  return "/authentication/password_based:built_in_database/users"
         + (name.empty() ? "" : '/' + url_encoded(name))
         + "?user_id_type=" + kind;
}

std::string user_target(const v4_request& request) {
  const auto kind = kind_in(request);
  return users_target(kind, text_in(request.path, kind));
}

/// @returns the plugin's word for what is wrong, or nothing.
std::string_view problem_of_login(const json::object& fields,
                                  const std::string& kind) {
  return !has_text(fields, kind)         ? "login"
         : !has_text(fields, "password") ? "password"
                                         : "";
}

v5_request login_request(const json::object& fields, const std::string& kind) {
  return {api_method::post, users_target(kind, {}),
          json::serialize(json::object{{"user_id", fields.at(kind)},
                                       {"password", fields.at("password")}})};
}

/// Creates one user after the other, until a refusal or an outage ends it.
struct login_batch : std::enable_shared_from_this<login_batch> {
  std::string kind;
  json::array items;
  std::size_t done = 0;
  json::object results;

  step next() {
    for (; done != items.size(); ++done) {
      const auto& fields = items[done].as_object();
      const auto problem = problem_of_login(fields, kind);
      if (problem.empty())
        return {login_request(fields, kind),
                [self = shared_from_this()](api_result&& answer) {
                  return self->take(answer);
                }};
      results[text_in(fields, kind)] = "{error," + std::string{problem} + '}';
    }
    return with_data(std::move(results));
  }

  step take(const api_result& answer) {
    auto ending = outcome_of(answer);
    if (is_refused_as(answer, "ALREADY_EXISTS"))
      ending = {result_code::other, "existed"};
    if (ending.status != 200) {
      auto result = result_of(ending);
      result.body->as_object()["data"] = std::move(results);
      return result;
    }
    results[text_in(items[done++].as_object(), kind)] =
      answer.status < 300 ? "ok" : "{error," + ending.message + '}';
    return next();
  }
};

json::object user_name_row(const json::object& row) {
  return {{"username", row.at("user_id")}};
}
json::object client_id_row(const json::object& row) {
  return {{"clientid", row.at("user_id")}};
}

// ---- ACL rows ---------------------------------------------------------------

constexpr auto acl_target = "/authorization/sources/built_in_database/rows";

json::object owner_of_row(const json::object& row) {
  json::object owner;
  for (const auto* kind : {"username", "clientid"})
    if (row.contains(kind))
      owner[kind] = row.at(kind);
  return owner;
}

json::object acl_row(const json::object& row) {
  auto made = owner_of_row(row);
  if (made.empty())
    made["all"] = "$all";
  auto topic = '/' + text_in(row, "topic") + '/';
  for (int round = 0; round != 2; ++round) { // Neighbours share a slash.
    boost::replace_all(topic, "/${username}/", "/%u/");
    boost::replace_all(topic, "/${clientid}/", "/%c/");
  }
  made["topic"] = topic.substr(1, topic.size() - 2);
  made["action"] = text_in(row, "action").substr(0, 3);
  made["access"] = row.at("permission");
  return made;
}

std::string v5_topic(const json::object& fields) {
  return auth::backends::emqx4_topic{text_in(fields, "topic")}.filter;
}

std::string v5_action(const json::object& fields) {
  const auto action = text_in(fields, "action");
  return action == "pub"      ? "publish"
         : action == "sub"    ? "subscribe"
         : action == "pubsub" ? "all"
                              : "";
}

/// @returns the plugin's word for what is wrong, or nothing.
std::string problem_of_row(const json::object& fields) {
  const auto owner = owner_of_row(fields);
  if (owner.size() > 1
      || (!owner.empty() && !has_text(owner, owner.begin()->key())))
    return "login";
  // A misspelt name must not make it a row for all clients.
  if (owner.empty())
    for (const auto& field : fields)
      if (field.key() != "topic" && field.key() != "action"
          && field.key() != "access" && field.key() != "all")
        return "login";
  // These texts have no special meaning in EMQX 4, but would have one here.
  const auto topic = text_in(fields, "topic");
  if (!has_text(fields, "topic") || topic.starts_with("eq ")
      || topic.find("${") != topic.npos)
    return "topic";
  const auto access = text_in(fields, "access");
  return v5_action(fields).empty()               ? "action"
         : access != "allow" && access != "deny" ? "access"
                                                 : "";
}

listing acl_listing(const v4_request& request) {
  listing source{acl_target + ("?type=" + kind_in(request)) + '&', &acl_row};
  source.pass_on(request.path, kind_in(request), "name");
  return source;
}

/// @param echoes  the rows of the request; those that were sent lack `result`.
step acl_results(json::array echoes, bool is_batch,
                 const json::array& results) {
  std::size_t next = 0;
  for (auto& echo : echoes)
    if (!echo.as_object().contains("result")) {
      const auto error = text_in(results.at(next++).as_object(), "error");
      echo.as_object()["result"] =
        error.empty() ? "ok" : "{error," + error + '}';
    }
  std::reverse(echoes.begin(), echoes.end()); // as the plugin does
  if (is_batch)
    return with_data(std::move(echoes));
  const auto result = text_in(echoes.at(0).as_object(), "result");
  return result == "ok" ? with_data(echoes.at(0)) : plugin_error(result);
}

} // namespace

step list_logins(const v4_request& request) {
  const auto kind = kind_in(request);
  listing source{users_target(kind, {}) + '&',
                 kind == "username" ? &user_name_row : &client_id_row};
  source.pass_on(request.fields, kind, "user_id");
  source.pass_on(request.fields, "_like_" + kind, "like_user_id");
  return one_page(std::move(source), request);
}

step find_login(const v4_request& request) {
  return {v5_request{api_method::get, user_target(request)},
          [kind = kind_in(request)](api_result&& answer) {
            if (answer.status == 200)
              return with_data(
                json::object{{kind, answer.body.value().at("user_id")}});
            return answer.status == 404 ? with_data(json::object{})
                                        : result_of(outcome_of(answer));
          }};
}

step add_logins(const v4_request& request) {
  const auto kind = kind_in(request);
  if (request.items.size() > default_items_max)
    return batch_too_long();
  if (!request.items.empty()) {
    const auto batch = std::make_shared<login_batch>();
    batch->kind = kind;
    for (const auto& item : request.items)
      batch->items.push_back(item.is_object() ? item : json::object{});
    return batch->next();
  }
  if (const auto problem = problem_of_login(request.fields, kind);
      !problem.empty())
    return plugin_error(problem);
  return {login_request(request.fields, kind), [](api_result&& answer) {
            return is_refused_as(answer, "ALREADY_EXISTS")
                     ? plugin_error("existed")
                     : result_of(outcome_of(answer));
          }};
}

step change_login(const v4_request& request) {
  if (!has_text(request.fields, "password"))
    return plugin_error("password");
  const json::object body{{"password", request.fields.at("password")}};
  return {
    v5_request{api_method::put, user_target(request), json::serialize(body)},
    [](api_result&& answer) {
      return answer.status == 404 ? plugin_error("noexisted")
                                  : result_of(outcome_of(answer));
    }};
}

step delete_login(const v4_request& request) {
  return remove(user_target(request));
}

step list_acl_rows(const v4_request& request) {
  const auto kind = kind_in(request);
  auto source = acl_listing(request);
  if (kind != "all") {
    source.pass_on(request.fields, kind, "name");
    source.pass_on(request.fields, "_like_" + kind, "like_name");
  }
  source.pass_on(request.fields, "access", "permission");
  if (request.fields.contains("topic"))
    source.filter("topic", v5_topic(request.fields));
  if (request.fields.contains("action") && v5_action(request.fields).empty())
    return bad_parameter("action has to be pub or sub");
  if (request.fields.contains("action"))
    source.filter("action", v5_action(request.fields));
  auto paged = request;
  paged.fields.emplace("_limit", 50); // the plugin's default
  return one_page(std::move(source), paged);
}

step find_acl_rows(const v4_request& request) {
  return all_pages(acl_listing(request));
}

step add_acl_rows(const v4_request& request) {
  if (request.items.size() > default_items_max)
    return batch_too_long();
  const bool is_batch = !request.items.empty();
  json::array echoes;
  json::array rows;
  for (const auto& item :
       is_batch ? request.items : json::array(1, request.fields)) {
    const auto fields = item.is_object() ? item.get_object() : json::object{};
    auto row = owner_of_row(fields);
    auto echo = row.empty() ? json::object{{"all", "$all"}} : row;
    for (const auto* name : {"topic", "action", "access"})
      echo[name] = text_in(fields, name);
    if (const auto problem = problem_of_row(fields); problem.empty()) {
      row["topic"] = v5_topic(fields);
      row["action"] = v5_action(fields);
      row["permission"] = fields.at("access");
      rows.push_back(std::move(row));
    } else {
      echo["result"] = "{error," + problem + '}';
    }
    echoes.push_back(std::move(echo));
  }
  if (rows.empty())
    return acl_results(std::move(echoes), is_batch, {});
  return {v5_request{api_method::post, acl_target, json::serialize(rows)},
          [echoes, is_batch](api_result&& answer) -> step {
            if (answer.status != 200)
              return result_of(outcome_of(answer));
            return acl_results(echoes, is_batch,
                               answer.body.value().as_array());
          }};
}

step delete_acl_rows(const v4_request& request) {
  return remove(acl_listing(request).target
                + "topic=" + url_encoded(v5_topic(request.path)));
}

} // namespace troupe::admin::v4
