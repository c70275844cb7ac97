#include "cluster/links/hello.hpp"

#include "base/secrets.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>

namespace troupe::cluster::links {

using protocol::printable;

std::string_view name_of(lane x) noexcept {
  return x == lane::consensus ? "consensus" : "bulk";
}

std::string_view name_of(cause x) noexcept {
  switch (x) {
  case cause::unknown:
    break;
  case cause::no_link:
    return "no_link";
  case cause::other_cluster:
    return "other_cluster";
  case cause::no_common_version:
    return "no_common_version";
  case cause::not_a_member:
    return "not_a_member";
  case cause::removed:
    return "removed";
  case cause::own_number:
    return "own_number";
  case cause::clone:
    return "clone";
  case cause::older_incarnation:
    return "older_incarnation";
  case cause::other_node:
    return "other_node";
  case cause::wrong_certificate:
    return "wrong_certificate";
  case cause::other_settings:
    return "other_settings";
  case cause::superseded:
    return "superseded";
  case cause::edge_refused:
    return "edge_refused";
  case cause::duplicate:
    return "duplicate";
  case cause::stopped:
    return "stopped";
  case cause::silent:
    return "silent";
  case cause::closed:
    return "closed";
  case cause::malformed:
    return "malformed";
  case cause::connection_refused:
    return "connection_refused";
  case cause::unreachable:
    return "unreachable";
  case cause::start_taken:
    return "start_taken";
  case cause::not_ready:
    return "not_ready";
  }
  return "unknown";
}

bool is_refusal(cause x) noexcept {
  return x >= cause::no_link && x < cause::duplicate;
}

std::string to_string(node_id x) {
  return std::to_string(static_cast<std::uint64_t>(x));
}

std::string who(const hello& x) {
  return "node " + to_string(x.node) + " \"" + printable(x.node_name) + '"';
}

std::string to_string(const cluster_id& x) {
  return base::to_hex({reinterpret_cast<const char*>(x.data()), x.size()});
}

std::optional<std::uint16_t> common_version(const hello& a,
                                            const hello& b) noexcept {
  const auto highest = std::min(a.versions.highest, b.versions.highest);
  if (highest < std::max(a.versions.lowest, b.versions.lowest))
    return std::nullopt;
  return highest;
}

} // namespace troupe::cluster::links
