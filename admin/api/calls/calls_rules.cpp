// Rules about publishing and subscribing, as EMQX's built-in database has them.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/chain_handlers.hpp"
#include "admin/api/sorted_page.hpp"
#include "server/access/account_tables.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace rules_routes {

constexpr api_field rule_fields[] = {
  text("topic", "A topic filter; `eq a/#` matches only the literal text a/#")
    .must(),
  text("permission", "Whether the ACL rule allows or denies")
    .must()
    .one_of("allow|deny"),
  text("action", "The operation that the ACL rule applies to")
    .must()
    .one_of("all|publish|subscribe"),
  any("qos", "0, 1, 2 or a list of these; all by default"),
  any("retain", "The RETAIN flag of the publications that the ACL rule applies "
                "to: true, false or all; all by default"),
};
constexpr api_field rules =
  object("rules", "The ACL rules; the first matching rule applies", rule_fields)
    .many()
    .must();
constexpr api_field name_of_user =
  text("username", "The user name")
    .must()
    .in(1, static_cast<std::int64_t>(server::shared_access::name_max));
constexpr api_field name_of_client =
  text("clientid", "The Client Identifier")
    .must()
    .in(1, static_cast<std::int64_t>(server::shared_access::name_max));
constexpr api_field user_fields[] = {name_of_user, rules};
constexpr api_field client_fields[] = {name_of_client, rules};
constexpr api_field all_fields[] = {rules};
constexpr api_field users = object(user_fields).many();
constexpr api_field clients = object(client_fields).many();
constexpr api_field expected_rules = any(
  "expected", "The ACL rules as GET has shown them, or [] for none. With this, "
              "a stale change is refused, and empty rules delete the entry");
constexpr api_field new_user_fields[] = {name_of_user, rules, expected_rules};
constexpr api_field new_client_fields[] = {name_of_client, rules,
                                           expected_rules};
constexpr api_field new_all_fields[] = {rules, expected_rules};
constexpr api_field one_user = object(new_user_fields);
constexpr api_field one_client = object(new_client_fields);
constexpr api_field for_all = object(new_all_fields);

constexpr std::string_view name_key(server::rule_subject of) {
  return of == server::rule_subject::user ? "username" : "clientid";
}

json::object row_of(server::rule_subject of,
                    server::shared_access::subject_rules&& x) {
  json::object made;
  if (of != server::rule_subject::all)
    made[name_key(of)] = x.who;
  made["rules"] = std::move(x.rules);
  return made;
}

api_result no_such_rules(const std::string& who) {
  return api_result::failure(
    404, "NOT_FOUND", "there are no ACL rules for " + server::printable(who));
}

api_result already(const std::string& who) {
  return api_result::failure(409, "ALREADY_EXISTS",
                             "there are ACL rules for " + server::printable(who)
                               + " already: replace them with PUT");
}

void apply(api_server& api) {
  api.on_control([](server::broker& of) { of.shared_accounts().apply(); });
}

api_result changed_meanwhile() {
  return api_result::failure(
    409, "CONFLICT", "the ACL rules were changed meanwhile; read them again");
}

/// Keeps them; they are in force here when this returns.
/// @param is_conditional  `all` is one entry, which ends with its last rule.
api_result keep(api_server& api, server::rule_subject of,
                const std::vector<server::shared_access::subject_rules>& all,
                bool is_conditional = false) {
  constexpr std::size_t most = shard::shared_records::value_max;
  for (const auto& x : all)
    if (json::serialize(x.rules).size() > most)
      return api_result::failure(400, "BAD_REQUEST",
                                 "there are too many ACL rules for "
                                   + server::printable(x.who)
                                   + ": the limit is 256 KB");
  const auto said =
    is_conditional && all[0].rules.empty()
      ? accounts_of(api).remove_rules(of, all[0].who, all[0].revision)
      : accounts_of(api).put(of, all);
  if (!said && !actors::is_outdated(said))
    return api_result::failure(
      503, "SERVICE_UNAVAILABLE",
      "the cluster has no quorum; the change takes effect when a majority of "
      "the nodes is available again");
  apply(api);
  return said             ? api_result::nothing()
         : is_conditional ? changed_meanwhile()
                          : already("one of these");
}

