#include "server/devices/device_metrics.hpp"

#include "actors/devices/device_hub.hpp"

namespace troupe::server {

void observe_devices(const actors::shared_state& node, observation& into) {
  into.device_totals = node.devices->totals();
  for (std::size_t i = 0; i < into.device_counters.size(); ++i)
    into.device_counters[i] =
      node.devices->counted(static_cast<devices::counter>(i));
}

void add_device_metrics(std::vector<metric>& to) {
  const auto add = [&to](std::string_view name, metric_type type,
                         std::string_view help, auto read) {
    to.push_back(
      plain_metric("troupe_devices_" + std::string{name}, type, help, read));
  };
  using devices::device_counts;
  const auto add_gauge = [&add](std::string_view name,
                                std::uint64_t device_counts::* member,
                                std::string_view help) {
    add(name, metric_type::gauge, help,
        [member](const observation& of) { return of.device_totals.*member; });
  };
  add_gauge("registered", &device_counts::total,
            "Registered devices in the whole cluster");
  add_gauge("online", &device_counts::online,
            "Registered devices that are connected to any node");
  add_gauge("offline", &device_counts::offline,
            "Registered devices that were connected, and are not now");
  add_gauge("missing", &device_counts::missing,
            "Devices that have been offline for their kind's missing_after");
  add_gauge("disabled", &device_counts::disabled,
            "Registered devices that may not connect");
  for (std::size_t i = 0; i < devices::counter_descriptions.size(); ++i)
    add(devices::counter_descriptions[i].name, metric_type::counter,
        devices::counter_descriptions[i].help,
        [i](const observation& of) { return of.device_counters[i]; });
}

} // namespace troupe::server
