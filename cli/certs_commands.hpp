#pragma once
// `troupe certs`: certificates made by one command.

#include "cli/ca_files.hpp"

#include <CLI/CLI.hpp>

#include <string>
#include <vector>

namespace troupe::cli {

/// Makes an authority, a server's, clients' and nodes' certificates and a list
/// of revoked ones in one directory. Existing files are kept: the command can
/// be given again for more clients.
class certs_commands {
public:
  void add_to(CLI::App& app);
  /// Was it typed?
  bool chosen() const { return certs_ != nullptr && certs_->parsed(); }
  /// Names the new files on stdout, mistakes on stderr. Everything is checked
  /// before anything is written.
  /// @returns the exit code of the process.
  int run() const;

private:
  void check() const;
  int make() const;

  CLI::App* certs_ = nullptr;
  std::string directory_;
  std::vector<std::string> names_;
  std::vector<std::string> clients_;
  std::vector<std::string> nodes_;
  std::vector<std::string> revoke_;
  unsigned days_ = default_certificate_days;
  bool sm2_ = false;
};

} // namespace troupe::cli
