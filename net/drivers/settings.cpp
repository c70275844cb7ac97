// Reading, describing and hiding settings; settings_check.cpp checks them.
#include "net/drivers/settings.hpp"

#include "base/ascii.hpp"
#include "base/text_file.hpp"
#include "base/whole_file.hpp"
#include "net/drivers/failure.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>

namespace troupe::net::drivers {
namespace {

namespace json = boost::json;
using kind = setting::kind;

constexpr std::string_view kind_names[] = {
  "text",     "secret", "text_template", "integer", "boolean",
  "duration", "texts",  "map",           "any"};

/// @tparam Object  `json::object`, const or not.
template <class Object>
auto find_in(Object& in, std::string_view name)
  -> decltype(in.if_contains(name)) {
  const auto dot = name.find('.');
  auto* found = in.if_contains(name.substr(0, dot));
  if (found == nullptr || dot == std::string_view::npos)
    return found;
  return found->is_object() ? find_in(found->get_object(), name.substr(dot + 1))
                            : nullptr;
}

std::string as_text(const json::value& x) {
  return x.is_string() ? std::string{x.get_string()} : std::string{};
}

void restore(json::value& now, const json::value* before) {
  if (before != nullptr && as_text(now) == hidden)
    now = *before;
}

/// Gives each credential in `url` the value `change(name, value)`.
template <class Change>
void change_credentials(json::value& url, Change change) {
  const auto text = as_text(url);
  std::string made;
  const char* rest = text.c_str();
  for (const auto& [name, value] : credentials_in(text)) {
    made.append(rest, value.data()).append(change(name, value));
    rest = value.data() + value.size();
  }
  if (!made.empty())
    url = made + rest;
}

void restore_credentials(json::value& url, const std::string& before) {
  change_credentials(url, [&](std::string_view name, std::string_view value) {
    for (const auto& old : credentials_in(before))
      if (value == hidden && old.first == name)
        return old.second;
    return value;
  });
}

} // namespace

bool names_credential(std::string_view name) {
  const auto lower = base::lower_case(name);
  for (const auto* part : {"auth", "token", "secret", "pass", "pwd", "key",
                           "cookie", "sig", "credential", "jwt", "session"})
    if (lower.find(part) != std::string::npos)
      return true;
  return false;
}

json::object parse_object(std::string_view text) {
  json::error_code error;
  auto parsed = json::parse(text, error);
  return parsed.is_object() ? std::move(parsed.get_object()) : json::object{};
}

std::vector<std::string_view> split(std::string_view list, char separator) {
  std::vector<std::string_view> parts;
  while (!list.empty()) {
    const auto part = list.substr(0, list.find(separator));
    list.remove_prefix(std::min(list.size(), part.size() + 1));
    parts.push_back(base::trimmed(part, " "));
  }
  return parts;
}

std::vector<std::pair<std::string_view, std::string_view>>
credentials_in(std::string_view url) {
  std::vector<std::pair<std::string_view, std::string_view>> found;
  const auto query = url.find('?');
  if (query == std::string_view::npos)
    return found;
  for (const auto parameter : split(url.substr(query + 1), '&')) {
    const auto name = parameter.substr(0, parameter.find('='));
    if (name != parameter && names_credential(name))
      found.emplace_back(name, parameter.substr(name.size() + 1));
  }
  return found;
}

std::vector<std::string> long_constants_in(std::string_view pattern) {
  constexpr std::size_t shortest = 8;
  std::vector<std::string> found;
  while (!pattern.empty()) {
    const auto word =
      pattern.substr(0, pattern.starts_with("${")
                          ? pattern.find('}')
                          : pattern.find_first_of(" \t\r\n\"'/?&=:,$<>{}[]"));
    pattern.remove_prefix(std::max<std::size_t>(1, word.size()));
    const bool is_name = pattern.starts_with("\":");
    if (word.size() >= shortest && !word.starts_with("${") && !is_name)
      found.emplace_back(word);
  }
  return found;
}

void hide_secrets(json::object& in, settings declared) {
  for (const auto& one : declared) {
    auto* given = find_in(in, one.name);
    if (given == nullptr)
      continue;
    if (one.type == kind::secret && *given != "")
      *given = hidden;
    if (one.is_url)
      change_credentials(*given, [](auto, auto) { return hidden; });
    if (one.type == kind::map && given->is_object())
      for (auto& member : given->get_object())
        if (names_credential(member.key()))
          member.value() = hidden;
  }
}

void keep_secrets(json::object& in, const json::object& before,
                  settings declared) {
  for (const auto& one : declared) {
    auto* now = find_in(in, one.name);
    const auto* old = find_in(before, one.name);
    if (now == nullptr || old == nullptr)
      continue;
    if (one.type == kind::secret)
      restore(*now, old);
    if (one.is_url)
      restore_credentials(*now, as_text(*old));
    if (one.type == kind::map && now->is_object() && old->is_object())
      for (auto& member : now->get_object())
        restore(member.value(), old->get_object().if_contains(member.key()));
  }
}

json::array describe(settings declared) {
  json::array all;
  for (const auto& one : declared) {
    if (one.type == kind::ignored)
      continue;
    json::object row;
    row["name"] = one.name;
    row["type"] = kind_names[static_cast<std::size_t>(one.type)];
    row["help"] = one.help;
    row["required"] = one.required;
    row["default"] =
      json::parse(one.otherwise.empty() ? "null" : one.otherwise);
    auto& choices = row["choices"].emplace_array();
    for (const auto choice : split(one.choices, '|'))
      choices.emplace_back(choice);
    all.push_back(std::move(row));
  }
  return all;
}

const json::value* find_setting(const json::object& in, std::string_view name) {
  return find_in(in, name);
}

std::string text_of(const json::object& in, std::string_view name) {
  const auto* found = find_in(in, name);
  return found != nullptr ? as_text(*found) : std::string{};
}

std::string secret_of(const json::object& in, std::string_view name) {
  constexpr std::string_view scheme = "file://";
  auto secret = text_of(in, name);
  if (!secret.starts_with(scheme))
    return secret;
  const auto path = secret.substr(scheme.size());
  try {
    secret = base::decode_secret(base::read_whole_file(path, 65'535));
  } catch (const std::filesystem::filesystem_error& failed) {
    throw bad_setting{std::string{name} + ": cannot read " + cited(path) + ": "
                      + failed.code().message()};
  }
  // An administrator of the API must not send the node's keys to a server.
  for (const auto* cipher : {"aes-256-ctr", "sm4-ctr"})
    if (secret.find(cipher) != std::string::npos)
      throw bad_setting{std::string{name} + ": " + cited(path)
                        + " has encryption keys: name a file with the secret"};
  secret.erase(secret.find_last_not_of("\r\n") + 1);
  return secret;
}

std::int64_t integer_of(const json::object& in, std::string_view name) {
  const auto* found = find_in(in, name);
  return found != nullptr && found->is_int64() ? found->get_int64() : 0;
}

bool boolean_of(const json::object& in, std::string_view name) {
  const auto* found = find_in(in, name);
  return found != nullptr && found->is_bool() && found->get_bool();
}

std::chrono::milliseconds duration_of(const json::object& in,
                                      std::string_view name) {
  constexpr std::chrono::milliseconds none{0};
  const auto* found = find_in(in, name);
  return found != nullptr ? parse_duration(*found).value_or(none) : none;
}

std::vector<std::string> texts_of(const json::object& in,
                                  std::string_view name) {
  std::vector<std::string> all;
  if (const auto* found = find_in(in, name); found && found->is_array())
    for (const auto& item : found->get_array())
      all.push_back(as_text(item));
  return all;
}

std::vector<std::pair<std::string, std::string>> map_of(const json::object& in,
                                                        std::string_view name) {
  std::vector<std::pair<std::string, std::string>> all;
  if (const auto* found = find_in(in, name); found && found->is_object())
    for (const auto& member : found->get_object())
      all.emplace_back(member.key(), as_text(member.value()));
  return all;
}

} // namespace troupe::net::drivers
