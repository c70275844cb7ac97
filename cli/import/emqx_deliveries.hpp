#pragma once
// Turns on the deliveries that EMQX makes and this broker does not by default.
// Both functions follow the import of the settings below `mqtt`.

#include "cli/import/emqx4_conf.hpp"

namespace troupe::cli {

/// Resends, QoS 0 for offline sessions and automatic subscriptions.
void import_emqx_deliveries(import_draft& into, const hocon_value& conf);

/// The modules of EMQX 4 that deliver messages.
struct emqx4_delivery_modules {
  bool is_listed = false;  ///< The file loaded_modules was found.
  bool may_assume = false; ///< It was not, and no module would grant a right.
  bool presence = false;
  bool subscription = false;
  bool delayed = false;
  std::optional<bool> rewrite{};       ///< nothing: it is not known
  std::optional<bool> is_before_4_3{}; ///< nothing: the files do not show it
  bool has_acl = false; ///< ACL rules, a back end or a hook may deny a filter.
};

/// The same, with presence events, delayed messages and topic rewrites.
/// @param at  the place of defaults
void import_emqx4_deliveries(import_draft& into, emqx4_conf& conf,
                             const emqx4_delivery_modules& loaded,
                             const import_place& at);

} // namespace troupe::cli
