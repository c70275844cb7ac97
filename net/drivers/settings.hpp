#pragma once
// Settings of connectors and back ends, declared once: checks, defaults, what
// is never shown, and the forms of the dashboard follow from it.

#include <boost/json/fwd.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::net::drivers {

/// Says which setting is wrong, why, and what would be right.
struct bad_setting : std::invalid_argument {
  using std::invalid_argument::invalid_argument;
};

struct setting {
  enum class kind : std::uint8_t {
    text,
    secret,        ///< a text that is never shown; `file://PATH`: its content
    text_template, ///< with `${…}`; a number or boolean counts as its text
    integer,
    boolean,
    duration, ///< `15s`, `10ms`, `2m`; a number is milliseconds
    texts,    ///< a list of texts or templates
    map,      ///< texts by name; those named like credentials are secrets
    any,      ///< whoever uses it checks it
    ignored,  ///< of EMQX, without a meaning here: taken and left out
  };
  std::string_view name; ///< `ssl.enable` is `enable` in the object `ssl`
  kind type = kind::text;
  std::string_view help{};
  std::string_view otherwise{}; ///< the default, as JSON; empty: none
  bool required = false;
  std::string_view choices{}; ///< `a|b|c`; empty: any
  // Of integers, and of durations in milliseconds:
  std::int64_t least = 0;
  std::int64_t most = 1'000'000'000;
  /// Of texts: parameters of its query named like credentials are secrets.
  bool is_url = false;
};
using settings = std::span<const setting>;

/// Several lists of settings as one.
template <std::size_t... Sizes>
constexpr auto joined(const std::array<setting, Sizes>&... lists) {
  std::array<setting, (Sizes + ...)> all{};
  auto end = all.begin();
  ((end = std::copy(lists.begin(), lists.end(), end)), ...);
  return all;
}

/// Settings of the kind `ignored`, by their names.
template <class... Names>
constexpr auto ignored(Names... names) {
  return std::array{setting{names, setting::kind::ignored}...};
}

/// A duration that cannot be 0.
constexpr setting timeout_setting(std::string_view name, std::string_view help,
                                  std::string_view otherwise,
                                  std::int64_t least_ms = 1) {
  return {.name = name,
          .type = setting::kind::duration,
          .help = help,
          .otherwise = otherwise,
          .least = least_ms};
}

/// What stands in the place of a secret.
inline constexpr std::string_view hidden = "******";

/// `given` with its defaults. `ssl.enable` is that of `asks_for_tls`.
/// @param where  is put before names in messages: `parameters.`
/// @throws bad_setting  also for names that are not declared.
boost::json::object checked(const boost::json::object& given, settings declared,
                            std::string_view where = {});
/// `ssl.enable` if `given` has it, and otherwise whether it has any other
/// setting below `ssl` that is not empty.
bool asks_for_tls(const boost::json::object& given);
/// Puts `hidden` in the place of each secret.
void hide_secrets(boost::json::object& in, settings declared);
/// Puts the secrets of `before` where `in` has `hidden`.
void keep_secrets(boost::json::object& in, const boost::json::object& before,
                  settings declared);
/// `[{"name","type","help","required","default","choices"}]`, without those
/// that are ignored.
boost::json::array describe(settings declared);

// Values of what is `checked`, by their declared names. What is missing is
// null, empty, 0 or false.
const boost::json::value* find_setting(const boost::json::object& in,
                                       std::string_view name);
std::string text_of(const boost::json::object& in, std::string_view name);
/// @throws bad_setting  its file cannot be read.
std::string secret_of(const boost::json::object& in, std::string_view name);
std::int64_t integer_of(const boost::json::object& in, std::string_view name);
bool boolean_of(const boost::json::object& in, std::string_view name);
std::chrono::milliseconds duration_of(const boost::json::object& in,
                                      std::string_view name);
std::vector<std::string> texts_of(const boost::json::object& in,
                                  std::string_view name);
std::vector<std::pair<std::string, std::string>>
map_of(const boost::json::object& in, std::string_view name);
/// The objects in a list of the kind `any`, each `checked`.
/// @throws bad_setting
std::vector<boost::json::object>
objects_of(const boost::json::object& parameters, std::string_view name,
           settings declared);

/// Whether the text of this name in a `map` is a secret.
bool names_credential(std::string_view name);
/// Names and values of such parameters in the query of `url`.
std::vector<std::pair<std::string_view, std::string_view>>
credentials_in(std::string_view url);
/// The words of a URL's target, a header or a body that are long enough to be
/// keys, without placeholders and the names of fields.
std::vector<std::string> long_constants_in(std::string_view pattern);
/// Empty if `text` is no JSON object.
boost::json::object parse_object(std::string_view text);

/// The parts of `list` between the separators, without spaces around them.
std::vector<std::string_view> split(std::string_view list, char separator);
/// `15s`, `1m30s`, or a number of milliseconds; nullopt: it is none.
std::optional<std::chrono::milliseconds>
parse_duration(const boost::json::value& given);

} // namespace troupe::net::drivers
