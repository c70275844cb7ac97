#pragma once
// Counts the logins of dashboard users in this process. Thread-safe.

#include <cstdint>
#include <string_view>
#include <vector>

namespace troupe::server {

struct metric;

/// `failed` means that the directory, the provider or the cluster has failed.
enum class login_outcome : std::uint8_t { accepted, refused, failed };

/// @param backend  `local`, `ldap` or `oidc`
void count_dashboard_login(std::string_view backend, login_outcome outcome);

void add_login_metrics(std::vector<metric>& to);

} // namespace troupe::server
