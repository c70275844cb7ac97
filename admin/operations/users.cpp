#include "admin/operations/users.hpp"

#include "actors/node.hpp"
#include "admin/operations/api_scopes.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/login_limits.hpp"
#include "auth/address.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

std::string user_record(const std::string& name) {
  return std::string{person_records} + name;
}

base::error no_such_user(const std::string& name) {
  return not_found("there is no user " + in_quotes(name)
                   + " of the dashboard; troupe ctl user list shows all users");
}

bool is_user_name(std::string_view x) {
  return !x.empty() && x.size() <= person::name_max
         && std::none_of(x.begin(), x.end(), [](char c) {
              return static_cast<unsigned char>(c) < 0x20 || c == 0x7F;
            });
}

} // namespace

operation_result create_user::run(const operation_context& context) const {
  using outcome = actors::record_board::outcome;
  if (!is_user_name(name))
    return invalid(
      "a user name has to have 1 to 100 bytes, without control characters");
  const auto known_role = role.empty() ? api_role::viewer : api_role_from(role);
  if (known_role != api_role::administrator && known_role != api_role::viewer)
    return invalid("the role has to be administrator or viewer, not "
                   + server::printable(role));
  if (!scopes.empty() && scopes != payloads_scope)
    return invalid("the only scope of a user is payloads, not "
                   + in_quotes(scopes));
  person user;
  user.has_payloads_scope = !scopes.empty();
  user.name = name;
  user.role = *known_role;
  user.description = note;
  if (auto wrong = set_password(user, password); !wrong.empty())
    return invalid(std::move(wrong));
  const auto stored = context.node.shared().records.put_and_wait(
    user_record(name), to_record(user), 0);
  if (stored.what == outcome::other_revision)
    return base::error{base::error_kind::exists,
                       "there is a user " + in_quotes(name)
                         + " already: delete it first, or choose another name"};
  if (stored.what == outcome::no_majority)
    return no_majority();
  auto reply = person_object(user);
  if (generated)
    reply["password"] = password;
  return json::value(std::move(reply));
}

std::string create_user::log_text() const {
  return log_word(name) + (role.empty() ? "" : " --role " + log_word(role));
}

operation_result list_users::run(const operation_context& context) const {
  json::array rows;
  for (const auto& [key, record] :
       context.node.shared().records.all(person_records))
    if (const auto user = person_from(record.value))
      rows.push_back(person_object(*user));
  return json::value(std::move(rows));
}

operation_result delete_user::run(const operation_context& context) const {
  if (!find_user(context.node, name))
    return no_such_user(name);
  const auto stored = context.node.shared().records.put_and_wait(
    user_record(name), std::nullopt, shard::put_record_command::any);
  if (stored.what == actors::record_board::outcome::no_majority)
    return no_majority();
  return json::value{{"username", name}, {"deleted", true}};
}

std::string delete_user::log_text() const { return log_word(name); }

operation_result unlock_login::run(const operation_context& context) const {
  const auto parsed = auth::address::parse(address);
  if (name.empty() && address.empty())
    return invalid("name the user to unlock, or an address with --address");
  if (!address.empty() && !parsed)
    return invalid(in_quotes(address)
                   + " is not an IP address such as 192.0.2.7");
  if (!name.empty() && !find_user(context.node, name))
    return no_such_user(name);
  if (!name.empty())
    login_limits::of_process().unlock_name(name);
  if (parsed)
    login_limits::of_process().unlock_address(parsed->to_string());
  return json::value(json::object{{"unlocked", true}});
}

std::string unlock_login::log_text() const {
  return log_word(name)
         + (address.empty() ? "" : " --address " + log_word(address));
}

std::optional<person> find_user(actors::node& node, const std::string& name) {
  const auto record = node.shared().records.find(user_record(name));
  return record ? person_from(record->value) : std::nullopt;
}

operation_result
change_user(actors::node& node, const std::string& name,
            const std::function<std::string(person&)>& change) {
  using outcome = actors::record_board::outcome;
  auto& records = node.shared().records;
  for (;;) {
    const auto before = records.find(user_record(name));
    auto user = before ? person_from(before->value) : std::nullopt;
    if (!user)
      return no_such_user(name);
    if (auto wrong = change(*user); !wrong.empty())
      return invalid(std::move(wrong));
    const auto stored = records.put_and_wait(
      user_record(name), to_record(*user), before->revision);
    if (stored.what == outcome::no_majority)
      return no_majority();
    if (stored.what == outcome::done)
      return json::value(person_object(*user));
  }
}

} // namespace troupe::admin::ops
