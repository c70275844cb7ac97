#pragma once
// `troupe import`: from the files of another broker to ours.

#include "cli/import/import_draft.hpp"

#include <CLI/CLI.hpp>

#include <string>
#include <vector>

namespace troupe::cli {

/// Writes a configuration, users and rules that `troupe config check` takes,
/// and lists what could not be carried over.
class import_commands {
public:
  void add_to(CLI::App& app);
  /// Was it typed?
  bool chosen() const { return import_ != nullptr && import_->parsed(); }
  /// The list goes to stdout, mistakes to stderr. Nothing is written if there
  /// is a mistake.
  /// @returns the exit code of the process.
  int run() const;

private:
  CLI::App* add_broker(const char* name, const char* files);
  int make() const;
  void tell(const import_draft& made) const;

  CLI::App* import_ = nullptr;
  CLI::App* mosquitto_ = nullptr;
  std::vector<std::string> files_;
  std::string directory_;
  std::string service_;
  std::string encoding_;
  bool replace_ = false;
};

} // namespace troupe::cli
