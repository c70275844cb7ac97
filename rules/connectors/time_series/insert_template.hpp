#pragma once
// An INSERT of TDengine with placeholders. Its HTTP interface binds no
// parameters, so each value is quoted as its place in the statement demands.

#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {

class insert_template {
public:
  /// @throws bad_setting  it is not one INSERT.
  explicit insert_template(std::string_view source);

  /// What follows `INSERT INTO`; one statement can have many of these.
  /// `${unique_ns}` is `point_time_ns`, unless the output has such a field.
  /// @throws unfit_output  a value cannot stand in its place.
  std::string render(sql::value output, sql::arena& memory,
                     const position& at) const;
  /// Whether a placeholder is part of a name, such as that of the table.
  bool has_varying_names() const;
  /// The values of those placeholders.
  std::string render_names(sql::value output, sql::arena& memory) const;

private:
  enum class place : std::uint8_t {
    literal,
    value,          ///< `(${x})`
    whole_string,   ///< `'${x}'`, of which the quotes were taken away
    part_of_string, ///< `'no. ${x}'`
    name,           ///< `t_${x}`
    quoted_name,    ///< in backticks
  };

  /// @param quote  that is open before the placeholder `index`, or 0.
  /// @param depth  of parentheses there.
  place place_of(std::size_t index, char quote, int depth) const;
  static bool is_name(place where) {
    return where == place::name || where == place::quoted_name;
  }
  static void append(std::string& out, place where, sql::value x);

  std::vector<sql::text_template::piece> pieces_;
  std::vector<place> places_; ///< one for each piece
};

} // namespace troupe::rules::connectors
