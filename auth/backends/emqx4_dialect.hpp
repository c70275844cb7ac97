#pragma once
// The setting `dialect`, the values that EMQX 4 sent, and the topics in its ACL
// rules.

#include "auth/backends/backend.hpp"

namespace troupe::auth::backends {

inline constexpr auto dialect_settings = std::to_array<net::drivers::setting>({
  {"dialect", net::drivers::setting::kind::text,
   "Whether the answers mean what they meant to EMQX 4, or to EMQX 5 and "
   "later, which is the default.",
   "", false, "emqx5|emqx4"},
});

bool is_emqx4(const boost::json::object& checked);

/// Refuses the settings of the dialect `emqx4` without that dialect, and a `%u`
/// or `%c` that was meant as a placeholder.
/// @throws net::drivers::bad_setting
void check_dialect(const boost::json::object& checked);

/// Makes `target` send EMQX 4's words for missing values, since an empty text
/// may find other rows or pass a service's checks. An ACL source denies the
/// user names that begin with `$`, about which EMQX 4 never asked it.
std::shared_ptr<const backend>
with_emqx4_values(std::shared_ptr<const backend> target,
                  const boost::json::object& checked);

/// A topic filter of EMQX 4, as a filter of an `acl_rule`.
struct emqx4_topic {
  /// The levels `%u` and `%c` become placeholders.
  explicit emqx4_topic(std::string_view text);

  std::string filter;
  bool all_topics = false; ///< includes the topics that begin with `$`
  /// A part of the text that would have another meaning here; may be empty.
  std::string_view unsupported;

  /// EMQX 4 lets a leading wildcard match `$`, which a deny rule keeps doing.
  /// @returns false if the text is no filter that a rule can have.
  bool add_to(acl_rule& rule) const;
};

/// Reads the ACL claim of a token, which denies all that it does not list.
/// @returns null unless the claim is an object.
std::shared_ptr<const acl> emqx4_token_acl(const boost::json::value& claim);

} // namespace troupe::auth::backends
