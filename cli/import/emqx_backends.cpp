#include "cli/import/emqx_backends.hpp"

#include "auth/tenant_name.hpp"
#include "cli/import/emqx_table_writer.hpp"
#include "cli/import/emqx_values.hpp"
#include "server/access/backend_file.hpp"

namespace troupe::cli {

base::result<std::string> backend_table(server::chain_kind kind,
                                        const import_files& from,
                                        hocon_value entry) {
  constexpr std::size_t table_bytes_max = 65'536;
  const std::string key = kind == server::chain_kind::authentication
                            ? "authentication"
                            : "authorization.sources";
  if (has_precondition(entry))
    return base::error{base::error_kind::invalid,
                       "a precondition is not supported"};
  std::erase_if(entry.members, [](const hocon_member& member) {
    return member.key == "precondition" || member.key == "id";
  });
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
  if (into.backends() == 0)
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
  if (!into.has("auth.cache.cache_ttl"))
    carry(decisions, "ttl", "auth.cache.cache_ttl");
  into.leave_out({*conf.file},
                 "each node caches logins and ACL rules for "
                 "auth.cache.cache_ttl. A failing back end refuses "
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
    else
      carried.items.push_back(*entry);
  if (!carried.items.empty())
    into.set("mqtt.client_attrs_init",
             table_writer{from, true}.inline_value(carried), place_of(list),
             if_refused::omit);
}

} // namespace troupe::cli
