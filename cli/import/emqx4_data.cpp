#include "cli/import/emqx4_data.hpp"

#include "cli/import/emqx_rules.hpp"
#include "cli/import/emqx_values.hpp"
#include "net/drivers/settings.hpp"

#include <array>

namespace troupe::cli {

emqx4_data::emqx4_data(import_draft& into, emqx4_conf& conf,
                       const emqx4_export& exported,
                       const emqx_environment& environment)
  : into_(into),
    conf_(conf),
    exported_(exported),
    file_(exported.file().empty() && environment.has_fresh_data
            ? environment.at.file
            : exported.file()) {}

bool emqx4_data::settle_precedence(const emqx4_users& users) {
  bool has_names = false;
  bool has_client_ids = false;
  users.each([&](user_key key, const auth::imported_user&) {
    (key == user_key::client_id ? has_client_ids : has_names) = true;
  });
  if (!has_names && !has_client_ids)
    return true;
  const std::string kind = !has_names        ? "clientid"
                           : !has_client_ids ? "username"
                                             : "either";
  if (password_kinds_.empty() || password_kinds_.back() != kind)
    password_kinds_.push_back(kind);
  if (password_kinds_.size() > (is_among(password_kinds_, "either") ? 1U : 2U))
    return false;
  if (kind != "username")
    into_.set_text("auth.users.precedence", password_kinds_.front(), {file_});
  return true;
}

bool emqx4_data::carry_users(const std::string& plugin) {
  const emqx4_users users{plugin, conf_, exported_};
  into_.set_hash_algorithm(users.algorithm(), 0,
                           {file_.empty() ? "emqx.conf" : file_});
  into_.ask_for_users();
  if (!is_known())
    return false;
  if (!settle_precedence(users)) {
    into_.leave_out(
      {file_},
      "the users of emqx_auth_" + plugin
        + " are left out, because the plugins alternate between user names and "
          "client IDs; change their order in loaded_plugins");
    return false;
  }
  if (plugin == "mnesia" && is_before_4_3()
      && conf_.first_below("auth.mnesia.") == nullptr)
    into_.leave_out({file_},
                    "the logins are taken to be user names; if auth.mnesia.as "
                    "is clientid, add emqx_auth_mnesia.conf to the command");
  bool has_all = true;
  std::size_t without_password = 0;
  users.each([&](user_key key, auth::imported_user user) {
    without_password += user.who.hash == "*" ? 1 : 0;
    has_all = into_.add_user(std::move(user), file_, key) && has_all;
  });
  if (without_password != 0)
    into_.leave_out(
      {file_},
      std::to_string(without_password) + " of the users of emqx_auth_" + plugin
        + " cannot log in and have the hash *, because theirs does not "
          "fit password_hash, or was damaged by the export of an early "
          "release; export them with the last release of their version, "
          "or give them passwords with the HTTP API");
  return has_all;
}

void emqx4_data::carry_acl_row(const boost::json::object& row,
                               const std::string& old_kind,
                               std::size_t number) {
  const bool is_old = row.contains("login");
  const auto name = cell_of(row, is_old ? "login" : "type_value");
  const auto type = !is_old          ? cell_of(row, "type")
                    : name == "$all" ? "all"
                                     : old_kind;
  const auto action = cell_of(row, "action");
  const auto* allow = row.if_contains("allow");
  import_rule rule;
  rule.from = {file_};
  rule.allow = is_old ? allow != nullptr && *allow == true
                      : cell_of(row, "access") == "allow";
  if (type == "clientid" || type == "username")
    (type == "clientid" ? rule.clients : rule.users).push_back(name);
  const auto topic = cell_of(row, "topic");
  if (is_old) // These releases have no placeholders.
    rule.topics.push_back(
      {topic, false, topic.find("${") == topic.npos ? "" : "${"});
  else
    rule.topics.push_back(emqx4_filter(topic));
  if (action == "pub" || action == "sub")
    rule.action = action == "pub" ? "publish" : "subscribe";
  if ((rule.action.empty() && action != "pubsub")
      || (rule.clients.empty() && rule.users.empty() && type != "all"))
    throw std::runtime_error(
      file_ + ": row " + std::to_string(number)
      + " of acl_mnesia has an unknown type or action; export it again");
  // The newest row decides. Before 4.3, the oldest did, and is exported last.
  constexpr double latest = 9e15;
  const auto created = is_old ? static_cast<double>(number)
                              : number_of(row, "created_at").value_or(0);
  const auto age =
    static_cast<std::uint64_t>(latest - std::clamp(created, 0.0, latest));
  const std::uint64_t rank = 2 * age + (rule.allow ? 1 : 0);
  into_.add_acl_row(std::move(rule), rank);
}

void emqx4_data::carry_acl_rules() {
  const auto kind = text_or(conf_.take("auth.mnesia.as"), "username");
  std::size_t number = 0;
  into_.add_built_in_acl();
  exported_.each_row("acl_mnesia", [&](const boost::json::object& row) {
    carry_acl_row(row, kind, ++number);
  });
}

void emqx4_data::carry_api_key(const std::string& id, const std::string& secret,
                               const import_place& at) {
  if (secret == "public")
    into_.leave_out(at, "the application " + id
                          + " is left out, because everybody knows its secret; "
                            "create a key with troupe ctl api-key create");
  else if (!into_.add_api_key(id, secret))
    into_.leave_out(at, "the application " + id
                          + " is left out, because its ID or secret is empty, "
                            "or has a colon or a space; create a key with "
                            "troupe ctl api-key create");
}

void emqx4_data::carry_api_keys(const import_files& from) {
  const auto* id = conf_.take("management.default_application.id");
  const auto* secret = conf_.take("management.default_application.secret");
  const auto* path = conf_.take("management.bootstrap_apps_file");
  if (!exported_.file().empty()) {
    for (const auto* row : exported_.rows("apps"))
      if (cell_of(*row, "status") == "true" && !number_of(*row, "expired"))
        carry_api_key(cell_of(*row, "id"), cell_of(*row, "secret"), {file_});
      else
        into_.leave_out({file_}, "the application " + cell_of(*row, "id")
                                   + " is left out, because it is disabled or "
                                     "has an expiry date");
    return;
  }
  if (secret != nullptr && is_known())
    carry_api_key(text_or(id, "admin"), secret->text, place_of(*secret));
  else if (secret != nullptr)
    into_.leave_out(place_of(*secret),
                    "the default application is left out, because it may have "
                    "been disabled; add the file of emqx_ctl data export, or "
                    "write ID:SECRET into the file of api_key.bootstrap_file");
  if (path == nullptr)
    return;
  const auto file = from.find(path->text, *path->file);
  if (!file)
    return into_.leave_out(place_of(*path),
                           "the file " + path->text
                             + " is missing, so its applications are left out");
  import_place at{file->name};
  for (const auto line : net::drivers::split(file->text, '\n')) {
    ++at.line;
    if (const auto colon = line.find(':'); colon != line.npos)
      carry_api_key(std::string{line.substr(0, colon)},
                    std::string{line.substr(colon + 1)}, at);
  }
}

void emqx4_data::check_enterprise_modules() {
  constexpr auto harmless = std::to_array<std::string_view>(
    {"internal_acl", "presence", "recon", "retainer"});
  for (const auto* row : exported_.rows("modules"))
    if (const auto type = cell_of(*row, "type");
        cell_of(*row, "enabled") != "false" && !is_among(harmless, type))
      into_.close_all({file_}, "the module " + type
                                 + " of EMQX Enterprise is not carried over, "
                                   "and may restrict clients");
}

} // namespace troupe::cli
