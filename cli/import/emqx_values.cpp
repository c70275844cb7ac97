#include "cli/import/emqx_values.hpp"

#include "config/text.hpp"

#include <array>

namespace troupe::cli {

bool is_on(const hocon_value* value) {
  return value != nullptr && (value->text == "true" || value->text == "on");
}

bool is_off(const hocon_value* value) {
  return value != nullptr && (value->text == "false" || value->text == "off");
}

bool is_null(const hocon_value& value) {
  return !value.quoted && value.text == "null";
}

bool is_in_use(const hocon_value* value) {
  if (value == nullptr)
    return false;
  if (value->what != hocon_value::kind::text)
    return !value->items.empty() || !value->members.empty();
  return !is_off(value) && !value->text.empty() && value->text != "null"
         && value->text != "disabled";
}

std::vector<const hocon_value*> enabled_entries(const hocon_value* list) {
  std::vector<const hocon_value*> entries;
  if (!is_in_use(list))
    return entries;
  const auto add = [&entries](const hocon_value& entry) {
    if (!is_off(entry.find("enable")))
      entries.push_back(&entry);
  };
  if (list->what == hocon_value::kind::list) {
    for (const auto& item : list->items)
      add(item);
  } else if (list->is_indexed()) {
    std::vector<const hocon_member*> members;
    members.reserve(list->members.size());
    for (const auto& member : list->members)
      members.push_back(&member);
    std::sort(members.begin(), members.end(), [](const auto* a, const auto* b) {
      return std::stoi(a->key) < std::stoi(b->key);
    });
    for (const auto* member : members)
      add(member->value);
  } else {
    add(*list);
  }
  return entries;
}

bool has_precondition(const hocon_value& entry) {
  return !text_or(entry.find("precondition"), "").empty();
}

std::string text_or(const hocon_value* value, std::string_view otherwise) {
  return value == nullptr ? std::string{otherwise} : value->text;
}

std::vector<std::string> texts_of(const hocon_value& value) {
  if (value.what == hocon_value::kind::text)
    return config::read_text_list(value.text).texts;
  std::vector<std::string> texts;
  texts.reserve(value.items.size());
  for (const auto& item : value.items)
    texts.push_back(item.text);
  return texts;
}

config::emqx_meaning meaning_of(std::string_view key,
                                const hocon_value& value) {
  auto text = is_on(&value) ? "true" : is_off(&value) ? "false" : value.text;
  for (const auto& item : value.items)
    text += (text.empty() ? "" : ",") + (item.text.empty() ? "?" : item.text);
  return config::meaning_in_emqx(key, value.members.empty() ? text : "?");
}

std::string toml_of(const hocon_value& value) {
  if (value.what == hocon_value::kind::list)
    return config::print(config::text_list{texts_of(value)});
  if (is_on(&value) || is_off(&value))
    return is_on(&value) ? "true" : "false";
  const auto& text = value.text;
  const auto is_number =
    !text.empty() && text.size() < 19 && text.front() != '.'
    && text.back() != '.' && text.find_first_not_of("0123456789.") == text.npos
    && std::count(text.begin(), text.end(), '.') < 2
    && (text.size() == 1 || text[0] != '0' || text[1] == '.');
  return is_number ? text : config::quoted(text);
}

std::string duration_of(const hocon_value& value) {
  return config::quoted(value.text
                        + (config::read_integer(value.text) ? "ms" : ""));
}

import_place place_of(const hocon_value& value) {
  return {*value.file, value.line};
}

std::string_view first_statement(std::string_view text) {
  while (!text.empty()) {
    auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (!line.empty() && line.front() != '%' && line.front() != '#'
        && !line.starts_with("//"))
      return line;
  }
  return {};
}

bool is_mqtt_tuning(std::string_view key) {
  constexpr auto prefixes = std::to_array<std::string_view>(
    {"await_rel_timeout", "client_attrs_init", "idle_timeout",
     "ignore_loop_deliver", "keepalive_", "limiter", "max_", "message_expiry_",
     "mqueue_", "response_information", "retry_interval", "server_keepalive",
     "session_expiry_", "shared_subscription_", "strict_mode", "subscription_",
     "upgrade_qos"});
  return key != "max_qos_allowed"
         && std::any_of(prefixes.begin(), prefixes.end(),
                        [key](auto prefix) { return key.starts_with(prefix); });
}

} // namespace troupe::cli