/// Replaces the rules of one name, unless they differ from `expected`.
api_result replace_expected(api_server& api, const api_request& request,
                            server::rule_subject of,
                            server::shared_access::subject_rules&& one) {
  const auto* expected = request.body.as_object().if_contains("expected");
  one.revision = actors::any_revision;
  if (expected != nullptr) {
    const auto now = accounts_of(api)
                       .find_rules(of, one.who)
                       .value_or(server::shared_access::subject_rules{});
    if (*expected != now.rules)
      return changed_meanwhile();
    if (one.rules == now.rules)
      return api_result::nothing();
    one.revision = now.revision;
  }
  return keep(api, of, {std::move(one)}, expected != nullptr);
}

/// @param into  gets the rules as they are kept.
std::optional<api_result> check(const json::object& from,
                                server::rule_subject of,
                                server::shared_access::subject_rules& into) {
  auto read = server::rules_of_json(from.at("rules").as_array(), of, into.who);
  if (!read.problem.empty())
    return api_result::failure(
      400, "BAD_REQUEST",
      (into.who.empty() ? std::string{} : server::printable(into.who) + ", ")
        + read.problem);
  into.rules = std::move(read.as_written);
  return std::nullopt;
}

template <server::rule_subject Of>
api_result list_rules(api_server& api, const api_request& request) {
  const auto& like = request.parameter(
    Of == server::rule_subject::user ? "like_username" : "like_clientid");
  const auto& shared = accounts_of(api);
  const auto in_force = api.on_control(
    [](server::broker& of) { return of.accounts().of_api().rules; });
  return sorted_page(request, [&](const std::string& after, std::size_t limit) {
    constexpr std::size_t part_rules_max = 20'000;
    list_part part;
    std::size_t count = 0;
    std::size_t rule_count = 0;
    const auto add = [&](std::string_view who, std::string_view record) {
      if (who.find(like) == std::string_view::npos)
        return true;
      ++count;
      if (part.rows.size() == limit || rule_count >= part_rules_max) {
        part.next = part.rows.back().first;
        return after.empty() && !like.empty(); // The first part counts them.
      }
      auto found = server::rules_in(record);
      rule_count += found.size();
      part.rows.emplace_back(who,
                             row_of(Of, {std::string{who}, std::move(found)}));
      return true;
    };
    shared.for_each_subject(Of, after + '\0', add);
    part.count = like.empty() && in_force ? in_force->count(Of).names : count;
    return base::result<list_part>{std::move(part)};
  });
}

/// All of them or none, unless somebody else makes the same meanwhile.
template <server::rule_subject Of>
api_result create_rules(api_server& api, const api_request& request) {
  std::vector<server::shared_access::subject_rules> all;
  std::set<std::string> names;
  auto& shared = accounts_of(api);
  for (const auto& x : request.body.as_array()) {
    server::shared_access::subject_rules one;
    one.who = server::text_in(x.as_object(), name_key(Of));
    if (auto no = check(x.as_object(), Of, one))
      return std::move(*no);
    if (!names.insert(one.who).second || shared.find_rules(Of, one.who))
      return already(one.who);
    all.push_back(std::move(one));
  }
  return keep(api, Of, all);
}

template <server::rule_subject Of>
api_result show_rules(api_server& api, const api_request& request) {
  const auto& who = request.parameter(name_key(Of));
  auto found = accounts_of(api).find_rules(Of, who);
  return found ? api_result{json::value(row_of(Of, std::move(*found)))}
               : no_such_rules(who);
}

