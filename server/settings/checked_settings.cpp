#include "server/settings/checked_settings.hpp"

#include "actors/clients/access/topic_rewrites.hpp"
#include "auth/address.hpp"
#include "auth/user_import.hpp"
#include "net/drivers/named_files.hpp"
#include "rules/sinks/rule_file.hpp"
#include "server/access/backend_file.hpp"
#include "server/backup/schedule_options.hpp"
#include "server/membership/membership.hpp"
#include "server/move/link_options.hpp"
#include "server/settings/encryption_keys.hpp"
#include "server/settings/listeners.hpp"

namespace troupe::server {

namespace {

void check_rewrites(const config::table_list& entries,
                    std::vector<std::string>& problems) {
  actors::topic_rewrites rules;
  for (std::size_t i = 0; i < entries.tables.size(); ++i)
    if (const auto added = rules.add(entries.tables[i]); !added)
      problems.push_back("rewrite.rules: entry " + std::to_string(i + 1) + ": "
                         + added.error().message);
}

} // namespace

checked_settings check_settings(const config::settings& settings,
                                const std::string& file,
                                const access::prepared* accounts) {
  checked_settings checked;
  auto& problems = checked.problems;
  net::drivers::set_config_file(file);
  if (const auto& how = settings.auth_users.hashed_with; !how.empty())
    if (const auto parsed = auth::hashed_with::parse(how); !parsed)
      problems.push_back("auth.users.hashed_with: " + parsed.error());
  attempt(problems,
          [&] { checked.accounts = access::read(settings, accounts); });
  if (auto backends = backends_of_file(settings.text_with_backends, file))
    checked.accounts.chains = std::move(*backends);
  else
    problems.push_back(backends.error().message);
  for (const auto& link : checked.accounts.chains.authentication)
    if (auto text = auth::backends::warning_about(chain_kind::authentication,
                                                  link.definition);
        !text.empty())
      checked.accounts.warnings.push_back(
        {file, "authentication." + link.id, std::move(text)});
  attempt(problems, [&] { checked.listeners = listeners_of(settings); });
  attempt(problems, [&] { checked.https = https_context_of(settings); });
  std::vector<std::string> warnings;
  attempt(problems,
          [&] { checked.keys = check_encryption_keys(settings, warnings); });
  for (const auto& text : warnings)
    checked.accounts.warnings.push_back({settings.storage.encryption_key_file,
                                         "storage.encryption_key_file", text});
  attempt(problems, [&] {
    checked.backups =
      std::make_shared<const schedule_options>(schedule_options_of(settings));
  });
  attempt(problems, [&] { membership::check(settings); });
  check_rewrites(settings.rewrite.rules, problems);
  for (const auto& proxy : settings.http.trusted_proxies.texts)
    if (const auto parsed = auth::network::parse(proxy);
        std::holds_alternative<std::string>(parsed))
      problems.push_back("http.trusted_proxies: "
                         + std::get<std::string>(parsed));
  attempt(problems, [&] {
    checked.definitions =
      rules::sinks::rules_of_file(settings.text_with_rules, file);
  });
  attempt(problems, [&] {
    checked.imported_definitions =
      rules::sinks::imported_rules(settings.root_keys.imported_rules_file);
  });
  attempt(problems,
          [&] { add_link_definitions(settings.move, checked.definitions); });
  return checked;
}

} // namespace troupe::server
