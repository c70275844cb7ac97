#include "admin/operations/cluster/restart_check.hpp"

#include "actors/shards/node_storage.hpp"
#include "admin/operations/access/api_keys.hpp"
#include "admin/operations/access/login_policy.hpp"
#include "admin/operations/operation_runner.hpp"
#include "server/broker.hpp"
#include "server/settings/checked_settings.hpp"
#include "server/settings/encryption_keys.hpp"
#include "storage/encryption/directory_keys.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::admin {

std::vector<std::string> find_restart_problems(operation_runner& runner) {
  const auto sources =
    runner.on_control([](server::broker& broker) { return broker.sources(); });
  const auto read = config::load(sources);
  std::vector<std::string> problems;
  if (const auto* errors = std::get_if<std::vector<config::problem>>(&read)) {
    for (const auto& error : *errors)
      problems.push_back(config::to_string(error));
    return problems;
  }
  const auto& settings = std::get<config::loaded>(read).values;
  auto checked = server::check_settings(settings, sources.file);
  problems = std::move(checked.problems);
  if (const auto* disk = runner.node().storage();
      problems.empty() && disk != nullptr && disk->options().keys)
    server::attempt(problems, [&] {
      // The drain's answer waits for this, so a hung key store must not delay
      // it.
      auto hurried = settings;
      hurried.storage.encryption_key_timeout =
        std::min(settings.storage.encryption_key_timeout,
                 std::chrono::milliseconds{3'000});
      storage::require_keys(disk->options().directory,
                            server::encryption_keys_of(hurried).get());
    });
  server::attempt(problems, [&] { keys_of_file(settings); });
  server::attempt(problems, [&] { login_policy_of(settings); });
  return problems;
}

} // namespace troupe::admin
