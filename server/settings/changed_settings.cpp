#include "server/settings/changed_settings.hpp"

#include "config/nearest.hpp"
#include "config/rules.hpp"
#include "config/schema.hpp"
#include "config/text.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>

namespace troupe::server {

namespace json = boost::json;

namespace {

/// The name of the listener that a section is about; empty if it is none.
std::string instance_of(const std::string& section) {
  const auto parts = config::split(section);
  return parts.size() == 3 ? parts.back() : std::string{};
}

using declarations = std::map<std::string, const config::setting*>;

/// By key within the section.
declarations declarations_of(const std::string& section) {
  const auto instance = instance_of(section);
  declarations all;
  for (const auto& x : config::schema()) {
    const auto key = config::with_instance(x.section, instance) + '.' + x.name;
    if (key.starts_with(section + '.'))
      all.emplace(key.substr(section.size() + 1), &x);
  }
  return all;
}

/// Calls `f(listeners of its kind, name)` if the section is a listener's.
template <class Settings, class F>
void with_listener(Settings& of, const std::string& section, F f) {
  const auto name = instance_of(section);
  config::for_each_kind(of.listeners, [&](auto kind, auto& all) {
    if (config::listener_section(kind, name) == section)
      f(all, name);
  });
}

bool has_section(const config::settings& of, const std::string& section) {
  bool found = !section.starts_with("listeners.");
  with_listener(of, section, [&](const auto& all, const std::string& name) {
    found = all.contains(name);
  });
  return found;
}

config::raw tables_to_raw(const json::array& items) {
  config::table_list list;
  for (const auto& item : items) {
    if (!item.is_object())
      return config::unusable{"an array"};
    auto& table = list.tables.emplace_back();
    for (const auto& member : item.get_object()) {
      if (!member.value().is_string())
        return config::unusable{"an array"};
      table.emplace(std::string{member.key()},
                    std::string{member.value().get_string()});
    }
  }
  return list;
}

json::value tables_to_json(const config::table_list& list) {
  json::array items;
  for (const auto& table : list.tables) {
    json::object item;
    for (const auto& member : table)
      item[member.first] = member.second;
    items.push_back(std::move(item));
  }
  return json::value(std::move(items));
}

config::raw to_raw(const json::value& x) {
  if (x.is_bool())
    return x.get_bool();
  if (x.is_int64())
    return x.get_int64();
  if (x.is_number())
    return x.to_number<double>();
  if (x.is_string()) // EMQX also takes "100" and "true" for numbers and
                     // booleans.
    return config::untyped{std::string{x.get_string()}};
  if (!x.is_array())
    return config::unusable{"null"};
  config::text_list list;
  for (const auto& one : x.get_array()) {
    if (!one.is_string())
      return tables_to_raw(x.get_array());
    list.texts.emplace_back(one.get_string());
  }
  return list;
}

std::string no_such_setting(const std::string& key, const declarations& known) {
  std::vector<std::string> names;
  for (const auto& x : known)
    names.push_back(x.first);
  const auto near = config::nearest(key, names);
  return "no such setting"
         + (near.empty() ? "" : "; did you mean " + near + '?');
}

void assign(config::settings& to, const std::string& section,
            const json::object& values, std::vector<std::string>& problems) {
  constexpr std::size_t problems_max = 20;
  constexpr std::size_t key_max = 100; // more than any setting has
  const auto known = declarations_of(section);
  for (const auto& x : values) {
    const std::string key{shortened(x.key(), key_max)};
    const auto at = known.find(key);
    const auto wrong =
      at == known.end()
        ? no_such_setting(key, known)
        : at->second->assign(to, instance_of(section), to_raw(x.value()));
    if (wrong)
      problems.push_back(section + '.' + printable(key) + ": " + *wrong);
    if (problems.size() >= problems_max)
      return;
  }
}

json::value shown_value(const config::setting& declared,
                        const config::settings& of,
                        const std::string& instance) {
  // TOML and JSON write all values alike, except for tables.
  const auto text = declared.toml(of, instance);
  if (text.starts_with("[{"))
    return tables_to_json(
      config::read_table_list(text).value_or(config::table_list{}));
  return declared.secret && text != declared.initial ? json::value("******")
                                                     : json::parse(text);
}

} // namespace

std::optional<json::object> values_of(const config::settings& of,
                                      const std::string& section) {
  if (!has_section(of, section))
    return std::nullopt;
  json::object all;
  for (const auto& [key, x] : declarations_of(section))
    all[key] = shown_value(*x, of, instance_of(section));
  return all;
}

json::object all_values_of(const config::settings& of) {
  json::object all;
  for (const auto& x : config::schema())
    for (const auto& instance : config::instances(of, x.section)) {
      const auto section = config::with_instance(x.section, instance);
      all[section.empty() ? x.name : section + '.' + x.name] =
        shown_value(x, of, instance);
    }
  return all;
}

json::object with_dotted_keys(const json::object& nested) {
  constexpr std::size_t part_max = 64; // it is repeated for each key below
  json::object made;
  for (const auto& x : nested) {
    if (x.value().is_null())
      continue;
    if (!x.value().is_object()) {
      made[x.key()] = x.value();
      continue;
    }
    const auto prefix = std::string{shortened(x.key(), part_max)} + '.';
    for (auto& inner : with_dotted_keys(x.value().get_object()))
      made[prefix + std::string{shortened(inner.key(), part_max)}] =
        std::move(inner.value());
  }
  return made;
}

json::object with_nested_keys(const json::object& dotted) {
  json::value made = json::object{};
  for (const auto& x : dotted) {
    auto* at = &made;
    for (const auto& part : config::split(x.key()))
      at = &(at->is_object() ? at->get_object() : at->emplace_object())[part];
    *at = x.value();
  }
  return std::move(made.get_object());
}

changed_settings::changed_settings(std::string_view record)
  : sections_(json::parse(record).as_object()) {}

std::string changed_settings::to_record() const {
  return json::serialize(sections_);
}

void changed_settings::change(const std::string& section,
                              const json::object& values) {
  if (values.empty())
    return;
  auto& its = sections_[section];
  if (its.is_null())
    its = json::object{{"is", "changed"}, {"values", json::object{}}};
  for (const auto& x : values)
    its.as_object()["values"].as_object()[x.key()] = x.value();
}

void changed_settings::create(const std::string& section,
                              const json::object& values) {
  sections_[section] = json::object{{"is", "created"}, {"values", values}};
}

void changed_settings::remove(const std::string& section) {
  sections_[section] =
    json::object{{"is", "removed"}, {"values", json::object{}}};
}

void changed_settings::forget(const std::string& section) {
  json::object kept;
  for (const auto& x : sections_)
    if (!(std::string{x.key()} + '.').starts_with(section + '.'))
      kept[x.key()] = x.value();
  sections_ = std::move(kept);
}

std::vector<std::string>
changed_settings::differences(const changed_settings& other) const {
  std::vector<std::string> found;
  for (const auto& x : sections_)
    if (const auto* its = other.sections_.if_contains(x.key());
        its == nullptr || *its != x.value())
      found.emplace_back(x.key());
  for (const auto& x : other.sections_)
    if (!sections_.contains(x.key()))
      found.emplace_back(x.key());
  return found;
}

config::settings
changed_settings::laid_over(config::settings configured,
                            std::vector<std::string>& problems) const {
  if (sections_.empty())
    return configured;
  for (const auto& x : sections_) {
    const std::string section{x.key()};
    const auto is = text_in(x.value().as_object(), "is");
    with_listener(configured, section, [&](auto& all, const std::string& name) {
      if (is != "changed")
        all.erase(name);
      if (is == "created")
        all.try_emplace(name);
    });
    if (has_section(configured, section))
      assign(configured, section, x.value().at("values").as_object(), problems);
  }
  if (!problems.empty())
    return configured;
  std::vector<config::problem> between;
  std::vector<config::problem> warnings;
  config::check_rules(configured, {}, between, warnings);
  for (const auto& x : between)
    problems.push_back(x.key + ": " + x.text);
  return configured;
}

} // namespace troupe::server
