#pragma once
// EMQX's authenticators and ACL sources on other servers, and their caches.

#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"
#include "server/access/chain_plan.hpp"

namespace troupe::cli {

/// The TOML table of an authenticator or a source, checked as the broker checks
/// it. An error says why the entry cannot be carried over.
base::result<std::string> backend_table(server::chain_kind kind,
                                        const import_files& from,
                                        hocon_value entry);

/// Reports a back end that relies on EMQX's default of `verify_none`.
void note_tls_verification(import_draft& into, const hocon_value& entry);

/// Call it after the back ends have been added.
void import_emqx_caches(import_draft& into, const hocon_value& conf);

/// Carries `mqtt.client_attrs_init` over, except an entry for `tns`.
void import_emqx_attributes(import_draft& into, const import_files& from,
                            const hocon_value& list);

} // namespace troupe::cli
