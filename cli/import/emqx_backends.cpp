#include "cli/import/emqx_backends.hpp"

#include "auth/backends/definition.hpp"
#include "auth/backends/request_template.hpp"
#include "auth/tenant_name.hpp"
#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx_oauth2.hpp"
#include "cli/import/emqx_table_writer.hpp"
#include "cli/import/emqx_values.hpp"
#include "net/drivers/settings.hpp"
#include "server/access/attribute_initializer.hpp"
#include "server/access/backend_file.hpp"

#include <boost/algorithm/string/replace.hpp>

#include <algorithm>

namespace troupe::cli {

namespace {

void erase_member(hocon_value& object, std::string_view key) {
  std::erase_if(object.members,
                [key](const auto& member) { return member.key == key; });
}

/// For an HTTP service, EMQX lets the scheme of the URL decide.
bool connects_with_tls(const hocon_value& entry) {
  for (const auto* key : {"url", "endpoint"})
    if (const auto* url = entry.find(key))
      return !url->text.starts_with("http://");
  const auto* enable = entry.find("ssl", "enable");
  return enable != nullptr && !is_off(enable);
}

/// EMQX writes an empty list or map as "", and keeps unused TLS settings.
void erase_unused_settings(hocon_value& entry) {
  erase_member(entry, "id");
  erase_member(entry, "precondition");
  erase_member(entry, "max_fail_count");
  // These matter only if the host of the URL has a placeholder.
  erase_member(entry, "allowed_hosts");
  erase_member(entry, "hostname_resolution");
  if (text_or(entry.find("compatibility_mode"), "") == "disabled")
    erase_member(entry, "compatibility_mode");
  if (text_or(entry.find("redis_type"), "") == "cluster")
    erase_member(entry, "database");
  for (const auto* key : {"body", "headers", "verify_claims"})
    if (const auto* value = entry.find(key);
        value != nullptr && value->text.empty() && !is_in_use(value))
      erase_member(entry, key);
  if (const auto* tls = entry.find("ssl");
      tls != nullptr && tls->what == hocon_value::kind::object
      && !connects_with_tls(entry))
    erase_member(entry, "ssl");
  for (auto& member : entry.members)
    if (member.key == "ssl") {
      if (text_or(member.value.find("password"), "").empty())
        erase_member(member.value, "password");
      for (const auto* key : {"managed_certs", "verify_peer_ext_key_usage"})
        if (!is_in_use(member.value.find(key)))
          erase_member(member.value, key);
    }
}

/// Early releases of EMQX 5 have these LDAP settings outside of `method`.
void move_ldap_method(hocon_value& entry) {
  auto method = plain_from(entry, {});
  method.what = hocon_value::kind::object;
  for (const auto* key : {"password_attribute", "is_superuser_attribute"})
    if (const auto* value = entry.find(key)) {
      method.merge(key, *value);
      erase_member(entry, key);
    }
  entry.merge("method", std::move(method));
}

bool is_backend_placeholder(std::string_view name,
                            auth::backends::template_scope scope) {
  try {
    static_cast<void>(auth::backends::variable(name, scope, ""));
    return true;
  } catch (const net::drivers::bad_setting&) {
    return false;
  }
}

/// EMQX sends an HTTP service an unknown placeholder as text, for example the
/// `${password}` of an ACL source. One without quotes is a reference of HOCON.
void escape_unknown_placeholders(hocon_value& value,
                                 auth::backends::template_scope scope) {
  auto& text = value.text;
  for (auto at = text.find("${"); value.quoted && at != text.npos;
       at = text.find("${", at + 1)) {
    const auto name = text.substr(at + 2, text.find('}', at) - at - 2);
    if (name != "$" && !is_backend_placeholder(name, scope))
      text.replace(at, 1, "${$}");
  }
  for (auto& item : value.items)
    escape_unknown_placeholders(item, scope);
  for (auto& member : value.members)
    escape_unknown_placeholders(member.value, scope);
}

/// EMQX reads `${.username}` as `${username}`.
void drop_leading_dots(hocon_value& value) {
  boost::algorithm::replace_all(value.text, "${.", "${");
  for (auto& item : value.items)
    drop_leading_dots(item);
  for (auto& member : value.members)
    drop_leading_dots(member.value);
}

void adapt_templates(hocon_value& entry, bool is_source, bool is_http) {
  using auth::backends::template_scope;
  constexpr auto templates = std::to_array<std::string_view>(
    {"base_dn", "body", "cmd", "filter", "headers", "query", "url",
     "verify_claims"});
  for (auto& member : entry.members) {
    if (!is_among(templates, member.key))
      continue;
    drop_leading_dots(member.value);
    if (is_http)
      escape_unknown_placeholders(member.value, is_source
                                                  ? template_scope::topic
                                                  : template_scope::login);
  }
}

/// EMQX checks only the claims in `verify_claims`, and the result says so.
void add_any_claims(hocon_value& entry) {
  boost::json::object checked;
  if (const auto* claims = entry.find("verify_claims")) {
    for (const auto& claim : claims->members)
      checked[claim.key] = claim.value.text;
    for (const auto& item : claims->items)
      checked[text_or(item.find("name"), "")] = text_or(item.find("value"), "");
  }
  for (const auto name : auth::backends::unsaid_claims(
         {{"mechanism", text_or(entry.find("mechanism"), "")},
          {"verify_claims", checked}}))
    entry.merge(std::string{name},
                plain_from(entry, std::string{auth::backends::any_claim}));
}

/// Rewrites what EMQX accepts and this broker refuses, with the same meaning.
void adapt_backend(server::chain_kind kind, hocon_value& entry) {
  constexpr int pool_size_max = 256;
  erase_unused_settings(entry);
  adapt_oauth2(entry);
  const bool is_source = kind == server::chain_kind::authorization;
  const auto type = text_or(entry.find(is_source ? "type" : "backend"), "");
  if (type == "mysql" && entry.find("username") == nullptr)
    entry.merge("username", plain_from(entry, "root"));
  if (!is_source && type == "ldap" && entry.find("method") == nullptr)
    move_ldap_method(entry);
  adapt_templates(entry, is_source, type == "http");
  add_any_claims(entry);
  if (const auto size =
        config::read_integer(text_or(entry.find("pool_size"), ""));
      size && *size > pool_size_max)
    entry.merge("pool_size", plain_from(entry, std::to_string(pool_size_max)));
}

/// Why the broker would refuse an entry of `client_attrs_init`; empty if not.
std::string attribute_problem(const hocon_value& entry) {
  config::table_list list;
  auto& table = list.tables.emplace_back();
  for (const auto& member : entry.members)
    table[member.key] = member.value.text;
  const auto compiled = server::make_attribute_initializer(list);
  if (compiled)
    return {};
  const auto& message = compiled.error().message;
  return message.substr(message.find(": ") + 2); // without the entry's number
}

} // namespace

void note_tls_verification(import_draft& into, const hocon_value& entry) {
  note_oauth2_verification(into, entry);
  if (connects_with_tls(entry) && entry.find("ssl", "verify") == nullptr)
    into.leave_out(place_of(entry),
                   "this broker verifies the back end's certificate, which "
                   "EMQX does not by default: set ssl.cacertfile if a private "
                   "CA has signed it");
}

base::result<std::string> backend_table(server::chain_kind kind,
                                        const import_files& from,
                                        hocon_value entry) {
  constexpr std::size_t table_bytes_max = 65'536;
  const std::string key = server::chain_section(kind);
  if (has_precondition(entry))
    return base::error{base::error_kind::invalid,
                       "a precondition is not supported"};
  adapt_backend(kind, entry);
  std::string reason;
  for (const bool quotes_numbers : {false, true}) {
    auto table =
      table_writer{from, quotes_numbers}.table('[' + key + ']', entry);
    if (table.size() > table_bytes_max)
      return base::error{base::error_kind::invalid,
                         "its settings exceed 64 KB"};
    const auto checked = server::backends_of_file(table, "");
    if (checked)
      return table;
    reason = checked.error().message;
  }
  // The position in the generated text means nothing to the operator.
  if (const auto at = reason.find(key + ": "); at != reason.npos)
    reason.erase(0, at + key.size() + 2);
  return base::error{base::error_kind::invalid, reason};
}

void import_emqx_caches(import_draft& into, const hocon_value& conf) {
  if (into.backends() == 0 && !into.has_hook_servers())
    return;
  const auto carry = [&](const hocon_value* cache, std::string_view name,
                         const std::string& key) {
    const auto* value = cache == nullptr ? nullptr : cache->find(name);
    if (value != nullptr && into.has(key))
      into.leave_out(place_of(*value),
                     key
                       + " applies to both chains here, and has the value of "
                         "authentication_settings");
    else if (value != nullptr)
      into.set(key, toml_of(*value), place_of(*value), if_refused::omit);
  };
  const auto* decisions = conf.find("authorization", "cache");
  if (decisions != nullptr
      && (is_off(decisions->find("enable"))
          || is_in_use(decisions->find("excludes")))) {
    for (const auto* key : {"auth.acl.cache_ttl", "auth.cache.cache_ttl"})
      into.set_text(key, "0s", place_of(*decisions));
    return into.leave_out(
      place_of(*decisions),
      "the caches of all back ends are turned off, because EMQX does not cache "
      "the decisions for some or all topics");
  }
  carry(decisions, "max_size", "auth.acl.cache_entries");
  carry(decisions, "ttl", "auth.acl.cache_ttl");
  for (const auto* section : {"authentication_settings", "authorization"})
    if (const auto* cache = conf.find(section, "node_cache");
        cache != nullptr && is_on(cache->find("enable"))) {
      carry(cache, "cache_ttl", "auth.cache.cache_ttl");
      carry(cache, "max_count", "auth.cache.max_count");
    }
  const auto carry_if_off = [&](const char* section, const std::string& key) {
    if (const auto* enable = conf.find(section, "node_cache", "enable");
        is_off(enable))
      into.set(key, "false", place_of(*enable), if_refused::omit);
  };
  carry_if_off("authentication_settings", "auth.cache.authentication");
  carry_if_off("authorization", "auth.cache.authorization");
  if (!into.has("auth.cache.cache_ttl"))
    carry(decisions, "ttl", "auth.cache.cache_ttl");
  into.leave_out({*conf.file},
                 "each node caches logins and ACL rules as [auth.cache] says. "
                 "A failing back end refuses "
                 "clients, whereas EMQX 5 asks the next link; on_error = "
                 "\"ignore\" does that here");
}

void import_emqx_attributes(import_draft& into, const import_files& from,
                            const hocon_value& list) {
  hocon_value carried;
  carried.what = hocon_value::kind::list;
  for (const auto* entry : enabled_entries(&list))
    if (text_or(entry->find("set_as_attr"), "") == auth::tenant_attribute)
      into.close_all(place_of(*entry),
                     "client_attrs_init cannot set tns, because a client must "
                     "not choose its tenant; return tns from a back end, or "
                     "set the namespace of a listener");
    else if (const auto problem = attribute_problem(*entry); !problem.empty())
      into.close_all(place_of(*entry),
                     "ACL rules may depend on this entry of client_attrs_init, "
                     "which cannot be carried over: "
                       + problem);
    else
      carried.items.push_back(*entry);
  if (!carried.items.empty())
    into.set("mqtt.client_attrs_init",
             table_writer{from, true}.inline_value(carried), place_of(list));
}

} // namespace troupe::cli