template <server::rule_subject Of>
api_result replace_rules(api_server& api, const api_request& request) {
  server::shared_access::subject_rules one;
  one.who = request.parameter(name_key(Of));
  const auto& body = request.body.as_object();
  if (server::text_in(body, name_key(Of)) != one.who)
    return api_result::failure(
      400, "BAD_REQUEST",
      std::string{name_key(Of)}
        + " in the body differs from the one in the path");
  if (auto no = check(body, Of, one))
    return std::move(*no);
  return replace_expected(api, request, Of, std::move(one));
}

template <server::rule_subject Of>
api_result delete_rules(api_server& api, const api_request& request) {
  const std::string who =
    Of == server::rule_subject::all ? "" : request.parameter(name_key(Of));
  auto& shared = accounts_of(api);
  if (Of != server::rule_subject::all && !shared.find_rules(Of, who))
    return no_such_rules(who);
  if (!shared.remove_rules(Of, who))
    return api_result::failure(503, "SERVICE_UNAVAILABLE",
                               "the cluster has no quorum; try again when a "
                               "majority of the nodes is available");
  apply(api);
  return api_result::nothing();
}

api_result show_all(api_server& api, const api_request&) {
  auto found = accounts_of(api).find_rules(server::rule_subject::all, "");
  return json::value(
    row_of(server::rule_subject::all,
           found ? std::move(*found) : server::shared_access::subject_rules{}));
}

api_result replace_all(api_server& api, const api_request& request) {
  server::shared_access::subject_rules one;
  if (auto no = check(request.body.as_object(), server::rule_subject::all, one))
    return std::move(*no);
  return replace_expected(api, request, server::rule_subject::all,
                          std::move(one));
}

// ---- single rows, as EMQX 4 has them ----------------------------------------

using subject_rules = server::shared_access::subject_rules;

server::rule_subject subject_in(const api_request& request) {
  const auto& type = request.parameter("type");
  return type == "username"   ? server::rule_subject::user
         : type == "clientid" ? server::rule_subject::client
                              : server::rule_subject::all;
}

/// Splits each rule for both actions into one for each.
json::array rows_of(const json::array& stored) {
  json::array rows;
  for (const auto& rule : stored)
    for (const std::string_view action : {"subscribe", "publish"})
      if (const auto own = server::text_in(rule.as_object(), "action");
          own == action || own == "all")
        rows.emplace_back(rule).as_object()["action"] = action;
  return rows;
}

bool has_same(const json::value& row, const json::value& other,
              std::string_view field) {
  return row.at(field) == other.at(field);
}

api_result list_rows(api_server& api, const api_request& request) {
  const auto of = subject_in(request);
  const auto& name = request.parameter("name");
  const auto& like = request.parameter("like_name");
  constexpr std::array fields{"topic", "action", "permission"};
  const auto fits = [&](const json::value& row) {
    return std::ranges::all_of(fields, [&](const char* field) {
      return !request.has(field)
             || server::text_in(row.as_object(), field)
                  == request.parameter(field);
    });
  };
  const bool is_filtered =
    !name.empty() || !like.empty()
    || std::ranges::any_of(fields, [&](auto* one) { return request.has(one); });
  const auto& shared = accounts_of(api);
  const auto in_force = api.on_control(
    [](server::broker& broker) { return broker.accounts().of_api().rules; });
  return sorted_page(request, [&](const std::string& after, std::size_t limit) {
    list_part part;
    std::size_t count = 0;
    const auto add = [&](std::string_view who, std::string_view record) {
      if (!name.empty() && who != name)
        return false;
      if (who.find(like) == std::string_view::npos)
        return true;
      std::uint32_t index = 0;
      for (auto& row : rows_of(server::rules_in(record))) {
        auto key = std::string{who} + '\0' + storage::key_of(index++);
        if (key <= after || !fits(row))
          continue;
        ++count;
        if (of != server::rule_subject::all)
          row.as_object()[name_key(of)] = who;
        if (part.rows.size() == limit)
          part.next = part.rows.back().first;
        else
          part.rows.emplace_back(std::move(key), std::move(row));
      }
      // The first part counts the matches of a filter.
      return part.next.empty() || (is_filtered && after.empty());
    };
    shared.for_each_subject(
      of, std::max(name, after.substr(0, after.find('\0'))), add);
    part.count = is_filtered || !in_force ? count : in_force->count(of).actions;
    return base::result<list_part>{std::move(part)};
  });
}

