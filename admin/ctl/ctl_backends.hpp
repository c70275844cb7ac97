#pragma once
// `troupe ctl backends`: authenticators and ACL sources on other servers.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

inline constexpr ctl_argument backend_cache_places[] = {
  {"[CHAIN]", "kind", "authentication or authorization; both by default"},
};

std::string print_backends(const boost::json::value& answer);
std::string print_backend_cache_reset(const boost::json::value& answer);

} // namespace troupe::admin
