#pragma once
// Paths and queries into which the output of a rule goes.

#include "net/drivers/url.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {

/// The request target of RFC 9112: path and query, with placeholders.
class target_template {
public:
  /// @param more  continues the path of `base`, and may add to its query.
  /// @throws bad_setting
  target_template(const url& base, std::string_view more);
  /// @throws unfit_output  it would leave its folder, or is too long.
  std::string render(sql::value output, sql::arena& memory) const;
  bool is_constant() const {
    return std::ranges::none_of(pieces_,
                                &sql::text_template::piece::is_placeholder);
  }

private:
  std::vector<sql::text_template::piece> pieces_; ///< literals are encoded
};

} // namespace troupe::rules::connectors
