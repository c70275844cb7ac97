#include "auth/backends/ldap_acl.hpp"

#include "auth/backends/acl_rules.hpp"
#include "auth/backends/emqx4_dialect.hpp"

#include <boost/json/parse.hpp>

namespace troupe::auth::backends {

ldap_acl::ldap_acl(const boost::json::object& checked, purpose used_for)
  : publish_{net::drivers::text_of(checked, "publish_attribute")},
    subscribe_{net::drivers::text_of(checked, "subscribe_attribute")},
    all_{net::drivers::text_of(checked, "all_attribute")},
    rules_{net::drivers::text_of(checked, "acl_rule_attribute")},
    ttl_{net::drivers::text_of(checked, "acl_ttl_attribute")},
    is_emqx4_{is_emqx4(checked)} {
  // This default depends on the purpose and the dialect.
  if (rules_.empty() && used_for == purpose::authorization && !is_emqx4_)
    rules_ = "mqttAclRule";
}

std::vector<std::string> ldap_acl::attributes() const {
  std::vector<std::string> names{publish_, subscribe_, all_, rules_, ttl_};
  std::erase(names, std::string{});
  return names;
}

boost::json::array
ldap_acl::rules_of(const net::drivers::ldap_entry& entry) const {
  boost::json::array rules;
  const auto allow = [&](const std::string& attribute, const char* action) {
    for (const auto& topic : entry.values(attribute)) {
      // For EMQX 4, these are no placeholder and no prefix.
      if (is_emqx4_
          && (topic.find("${") != topic.npos || topic.starts_with("eq ")))
        continue;
      boost::json::object rule;
      rule["permission"] = "allow";
      rule["action"] = action;
      rule["topic"] = std::string_view{topic};
      rules.emplace_back(std::move(rule));
    }
  };
  allow(all_, "all");
  allow(publish_, "publish");
  allow(subscribe_, "subscribe");
  for (const auto& text : entry.values(rules_)) {
    boost::json::error_code error; // Null is then a malformed rule.
    const auto parsed = boost::json::parse(text, error);
    if (const auto* list = parsed.if_array())
      rules.insert(rules.end(), list->begin(), list->end());
    else
      rules.push_back(parsed);
  }
  return rules;
}

std::string_view ldap_acl::read_login(const net::drivers::ldap_entry& entry,
                                      std::int64_t now_ms, account& who) const {
  auto listed = rules_of(entry);
  if (listed.empty())
    return {};
  auto rules = acl_from_login(boost::json::value(std::move(listed)));
  if (!rules)
    return "the ACL of the entry is malformed";
  who.login_acl = std::move(*rules);
  const auto given = entry.values(ttl_);
  if (given.empty())
    return {};
  constexpr std::chrono::hours ttl_max{24 * 365 * 100};
  const auto ttl = net::drivers::parse_duration(
    boost::json::value(std::string_view{given.front()}));
  if (!ttl || ttl->count() <= 0 || *ttl > ttl_max)
    return "the lifetime of the entry's ACL is not a duration, such as 1h";
  who.expires_at_ms = now_ms + ttl->count();
  return {};
}

} // namespace troupe::auth::backends
