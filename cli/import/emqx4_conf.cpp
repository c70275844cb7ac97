#include "cli/import/emqx4_conf.hpp"

#include "base/ascii.hpp"
#include "cli/import/emqx_values.hpp"

#include <array>
#include <stdexcept>

namespace troupe::cli {

namespace {

/// The path of a line `include PATH`, or an empty text.
std::string_view included_path(std::string_view line) {
  constexpr std::string_view word = "include";
  const auto rest = line.substr(std::min(word.size(), line.size()));
  return line.starts_with(word)
             && (rest.starts_with(' ') || rest.starts_with('\t'))
           ? base::trimmed(rest)
           : std::string_view{};
}

bool is_flat_key(std::string_view key) {
  return !key.empty() && std::all_of(key.begin(), key.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
           || (c >= '0' && c <= '9')
           || std::string_view{"._-@/:\\"}.find(c) != std::string_view::npos;
  });
}

} // namespace

bool is_emqx4_conf(std::string_view text) {
  constexpr auto markers = std::to_array<std::string_view>(
    {"acl_file", "acl_nomatch", "auth.client.", "auth.http.", "auth.jwt.",
     "auth.ldap.", "auth.mnesia.", "auth.mongo.", "auth.mysql.", "auth.pgsql.",
     "auth.redis.", "auth.user.", "exhook.server.", "listener.ssl.",
     "listener.tcp.", "listener.ws", "management.", "web.hook.", "zone."});
  while (!text.empty()) {
    const auto line = take_trimmed_line(text);
    const auto key = base::trimmed(line.substr(0, line.find('=')));
    if (key != line && is_flat_key(key))
      for (const auto marker : markers)
        if (key.starts_with(marker))
          return true;
    // HOCON has the path in quotes.
    if (const auto path = included_path(line);
        path.ends_with(".conf") && path.find_first_of("\"=") == path.npos)
      return true;
  }
  return false;
}

void emqx4_conf::read(const import_file& file) {
  if (!files_.insert(file.name).second)
    return;
  hocon_value value;
  value.file = std::make_shared<const std::string>(file.name);
  value.quoted = true;
  std::map<std::string, hocon_value> own;
  std::vector<hocon_value> includes;
  for (std::string_view rest = file.text; !rest.empty();) {
    const auto line = take_trimmed_line(rest);
    ++value.line;
    if (line.empty() || line.starts_with('#') || line.starts_with("{{"))
      continue;
    if (const auto path = included_path(line); !path.empty()) {
      includes.push_back(text_from(value, std::string{path}));
      continue;
    }
    const auto equals = line.find('=');
    const std::string key{base::trimmed(line.substr(0, equals))};
    if (equals == line.npos || !is_flat_key(key))
      throw std::runtime_error(
        place_of(value).text()
        + ": a line of EMQX 4 must be key = value, a comment or an include");
    // A `#` belongs to the value, as in a password or a topic filter.
    value.text = base::trimmed(line.substr(equals + 1));
    keys_of_files_.insert(key);
    if (!overridden_.contains(key))
      own[key] = value; // The last line counts.
  }
  // It is not known which of two files EMQX lets win.
  for (const auto& [key, last] : own)
    if (const auto& known = values_.try_emplace(key, last).first->second;
        known.text != last.text)
      into_.close_all(place_of(last),
                      key + " has another value in " + place_of(known).text()
                        + "; remove one of the two, and import again");
  for (const auto& path : includes)
    if (const auto found = from_.find(path.text, file.name))
      read(*found);
    else
      into_.close_all(place_of(path),
                      "the included file " + path.text
                        + " is missing; add it to the command, and import "
                          "again");
}

void emqx4_conf::override_with(const std::string& key, hocon_value value) {
  overridden_.insert(key);
  if (value.text.empty())
    values_.erase(key);
  else
    values_[key] = std::move(value);
}

bool emqx4_conf::has_file_with(const std::string& prefix) const {
  const auto at = keys_of_files_.lower_bound(prefix);
  return at != keys_of_files_.end() && at->starts_with(prefix);
}

const hocon_value* emqx4_conf::take(const std::string& key) {
  const auto found = values_.find(key);
  if (found == values_.end())
    return nullptr;
  taken_.insert(key);
  return &found->second;
}

const hocon_value*
emqx4_conf::take_any(std::initializer_list<std::string> keys) {
  const hocon_value* first = nullptr;
  for (const auto& key : keys)
    if (const auto* value = take(key); first == nullptr)
      first = value;
  return first;
}

std::vector<emqx4_conf::entry>
emqx4_conf::take_rest(const std::string& prefix) {
  std::vector<entry> rest;
  for (auto at = values_.lower_bound(prefix);
       at != values_.end() && at->first.starts_with(prefix); ++at)
    if (taken_.insert(at->first).second)
      rest.push_back({at->first.substr(prefix.size()), &at->second});
  return rest;
}

const hocon_value* emqx4_conf::first_below(const std::string& prefix) const {
  const auto at = values_.lower_bound(prefix);
  return at != values_.end() && at->first.starts_with(prefix) ? &at->second
                                                              : nullptr;
}

hocon_value plain_from(const hocon_value& origin, std::string text) {
  hocon_value value;
  value.text = std::move(text);
  value.file = origin.file;
  value.line = origin.line;
  return value;
}

hocon_value text_from(const hocon_value& origin, std::string text) {
  auto value = plain_from(origin, std::move(text));
  value.quoted = true;
  return value;
}

hocon_value object_from(const hocon_value& origin) {
  auto value = plain_from(origin, {});
  value.what = hocon_value::kind::object;
  return value;
}

hocon_value list_from(const hocon_value& origin,
                      std::vector<hocon_value> items) {
  auto value = plain_from(origin, {});
  value.what = hocon_value::kind::list;
  value.items = std::move(items);
  return value;
}

void put_at(hocon_value& object, const std::vector<std::string>& path,
            hocon_value value) {
  for (auto i = path.size() - 1; i != 0; --i) {
    auto outer = object_from(value);
    outer.merge(path[i], std::move(value));
    value = std::move(outer);
  }
  object.merge(path.front(), std::move(value));
}

} // namespace troupe::cli
