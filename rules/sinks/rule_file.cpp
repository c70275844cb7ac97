#include "rules/sinks/rule_file.hpp"

#include "base/text_file.hpp"
#include "base/toml.hpp"
#include "protocol/safe_text.hpp"
#include "rules/sinks/catalog.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/schemas/schema_checks.hpp"
#include "rules/sinks/validations/validation_checks.hpp"

#include <algorithm>
#include <filesystem>
#include <map>

namespace troupe::rules::sinks {

namespace {

namespace json = boost::json;
using sinks::definition;
using sinks::subject;

json::value to_json(const toml::node& x, unsigned depth = 0) {
  if (depth > 16)
    throw std::invalid_argument{"is nested too deeply"};
  json::value made;
  if (const auto* table = x.as_table()) {
    auto& all = made.emplace_object();
    for (const auto& [key, one] : *table)
      all[key.str()] = to_json(one, depth + 1);
  } else if (const auto* list = x.as_array()) {
    auto& all = made.emplace_array();
    for (const auto& one : *list)
      all.push_back(to_json(one, depth + 1));
  } else if (const auto* text = x.as_string()) {
    made = text->get();
  } else if (const auto* whole = x.as_integer()) {
    made = whole->get();
  } else if (const auto* flag = x.as_boolean()) {
    made = flag->get();
  } else {
    throw std::invalid_argument{"the value in line "
                                + std::to_string(x.source().begin.line)
                                + " has to be in quotes"};
  }
  return made;
}

/// Definitions are at `[section.group.name]`.
struct layout {
  std::string section;
  std::string_view group; ///< empty: it is their type
  std::string form;
};

layout layout_of(subject of) {
  if (of == subject::rule)
    return {"rule_engine", "rules", "[rule_engine.rules.ID]"};
  if (of == subject::validation)
    return {"schema_validation", "validations",
            "[schema_validation.validations.NAME]"};
  if (is_of_schema_registry(of))
    return {
      "schema_registry", of == subject::schema ? "schemas" : "external",
      "[schema_registry.schemas.NAME] or [schema_registry.external.NAME]"};
  const auto section = std::string{name_of(of)} + 's';
  return {section, {}, '[' + section + ".TYPE.NAME]"};
}

class reader {
public:
  explicit reader(const std::string& file) : file_(file) {}

  void read(const toml::table& root, subject of) {
    const auto its = layout_of(of);
    const auto& section = its.section;
    const auto form = "write " + its.form + ", and the settings below it";
    const auto fits = [&](const toml::node& x, const std::string& key,
                          bool named_well = true) {
      if (!x.is_table() || !named_well)
        report(x, key, form);
      return x.is_table() && named_well;
    };
    const auto* all = root.get(section);
    if (all == nullptr || !fits(*all, section))
      return;
    for (const auto& [type, some] : *all->as_table()) {
      const auto group = section + '.' + std::string{type.str()};
      // Two subjects share a section; schemas report what belongs to neither.
      if (is_of_schema_registry(of)
          && (type == "external") != (of == subject::registry))
        continue;
      if (!fits(some, group, its.group.empty() || type.str() == its.group))
        continue;
      for (const auto& [name, one] : *some.as_table())
        if (const auto key = group + '.' + std::string{name.str()};
            fits(one, key))
          try {
            take(of, type, name, to_json(one).as_object());
          } catch (const std::invalid_argument& e) {
            report(one, key, e.what());
          }
    }
  }

  std::vector<definition> finish() {
    if (!problems_.empty())
      throw std::runtime_error{problems_};
    return std::move(all_);
  }

private:
  void take(subject of, std::string_view type, std::string_view name,
            json::object given) {
    given[of == subject::rule ? "id" : "name"] = name;
    const bool has_connector = layout_of(of).group.empty();
    if (has_connector)
      given["type"] = type;
    if (of == subject::validation)
      given.emplace("position", 0);
    const auto& made = all_.emplace_back(sinks::checked(of, std::move(given)));
    // Only the first definition beyond the limit is reported.
    const auto others = counts_[of]++;
    catalog::check_limits(made, others == catalog::most ? others : 0);
    if (of == subject::validation)
      return check_schemas_of(made);
    if (!made.needs.empty())
      for (const auto& other : all_)
        sinks::check_use(made, other);
    if (!has_connector)
      return;
    const auto its = std::find_if(all_.begin(), all_.end(),
                                  [&](const auto& x) { return made.uses(x); });
    if (of == subject::connector || its != all_.end())
      sinks::try_to_make(made, its != all_.end() ? *its : made);
    else if (problems_.empty()) // else it may be the one that is wrong
      throw std::invalid_argument{"connector: this file has no "
                                  + made.connector()};
    sinks::check_consumer_groups(made, all_);
  }

  void check_schemas_of(const definition& validation) const {
    // After another error, the schema may be the one that is wrong.
    if (!validation.enabled() || !problems_.empty())
      return;
    make_checks(validation, [&](const std::string& name) {
      for (const auto& other : all_)
        if (other.of == subject::schema && other.id == name)
          return make_schema(other);
      throw std::invalid_argument{"this file has no schema " + name
                                  + "; define it in [schema_registry.schemas]"};
    });
  }

  void report(const toml::node& at, const std::string& key,
              const std::string& text) {
    problems_ += (problems_.empty() ? "" : "\n") + file_ + ':'
                 + std::to_string(at.source().begin.line) + ": "
                 + protocol::printable(key + ": " + text);
  }

  const std::string& file_;
  std::vector<definition> all_;
  std::map<subject, std::size_t> counts_;
  std::string problems_;
};

} // namespace

std::vector<definition> rules_of_file(const std::string& text,
                                      const std::string& file) {
  const auto parsed = base::parse_toml(text, file);
  if (const auto* const why = std::get_if<base::toml_mistake>(&parsed))
    throw std::runtime_error{file + ':' + std::to_string(why->line) + ": "
                             + why->text};
  reader from{file};
  for (const auto of : sinks::all_subjects)
    from.read(std::get<toml::table>(parsed), of);
  return from.finish();
}

std::vector<definition> imported_rules(const std::string& file) try {
  if (file.empty())
    return {};
  return rules_of_file(base::read_text_file(file, 1U << 20U), file);
} catch (const std::filesystem::filesystem_error& why) {
  throw std::runtime_error{file + ": cannot be read: " + why.code().message()
                           + "; copy it from the output of troupe import, or "
                             "remove imported_rules_file"};
}

} // namespace troupe::rules::sinks
