#pragma once
// EMQX's acl.conf.

#include "cli/import/import_draft.hpp"

#include <string>
#include <string_view>

namespace troupe::cli {

/// A regular expression as a pattern of ours.
struct emqx_pattern {
  std::string glob;
  bool exact = true; ///< if not, the pattern fits more names
};
emqx_pattern glob_of_expression(std::string_view expression);

/// Makes rules that never allow more than those of the file: where ours cannot
/// say the same, an `allow` is left out, and a `deny` fits more clients.
void import_emqx_rules(import_draft& into, const std::string& text,
                       const std::string& file);

} // namespace troupe::cli
