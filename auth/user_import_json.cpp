#include "auth/user_import_json.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::auth {

namespace {

namespace json = boost::json;

std::size_t lines_to(std::string_view text, std::size_t end) {
  return 1
         + static_cast<std::size_t>(
           std::count(text.begin(),
                      text.begin() + static_cast<std::ptrdiff_t>(end), '\n'));
}

/// The lines in which the objects begin that are in a list, in their order:
/// the parser does not keep them.
std::vector<std::size_t> lines_of_objects(std::string_view text) {
  std::vector<std::size_t> lines;
  std::string open; // the brackets around the current place
  std::size_t line = 1;
  bool quoted = false;
  for (std::size_t i = 0; i != text.size(); ++i) {
    const char c = text[i];
    if (c == '\n')
      ++line;
    if (quoted) {
      if (c == '\\')
        ++i;
      else
        quoted = c != '"';
    } else if (c == '"') {
      quoted = true;
    } else if (c == '{' || c == '[') {
      if (c == '{' && open.ends_with('['))
        lines.push_back(line);
      open += c;
    } else if (c == '}' || c == ']') {
      open.pop_back();
    }
  }
  return lines;
}

/// @returns what is wrong with a field, or nothing.
std::string read(std::string_view key, const json::value& from,
                 import_row& into) {
  if (from.is_null())
    return {};
  auto* const to = into.field(key);
  if (!to)
    return "the field \"" + std::string{key.substr(0, 100)} + "\" is unknown ("
           + std::string{import_fields} + "): remove it";
  const bool is_flag = key == "is_superuser";
  if (const auto* text = from.if_string())
    to->assign(text->data(), text->size());
  else if (is_flag && (from.is_bool() || from.is_int64()))
    *to = json::serialize(from);
  else
    return std::string{key}
           + (is_flag ? " must be true or false"
                      : " must be a string: put it in quotes");
  return {};
}

const json::array* users_in(const json::value& all) {
  if (const auto* list = all.if_array())
    return list;
  const auto* object = all.if_object();
  const auto* data = object ? object->if_contains("data") : nullptr;
  return data ? data->if_array() : nullptr;
}

} // namespace

bool is_json(std::string_view text) {
  constexpr std::string_view spaces = " \t\r\n";
  const auto first = text.find_first_not_of(spaces);
  if (first == text.npos || (text[first] != '[' && text[first] != '{'))
    return false;
  const auto next = text.find_first_not_of(spaces, first + 1);
  return next == text.npos
         || std::string_view{text[first] == '[' ? "{]" : "\"}"}.find(text[next])
              != std::string_view::npos;
}

void read_json_users(std::string_view text, user_problems& problems,
                     const std::function<void(import_row)>& take) {
  json::parser parser;
  json::error_code error;
  const auto read_to = parser.write_some(text.data(), text.size(), error);
  if (!error
      && text.find_first_not_of(" \t\r\n", read_to) != std::string_view::npos)
    error = json::error::extra_data;
  if (error)
    return problems.add(lines_to(text, read_to),
                        "the JSON is malformed: " + error.message());
  const auto all = parser.release();
  const auto* const users = users_in(all);
  if (!users)
    return problems.add(1, "it is not a list of users: write [{\"user_id\": "
                           "\"alice\", \"password_hash\": ...}, ...]");
  const auto lines = lines_of_objects(text);
  auto line = lines.begin();
  std::size_t last = 1; // where an object began
  for (const auto& one : *users) {
    const auto* const fields = one.if_object();
    if (!fields) {
      problems.add(last, "an element of the list is not an object");
      continue;
    }
    import_row row;
    row.line = last = *line++;
    bool good = true;
    for (const auto& x : *fields)
      if (auto wrong = read({x.key().data(), x.key().size()}, x.value(), row);
          !wrong.empty()) {
        problems.add(row.line, std::move(wrong));
        good = false;
      }
    if (good)
      take(std::move(row));
  }
}

} // namespace troupe::auth
