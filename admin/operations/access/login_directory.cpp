#include "admin/operations/access/login_directory.hpp"

#include "admin/operations/access/people.hpp"
#include "admin/operations/errors.hpp"
#include "base/ascii.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/ldap_text.hpp"

#include <boost/json.hpp>

#include <set>

namespace troupe::admin {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

constexpr std::string_view name_placeholder = "${username}";
constexpr std::string_view dn_placeholder = "${dn}";
constexpr int directory_groups_max = 1'000;

/// Works in one pass, so that a value is never taken for a placeholder.
std::string filled_filter(std::string_view filter, std::string_view name,
                          std::string_view dn) {
  std::string filled;
  while (!filter.empty()) {
    std::size_t taken = 1;
    if (filter.starts_with(name_placeholder)) {
      filled += drivers::escape_filter_value(name);
      taken = name_placeholder.size();
    } else if (filter.starts_with(dn_placeholder)) {
      filled += drivers::escape_filter_value(dn);
      taken = dn_placeholder.size();
    } else {
      filled += filter.front();
    }
    filter.remove_prefix(taken);
  }
  return filled;
}

/// A filter that does not depend on the user would match for everybody.
bool is_user_filter(const std::string& filter, bool has_dn) {
  const bool names_dn = filter.find(dn_placeholder) != std::string::npos;
  const bool names_user = filter.find(name_placeholder) != std::string::npos;
  const auto example = filled_filter(filter, "x", "cn=x");
  return (names_dn ? has_dn : names_user)
         && example.find("${") == std::string::npos
         && drivers::is_ldap_filter(example);
}

json::object connection_settings(const config::dashboard_ldap& from) {
  json::object tls{
    {"enable", from.tls},
    {"verify", from.tls_verify == config::server_verify::verify_peer
                 ? "verify_peer"
                 : "verify_none"},
    {"cacertfile", from.cacertfile},
    {"certfile", from.certfile},
    {"keyfile", from.keyfile},
    {"server_name_indication", from.server_name}};
  json::object all{{"server", from.server},
                   {"username", from.username},
                   {"password", from.password}};
  all["ssl"] = std::move(tls);
  return all;
}

/// A directory finds one entry for many spellings of a name. They all have to
/// be one user here, or each would have its own lock and its own TOTP secret.
std::string directory_name(const drivers::ldap_entry& user,
                           const std::string& attribute) {
  std::string name;
  for (const auto& value : user.values(attribute))
    if (auto lower = base::lower_case(value); name.empty() || lower < name)
      name = std::move(lower);
  if (!is_user_name(name))
    throw drivers::misconfigured("the entry " + drivers::cited(user.dn)
                                 + " has no valid user name in the attribute "
                                 + attribute + "; check username_attribute");
  return name;
}

} // namespace

base::result<login_directory>
login_directory::from(const config::dashboard_ldap& settings) {
  login_directory directory;
  directory.settings_ = settings;
  try {
    directory.options_ =
      drivers::ldap_options_of(connection_settings(settings));
  } catch (const drivers::bad_setting& wrong) {
    return ops::invalid(wrong.what());
  }
  if (settings.base_dn.empty() || !drivers::is_ldap_dn(settings.base_dn))
    return ops::invalid("base_dn: has to be a DN such as ou=people,dc=example");
  if (!drivers::is_ldap_dn(settings.group_base_dn))
    return ops::invalid(
      "group_base_dn: has to be a DN such as ou=groups,dc=example");
  if (!is_user_filter(settings.filter, false))
    return ops::invalid("filter: has to be an LDAP filter with the placeholder "
                        "${username}, such as (uid=${username})");
  if (!settings.group_filter.empty()
      && !is_user_filter(settings.group_filter, true))
    return ops::invalid("group_filter: has to be an LDAP filter with ${dn} or "
                        "${username}, such as (member=${dn})");
  auto roles =
    group_roles::parse(settings.roles.texts, group_roles::naming::dn);
  if (!roles)
    return roles.error();
  directory.roles_ = std::move(*roles);
  return directory;
}

