#include "server/settings/changed_settings.hpp"

#include "config/load.hpp"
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

std::string full_key(std::string_view section, std::string_view name) {
  return section.empty() ? std::string{name}
                         : std::string{section}.append(".").append(name);
}

/// The section of the record in which a key is stored: the key's listener, its
/// first part, or the empty one.
std::string stored_section_of(const std::string& key) {
  const auto parts = config::split(key);
  if (parts.size() > 3 && parts[0] == "listeners")
    return parts[0] + '.' + parts[1] + '.' + parts[2];
  return parts.size() > 1 ? parts[0] : std::string{};
}

bool is_at_or_below(std::string_view key, const std::string& name) {
  return key == name || key.starts_with(name + '.');
}

/// By key within the section.
declarations declarations_of(const std::string& section) {
  const auto instance = instance_of(section);
  const auto prefix = full_key(section, "");
  declarations all;
  for (const auto& x : config::schema())
    if (const auto key = config::with_instance(x.key(), instance);
        key.starts_with(prefix))
      all.emplace(key.substr(prefix.size()), &x);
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
      const auto& value = member.value();
      if (!value.is_string() && !value.is_int64())
        return config::unusable{"an array"};
      table.emplace(std::string{member.key()},
                    value.is_string() ? std::string{value.get_string()}
                                      : json::serialize(value));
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

constexpr std::size_t problems_max = 20;
constexpr std::size_t key_max = 200; // more than any setting has

void assign(config::settings& to, const std::string& section,
            const json::object& values, std::vector<std::string>& problems) {
  const auto known = declarations_of(section);
  for (const auto& x : values) {
    const std::string key{shortened(x.key(), key_max)};
    const auto at = known.find(key);
    const auto wrong =
      at == known.end()
        ? no_such_setting(key, known)
        : at->second->assign(to, instance_of(section), to_raw(x.value()));
    if (wrong)
      problems.push_back(printable(full_key(section, key)) + ": " + *wrong);
    if (problems.size() >= problems_max)
      return;
  }
}

json::value shown_value(const config::setting& declared,
                        const config::settings& of,
                        const std::string& instance) {
  const auto text = declared.toml(of, instance);
  return declared.secret && text != declared.initial ? json::value("******")
                                                     : json_of_toml(text);
}

std::string lock_refusal(config::lock why) {
  constexpr std::string_view reasons[] = {
    "", "takes effect only at a restart", "names a local file or a command",
    "is a secret, or belongs to a connection that has one",
    "could lock operators out"};
  return std::string{reasons[static_cast<std::size_t>(why)]}
         + ": change it in the configuration file of each node";
}

} // namespace

json::value json_of_toml(const std::string& text) {
  // TOML and JSON write all values alike, except for tables.
  if (text.starts_with("[{"))
    return tables_to_json(
      config::read_table_list(text).value_or(config::table_list{}));
  return json::parse(text);
}

json::array value_changes(const config::settings& before,
                          const config::settings& after) {
  auto old_values = all_values_of(before);
  auto new_values = all_values_of(after);
  json::array rows;
  for (const auto& x : config::diff(before, after))
    if (old_values.contains(x.key) || new_values.contains(x.key))
      rows.push_back(json::object{{"key", x.key},
                                  {"before", old_values[x.key]},
                                  {"after", new_values[x.key]}});
  return rows;
}

std::optional<std::string> problem_of_reset(const std::string& name) {
  const auto parts = config::split(name);
  const auto instance = parts.size() > 2 ? parts[2] : "default";
  const auto all = declarations_of("");
  if (name == "all"
      || std::ranges::any_of(config::schema(), [&](const auto& x) {
           return is_at_or_below(config::with_instance(x.key(), instance),
                                 name);
         }))
    return std::nullopt;
  const std::string key{shortened(name, key_max)};
  return printable(key) + ": " + no_such_setting(key, all);
}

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
    for (const auto& instance : config::instances(of, x.section))
      all[config::with_instance(x.key(), instance)] =
        shown_value(x, of, instance);
  return all;
}

json::object with_dotted_keys(const json::object& nested) {
  json::object made;
  for (const auto& x : nested) {
    if (x.value().is_null())
      continue;
    if (!x.value().is_object()) {
      made[x.key()] = x.value();
      continue;
    }
    const auto prefix = std::string{shortened(x.key(), key_max)} + '.';
    for (auto& inner : with_dotted_keys(x.value().get_object()))
      made[prefix + std::string{shortened(inner.key(), key_max)}] =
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
  : sections_(json::parse(record).as_object()) {
  // An unknown key would keep all other changes out of force.
  for (const auto* removed : {"auth.test_method", "durable.reorder_for_poison"})
    forget(removed);
}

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

std::vector<std::string> changed_settings::set(const config::settings& now,
                                               const json::object& values,
                                               bool pins) {
  std::vector<std::string> problems;
  auto trial = now;
  for (const auto& x : values) {
    if (problems.size() >= problems_max)
      break;
    const std::string key{shortened(x.key(), key_max)};
    const auto section = stored_section_of(key);
    if (!has_section(now, section)) {
      problems.push_back(
        printable(key)
        + ": there is no such listener; POST /listeners creates one");
      continue;
    }
    const auto name = key.substr(full_key(section, "").size());
    json::object one;
    one[name] = x.value();
    const auto earlier = problems.size();
    assign(trial, section, one, problems);
    if (problems.size() != earlier)
      continue;
    const auto& declared = *declarations_of(section).at(name);
    const auto instance = instance_of(section);
    // A secret is not compared, because the answer would confirm a guess.
    const bool is_same =
      declared.secret
        ? x.value() == shown_value(declared, now, instance)
        : declared.toml(trial, instance) == declared.toml(now, instance);
    if (declared.locked != config::lock::none && (pins || !is_same))
      problems.push_back(key + ": " + lock_refusal(declared.locked));
    else if (pins || !is_same)
      change(section, one);
  }
  return problems;
}

void changed_settings::create(const std::string& section,
                              const json::object& values) {
  sections_[section] = json::object{{"is", "created"}, {"values", values}};
}

void changed_settings::remove(const std::string& section) {
  sections_[section] =
    json::object{{"is", "removed"}, {"values", json::object{}}};
}

void changed_settings::forget(const std::string& name) {
  json::object kept;
  for (auto& x : sections_) {
    if (name == "all" || is_at_or_below(x.key(), name))
      continue;
    json::object values;
    for (const auto& one : x.value().at("values").as_object())
      if (!is_at_or_below(full_key(x.key(), one.key()), name))
        values[one.key()] = one.value();
    if (values.empty() && x.value().at("is") == "changed")
      continue;
    x.value().at("values") = std::move(values);
    kept[x.key()] = x.value();
  }
  sections_ = std::move(kept);
}

void changed_settings::take_listeners_of(const changed_settings& other) {
  forget("listeners");
  for (const auto& x : other.sections_)
    if (x.key().starts_with("listeners."))
      sections_[x.key()] = x.value();
}

std::vector<std::string> changed_settings::keys() const {
  std::vector<std::string> all;
  for (const auto& x : sections_)
    for (const auto& one : x.value().at("values").as_object())
      all.push_back(full_key(x.key(), one.key()));
  return all;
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
                            std::vector<std::string>& problems,
                            std::vector<std::string>* lowered) const {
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
  for (const auto& [key, text] : config::lower_packet_sizes(configured))
    if (lowered != nullptr)
      lowered->push_back(key + ": " + text);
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