/// Puts a row first, in place of those with its topic and action.
/// @returns what is wrong with it, or nothing.
std::string put_first(const json::object& row, server::rule_subject of,
                      subject_rules& into) {
  json::object rule;
  for (const auto* field : {"topic", "permission", "action"})
    rule[field] = row.at(field);
  const auto read = server::rules_of_json(json::array(1, rule), of, into.who);
  if (!read.problem.empty())
    return read.problem;
  const auto& added = read.as_written.front();
  auto next = read.as_written;
  for (const auto& old : into.rules)
    if (!has_same(old, added, "topic"))
      next.push_back(old);
    else if (added.at("action") != "all")
      for (const auto& half : rows_of(json::array(1, old)))
        if (!has_same(half, added, "action"))
          next.push_back(half);
  if (json::serialize(next).size() > shard::shared_records::value_max)
    return "the ACL rules of one name may have 256 KB";
  into.rules = std::move(next);
  return {};
}

/// Repeating it changes nothing, so it may follow a concurrent change.
base::result<void> add_rows_of(server::rule_subject of, const json::array& rows,
                               server::shared_access& shared,
                               json::array& results) {
  std::map<std::string, subject_rules> changed;
  for (std::size_t i = 0; i != rows.size(); ++i) {
    const auto& row = rows[i].as_object();
    const bool has_user = row.contains("username");
    const bool has_client = row.contains("clientid");
    if (has_user && has_client)
      results[i] = {{"error", "a row has either username or clientid"}};
    if (has_user != (of == server::rule_subject::user)
        || has_client != (of == server::rule_subject::client))
      continue;
    const auto who = server::text_in(row, name_key(of));
    auto& own = changed[who];
    if (own.rules.empty())
      own = shared.find_rules(of, who).value_or(subject_rules{who, {}});
    const auto problem = put_first(row, of, own);
    results[i] =
      problem.empty() ? json::object{} : json::object{{"error", problem}};
  }
  std::vector<subject_rules> all;
  for (auto& entry : changed)
    if (!entry.second.rules.empty())
      all.push_back(std::move(entry.second));
  return shared.put(of, all);
}

api_result add_rows(api_server& api, const api_request& request) {
  const auto& rows = request.body.as_array();
  for (const auto& row : rows)
    for (const auto& field : row.as_object())
      if (field.value().is_null())
        return api_result::failure(
          400, "BAD_REQUEST",
          std::string{field.key()}
            + " is null: give a name, or omit the field for all clients");
  json::array results(rows.size());
  auto& shared = accounts_of(api);
  for (const auto of :
       {server::rule_subject::client, server::rule_subject::user,
        server::rule_subject::all}) {
    auto written = add_rows_of(of, rows, shared, results);
    while (actors::is_outdated(written))
      written = add_rows_of(of, rows, shared, results);
    if (!written)
      return to_api(written.error());
  }
  apply(api);
  api_result answer{json::value(results)};
  answer.audited = json::object{{"rows", rows}, {"results", results}};
  return answer;
}

api_result delete_rows(api_server& api, const api_request& request) {
  const auto of = subject_in(request);
  if ((of == server::rule_subject::all) == request.has("name"))
    return api_result::failure(400, "BAD_REQUEST",
                               "name is needed exactly if type is not all");
  auto& shared = accounts_of(api);
  while (auto found = shared.find_rules(of, request.parameter("name"))) {
    auto& kept = found->rules;
    kept.erase(std::remove_if(kept.begin(), kept.end(),
                              [&](const json::value& rule) {
                                return server::text_in(rule.as_object(),
                                                       "topic")
                                       == request.parameter("topic");
                              }),
               kept.end());
    const auto written =
      kept.empty() ? shared.remove_rules(of, found->who, found->revision)
                   : shared.put(of, {*found});
    if (written)
      break;
    if (!actors::is_outdated(written))
      return to_api(written.error());
  }
  apply(api);
  auto answer = api_result::nothing();
  answer.audited_before = json::object{{"type", request.parameter("type")},
                                       {"name", request.parameter("name")},
                                       {"topic", request.parameter("topic")}};
  return answer;
}

