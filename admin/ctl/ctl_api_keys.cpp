#include "admin/ctl/ctl_api_keys.hpp"

#include "admin/admin_service.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <optional>

namespace troupe::admin {

namespace json = boost::json;

namespace {

using outcome = actors::record_board::outcome;

std::string record_of(const std::string& name) {
  return std::string{api_key_records} + name;
}

ctl_failure no_such_key(const std::string& name) {
  return {server::exit_failure,
          "there is no key \"" + server::printable(name)
            + "\" that can be changed; troupe ctl api-key list "
              "shows all"};
}

ctl_failure no_majority() {
  return {server::exit_unavailable,
          "no majority of the cluster's nodes answers; it may take effect when "
          "there is one"};
}

} // namespace

ctl_answer api_key_create(actors::node& of, const json::object& with) {
  api_key made;
  made.name = server::text_in(with, "name");
  if (const auto wrong = problem_of_key_name(made.name); !wrong.empty())
    return ctl_failure{server::exit_usage, wrong};
  const auto named = server::text_in(with, "role");
  const auto role =
    api_role_from(named.empty() ? to_string(api_role::administrator) : named);
  if (!role)
    return ctl_failure{server::exit_usage,
                       "the role has to be administrator, viewer or publisher, "
                       "not "
                         + server::printable(named)};
  made.role = *role;
  const auto expires = read_expiry(server::text_in(with, "expires"));
  if (!expires)
    return ctl_failure{server::exit_usage,
                       "the end of a key is a time such as "
                       "2027-07-01T12:00:00Z, or infinity, not "
                         + server::printable(server::text_in(with, "expires"))};
  made.expires_ms = *expires;
  if (with.contains("scopes"))
    if (auto wrong = read_scopes(server::text_in(with, "scopes"), made.scopes);
        !wrong.empty())
      return ctl_failure{server::exit_usage, std::move(wrong)};
  made.description = server::text_in(with, "note");
  made.enabled = server::text_in(with, "enable") != "false";
  made.created_ms = base::wall_ms();
  const auto secret = fill_in_secret(made);
  const auto said =
    of.shared().records.put_and_wait(record_of(made.name), to_record(made), 0);
  if (said.what == outcome::other_revision)
    return ctl_failure{server::exit_usage,
                       "there is a key \"" + server::printable(made.name)
                         + "\" already: delete it first, or "
                           "choose another name"};
  if (said.what == outcome::no_majority)
    return no_majority();
  auto shown = api_key_object(made, made.created_ms);
  shown["api_secret"] = secret;
  return shown;
}

std::string print_created_api_key(const json::value& answer) {
  const auto& x = answer.as_object();
  return server::text_in(x, "api_key") + ':' + server::text_in(x, "api_secret")
         + '\n';
}

ctl_answer api_key_list(admin_service& service, const json::object&) {
  const auto now = base::wall_ms();
  json::array all;
  for (const auto& x : service.file_keys())
    all.push_back(api_key_object(x, now));
  for (const auto& [key, record] :
       service.broker().node().shared().records.all(api_key_records))
    if (const auto x = api_key_from(record.value))
      all.push_back(api_key_object(*x, now));
  return all;
}

std::string print_api_keys(const json::value& answer) {
  server::table rows({"name", "key", "role", "until", "state", "file", "note"});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "name"), server::text_in(x, "api_key"),
              server::text_in(x, "role"), server::text_in(x, "expired_at"),
              server::text_in(x, "expired") == "true"  ? "over"
              : server::text_in(x, "enable") == "true" ? "in force"
                                                       : "off",
              server::text_in(x, "file"), server::text_in(x, "desc")});
  }
  return rows.text();
}

ctl_answer api_key_delete(actors::node& of, const json::object& with) {
  const auto name = server::text_in(with, "name");
  auto& records = of.shared().records;
  if (!records.find(record_of(name)))
    return no_such_key(name);
  const auto said = records.put_and_wait(record_of(name), std::nullopt,
                                         shard::put_record_command::any);
  if (said.what == outcome::no_majority)
    return no_majority();
  return json::object{{"name", name}, {"deleted", true}};
}

std::string print_deleted_api_key(const json::value& answer) {
  return "the key \""
         + server::printable(server::text_in(answer.as_object(), "name"))
         + "\" is refused from now on\n";
}

ctl_answer change_api_key(actors::node& of, const std::string& name,
                          const std::function<void(api_key&)>& change) {
  auto& records = of.shared().records;
  for (;;) {
    const auto before = records.find(record_of(name));
    auto x = before ? api_key_from(before->value) : std::nullopt;
    if (!x)
      return no_such_key(name);
    change(*x);
    const auto said =
      records.put_and_wait(record_of(name), to_record(*x), before->revision);
    if (said.what == outcome::no_majority)
      return no_majority();
    if (said.what == outcome::done)
      return api_key_object(*x, base::wall_ms());
  }
}

} // namespace troupe::admin
