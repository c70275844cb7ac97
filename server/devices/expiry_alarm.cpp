#include "server/devices/expiry_alarm.hpp"

#include "actors/devices/device_row_reader.hpp"
#include "actors/shards/shared_state.hpp"
#include "devices/row_keys.hpp"

#include <string>
#include <utility>

namespace troupe::server {

namespace {

constexpr std::string_view expiry_alarm_name = "device_certificates";
/// The pause after a count, for each device in it. A million give four minutes.
constexpr std::chrono::microseconds pause_per_expiring_device{250};

struct expiry_counts {
  std::int64_t expiring = 0; ///< includes the expired ones
  std::int64_t expired = 0;
};

base::result<expiry_counts> count_expiries(actors::shared_state& node,
                                           std::int64_t now_ms,
                                           std::int64_t until_ms) {
  const auto prefix = devices::row_prefix(devices::row_kind::expiry_index);
  const auto first_valid = prefix + devices::expiry_part(now_ms);
  const auto end = prefix + devices::expiry_part(until_ms);
  const actors::device_row_reader reader{node, {actors::freshness::recent}};
  expiry_counts counts;
  // Mostly the first row shows that nothing expires.
  actors::row_scan range{.prefixes = {prefix}, .limit = 1};
  do {
    auto page = reader.scan(range);
    if (!page)
      return page.error();
    for (const auto& row : page->rows) {
      if (row.first >= end)
        return counts;
      ++counts.expiring;
      counts.expired += row.first < first_valid ? 1 : 0;
    }
    range.after = std::move(page->next);
    range.limit = 4'096;
  } while (!range.after.empty());
  return counts;
}

} // namespace

base::result<void> expiry_alarm::step(actors::shared_state& node, bool leads,
                                      std::chrono::milliseconds warning_time) {
  using namespace std::chrono_literals;
  const auto now_ms = node.options.world.wall_ms();
  if (!leads || !node.has_devices.load()) {
    next_count_ = {};
    node.alarms.clear(expiry_alarm_name, now_ms);
    return {};
  }
  if (std::chrono::steady_clock::now() < next_count_)
    return {};
  // Whole days make the count agree with the search that the message names.
  const auto warned = std::chrono::ceil<std::chrono::days>(warning_time);
  const auto counts = count_expiries(node, now_ms, now_ms + warned / 1ms);
  next_count_ = std::chrono::steady_clock::now() + 4s;
  if (!counts)
    return counts.error();
  next_count_ += counts->expiring * pause_per_expiring_device;
  if (counts->expiring == 0) {
    node.alarms.clear(expiry_alarm_name, now_ms);
    return {};
  }
  const auto total = std::to_string(counts->expiring);
  const auto expired = std::to_string(counts->expired);
  const auto limit = std::to_string(warned.count());
  node.alarms.raise(
    expiry_alarm_name,
    "the certificates of " + total + " devices expire within " + limit
      + " days, and " + expired + " of them have expired; "
      + "renew them, and find them with the condition certificate_days_left < "
      + limit,
    {{"devices", total}, {"expired", expired}, {"days", limit}}, now_ms);
  return {};
}

} // namespace troupe::server