constexpr api_field row_type =
  text("type", "Whom the rows are for").must().one_of("username|clientid|all");
constexpr api_field row_name =
  text("name", "The user name or the client ID")
    .in(1, static_cast<std::int64_t>(server::shared_access::name_max));
constexpr api_field row_list_parameters[] = {
  row_type,
  row_name,
  text("like_name", "Only names that contain this text"),
  text("topic", "Only rows with exactly this topic filter"),
  text("action", "Only rows with this action"),
  text("permission", "Only rows with this permission"),
  page_parameter,
  limit_parameter,
  list_cursor_parameter};
constexpr api_field row_delete_parameters[] = {
  row_type, row_name, text("topic", "The topic filter of the rows").must()};
constexpr api_field row_user =
  text("username", "The user name").in(row_name.least, row_name.most);
constexpr api_field row_client =
  text("clientid", "The Client Identifier").in(row_name.least, row_name.most);
/// `add_rows` refuses a null name. Dropping it would give the row to everybody.
constexpr api_field new_row_fields[] = {row_user.or_null(),
                                        row_client.or_null(), rule_fields[0],
                                        rule_fields[1], rule_fields[2]};
constexpr api_field listed_row_fields[] = {
  row_user,       row_client,     rule_fields[0], rule_fields[1],
  rule_fields[2], rule_fields[3], rule_fields[4]};
constexpr api_field new_rows = object(new_row_fields).many();
constexpr api_field row_result_fields[] = {
  text("error", "Why the row was not added; absent if it is in force")};
constexpr api_outcome rows_listed[] = {
  {200, "One row for each topic filter and action",
   page_of(listed_row_fields)}};
constexpr api_outcome rows_added[] = {
  {200, "The result of each row", object(row_result_fields).many()}};
constexpr api_outcome rows_deleted[] = {
  {204, "The name has no ACL rule with this topic filter any more"}};

constexpr api_field user_parameters[] = {
  text("like_username", "Only names that contain this text"), page_parameter,
  limit_parameter, list_cursor_parameter};
constexpr api_field client_parameters[] = {
  text("like_clientid", "Only names that contain this text"), page_parameter,
  limit_parameter, list_cursor_parameter};
constexpr api_outcome users_listed[] = {
  {200, "Users with their ACL rules", page_of(user_fields)}};
constexpr api_outcome clients_listed[] = {
  {200, "Clients with their ACL rules", page_of(client_fields)}};
constexpr api_outcome user_shown[] = {
  {200, "The ACL rules", object(user_fields)},
  {404, "There are no ACL rules for this name"}};
constexpr api_outcome client_shown[] = {
  {200, "The ACL rules", object(client_fields)},
  {404, "There are no ACL rules for this name"}};
constexpr api_outcome all_shown[] = {
  {200, "The ACL rules", object(all_fields)}};
constexpr api_outcome made[] = {
  {204, "The ACL rules are in force on all nodes, and are checked after those "
        "of the ACL file"},
  {400, "An ACL rule is invalid, so none was created"},
  {409, "One of the names has ACL rules already, so none was created"}};
constexpr api_outcome changed[] = {
  {204, "The ACL rules are in force on all nodes, and are checked after those "
        "of the ACL file"},
  {400, "An ACL rule is invalid"},
  {409, "The ACL rules differ from expected, so nothing was changed"}};
constexpr api_outcome deleted[] = {
  {204, "The ACL rules were deleted on all nodes"},
  {404, "There are no ACL rules for this name"}};
constexpr api_outcome all_deleted[] = {
  {204, "The ACL rules were deleted on all nodes"}};

