#pragma once
// The body of a request, whose shape no value of a placeholder can change.

#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {

class body_template {
public:
  /// @param content_type  JSON and forms are escaped, each in its way.
  /// @param in_array      each body has to be one JSON value.
  /// @throws bad_setting
  body_template(std::string_view source, std::string_view content_type,
                bool in_array);
  std::string render(sql::value output, sql::arena& memory) const;

private:
  enum class escaping : std::uint8_t { none, form, json_value, json_string };

  void escape_as_json();

  sql::text_template text_;
  std::vector<escaping> escapings_; ///< one for each piece of `text_`
  bool whole_as_json_ = false;      ///< what is rendered is made a JSON value
};

} // namespace troupe::rules::connectors
