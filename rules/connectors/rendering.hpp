#pragma once
// What actions share that make text of the output of a rule.

#include "rules/connectors/connector.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/text_template.hpp"

namespace troupe::rules::connectors {

/// The placeholder that a TDengine action fills by itself.
inline constexpr std::string_view unique_time_name = "unique_ns";

/// An output that no target would take; says why.
struct unfit_output : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// @param name  of the setting, for the message.
/// @throws bad_setting
sql::text_template parse_template(std::string_view source,
                                  std::string_view name);
/// The parameter `name` of an action. @throws bad_setting
sql::text_template parameter_template(const boost::json::object& parameters,
                                      std::string_view name);

bool is_one_placeholder(const sql::text_template& text);
/// The value of a placeholder that stands alone, with its type; else a text.
sql::value value_of(const sql::text_template& text, sql::value output,
                    sql::arena& memory);

inline bool is_missing(sql::value x) { return x.is_undefined() || x.is_null(); }
/// Looks up a part of a topic, key or other name.
/// @param what  names the template in the error.
/// @throws unfit_output  the value is missing, so the name would be another's.
sql::value name_part_of(const sql::text_template::piece& piece,
                        std::string_view what, sql::value output,
                        sql::arena& memory);
/// Renders a name, all of whose parts are required. @throws unfit_output
std::string render_name(const sql::text_template& text, std::string_view what,
                        sql::value output, sql::arena& memory);
/// Like `render_name`, but nullopt for an empty template, and for a placeholder
/// that stands alone and is missing. @throws unfit_output
std::optional<std::string> render_optional(const sql::text_template& text,
                                           std::string_view what,
                                           sql::value output,
                                           sql::arena& memory);
/// Like `value_of`, for a payload. `null` is a payload.
/// @throws unfit_output  the template is one placeholder, which is undefined.
sql::value payload_value_of(const sql::text_template& text,
                            std::string_view what, sql::value output,
                            sql::arena& memory);
/// The text of `payload_value_of`. @throws unfit_output
std::string render_payload(const sql::text_template& text,
                           std::string_view what, sql::value output,
                           sql::arena& memory);

/// A number, also one that is written as text; else undefined.
sql::value number_in(sql::value x, sql::arena& memory);
/// Likewise, if it is whole.
std::optional<std::int64_t> integer_in(sql::value x, sql::arena& memory);

/// `true`, `false`, 1 or 0, also as text.
std::optional<bool> boolean_in(sql::value x);

/// Whether `text` has one of ASCII's control characters.
bool has_control(std::string_view text);
/// Whether it is not empty, and all ASCII's letters and digits or of `others`.
bool is_word(std::string_view text, std::string_view others = "_");
/// Appends `text` with a backslash before each of `special`.
void append_backslashed(std::string& out, std::string_view text,
                        std::string_view special);
/// 16 hexadecimal digits, the same on each node and in each release.
std::string fingerprint(std::string_view text);

} // namespace troupe::rules::connectors
