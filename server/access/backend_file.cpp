#include "server/access/backend_file.hpp"

#include "base/toml.hpp"
#include "server/text/text.hpp"

#include <optional>

namespace troupe::server {

namespace {

namespace json = boost::json;

/// @returns nullopt for a value that no setting takes, such as a date.
std::optional<json::value> json_of_toml(const toml::node& node,
                                        unsigned depth = 0) {
  constexpr unsigned depth_max = 16;
  json::value converted;
  if (depth > depth_max)
    return std::nullopt;
  if (const auto* table = node.as_table()) {
    auto& members = converted.emplace_object();
    for (const auto& [key, member] : *table) {
      auto value = json_of_toml(member, depth + 1);
      if (!value)
        return std::nullopt;
      members[key.str()] = std::move(*value);
    }
  } else if (const auto* list = node.as_array()) {
    auto& items = converted.emplace_array();
    for (const auto& item : *list) {
      auto value = json_of_toml(item, depth + 1);
      if (!value)
        return std::nullopt;
      items.push_back(std::move(*value));
    }
  } else if (const auto* text = node.as_string()) {
    converted = text->get();
  } else if (const auto* number = node.as_integer()) {
    converted = number->get();
  } else if (const auto* flag = node.as_boolean()) {
    converted = flag->get();
  } else {
    return std::nullopt;
  }
  return std::optional<json::value>{std::in_place, std::move(converted)};
}

base::result<chain_link> link_of_table(chain_kind kind, const toml::node& table,
                                       const chain_links& earlier) {
  const auto invalid = [](std::string message) {
    return base::error{base::error_kind::invalid, std::move(message)};
  };
  const auto value = json_of_toml(table);
  if (!value)
    return invalid("write dates and fractions in quotes, and nest at most 16 "
                   "levels deep");
  const auto& given = value->get_object();
  auto id = auth::backends::id_of(kind, given);
  if (find_link(earlier, id) != nullptr)
    return invalid(id
                   + (kind == chain_kind::exhook
                        ? " is there twice; choose another name"
                        : " is there twice; a chain has each type only once"));
  if (is_built_in(kind, id)) {
    if (given.size() != (kind == chain_kind::authentication ? 2U : 1U))
      return invalid(id
                     + " takes no further settings; this table only gives "
                       "it a position in the chain");
    return chain_link{std::move(id), {}, true};
  }
  auto definition = validate_link(kind, given);
  if (!definition)
    return definition.error();
  return chain_link{std::move(id), std::move(*definition), true};
}

} // namespace

base::result<per_chain<chain_links>> backends_of_file(const std::string& text,
                                                      const std::string& file) {
  const auto parsed = base::parse_toml(text, file);
  if (const auto* mistake = std::get_if<base::toml_mistake>(&parsed))
    return base::error{base::error_kind::invalid, mistake->text};
  const auto& root = std::get<toml::table>(parsed);
  per_chain<chain_links> chains;
  std::string problems;
  for (const auto kind : chain_kinds) {
    const std::string key = chain_section(kind);
    const auto report = [&](const toml::node& at, const std::string& message) {
      problems += (problems.empty() ? "" : "\n") + file + ':'
                  + std::to_string(at.source().begin.line) + ": " + key + ": "
                  + printable(message);
    };
    const auto* node = root.at_path(key).node();
    if (node == nullptr)
      continue;
    const auto* tables = node->as_array();
    if (tables == nullptr
        || !(tables->empty() || tables->is_array_of_tables())) {
      report(*node,
             "write [[" + key + "]] above the settings of each back end");
      continue;
    }
    for (const auto& table : *tables) {
      if (auto link = link_of_table(kind, table, chains[kind]))
        chains[kind].push_back(std::move(*link));
      else
        report(table, link.error().message);
    }
  }
  if (!problems.empty())
    return base::error{base::error_kind::invalid, problems};
  return chains;
}

} // namespace troupe::server
