#include "config/definition_changes.hpp"

#include "base/toml.hpp"
#include "config/text.hpp"

#include <algorithm>
#include <set>

namespace troupe::config {
namespace {

/// Tables by their keys, such as `authorization.sources.redis`, in order.
using definition_list = std::vector<std::pair<std::string, const toml::table*>>;

/// A text that is malformed has been reported when it was loaded.
toml::table definition_document(const std::string& text) {
  auto parsed = base::parse_toml(text, "");
  auto* table = std::get_if<toml::table>(&parsed);
  return table != nullptr ? std::move(*table) : toml::table{};
}

definition_list backends_in(const toml::table& root, const std::string& chain) {
  definition_list all;
  const auto* tables = root.at_path(chain).as_array();
  if (tables == nullptr)
    return all;
  for (const auto& item : *tables) {
    const auto* table = item.as_table();
    if (table == nullptr)
      continue;
    std::string id;
    for (const auto* part : {"type", "mechanism", "backend", "name"})
      if (const auto* text = table->get_as<std::string>(part))
        id += (id.empty() ? "" : ":") + text->get();
    all.emplace_back(chain + '.' + id, table);
  }
  return all;
}

/// Each is `[SECTION.GROUP.NAME]`.
definition_list rule_definitions_in(const toml::table& root) {
  definition_list all;
  const auto tables_below = [](const std::string& path,
                               const toml::node* node) {
    definition_list found;
    if (node != nullptr && node->is_table())
      for (const auto& member : *node->as_table())
        if (const auto* table = member.second.as_table())
          found.emplace_back(path + '.' + std::string{member.first.str()},
                             table);
    return found;
  };
  for (const auto section : rule_sections)
    for (const auto& group :
         tables_below(std::string{section}, root.get(section)))
      for (auto& definition : tables_below(group.first, group.second))
        all.push_back(std::move(definition));
  return all;
}

const toml::table* find_definition(const definition_list& all,
                                   const std::string& key) {
  const auto found = std::find_if(
    all.begin(), all.end(), [&](const auto& one) { return one.first == key; });
  return found != all.end() ? found->second : nullptr;
}

bool is_same_value(const toml::node* a, const toml::node* b) {
  if (a == nullptr || b == nullptr)
    return a == b;
  toml::array first, second; // The library compares only containers deeply.
  first.push_back(*a);
  second.push_back(*b);
  return first == second;
}

std::optional<std::string> shown_setting(std::string_view name,
                                         const toml::node* value) {
  constexpr std::string_view harmless[] = {
    "base_dn", "cmd",      "connector", "database", "description", "enable",
    "filter",  "on_error", "pool_size", "query",    "redis_type",  "sentinel",
    "server",  "servers",  "sql",       "username"};
  if (value == nullptr)
    return std::nullopt;
  if (std::ranges::count(harmless, name) != 0) {
    if (const auto* text = value->as_string())
      return config::quoted(text->get());
    if (const auto* number = value->as_integer())
      return std::to_string(number->get());
    if (const auto* flag = value->as_boolean())
      return flag->get() ? "true" : "false";
  }
  return R"("******")";
}

void compare_definition(const std::string& key, const toml::table& before,
                        const toml::table& after, std::vector<changed>& to) {
  std::set<std::string_view> names;
  for (const auto* table : {&before, &after})
    for (const auto& member : *table)
      names.insert(member.first.str());
  for (const auto name : names)
    if (!is_same_value(before.get(name), after.get(name)))
      to.push_back({key + '.' + std::string{name},
                    shown_setting(name, before.get(name)),
                    shown_setting(name, after.get(name)), reload::hot});
}

void compare_definitions(const definition_list& before,
                         const definition_list& after,
                         std::vector<changed>& to) {
  constexpr auto whole = "{ ... }";
  for (const auto& old : before)
    if (const auto* now = find_definition(after, old.first))
      compare_definition(old.first, *old.second, *now, to);
    else
      to.push_back({old.first, whole, std::nullopt, reload::hot});
  for (const auto& now : after)
    if (find_definition(before, now.first) == nullptr)
      to.push_back({now.first, std::nullopt, whole, reload::hot});
}

/// The ids of the links of `chain` that `other` has too.
std::string common_order(const std::string& key, const definition_list& chain,
                         const definition_list& other) {
  text_list ids;
  for (const auto& link : chain)
    if (find_definition(other, link.first) != nullptr)
      ids.texts.push_back(link.first.substr(key.size() + 1));
  return config::print(ids);
}

} // namespace

std::vector<changed> definition_changes(const settings& a, const settings& b) {
  std::vector<changed> all;
  if (a.text_with_backends != b.text_with_backends) {
    const auto first = definition_document(a.text_with_backends);
    const auto second = definition_document(b.text_with_backends);
    for (const std::string key :
         {"authentication", "authorization.sources", "exhook.servers"}) {
      const auto before = backends_in(first, key);
      const auto after = backends_in(second, key);
      compare_definitions(before, after, all);
      changed order{key, common_order(key, before, after),
                    common_order(key, after, before), reload::hot};
      if (order.before != order.after)
        all.push_back(std::move(order));
    }
  }
  if (a.text_with_rules != b.text_with_rules) {
    const auto first = definition_document(a.text_with_rules);
    const auto second = definition_document(b.text_with_rules);
    compare_definitions(rule_definitions_in(first), rule_definitions_in(second),
                        all);
  }
  return all;
}

} // namespace troupe::config
