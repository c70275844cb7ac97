#include "admin/operations/devices/device_timeline.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "admin/operations/time_range.hpp"
#include "auth/tenant_name.hpp"
#include "base/wall_time.hpp"
#include "config/text.hpp"
#include "devices/timeline_events.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe::admin::ops {

namespace {
namespace timelines {

struct event_filter {
  std::vector<std::string> names; ///< empty: all
  time_range times;

  bool matches(const devices::timeline_event& event) const {
    return times.contains(event.at_ms * 1'000)
           && (names.empty()
               || std::ranges::contains(names, devices::name_of(event.kind)));
  }
};

base::result<event_filter> read_filter(const list_device_events& request) {
  const auto times = read_time_range(request.from, request.to, base::wall_ms());
  if (!times)
    return times.error();
  event_filter filter{config::read_text_list(request.event).texts, *times};
  const auto& known = devices::timeline_kind_names;
  for (const auto& name : filter.names)
    if (!std::ranges::contains(known, name)) {
      auto text = "there is no event " + devices::quoted_value(name) + "; use";
      for (const auto one : known)
        text.append(one == known.front() ? " " : ", ").append(one);
      return invalid(std::move(text));
    }
  return filter;
}

/// As with receipts, a tenant sees its own commands without its prefix, and the
/// state of the head office's.
/// @returns false if the event is hidden from the tenant.
bool adapt_to_tenant(devices::timeline_event& event,
                     const std::string& tenant) {
  if (tenant.empty() || event.kind != devices::timeline_kind::command)
    return true;
  const auto publisher = event.details.extract("namespace");
  if (publisher.empty()) {
    event.subject.clear();
    std::erase_if(event.details,
                  [](const auto& detail) { return detail.first != "receipt"; });
    event.details.emplace("hidden", "true");
    return true;
  }
  if (publisher.mapped() != tenant)
    return false;
  // The topics of a tenant's registered devices have no prefix.
  if (const auto prefix = auth::tenant_prefix(tenant);
      event.subject.starts_with(prefix))
    event.subject.erase(0, prefix.size());
  return true;
}

boost::json::object event_view(const actors::device_catalog& catalog,
                               devices::timeline_event event,
                               bool sees_payloads) {
  if (!sees_payloads && event.kind == devices::timeline_kind::job)
    event.reason.clear();
  if (!sees_payloads && event.kind == devices::timeline_kind::desired_changed)
    event.details.erase("keys");
  // A group that has been deleted since keeps its ID.
  if (const auto id = event.details.find("group_id");
      id != event.details.end()
      && (id->second.empty() || catalog.find_group(id->second))) {
    event.details["group"] = catalog.path_of(id->second);
    event.details.erase(id);
  }
  boost::json::object view;
  view["time"] = actors::utc_of(event.at_ms);
  view["event"] = devices::name_of(event.kind);
  view["subject"] = text_or_null(event.subject);
  view["status"] = text_or_null(event.status);
  view["reason"] = text_or_null(event.reason);
  view["address"] = text_or_null(event.address);
  auto& details = view["details"].emplace_object();
  for (const auto& detail : event.details)
    details[detail.first] = detail.second;
  return view;
}

} // namespace timelines
} // namespace

operation_result
list_device_events::run(const operation_context& context) const {
  const auto filter = timelines::read_filter(*this);
  if (!filter)
    return filter.error();
  auto& node = context.node.shared();
  const auto visible = require_device(node, name, tenant);
  if (!visible)
    return visible.error();
  auto stored = actors::device_store{node}.read_timeline(*visible);
  if (!stored)
    return stored.error();
  // The device may have moved to another tenant in between.
  const auto device = require_device(node, name, tenant);
  if (!device)
    return device.error();
  boost::json::array rows;
  for (auto& one : devices::order_timeline(*device, std::move(*stored)))
    if (filter->matches(one) && timelines::adapt_to_tenant(one, tenant))
      rows.emplace_back(timelines::event_view(node.devices->catalog,
                                              std::move(one), sees_payloads));
  boost::json::object reply;
  reply["data"] = std::move(rows);
  return boost::json::value(std::move(reply));
}

operation_list timeline_operations() { return entries_of<list_device_events>; }

} // namespace troupe::admin::ops
