#include "admin/ctl/ctl_users.hpp"

#include "admin/ctl/password_input.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;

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

std::string print_created_user(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto name = server::printable(server::text_in(x, "username"));
  return x.contains("password") ? "password of " + name + ": "
                                    + server::text_in(x, "password") + '\n'
                                : name + " may log in\n";
}

std::string print_users(const json::value& answer) {
  server::table rows(
    {"user", "role", "note", "scopes", "mfa", "counts as", "display name"});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "username"), server::text_in(x, "role"),
              server::text_in(x, "description"),
              x.contains("scopes") ? "payloads" : "", server::text_in(x, "mfa"),
              server::text_in(x, "counts_as"),
              server::text_in(x, "display_name")});
  }
  return rows.text();
}

std::string print_deleted_user(const json::value& answer) {
  return server::printable(server::text_in(answer.as_object(), "username"))
         + " is logged out, and may not log in any more\n";
}

std::string print_user_mfa(const json::value& answer) {
  const auto& user = answer.as_object();
  const auto state = server::text_in(user, "mfa");
  return server::printable(server::text_in(user, "username"))
         + (state == "totp" ? " needs a TOTP code to log in\n"
            : state == "pending"
              ? " enrols for TOTP at the next login\n"
              : " needs no TOTP code, unless dashboard.default_mfa is totp\n");
}

std::string print_confirmed_user(const json::value& answer) {
  return server::printable(server::text_in(answer.as_object(), "username"))
         + " counts as nobody else in approvals\n";
}

std::string print_unlocked_login(const json::value&) { return "unlocked\n"; }

} // namespace troupe::admin
