#pragma once
// Nodes of a cluster in one process, for benchmarks of what is between them.

#include "cluster/links/hub.hpp"
#include "net/certificate_authority.hpp"

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>

namespace troupe::bench {

inline net::certificate_authority::validity today() {
  const auto now = std::chrono::system_clock::now();
  return {now - std::chrono::hours{1}, now + std::chrono::hours{24}};
}

/// A node that listens on a free port of loopback, with a certificate in
/// `folder` that `authority` issues.
inline cluster::links::hub_options
hub_options_of(cluster::links::node_id number,
               const std::filesystem::path& folder,
               net::certificate_authority& authority) {
  cluster::links::hub_options made;
  made.own.node = number;
  made.own.node_name = "node" + cluster::links::to_string(number);
  made.bind = "127.0.0.1:0";
  const auto file = [&](const std::string& name, const std::string& text) {
    std::ofstream{folder / name} << text;
    return (folder / name).string();
  };
  const auto issued = authority.issue_node(made.own.node_name, today());
  made.certificates = {file(made.own.node_name, issued.certificate),
                       file(made.own.node_name + ".key", issued.key),
                       {},
                       file("ca", authority.own().certificate)};
  return made;
}

} // namespace troupe::bench
