#pragma once
// Authenticators and ACL sources in the configuration file.

#include "server/access/chain_plan.hpp"

namespace troupe::server {

/// Reads and validates the tables of each `chain_section`.
/// @param text  `config::settings::text_with_backends`
/// @param file  its name, for error messages
/// @returns an error with one line for each invalid table.
base::result<per_chain<chain_links>> backends_of_file(const std::string& text,
                                                      const std::string& file);

} // namespace troupe::server
