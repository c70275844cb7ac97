#include "admin/ctl/ctl_users.hpp"

#include "actors/node.hpp"
#include "admin/ctl/password_input.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {

using outcome = actors::record_board::outcome;

std::string record_of(const std::string& name) {
  return std::string{person_records} + name;
}

ctl_failure no_such_user(const std::string& name) {
  return {server::exit_failure,
          "there is no user \"" + server::printable(name)
            + "\" of the dashboard; troupe ctl user list shows "
              "all"};
}

ctl_failure no_majority() {
  return {server::exit_unavailable,
          "no majority of the cluster's nodes answers; it may take effect when "
          "there is one"};
}

bool is_name(std::string_view x) {
  return !x.empty() && x.size() <= person::name_max
         && std::none_of(x.begin(), x.end(), [](char c) {
              return static_cast<unsigned char>(c) < 0x20 || c == 0x7F;
            });
}

} // namespace

std::optional<ctl_failure> prepare_user(json::object& with) {
  const auto file = server::text_in(with, "password_file");
  with.erase("password_file");
  if (file.empty()) {
    with["password"] = random_password();
    with["generated"] = "true";
    return std::nullopt;
  }
  try {
    with["password"] = read_password(file);
  } catch (const no_password& e) {
    return ctl_failure{server::exit_usage, e.what()};
  }
  return std::nullopt;
}

ctl_answer user_create(actors::node& of, const json::object& with) {
  person made;
  made.name = server::text_in(with, "name");
  if (!is_name(made.name))
    return ctl_failure{server::exit_usage,
                       "a name has 1 to 100 bytes, and no control "
                       "characters"};
  const auto named = server::text_in(with, "role");
  const auto role =
    api_role_from(named.empty() ? to_string(api_role::viewer) : named);
  if (!role || *role == api_role::publisher)
    return ctl_failure{server::exit_usage,
                       "the role has to be administrator or viewer, not "
                         + server::printable(named)};
  made.role = *role;
  made.description = server::text_in(with, "note");
  const auto password = server::text_in(with, "password");
  if (const auto wrong = set_password(made, password); !wrong.empty())
    return ctl_failure{server::exit_usage, wrong};
  const auto said =
    of.shared().records.put_and_wait(record_of(made.name), to_record(made), 0);
  if (said.what == outcome::other_revision)
    return ctl_failure{server::exit_usage,
                       "there is a user \"" + server::printable(made.name)
                         + "\" already: delete it first, or "
                           "choose another name"};
  if (said.what == outcome::no_majority)
    return no_majority();
  auto shown = person_object(made);
  if (with.contains("generated"))
    shown["password"] = password;
  return shown;
}

std::string print_created_user(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto name = server::printable(server::text_in(x, "username"));
  return x.contains("password") ? "password of " + name + ": "
                                    + server::text_in(x, "password") + '\n'
                                : name + " may log in\n";
}

ctl_answer user_list(actors::node& of, const json::object&) {
  json::array all;
  for (const auto& [key, record] : of.shared().records.all(person_records))
    if (const auto x = person_from(record.value))
      all.push_back(person_object(*x));
  return all;
}

std::string print_users(const json::value& answer) {
  server::table rows({"user", "role", "note"});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "username"), server::text_in(x, "role"),
              server::text_in(x, "description")});
  }
  return rows.text();
}

ctl_answer user_delete(actors::node& of, const json::object& with) {
  const auto name = server::text_in(with, "name");
  if (!find_user(of, name))
    return no_such_user(name);
  const auto said = of.shared().records.put_and_wait(
    record_of(name), std::nullopt, shard::put_record_command::any);
  if (said.what == outcome::no_majority)
    return no_majority();
  return json::object{{"username", name}, {"deleted", true}};
}

std::string print_deleted_user(const json::value& answer) {
  return server::printable(server::text_in(answer.as_object(), "username"))
         + " is logged out, and may not log in any more\n";
}

std::optional<person> find_user(actors::node& of, const std::string& name) {
  const auto record = of.shared().records.find(record_of(name));
  return record ? person_from(record->value) : std::nullopt;
}

ctl_answer change_user(actors::node& of, const std::string& name,
                       const std::function<std::string(person&)>& change) {
  auto& records = of.shared().records;
  for (;;) {
    const auto before = records.find(record_of(name));
    auto x = before ? person_from(before->value) : std::nullopt;
    if (!x)
      return no_such_user(name);
    if (auto wrong = change(*x); !wrong.empty())
      return ctl_failure{server::exit_usage, std::move(wrong)};
    const auto said =
      records.put_and_wait(record_of(name), to_record(*x), before->revision);
    if (said.what == outcome::no_majority)
      return no_majority();
    if (said.what == outcome::done)
      return person_object(*x);
  }
}

} // namespace troupe::admin
