#include "admin/api/setting_changes.hpp"

#include "actors/routing/cluster_versions.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/operations/node_reports.hpp"
#include "base/features/expiry.hpp"
#include "base/features/listeners.hpp"
#include "base/features/version_7.hpp"
#include "base/features/version_9.hpp"
#include "server/broker.hpp"
#include "server/settings/shared_settings.hpp"
#include "server/text/json_fields.hpp"

#include <boost/algorithm/string/join.hpp>

#include <algorithm>
#include <mutex>
#include <thread>

namespace troupe::admin {

namespace json = boost::json;

namespace {

using namespace std::chrono_literals;
using refusal = std::optional<api_result>;

/// A node that does not know a stored setting applies none of the changes, and
/// stops the listeners that they touch.
refusal check_cluster_version(const actors::shared_state& shared,
                              const server::changed_settings& all) {
  static constexpr std::pair<std::string_view, base::feature> newer_settings[] =
    {{"namespace", base::features::tenants},
     {"zone", base::features::listener_zones},
     {"lenient", base::features::lenient_listeners},
     {"strict_topics", base::features::strict_topics},
     {"websocket.trusted_proxies", base::features::http_proxies},
     {"websocket.refuse_other_proxies", base::features::http_proxies},
     {"websocket.proxy_address_header", base::features::http_proxies},
     {"websocket.proxy_port_header", base::features::http_proxies},
     {"ssl_options.crl.urls", base::features::crl_downloads},
     {"ssl_options.crl.cacertfile", base::features::crl_downloads},
     {"ssl_options.crl.refresh_interval", base::features::crl_downloads},
     {"tcp_options.keepalive", base::features::listener_timeouts},
     {"websocket.idle_timeout", base::features::listener_timeouts},
     {"server_keepalive", base::features::listener_timeouts},
     {"session_expiry_interval", base::features::listener_timeouts},
     {"message_expiry_interval", base::features::listener_timeouts},
     {"msg_expiry_interval", base::features::retained_expiry},
     {"ssl_options.national", {"storing ssl_options.national", 7}}};
  for (const auto& section : all.sections())
    for (const auto& setting : newer_settings)
      if (section.value().at("values").as_object().contains(setting.first))
        if (const auto enabled =
              actors::require_feature(shared, setting.second);
            !enabled)
          return to_api(enabled.error());
  return std::nullopt;
}

refusal try_here(server::broker& of, const settings_edit& edit,
                 server::changed_settings& all) {
  if (auto no = edit(of, all))
    return no;
  if (auto no = check_cluster_version(of.node().shared(), all))
    return no;
  if (all.to_record().size() > shard::shared_records::value_max)
    return api_result::failure(
      400, "BAD_REQUEST",
      "the settings that are changed over the API may take at most 256KB in "
      "total: move them into the configuration file");
  const actors::node::closed_doors closed{of.node()};
  const auto problems = of.api_settings().attempt(all);
  if (problems.empty())
    return std::nullopt;
  return api_result::failure(400, "BAD_REQUEST",
                             boost::algorithm::join(problems, "\n"));
}

/// A node that is away or slow takes the record when it has caught up.
refusal wait_for_others(api_server& api, const api_request& by,
                        std::uint64_t revision) {
  const auto until = std::chrono::steady_clock::now() + 5s;
  const auto has_it = [&](const json::value& x) {
    return server::number_in(x.as_object(), "revision") >= revision;
  };
  json::array nodes;
  for (;; std::this_thread::sleep_for(20ms)) {
    nodes = ask_all(api, by, ops::node_report{ops::report_kind::settings}).rows;
    if (std::all_of(nodes.begin(), nodes.end(), has_it)
        || std::chrono::steady_clock::now() > until)
      break;
  }
  std::string problems;
  for (const auto& node : nodes)
    if (has_it(node))
      for (const auto& x : node.at("problems").as_array())
        problems += "\nnode " + server::text_in(node.as_object(), "node") + ": "
                    + std::string{x.as_string()};
  if (problems.empty())
    return std::nullopt;
  return api_result::failure(
    500, "UPDATE_FAILED",
    "the change is stored, but is not in force on all nodes: change the "
    "setting again, or fix these problems and reload those nodes"
      + problems);
}

} // namespace

refusal change_settings(api_server& api, const api_request& by,
                        const settings_edit& edit) {
  static std::mutex one_at_a_time; // an attempt would take another one back
  const std::lock_guard lock(one_at_a_time);
  const auto table = server::stored_settings(api.node());
  std::uint64_t revision = 0;
  auto all = table.find({}, &revision).value_or(server::changed_settings{});
  if (auto no = api.on_control(
        [&](server::broker& of) { return try_here(of, edit, all); }))
    return no;
  const auto stored = table.put({}, all, revision, &revision);
  if (stored)
    return wait_for_others(api, by, revision);
  api.on_control([](server::broker& of) { of.follow_api_settings(); });
  if (actors::is_outdated(stored))
    return api_result::failure(
      409, "CONFLICT",
      "settings were changed on another node at the same time: try again");
  return api_result::failure(
    503, "SERVICE_UNAVAILABLE",
    "the cluster has no quorum; the change may take effect when a majority of "
    "the nodes is available again");
}

json::object differing_values(const json::object& wanted,
                              const json::object& now) {
  json::object found;
  for (const auto& x : wanted)
    if (const auto* its = now.if_contains(x.key());
        its == nullptr || *its != x.value())
      found[x.key()] = x.value();
  return found;
}

std::optional<json::object> values_in_force(api_server& api,
                                            const std::string& section) {
  return api.on_control([&](server::broker& of) {
    return server::values_of(of.settings(), section);
  });
}

} // namespace troupe::admin
