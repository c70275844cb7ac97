#pragma once
// The state that operations use besides the broker.

#include "admin/operations/access/api_keys.hpp"
#include "admin/operations/access/login_policy.hpp"
#include "admin/operations/audit/audit_log.hpp"
#include "admin/operations/clients/group_count_cache.hpp"
#include "admin/operations/jobs/upload_limits.hpp"
#include "admin/operations/node/cluster_history.hpp"
#include "admin/operations/node/monitor.hpp"
#include "admin/operations/node/troubles.hpp"
#include "server/operator_interfaces.hpp"

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace troupe::admin {

class device_import_service;
class drain_service;
class operation_runner;
class verification_service;

namespace ops {
struct settle_leases;
} // namespace ops

/// Owned by `admin_service`, which fills it in before the first operation runs.
struct node_services {
  node_services(const std::filesystem::path& data_dir, std::string node_name)
    : audit(data_dir, std::move(node_name)) {}

  /// For an operation that runs other operations, or needs the control thread
  /// only for a moment.
  operation_runner* runner = nullptr;
  drain_service* drain = nullptr; ///< set once the node has started
  verification_service* verification = nullptr;
  device_import_service* imports = nullptr;
  audit_log audit;
  troubles troubled_clients;
  current_login_policy logins;
  upload_limits firmware_uploads;
  group_count_cache group_counts;
  /// Empty on a node that does not serve HTTP.
  std::optional<monitor> history;
  cluster_history totals; ///< empty on a node that is in no cluster
  /// The keys of `api_key.bootstrap_file`. For the control thread only.
  std::vector<api_key> file_keys;
  /// The addresses of the HTTP listeners. For the control thread only.
  std::function<std::vector<server::operator_interfaces::address>()> addresses;
  /// Settles leases of HTTP consumers and returns the ids that name none. It
  /// blocks. Empty on a node that does not serve HTTP.
  std::function<std::vector<std::string>(const ops::settle_leases&)> settle;
};

} // namespace troupe::admin
