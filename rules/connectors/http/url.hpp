#pragma once
// Addresses of web services, and paths into which strangers' text goes.

#include "rules/connectors/endpoint.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {

struct url {
  bool https = false;
  endpoint server{};
  std::string path{};  ///< empty, or begins with `/`
  std::string query{}; ///< without `?`
};

/// @param name  of the setting, for messages.
/// @param bare_port  not 0: `HOST[:PORT]` will do, and this is its default.
/// @throws bad_setting
url parse_url(std::string_view text, const std::string& name,
              std::uint16_t bare_port = 0);

/// With all but the unreserved characters of RFC 3986 and `kept` as `%XX`.
std::string percent_encoded(std::string_view text, std::string_view kept = {});

/// The request target of RFC 9112: path and query, with placeholders.
class target_template {
public:
  /// @param more  continues the path of `base`, and may add to its query.
  /// @throws bad_setting
  target_template(const url& base, std::string_view more);
  /// @throws unfit_output  it would leave its folder, or is too long.
  std::string render(sql::value output, sql::arena& memory) const;

private:
  std::vector<sql::text_template::piece> pieces_; ///< literals are encoded
};

} // namespace troupe::rules::connectors
