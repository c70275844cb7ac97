#pragma once
// What a node counts about devices.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::devices {

enum class counter : std::uint8_t {
  logins,
  logins_refused,
  enrolled,
  certificates_issued,
  certificate_requests_rejected,
  requests_denied,
  requests_throttled,
  file_bytes_sent,
  file_downloads,
  file_downloads_refused,
  jobs_aborted,
  // The leader of a shard counts these when it applies a command:
  disconnected,
  presence_changes,
  receipts_acknowledged,
  receipts_expired,
  receipts_discarded,
  receipts_refused,
  publishes_repeated,
  requests_accepted,
  requests_rejected,
  shadow_updates,
  executions_queued,
  executions_succeeded,
  executions_failed,
};

struct counter_description {
  std::string_view name; ///< follows `troupe_devices_`
  std::string_view help;
};
/// In the order of `counter`.
inline constexpr auto counter_descriptions =
  std::to_array<counter_description>({
    {"logins", "Logins that the device registry has accepted"},
    {"logins_refused", "Logins that the device registry has refused"},
    {"enrolled", "Unknown devices that were registered as disabled"},
    {"certificates_issued", "Certificates that were issued to devices"},
    {"certificate_requests_rejected", "Signing requests that were rejected"},
    {"requests_denied", "Messages on device topics that were not authorized"},
    {"requests_throttled", "Requests that exceeded devices.request_rate"},
    {"file_bytes_sent", "Bytes of firmware files sent to devices"},
    {"file_downloads", "Downloads of firmware files that were begun"},
    {"file_downloads_refused", "Downloads with an invalid or expired URL"},
    {"jobs_aborted", "Jobs that this node has aborted because of failures"},
    {"disconnected", "Connections closed because their device was changed"},
    {"presence_changes", "Times that a device went online or offline"},
    {"receipts_acknowledged", "Receipts that their client has acknowledged"},
    {"receipts_expired", "Receipts whose message has expired"},
    {"receipts_discarded", "Receipts whose message was discarded"},
    {"receipts_refused", "Messages refused because of the limits on receipts"},
    {"publishes_repeated", "Messages not published again, because their "
                           "idempotency key was known"},
    {"requests_accepted", "Shadow and job requests that were accepted"},
    {"requests_rejected", "Shadow and job requests that were rejected"},
    {"shadow_updates", "Updates of shadows that were committed"},
    {"executions_queued", "Job executions queued, including retries"},
    {"executions_succeeded", "Job executions that have succeeded"},
    {"executions_failed", "Job executions that failed, were rejected or timed "
                          "out, including those that were retried"},
  });
static_assert(counter_descriptions.size()
              == static_cast<std::size_t>(counter::executions_failed) + 1);

} // namespace troupe::devices
