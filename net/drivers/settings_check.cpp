// Comparing what was given with what is declared. No message repeats a value:
// it could be a secret in the wrong place.
#include "net/drivers/failure.hpp"
#include "net/drivers/settings.hpp"
#include "net/number_text.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <charconv>

namespace troupe::net::drivers {
namespace {

namespace json = boost::json;
using kind = setting::kind;

std::int64_t milliseconds_in(std::string_view unit) {
  constexpr std::pair<std::string_view, std::int64_t> units[] = {
    {"ms", 1},
    {"s", 1'000},
    {"m", 60'000},
    {"h", 3'600'000},
    {"d", 86'400'000}};
  for (const auto& [name, size] : units)
    if (name == unit)
      return size;
  return 0;
}

std::optional<std::int64_t> parse_integer(const json::value& given) {
  if (given.is_string()) {
    std::int64_t number = 0;
    return read_number(given.get_string().subview(), number)
             ? std::optional{number}
             : std::nullopt;
  }
  json::error_code error;
  const auto number = given.to_number<std::int64_t>(error);
  return error ? std::nullopt : std::optional{number};
}

/// One declared setting, under the name that messages give it.
struct value_check {
  const setting& declared;
  std::string name;

  /// `given` in the one form that readers of settings know.
  json::value normal(const json::value& given) const {
    switch (declared.type) {
    case kind::text:
    case kind::secret:
    case kind::text_template:
      return one_text(given);
    case kind::integer:
      return integer(given);
    case kind::boolean:
      demand(given.is_bool() || given == "true" || given == "false",
             "be true or false");
      return given == true || given == "true";
    case kind::duration:
      check_duration(given);
      return given;
    case kind::texts:
      return list(given);
    case kind::map:
      return map(given);
    default:
      return given;
    }
  }

  void demand(bool holds, const std::string& what) const {
    if (!holds)
      throw bad_setting{name + ": must " + what};
  }

  std::string text(const json::value& given) const {
    if (given.is_double()) { // Boost would write 1.5E0
      char digits[32];
      return {digits,
              std::to_chars(digits, std::end(digits), given.get_double()).ptr};
    }
    if (given.is_number() || given.is_bool())
      return json::serialize(given);
    demand(given.is_string(), "be text");
    std::string made{given.get_string()};
    demand(made.find('\0') == std::string::npos, "not contain U+0000");
    demand(made.size() <= 65'535, "have at most 65535 bytes");
    return made;
  }

  json::string one_text(const json::value& given) const {
    demand(given.is_string() || declared.type == kind::text_template,
           "be text, in quotes");
    const auto made = text(given);
    demand(!declared.required || !made.empty(), "not be empty");
    const auto choices = split(declared.choices, '|');
    demand(choices.empty()
             || std::count(choices.begin(), choices.end(), made) > 0,
           "be one of " + std::string{declared.choices});
    return json::string{made};
  }

  std::int64_t integer(const json::value& given) const {
    const auto number = parse_integer(given);
    demand(number && *number >= declared.least && *number <= declared.most,
           "be a whole number from " + std::to_string(declared.least) + " to "
             + std::to_string(declared.most));
    return *number;
  }

  void check_duration(const json::value& given) const {
    const auto time = parse_duration(given);
    demand(time.has_value(), "be a duration such as 500ms, 15s or 2m");
    demand(time->count() >= declared.least && time->count() <= declared.most,
           "be from " + std::to_string(declared.least) + "ms to "
             + std::to_string(declared.most / 1'000) + "s");
  }

  json::array list(const json::value& given) const {
    demand(given.is_array(), "be a list of texts");
    json::array made;
    for (const auto& item : given.get_array())
      made.emplace_back(text(item));
    demand(!declared.required || !made.empty(), "not be empty");
    return made;
  }

  json::object map(const json::value& given) const {
    demand(given.is_object(), "be an object of texts");
    json::object made;
    for (const auto& member : given.get_object())
      made[member.key()] = text(member.value());
    return made;
  }
};

/// The names of the settings that begin with `prefix`.
std::string names_below(settings declared, const std::string& prefix) {
  std::string names;
  for (const auto& one : declared)
    if (one.type != kind::ignored && one.name.starts_with(prefix))
      names += (names.empty() ? "" : ", ") + std::string{one.name};
  return names;
}

void refuse_unknown(const json::object& given, settings declared,
                    const std::string& where, const std::string& prefix) {
  for (const auto& member : given) {
    const auto name = prefix + std::string{member.key()};
    const auto is_it = [&](const setting& x) { return x.name == name; };
    const auto is_within = [&](const setting& x) {
      return x.name.starts_with(name + ".");
    };
    if (member.key().find('.') != std::string_view::npos)
      throw bad_setting{cited(where + name)
                        + ": write a.b as {\"a\":{\"b\":…}}"};
    const bool nests = std::any_of(declared.begin(), declared.end(), is_within);
    if (nests && member.value().is_object())
      refuse_unknown(member.value().get_object(), declared, where, name + ".");
    else if (std::any_of(declared.begin(), declared.end(), is_it))
      continue;
    else if (!nests)
      throw bad_setting{cited(where + name)
                        + " is not a setting; the settings are "
                        + names_below(declared, prefix)};
    else if (!member.value().is_null())
      throw bad_setting{where + name + ": must be an object, for "
                        + names_below(declared, name + ".")};
  }
}

json::value& place_of(json::object& in, std::string_view name) {
  const auto dot = name.find('.');
  auto& place = in[name.substr(0, dot)];
  if (dot == std::string_view::npos)
    return place;
  return place_of(place.is_object() ? place.get_object()
                                    : place.emplace_object(),
                  name.substr(dot + 1));
}

} // namespace

std::optional<std::chrono::milliseconds>
parse_duration(const json::value& given) {
  if (const auto number = parse_integer(given))
    return std::chrono::milliseconds{*number};
  const auto* text = given.if_string();
  if (text == nullptr || text->empty() || text->size() > 32)
    return std::nullopt;
  std::chrono::milliseconds sum{0};
  for (const char* at = text->begin(); at != text->end();) {
    std::uint32_t count = 0;
    const auto [unit, error] = std::from_chars(at, text->end(), count);
    at = std::find_if(unit, text->end(), [](char c) { return c < 'a'; });
    const auto size = milliseconds_in({unit, at});
    if (error != std::errc{} || size == 0)
      return std::nullopt;
    sum += std::chrono::milliseconds{count * size};
  }
  return sum;
}

bool asks_for_tls(const json::object& given) {
  if (const auto* enable = find_setting(given, "ssl.enable");
      enable != nullptr && !enable->is_null())
    return *enable == true || *enable == "true";
  const auto* all = find_setting(given, "ssl");
  return all != nullptr && all->is_object()
         && std::any_of(all->get_object().begin(), all->get_object().end(),
                        [](const json::key_value_pair& one) {
                          return !one.value().is_null() && one.value() != "";
                        });
}

json::object checked(const json::object& given, settings declared,
                     std::string_view where) {
  refuse_unknown(given, declared, std::string{where}, "");
  json::object made;
  for (const auto& one : declared) {
    if (one.type == kind::ignored)
      continue;
    const value_check check{one, std::string{where} + std::string{one.name}};
    const auto* found = find_setting(given, one.name);
    if (found != nullptr && !found->is_null())
      place_of(made, one.name) = check.normal(*found);
    else if (one.name == "ssl.enable")
      place_of(made, one.name) = asks_for_tls(given);
    else if (!one.otherwise.empty())
      place_of(made, one.name) = check.normal(json::parse(one.otherwise));
    else if (one.required)
      throw bad_setting{check.name + ": is missing. " + std::string{one.help}};
  }
  return made;
}

std::vector<json::object> objects_of(const json::object& parameters,
                                     std::string_view name, settings declared) {
  std::vector<json::object> all;
  const auto* list = find_setting(parameters, name);
  if (list == nullptr)
    return all;
  const auto where = "parameters." + std::string{name};
  const auto remedy =
    ": must be a list of objects with " + names_below(declared, "");
  if (!list->is_array())
    throw bad_setting{where + remedy};
  for (const auto& item : list->get_array()) {
    if (!item.is_object())
      throw bad_setting{where + remedy};
    all.push_back(checked(item.get_object(), declared,
                          where + "[" + std::to_string(all.size() + 1) + "]."));
  }
  return all;
}

} // namespace troupe::net::drivers
