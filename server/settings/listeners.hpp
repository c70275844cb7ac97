#pragma once
// From the settings of listeners to the options of the node.

#include "actors/options/listener_options.hpp"
#include "config/sections.hpp"
#include "server/settings/ocsp_stapler.hpp"

#include <memory>
#include <string>
#include <vector>

namespace troupe::server {

/// Every listener that is enabled, certificates read.
/// @throws std::runtime_error naming setting, file and what to do, a line for
///         each listener
std::vector<actors::listener_options>
listeners_of(const config::settings& from);

/// What connections to the HTTP API have in common with `https.enable`, and
/// null without.
/// @throws std::runtime_error likewise
std::shared_ptr<const net::tls_context>
https_context_of(const config::settings& from);

/// For those whose certificate has a responder to be asked.
std::vector<ocsp_stapler::job>
ocsp_jobs_of(const config::settings& from,
             const std::vector<actors::listener_options>& listeners,
             const std::shared_ptr<const net::tls_context>& https);

/// Listeners of reactors share their address, so the system would let two
/// brokers of one user share it too: clients would then reach either.
/// @returns a text for each listener whose address somebody else has.
std::vector<std::string>
taken_addresses(const std::vector<actors::listener_options>& listeners,
                const std::vector<actors::listener_options>& ours);

} // namespace troupe::server