std::vector<std::string> login_directory::groups_with(
  drivers::ldap_client& client, const std::vector<std::string>& members,
  const std::string& name, const drivers::patience& limit) const {
  std::vector<std::string> groups;
  if (settings_.group_filter.empty()) {
    for (const auto& member : members)
      for (const auto& entry : client.search({.base_dn = member,
                                              .filter = "(objectClass=*)",
                                              .attributes = {"memberOf"},
                                              .base_only = true},
                                             limit)) {
        const auto listed = entry.values("memberOf");
        groups.insert(groups.end(), listed.begin(), listed.end());
      }
    return groups;
  }
  std::string filters;
  for (const auto& member : members) {
    const auto filter = filled_filter(settings_.group_filter, name, member);
    filters += filter.starts_with('(') ? filter : '(' + filter + ')';
  }
  const auto found = client.search(
    {.base_dn = settings_.group_base_dn.empty() ? settings_.base_dn
                                                : settings_.group_base_dn,
     .filter = members.size() == 1 ? filters : "(|" + filters + ')',
     .entries_max = directory_groups_max,
     .base_must_exist = true},
    limit);
  // A part of the groups could give another role than all of them.
  if (std::ssize(found) == directory_groups_max)
    throw drivers::misconfigured(
      "group_filter matches 1000 groups or more; narrow it");
  groups.reserve(found.size());
  for (const auto& group : found)
    groups.push_back(group.dn);
  return groups;
}

std::vector<std::string> login_directory::groups_of(
  drivers::ldap_client& client, const drivers::ldap_entry& user,
  const std::string& name, const drivers::patience& limit) const {
  const auto& filter = settings_.group_filter;
  const auto listed = user.values("memberOf");
  auto level = filter.empty()
                 ? std::vector<std::string>(listed.begin(), listed.end())
                 : groups_with(client, {user.dn}, name, limit);
  // Nesting changes no role that a user has without it.
  if (!settings_.nested_groups || roles_.role_of(level)
      || (!filter.empty() && filter.find(dn_placeholder) == std::string::npos))
    return level;
  std::set<std::string> known; // Groups may contain each other.
  std::vector<std::string> all;
  for (;;) {
    std::vector<std::string> added;
    for (auto& group : level)
      if (known.insert(drivers::normal_dn(group)).second)
        added.push_back(std::move(group));
    if (added.empty())
      return all;
    all.insert(all.end(), added.begin(), added.end());
    if (std::ssize(all) >= directory_groups_max)
      throw drivers::misconfigured(
        drivers::cited(user.dn)
        + " is in 1000 groups or more; set nested_groups to false, or narrow "
          "group_filter");
    level = groups_with(client, added, name, limit);
  }
}

base::result<directory_verdict> login_directory::check(
  const std::string& name, const std::string& password,
  const std::function<bool(const std::string&)>& may_try) const {
  directory_verdict verdict;
  const auto ask = [&] {
    const drivers::patience limit{settings_.query_timeout, {}};
    drivers::ldap_client client{options_, limit};
    client.bind_service(options_, limit);
    const auto found =
      client.search({.base_dn = settings_.base_dn,
                     .filter = filled_filter(settings_.filter, name, {}),
                     .attributes = {settings_.username_attribute, "memberOf"},
                     .base_must_exist = true},
                    limit);
    if (found.empty())
      return;
    if (found.size() > 1)
      throw drivers::misconfigured("filter matches several entries for "
                                   + drivers::cited(name));
    const auto& user = found.front();
    verdict.name = directory_name(user, settings_.username_attribute);
    if (!may_try(verdict.name))
      return;
    // The user's bind comes last, because it ends the searching account's.
    const auto groups = groups_of(client, user, verdict.name, limit);
    verdict.password_is_right = client.bind(user.dn, password, limit);
    if (verdict.password_is_right)
      verdict.role = roles_.role_of(groups);
  };
  const std::vector<std::string> secrets{options_.password, password};
  auto outcome = drivers::attempt(ask, secrets);
  if (outcome.what != drivers::outcome::kind::done)
    return ops::unavailable(std::move(outcome.reason));
  return verdict;
}

} // namespace troupe::admin
