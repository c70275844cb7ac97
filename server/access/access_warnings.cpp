#include "server/access/access_warnings.hpp"

#include "config/text.hpp"

#include <algorithm>
#include <set>
#include <string>

namespace troupe::server {

namespace {

constexpr std::string_view user_placeholder = "${username}";

bool trusts_user_names(const auth::acl_rule& rule) {
  const auto names_user = [](const auth::rule_filter& filter) {
    return std::any_of(
      filter.levels.begin(), filter.levels.end(), [](const auto& level) {
        return level.text.find(user_placeholder) != std::string::npos;
      });
  };
  return !rule.users.empty() || !rule.user_patterns.empty()
         || !rule.user_regexes.empty()
         || std::any_of(rule.topics.begin(), rule.topics.end(), names_user);
}

/// Whether a user name on this listener is that of whoever connects.
template <class Listener>
bool verifies_user_names(const Listener& x, const config::settings& from) {
  const bool from_certificate =
    x.ssl.peer_cert_as_username != config::certificate_part::disabled;
  if (from_certificate && x.ssl.fail_if_no_peer_cert)
    return true;
  return x.common.enable_authn
         && (!from.auth_users.file.empty() || from.auth_certificate.enable
             || from.has_authenticators);
}

/// What to do about it.
template <class Listener>
std::string remedy(const Listener& x) {
  if (x.ssl.peer_cert_as_username != config::certificate_part::disabled)
    return "peer_cert_as_username applies only to clients with a certificate: "
           "set fail_if_no_peer_cert = true";
  return x.common.enable_authn
           ? "configure users (auth.users.file), or authenticate clients by "
             "certificate (auth.certificate)"
           : "set enable_authn = true";
}

} // namespace

std::vector<config::problem> access_warnings(const auth::acl* rules,
                                             const config::settings& from) {
  std::vector<config::problem> made;
  const auth::acl_rule* trusting = nullptr;
  if (rules != nullptr)
    for (const auto& rule : rules->rules())
      if (trusting == nullptr && trusts_user_names(rule))
        trusting = &rule;
  std::set<std::string, std::less<>> known;
  config::for_each_kind(from.listeners, [&](auto kind, const auto& all) {
    for (const auto& [name, x] : all) {
      known.insert(config::listener_id(kind, name));
      if (!x.common.enable || verifies_user_names(x, from))
        continue;
      std::string what;
      if (trusting != nullptr && x.common.enable_authz)
        what = "the rule at " + trusting->where;
      else if (x.common.mountpoint.find(user_placeholder) != std::string::npos)
        what = "mountpoint = " + config::quoted(x.common.mountpoint);
      if (!what.empty())
        made.push_back({"config", config::listener_section(kind, name),
                        what
                          + " relies on user names, but a client of this "
                            "listener can choose any name: "
                          + remedy(x)});
    }
  });
  if (rules != nullptr)
    for (const auto& rule : rules->rules())
      for (const auto& x : rule.listeners)
        if (!known.contains(x))
          made.push_back({rule.where, "listener",
                          "there is no listener " + config::quoted(x)
                            + ": the ACL rule matches no client there"});
  return made;
}

} // namespace troupe::server
