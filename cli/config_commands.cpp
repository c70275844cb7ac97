#include "cli/config_commands.hpp"

#include "admin/ctl/ctl_settings.hpp"
#include "admin/operations/access/api_keys.hpp"
#include "admin/operations/access/login_policy.hpp"
#include "admin/operations/certificates/renewal_ca.hpp"
#include "admin/operations/node/maintenance.hpp"
#include "base/wall_time.hpp"
#include "base/whole_file.hpp"
#include "server/monitoring/certificate_list.hpp"
#include "server/process/data_directory.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/user_eyes.hpp"
#include "server/settings/checked_settings.hpp"
#include "server/settings/shared_settings.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <set>
#include <stdexcept>
#include <unistd.h>

namespace troupe::cli {

namespace {

int count_problems(std::size_t count) {
  std::fprintf(stderr, "troupe: %zu problem%s in the configuration\n", count,
               count == 1 ? "" : "s");
  return server::exit_configuration;
}

} // namespace

int print_problems(const std::vector<config::problem>& problems) {
  for (const auto& x : problems)
    std::fprintf(stderr, "%s\n", config::to_string(x).c_str());
  return count_problems(problems.size());
}

namespace {

void warn_of_expired(const config::settings& settings,
                     const server::checked_settings& checked) {
  server::certificate_list list;
  list.read_settings(settings, checked.https.get());
  list.read_listeners(settings, checked.listeners);
  std::set<std::string> told;
  for (const auto& one : list.all())
    if (one.expires_soon(base::wall_ms(), {}) && told.insert(one.file).second)
      std::printf("%s: the %s of %s has expired: renew it\n", one.file.c_str(),
                  one.is_crl() ? "revocation list" : "certificate",
                  server::printable(one.subject).c_str());
}

} // namespace

int check_config(const config::load_result& read, const std::string& file) {
  if (file.empty())
    std::printf("no file was named with --config, so only the defaults, the "
                "environment and --set are checked\n");
  if (const auto* problems = std::get_if<std::vector<config::problem>>(&read))
    return print_problems(*problems);
  const auto& loaded = std::get<config::loaded>(read);
  for (const auto& x : loaded.warnings)
    std::printf("%s\n", config::to_string(x).c_str());
  std::string wrong; // a line for each mistake
  const server::user_eyes as(loaded.values.node.data_dir);
  if (!as.name().empty() && !file.empty() && ::eaccess(file.c_str(), R_OK) != 0)
    wrong += file + ": cannot be read: " + std::strerror(errno) + '\n';
  auto checked = server::check_settings(loaded.values, file);
  server::attempt(checked.problems,
                  [&] { admin::keys_of_file(loaded.values); });
  server::attempt(checked.problems,
                  [&] { admin::login_policy_of(loaded.values); });
  server::attempt(checked.problems,
                  [&] { admin::renewal_ca_of(loaded.values.device_renewal); });
  for (const auto& x : checked.problems)
    wrong += x + '\n';
  for (const auto& x : checked.accounts.warnings)
    std::printf("%s\n", config::to_string(x).c_str());
  warn_of_expired(loaded.values, checked);
  checked.definitions.append_range(checked.imported_definitions);
  for (const auto& x : checked.definitions)
    for (const auto& text : x.warnings)
      std::printf("%s: %s: %s\n", file.c_str(), x.title().c_str(),
                  server::printable(text).c_str());
  if (!wrong.empty()) {
    std::fputs(wrong.c_str(), stderr);
    if (!as.name().empty())
      std::fprintf(
        stderr,
        "the files were read as the user %s, who owns %s; if that user cannot "
        "read a file, allow it with chgrp and chmod g+r\n",
        as.name().c_str(), loaded.values.node.data_dir.c_str());
    return count_problems(
      static_cast<std::size_t>(std::count(wrong.begin(), wrong.end(), '\n')));
  }
  std::printf("the configuration is valid\n");
  return server::exit_success;
}

int diff_config(const config::sources& from, const std::string& a,
                const std::string& b, bool as_json) {
  std::vector<config::loaded> both;
  std::vector<config::problem> problems;
  for (const auto& file : {a, b}) {
    auto one = from;
    one.file = file;
    auto read = config::load(one);
    if (const auto* its = std::get_if<std::vector<config::problem>>(&read))
      problems.insert(problems.end(), its->begin(), its->end());
    else
      both.push_back(std::move(std::get<config::loaded>(read)));
  }
  if (!problems.empty())
    return print_problems(problems);
  const auto answer =
    admin::ops::diff_answer(config::diff(both[0].values, both[1].values));
  std::fputs(admin::answer_text(answer, as_json, admin::print_diff).c_str(),
             stdout);
  return server::exit_success;
}

int reset_config(const std::string& data_dir, const std::string& key) try {
  namespace fs = std::filesystem;
  if (const auto problem = server::problem_of_reset(key)) {
    std::fprintf(stderr, "troupe: %s\n", problem->c_str());
    return server::exit_usage;
  }
  if (!fs::exists(fs::path{data_dir} / "state.db"))
    throw std::runtime_error(data_dir
                             + " has no data of a broker: name the directory "
                               "with --config or --data-dir");
  const server::data_directory locked{data_dir};
  const auto file = fs::path{data_dir} / server::pending_resets_file;
  const auto earlier =
    fs::exists(file) ? base::read_whole_file(file, 1U << 20U) : "";
  base::replace_file(file, earlier + key + '\n');
  // Root may run this command for a broker that has a user of its own.
  fs::permissions(file, fs::perms::group_read | fs::perms::others_read,
                  fs::perm_options::add);
  std::printf("the next start of this broker resets %s on all nodes\n",
              server::printable(key).c_str());
  return server::exit_success;
} catch (const std::runtime_error& failure) {
  std::fprintf(
    stderr, "troupe: %s\nfor a running broker, use troupe ctl config reset\n",
    failure.what());
  return server::exit_failure;
}

} // namespace troupe::cli
