#pragma once
// `troupe ctl tenant`: its arguments and its output.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/access/tenants.hpp"

namespace troupe::admin {

inline constexpr ctl_argument tenant_place[] = {
  {"NAME", "name", "The name of the tenant"},
};
inline constexpr ctl_argument tenant_limit_places[] = {
  {"NAME", "name", "The name of the tenant, which is its first topic level"},
  {"--max-sessions", "max_sessions",
   "The most sessions in the whole cluster, connected or not, or infinity"},
  {"--messages-rate", "messages_rate",
   "The most messages published on each node, such as 1000/s, or infinity"},
  {"--bytes-rate", "bytes_rate",
   "The most bytes published on each node, such as 1MB/s, or infinity"},
  {"--storage-percent", "storage_percent",
   "The tenant's share of the storage that the others leave, from 1 to 100, or "
   "default for durable.tenant_share"},
};
inline constexpr ctl_argument tenant_assign_places[] = {
  {"NAME", "name", "The name of the tenant, or @head-office"},
  {"--user", "users", "A user name, or a pattern with * and ?; may be repeated",
   ctl_argument::kind::list},
  {"--client", "clients",
   "The same for client IDs with passwords, which only the head office has",
   ctl_argument::kind::list},
};

std::string print_tenant(const boost::json::value& answer);
std::string print_tenants(const boost::json::value& answer);
std::string print_deleted_tenant(const boost::json::value& answer);

} // namespace troupe::admin