constexpr auto user = server::rule_subject::user;
constexpr auto client = server::rule_subject::client;

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/authorization/sources/built_in_database/rows",
   .summary = "List ACL rules as single rows",
   .access = api_access::read,
   .answer = &list_rows,
   .parameters = row_list_parameters,
   .outcomes = rows_listed},
  {.method = api_method::post,
   .path = "/authorization/sources/built_in_database/rows",
   .summary = "Add ACL rules before the others of their user or client, or of "
              "all clients",
   .access = api_access::change,
   .answer = &add_rows,
   .outcomes = rows_added,
   .body = &new_rows},
  {.method = api_method::del,
   .path = "/authorization/sources/built_in_database/rows",
   .summary = "Delete the ACL rules of one name and topic filter",
   .access = api_access::change,
   .answer = &delete_rows,
   .parameters = row_delete_parameters,
   .outcomes = rows_deleted},
  {.method = api_method::get,
   .path = "/authorization/sources/built_in_database/rules/users",
   .summary = "List the ACL rules of users",
   .access = api_access::read,
   .answer = &list_rules<user>,
   .parameters = user_parameters,
   .outcomes = users_listed,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/authorization/sources/built_in_database/rules/users",
   .summary = "Create ACL rules for users that have none",
   .access = api_access::change,
   .answer = &create_rules<user>,
   .outcomes = made,
   .body = &users,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/authorization/sources/built_in_database/rules/users/{username}",
   .summary = "Show the ACL rules of a user",
   .access = api_access::read,
   .answer = &show_rules<user>,
   .outcomes = user_shown,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/authorization/sources/built_in_database/rules/users/{username}",
   .summary = "Replace the ACL rules of a user",
   .access = api_access::change,
   .answer = &replace_rules<user>,
   .outcomes = changed,
   .body = &one_user,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/authorization/sources/built_in_database/rules/users/{username}",
   .summary = "Delete the ACL rules of a user",
   .access = api_access::change,
   .answer = &delete_rules<user>,
   .outcomes = deleted,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/authorization/sources/built_in_database/rules/clients",
   .summary = "List the ACL rules of clients",
   .access = api_access::read,
   .answer = &list_rules<client>,
   .parameters = client_parameters,
   .outcomes = clients_listed,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/authorization/sources/built_in_database/rules/clients",
   .summary = "Create ACL rules for clients that have none",
   .access = api_access::change,
   .answer = &create_rules<client>,
   .outcomes = made,
   .body = &clients,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/authorization/sources/built_in_database/rules/clients/{clientid}",
   .summary = "Show the ACL rules of a client",
   .access = api_access::read,
   .answer = &show_rules<client>,
   .outcomes = client_shown,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/authorization/sources/built_in_database/rules/clients/{clientid}",
   .summary = "Replace the ACL rules of a client",
   .access = api_access::change,
   .answer = &replace_rules<client>,
   .outcomes = changed,
   .body = &one_client,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/authorization/sources/built_in_database/rules/clients/{clientid}",
   .summary = "Delete the ACL rules of a client",
   .access = api_access::change,
   .answer = &delete_rules<client>,
   .outcomes = deleted,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/authorization/sources/built_in_database/rules/all",
   .summary = "Show the ACL rules for all clients",
   .access = api_access::read,
   .answer = &show_all,
   .outcomes = all_shown,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/authorization/sources/built_in_database/rules/all",
   .summary = "Replace the ACL rules for all clients",
   .access = api_access::change,
   .answer = &replace_all,
   .outcomes = changed,
   .body = &for_all,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/authorization/sources/built_in_database/rules/all",
   .summary = "Delete the ACL rules for all clients",
   .access = api_access::change,
   .answer = &delete_rules<server::rule_subject::all>,
   .outcomes = all_deleted},
};

} // namespace rules_routes
} // namespace

std::span<const api_call> rule_calls() { return rules_routes::calls; }

} // namespace troupe::admin
