#pragma once
// The part of a shard's state machine that manages devices.

#include "shard/devices/device_registry.hpp"
#include "shard/devices/hold_mirror.hpp"
#include "shard/devices/presence_tracker.hpp"
#include "shard/devices/receipt_tracker.hpp"
#include "shard/devices/timeline_store.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::shard {

/// Owns the other classes of this folder, and passes each request, change and
/// timer to them.
class device_handler {
public:
  device_handler(shard_context& context, filter_table& filters,
                 publish_handler& publisher, inbound_table& inbound,
                 session_store& sessions, const node_incarnations& nodes,
                 hold_mirror& mirror, holder_table& holders,
                 shard_outbox& outbox)
    : context_(context),
      inbound_(inbound),
      mirror_(mirror),
      rows_(context),
      publisher_(context, rows_, filters, publisher),
      presence_(context, rows_, table_, timeline_, kinds_, publisher_, nodes),
      registry_(context, rows_, table_, timeline_, kinds_, shadows_,
                executions_, publisher_, sessions),
      receipts_(context, rows_, filters, holders, publisher, publisher_,
                sessions, outbox) {}

  /// For a `publish_command` with a `requester`.
  void want_request(const publish_command& request, row_wants& to);
  void on_request(const publish_command& request, time_point now);

  void want(const devices::change& change, row_wants& to);
  void on(device_command& command, time_point now);

  /// For the timers of the kinds `missing` and `execution`.
  void want(const timer_key& due, row_wants& to);
  void time_passed(const timer_key& due, time_point now);

  device_rows& rows() noexcept { return rows_; }
  const device_rows& rows() const noexcept { return rows_; }
  timeline_store& timeline() noexcept { return timeline_; }
  receipt_tracker& receipts() noexcept { return receipts_; }
  answer_publisher& event_publisher() noexcept { return publisher_; }
  presence_tracker& presence() noexcept { return presence_; }
  const presence_tracker& presence() const noexcept { return presence_; }
  std::uint64_t job_changes() const noexcept {
    return execution_rows_.changes();
  }
  void evict(std::uint64_t stored);

private:
  struct wanter;
  struct change_applier;

  void want_shadow(const devices::device_topic& topic, row_wants& to);
  /// Applies a shadow request, also to the executions that wait for it.
  /// @param subject  null: the device does not exist.
  devices::shadow_result handle_shadow(devices::device* subject,
                                       const devices::device_topic& topic,
                                       std::string_view payload, bool throttled,
                                       time_point now);
  /// @returns false if the sender may not make the request.
  bool serve(const publish_command& sent, time_point now);
  /// Tells the sender what it would otherwise learn only by a subscription.
  void reply_to_sender(const publish_command& sent,
                       const devices::device& subject,
                       const devices::answer& answer, bool is_from_rule);
  devices::reply call_shadow(const devices::call_shadow& call, time_point now);
  void count_answer(const std::vector<devices::answer>& answers);

  shard_context& context_;
  inbound_table& inbound_;
  hold_mirror& mirror_;
  // A part uses only those that are declared before it.
  device_rows rows_;
  device_table table_{rows_};
  timeline_store timeline_{context_, rows_, table_};
  kind_table kinds_{context_, rows_};
  answer_publisher publisher_;
  presence_tracker presence_;
  shadow_store shadows_{context_, rows_, table_, timeline_, kinds_};
  execution_table execution_rows_{context_, rows_};
  execution_handler executions_{context_,        rows_,    table_,    timeline_,
                                execution_rows_, shadows_, publisher_};
  device_registry registry_;
  receipt_tracker receipts_;
};

} // namespace troupe::shard
