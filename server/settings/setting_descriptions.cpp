#include "server/settings/setting_descriptions.hpp"

#include "config/schema.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::server {

namespace json = boost::json;

namespace {

json::object declaration_row(const config::setting& declared) {
  constexpr std::string_view locks[] = {"", "restart", "file", "secret",
                                        "lockout"};
  const auto& shape = declared.shape;
  json::object row{
    {"type", shape.type},        {"default", json_of_toml(declared.initial)},
    {"help", declared.help},     {"hot", declared.when == config::reload::hot},
    {"secret", declared.secret}, {"locked", nullptr}};
  const auto add = [&row](std::string_view name, std::string_view text) {
    if (!text.empty())
      row[name] = text;
  };
  add("locked", locks[static_cast<std::size_t>(declared.locked)]);
  add("min", shape.low);
  add("max", shape.high);
  add("unit", shape.unit);
  add("none", shape.absent);
  if (!shape.choices.empty())
    row["choices"] = json::array(shape.choices.begin(), shape.choices.end());
  return row;
}

/// @param where  as in `config::origin`; empty for a default.
std::string_view origin_name(std::string_view where) {
  if (where.empty())
    return "default";
  if (where == "--set")
    return "command_line";
  return where.find(':') == where.npos ? "environment" : "file";
}

} // namespace

json::object describe_settings(const config::settings& in_force,
                               const std::vector<config::origin>& origins,
                               const shared_settings& shared) {
  auto values = all_values_of(in_force);
  auto configured = all_values_of(shared.configured());
  const auto changed = shared.applied().keys();
  json::array sections;
  for (const auto& section : config::sections())
    for (const auto& instance : config::instances(in_force, section.name))
      sections.push_back(
        json::object{{"name", config::with_instance(section.name, instance)},
                     {"about", section.about}});
  json::array rows;
  for (const auto& declared : config::schema())
    for (const auto& instance : config::instances(in_force, declared.section)) {
      const auto key = config::with_instance(declared.key(), instance);
      const auto origin = std::ranges::find(origins, key, &config::origin::key);
      const auto where = origin == origins.end() ? "" : origin->where;
      auto row = declaration_row(declared);
      row.insert(
        {{"key", key},
         {"section", config::with_instance(declared.section, instance)},
         {"value", values[key]},
         {"origin", origin_name(where)},
         {"where", where}});
      if (std::ranges::count(changed, key) != 0) {
        row["origin"] = "cluster";
        row["configured"] =
          configured.contains(key) ? configured[key] : row.at("default");
      }
      rows.push_back(std::move(row));
    }
  return {{"node", in_force.node.name},
          {"sections", std::move(sections)},
          {"settings", std::move(rows)}};
}

} // namespace troupe::server
