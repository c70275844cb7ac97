#pragma once
// `troupe ctl`.

#include "server/membership/recover_command.hpp"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include <filesystem>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace troupe::admin {
struct ctl_command;
} // namespace troupe::admin

namespace troupe::cli {

/// The commands of `ctl_commands` on the command line, and the one chosen.
class ctl_client {
public:
  void add_to(CLI::App& ctl);
  /// Whether an empty value means something harmless: all rows of a list.
  bool may_be_empty(const CLI::Option* x) const { return filters_.contains(x); }

  /// Asks the broker whose socket is `at` and prints the answer.
  /// @returns the exit code of the process.
  int run(const std::filesystem::path& at) const;
  /// `cluster recover` was typed, which is for a broker that does not run; and
  /// with which options.
  bool recovers() const noexcept { return recovers_; }
  const server::recovery_request& recovery() const noexcept {
    return recovery_;
  }
  /// Likewise, one command of the table that was not typed as `ctl`.
  static int run(const std::filesystem::path& at, std::string_view command,
                 boost::json::object with, bool as_json);

private:
  void add(CLI::App& to, const admin::ctl_command& command);
  static int carry_out(const std::filesystem::path& at,
                       const admin::ctl_command& command,
                       boost::json::object with, bool as_json,
                       const boost::json::object& whom = {});

  std::set<const CLI::Option*> filters_;
  bool json_ = false;
  bool all_nodes_ = false;
  std::string node_;
  const admin::ctl_command* chosen_ = nullptr;
  bool recovers_ = false;
  server::recovery_request recovery_;
  /// The typed values, by command and key.
  std::map<std::string, std::map<std::string, std::string>> arguments_;
};

} // namespace troupe::cli
