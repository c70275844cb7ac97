#pragma once
// EMQX's acl.conf.

#include "cli/import/emqx_listeners.hpp"
#include "cli/import/erlang_terms.hpp"

#include <cstddef>
#include <vector>

namespace troupe::cli {

struct emqx_acl_context {
  /// Null if no HOCON file was named. The ACL file may then be of EMQX 4.
  const std::vector<emqx_listener>* listeners = nullptr;
  /// The line of the file at which the text begins.
  std::size_t first_line = 1;
  /// The file is known to be of EMQX 4.
  bool is_version_4 = false;
  /// EMQX is known to have had the security profile `hardened`.
  bool is_hardened = false;
  /// If not null, the rules apply only to its `users` or `clients`.
  const import_rule* among = nullptr;
};

/// Whether a text is an acl.conf.
bool is_emqx_acl(std::string_view text);

/// A topic filter of EMQX 4, whose levels may be `%u` and `%c`.
import_topic emqx4_filter(const std::string& text);

/// Adds rules that never allow more than those of the file. Where acl.toml
/// cannot say the same, an allow rule is left out and a deny rule is widened.
/// @throws std::runtime_error  the text has a syntax error
void import_emqx_rules(import_draft& into, const import_file& file,
                       const emqx_acl_context& context);

/// Likewise for one rule.
void import_emqx_rule(import_draft& into, const erlang_term& rule,
                      const emqx_acl_context& context, const import_place& at);

/// Likewise for a rule of the built-in database, in the form of acl.conf.
/// @throws std::runtime_error  the rule is malformed
void import_emqx_acl_row(import_draft& into, const erlang_term& rule,
                         const emqx_acl_context& context,
                         const import_place& at);

} // namespace troupe::cli
