#pragma once
// The validation that a start, a reload and `troupe config check` share.

#include "actors/options/listener_options.hpp"
#include "config/sections.hpp"
#include "rules/sinks/definitions/definition.hpp"
#include "server/access/access.hpp"
#include "storage/encryption/key_ring.hpp"

#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe::server {

struct schedule_options;

/// The contents of the files that the settings name. Nothing is in force yet.
struct checked_settings {
  access::prepared accounts;
  std::vector<actors::listener_options> listeners;
  std::shared_ptr<const net::tls_context> https; ///< null without HTTPS
  std::vector<rules::sinks::definition> definitions;
  std::vector<rules::sinks::definition> imported_definitions;
  /// Null without encryption, and if a key command has yet to provide them.
  std::shared_ptr<const storage::key_ring> keys;
  std::shared_ptr<const schedule_options> backups;
  /// Every error that was found. A part with an error is empty above.
  std::vector<std::string> problems;
};

/// Reads users, ACL rules, certificates and the rule engine's definitions.
/// @param file  the name of the configuration file, for error messages.
/// @param accounts  are kept, so that their files are not read. May be null.
checked_settings check_settings(const config::settings& settings,
                                const std::string& file,
                                const access::prepared* accounts = nullptr);

/// Runs `step` and adds the error that it throws to `problems`, so that one
/// report names all errors.
template <class F>
void attempt(std::vector<std::string>& problems, F&& step) {
  try {
    step();
  } catch (const std::runtime_error& error) {
    problems.emplace_back(error.what());
  }
}

} // namespace troupe::server
