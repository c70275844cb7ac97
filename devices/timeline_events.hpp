#pragma once
// Describes changes of a device as events, and puts its events in order.

#include "devices/execution.hpp"
#include "devices/timeline.hpp"

#include <vector>

namespace troupe::devices {

/// The details have the new kind, group, gateway or `enabled`, the names of the
/// changed attributes, and whether credentials were added or removed.
timeline_event event_of_change(const device_settings& before,
                               const device_settings& after);

/// The issuer, serial number and expiry, as the details of an event.
text_map certificate_details(const net::certificate_facts& facts);

/// Returns nothing unless the status has changed, and two events for a retry.
/// @param before  null: the execution is new.
std::vector<timeline_event> events_of_execution(const execution* before,
                                                const execution& after);

/// Adds the event of an execution that is canceled, unless it is stored
/// already.
void add_derived_event(std::vector<timeline_event>& stored,
                       const execution& subject);

/// An open connection has no event, because the device's row has its time and
/// address. This is its event once a later connection replaces it there.
timeline_event event_of_connect(const device_presence& open);

/// One event for the end of a connection and, if `before` is online, also for
/// its beginning. A connect therefore writes no row.
timeline_event event_of_disconnect(const device_presence& before,
                                   std::int64_t at_ms, std::string reason);

/// Returns the stored events and those that follow from them or from the
/// device, the newest first. Nodes report connections in batches, so the times
/// decide before the numbers.
std::vector<timeline_event> order_timeline(const device& subject,
                                           std::vector<timeline_event> stored);

} // namespace troupe::devices
