#pragma once
// The directory of `troupe setup`: a folder for each node, and the folder `ca`
// with the certificate authority (CA) and the list of nodes.

#include "base/result.hpp"
#include "cli/setup/cluster_plan.hpp"

#include <filesystem>
#include <string>

namespace troupe::cli {

/// Each function changes everything or nothing, and returns the text that tells
/// the user what was written and what to do next. They throw
/// `std::filesystem::filesystem_error` and `net::certificate_error`.
class setup_directory {
public:
  /// @param days  how long new node certificates are valid.
  setup_directory(std::filesystem::path path, unsigned days)
    : path_(std::move(path)),
      days_(days) {}

  /// @param plan  has the cluster's settings, and no nodes yet.
  base::result<std::string> create(cluster_plan plan,
                                   const node_request& request) const;
  base::result<std::string> add(const node_request& request) const;
  /// Writes another folder for the node, with a new key and certificate.
  base::result<std::string> renew(const std::string& name) const;
  /// Puts all certificates of the node on the revocation list.
  base::result<std::string> revoke(const std::string& name) const;

private:
  std::filesystem::path path_;
  unsigned days_;
};

} // namespace troupe::cli
