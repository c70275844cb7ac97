#pragma once
// `troupe setup`: a complete folder for each node of a cluster.

#include "cli/ca_files.hpp"
#include "cli/setup/cluster_plan.hpp"

#include <CLI/CLI.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::cli {

class setup_commands {
public:
  void add_to(CLI::App& app);
  bool chosen() const { return setup_ != nullptr && setup_->parsed(); }
  /// Prints the new folders and the next steps on stdout, and errors on stderr.
  /// @returns the exit code of the process.
  int run() const;

private:
  void add_node_options(CLI::App& command);
  base::result<std::string> execute() const;

  CLI::App* setup_ = nullptr;
  std::string directory_;
  node_request request_;
  std::string cluster_name_ = "troupe";
  std::string node_name_;
  std::uint32_t shards_ = 0;
  std::vector<std::string> topic_keys_;
  unsigned days_ = default_certificate_days;
  bool for_service_ = false;
};

} // namespace troupe::cli
