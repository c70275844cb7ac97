#pragma once
// The long-lived services that the API's handlers use.

#include "actors/clients/connection/inside_door.hpp"
#include "admin/api/api_workers.hpp"
#include "admin/api/caller_rate_limit.hpp"
#include "admin/api/device_asker.hpp"
#include "admin/api/group_consumers.hpp"
#include "admin/api/http_publisher.hpp"
#include "admin/operations/clients/groups.hpp"
#include "admin/operations/clients/trace_plans.hpp"
#include "config/sections.hpp"

#include <atomic>
#include <memory>
#include <optional>

namespace troupe::admin {

base::token_rate token_rate_of(const std::optional<config::rate>& setting);

/// Settles the leases that this node has given out.
/// @returns the ids that name none of them.
std::vector<std::string> settle_here(group_consumers& consumers,
                                     const ops::settle_leases& request);

/// Owned by `http_service`. It belongs to the thread that runs `io`, unless
/// said otherwise.
struct api_services {
  /// `context` and `operations` outlive this.
  api_services(boost::asio::io_context& context, operation_runner& operations,
               const config::settings& settings);

  /// To be called once the node has started, before `io` runs.
  void start(const actors::mqtt_options& mqtt);
  /// Applies reloaded settings. For any thread.
  void apply_reload(const actors::mqtt_options& mqtt);
  /// Waits for the blocking handlers, and refuses further ones. For any thread
  /// but theirs and the control thread, which has to run meanwhile.
  void join();

  boost::asio::io_context& io;
  operation_runner& runner;
  caller_rate_limit client_list_limit;
  std::uint32_t consumer_max_deliveries;
  /// It has to be created before there are reactors.
  std::shared_ptr<net::descriptor_channel> channel;
  // These exist from `start` on:
  std::optional<http_publisher> publisher;
  std::optional<actors::inside_door> door;
  std::optional<device_asker> devices;
  std::optional<group_consumers> consumers;

  std::atomic<bool> stopping{false}; ///< set by `join`, to end the uploads
  trace_scheduler traces;
  api_workers workers;
};

} // namespace troupe::admin
