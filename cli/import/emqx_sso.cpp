#include "cli/import/emqx_sso.hpp"

#include "admin/operations/access/login_provider.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/sections.hpp"
#include "config/text.hpp"

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::cli {

namespace {

/// `a.b` of the jq program `.a.b`, and nothing of any other program.
std::string claim_of_jq(std::string_view program) {
  const bool is_path =
    program.starts_with('.') && std::ranges::all_of(program, [](char c) {
      return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'
             || c == '.';
    });
  return is_path ? std::string{program.substr(1)} : std::string{};
}

config::dashboard_oidc read_emqx_oidc(const import_files& from,
                                      const hocon_value& oidc) {
  const auto file = [&](std::string_view key) {
    const auto* path = oidc.find("ssl", key);
    return is_in_use(path) && !is_off(oidc.find("ssl", "enable"))
             ? from.place_of(path->text, *path->file)
             : std::string{};
  };
  config::dashboard_oidc read;
  read.issuer = text_or(oidc.find("issuer"), "");
  read.clientid = text_or(oidc.find("clientid"), "");
  read.secret = text_or(oidc.find("secret"), "");
  read.dashboard_addr =
    text_or(oidc.find("dashboard_addr"), "http://127.0.0.1:18083");
  read.name_var = text_or(oidc.find("name_var"), read.name_var);
  if (const auto* scopes = oidc.find("scopes"))
    read.scopes.texts = texts_of(*scopes);
  auto& methods = read.preferred_auth_methods.texts;
  methods = {"client_secret_post", "client_secret_basic"}; // EMQX's order
  if (const auto* given = oidc.find("preferred_auth_methods")) {
    const auto known = std::exchange(methods, texts_of(*given));
    std::erase_if(methods, [&](const auto& x) { return !is_among(known, x); });
  }
  if (auto claim = claim_of_jq(text_or(oidc.find("role_expr"), ""));
      !claim.empty() && !is_in_use(oidc.find("namespace_expr"))) {
    read.roles_claim = std::move(claim);
    read.roles.texts = {"administrator=administrator", "viewer=viewer"};
  }
  read.cacertfile = file("cacertfile");
  read.certfile = file("certfile");
  read.keyfile = file("keyfile");
  return read;
}

/// @returns an empty text if the login can be turned on.
std::string why_oidc_stays_off(const hocon_value& oidc,
                               const config::dashboard_oidc& read) {
  if (read.roles.texts.empty())
    return "nobody gets a role by default, and jq programs are not run; set "
           "roles_claim and roles";
  if (is_in_use(oidc.find("force_mfa")))
    return "force_mfa has no counterpart; require a second factor at the "
           "provider";
  const auto provider = admin::login_provider::from(read);
  return provider ? std::string{} : provider.error().message;
}

} // namespace

void import_emqx_sso(import_draft& into, const import_files& from,
                     const hocon_value& conf) {
  const auto* oidc = conf.find("dashboard", "sso", "oidc");
  if (oidc == nullptr || !is_on(oidc->find("enable")))
    return;
  const auto at = place_of(*oidc);
  const auto read = read_emqx_oidc(from, *oidc);
  const auto set = [&](const std::string& key, std::string toml) {
    if (toml != R"("")" && toml != "[]")
      into.set("dashboard.sso.oidc." + key, std::move(toml), at,
               if_refused::omit);
  };
  set("issuer", config::quoted(read.issuer));
  set("clientid", config::quoted(read.clientid));
  set("secret", config::quoted(read.secret));
  set("dashboard_addr", config::quoted(read.dashboard_addr));
  set("name_var", config::quoted(read.name_var));
  set("scopes", config::print(read.scopes));
  set("preferred_auth_methods", config::print(read.preferred_auth_methods));
  set("roles_claim", config::quoted(read.roles_claim));
  set("roles", config::print(read.roles));
  set("ssl.cacertfile", config::quoted(read.cacertfile));
  set("ssl.certfile", config::quoted(read.certfile));
  set("ssl.keyfile", config::quoted(read.keyfile));
  if (text_or(oidc->find("ssl", "verify"), "") == "verify_none")
    set("ssl.verify", R"("verify_none")");
  const auto obstacle = why_oidc_stays_off(*oidc, read);
  set("enable", obstacle.empty() ? "true" : "false");
  if (obstacle.empty())
    into.leave_out(at, "dashboard.sso.oidc is carried over without its users, "
                       "who are added again at their next login");
  else
    into.leave_out(at, "dashboard.sso.oidc is written with enable = false: "
                         + obstacle + ". Then turn it on");
}

} // namespace troupe::cli
