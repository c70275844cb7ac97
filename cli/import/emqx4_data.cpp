#include "cli/import/emqx4_data.hpp"

#include "cli/import/emqx_rules.hpp"
#include "cli/import/emqx_values.hpp"
#include "net/drivers/settings.hpp"

#include <array>
#include <tuple>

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
  if (users.by_name.empty() && users.by_client_id.empty())
    return true;
  const std::string kind = users.by_name.empty()        ? "clientid"
                           : users.by_client_id.empty() ? "username"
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
  auto users = read_emqx4_users(plugin, conf_, exported_);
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
  if (users.without_password != 0)
    into_.leave_out(
      {file_}, std::to_string(users.without_password)
                 + " of the users of emqx_auth_" + plugin
                 + " cannot log in and have the hash *, because theirs is "
                   "neither SHA-256 nor SHA-512, or was damaged by the export "
                   "of an early release; export them with the last release of "
                   "their version, or give them passwords with troupe passwd");
  const bool has_all_names =
    into_.add_users(auth::imported_users{std::move(users.by_name), {}}, file_,
                    user_key::user_name);
  return into_.add_users(
           auth::imported_users{std::move(users.by_client_id), {}}, file_,
           user_key::client_id)
         && has_all_names;
}

/// Before 4.3, the oldest rule of a login decides, and is exported last.
std::vector<boost::json::object> emqx4_data::acl_rows() {
  const auto kind = text_or(conf_.take("auth.mnesia.as"), "username");
  std::vector<boost::json::object> all;
  for (const auto* exported : exported_.rows("acl_mnesia")) {
    auto& row = all.emplace_back(*exported);
    if (!row.contains("login"))
      continue;
    const auto login = cell_of(row, "login");
    const bool allows = row["allow"].is_bool() && row["allow"].get_bool();
    row["type"] = login == "$all" ? "all" : kind;
    row["type_value"] = login;
    row["access"] = allows ? "allow" : "deny";
    row["created_at"] = all.size();
  }
  return all;
}

void emqx4_data::carry_acl_rules() {
  // EMQX 4 tries the client ID's rules, the user's, and then everybody's, each
  // from the newest on.
  const auto rank = [](const boost::json::object& row) {
    const auto type = cell_of(row, "type");
    return std::tuple{type != "clientid", type != "username",
                      -number_of(row, "created_at").value_or(0),
                      cell_of(row, "access") == "allow"};
  };
  auto all = acl_rows();
  std::stable_sort(all.begin(), all.end(), [&](const auto& a, const auto& b) {
    return rank(a) < rank(b);
  });
  for (const auto& row : all) {
    const auto type = cell_of(row, "type");
    const auto action = cell_of(row, "action");
    import_rule rule;
    rule.from = {file_};
    rule.allow = cell_of(row, "access") == "allow";
    if (type == "clientid" || type == "username")
      (type == "clientid" ? rule.clients : rule.users)
        .push_back(cell_of(row, "type_value"));
    else if (type != "all")
      return into_.deny_the_rest(rule.from, "an ACL rule has an unknown type");
    if (action == "pub" || action == "sub")
      rule.action = action == "pub" ? "publish" : "subscribe";
    else if (action != "pubsub")
      return into_.deny_the_rest(rule.from,
                                 "an ACL rule has an unknown action");
    const auto topic = cell_of(row, "topic");
    if (row.contains("login")) // These releases have no placeholders.
      rule.topics.push_back(
        {topic, false, topic.find("${") == topic.npos ? "" : "${"});
    else
      rule.topics.push_back(emqx4_filter(topic));
    into_.add(std::move(rule));
  }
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
