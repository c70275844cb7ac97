#pragma once
// Values of EMQX's configuration. A value that is neither clearly on nor
// clearly off, such as an unresolved `${name}`, is not on and not off: callers
// ask the question whose "no" is safe.

#include "cli/import/hocon.hpp"
#include "cli/import/import_rule.hpp"
#include "config/emqx_keys.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cli {

bool is_on(const hocon_value* value);
bool is_off(const hocon_value* value);

/// Whether it is `null` without quotes, which stands for the default.
bool is_null(const hocon_value& value);
/// Whether the value is present and neither off, `disabled`, null nor empty.
bool is_in_use(const hocon_value* value);

/// The entries of a list, such as `authentication`, except those with
/// `enable = false`. A single value counts as a list of one.
std::vector<const hocon_value*> enabled_entries(const hocon_value* list);

/// Whether an authenticator or a source applies only to some clients.
bool has_precondition(const hocon_value& entry);

std::string text_or(const hocon_value* value, std::string_view otherwise);
/// The items of a list, or the parts of a text between its commas.
std::vector<std::string> texts_of(const hocon_value& value);
/// What the table of EMQX's keys says about a setting.
config::emqx_meaning meaning_of(std::string_view key, const hocon_value& value);
/// The value in TOML notation. Numbers and booleans have no quotes.
std::string toml_of(const hocon_value& value);
/// Likewise for a duration, where EMQX reads a bare number as milliseconds.
std::string duration_of(const hocon_value& value);
import_place place_of(const hocon_value& value);

/// The first line that is neither empty nor a comment of any of the formats.
std::string_view first_statement(std::string_view text);

template <class Names>
bool is_among(const Names& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

/// Whether a key below `mqtt` is a limit or a tuning setting, which gives no
/// client a right.
bool is_mqtt_tuning(std::string_view key);

} // namespace troupe::cli
