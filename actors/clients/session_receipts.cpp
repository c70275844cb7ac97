// What a session reports about messages that have a receipt (ADR 38).

#include "actors/clients/session.hpp"
#include "devices/changes.hpp"

#include <memory>
#include <utility>

namespace troupe::actors {

namespace {

devices::receipt_reason receipt_reason_of(protocol::drop_reason why) noexcept {
  using devices::receipt_reason;
  using protocol::drop_reason;
  switch (why) {
  case drop_reason::none:
    return receipt_reason::none;
  case drop_reason::expired:
    return receipt_reason::message_expired;
  case drop_reason::queue_full:
  case drop_reason::qos0_slow:
    return receipt_reason::queue_full;
  case drop_reason::too_large:
    return receipt_reason::too_large;
  case drop_reason::session_ended:
  case drop_reason::share_member_gone:
    return receipt_reason::session_ended;
  case drop_reason::refused:
    return receipt_reason::refused;
  case drop_reason::not_allowed:
    return receipt_reason::not_allowed;
  default:
    return receipt_reason::skipped;
  }
}

shard::device_command
command_of_reports(const std::string& client_id,
                   std::vector<devices::receipt_report>&& reports) {
  return {std::make_shared<const devices::change>(
    devices::change{devices::report_receipts{client_id, std::move(reports)}})};
}

} // namespace

void session::add_receipt_report(const protocol::message& message,
                                 receipt_news news, protocol::drop_reason why) {
  const auto id =
    devices::receipt_for(client_id_, protocol::receipt_mark_of(message));
  // Only its shard knows whether a durable session really ends with this
  // connection.
  if (!id || (durable_ && why == protocol::drop_reason::session_ended))
    return;
  const devices::receipt_report report{*id, news, receipt_reason_of(why),
                                       here().shared().options.world.wall_ms()};
  if (!durable_) { // It has no cursors that could overtake the report.
    if (id->shard() < here().shared().options.actors.shards)
      here().outboxes().to_shard(id->shard(),
                                 command_of_reports(client_id_, {report}));
    return;
  }
  more().has_reported_receipts = true;
  extras_->receipts.push_back(report);
  if (extras_->receipts.size() >= devices::change_items_max)
    send_receipt_reports();
  else
    checkpoint_soon(); // The reports share the checkpoint's log entries.
}

void session::send_receipt_reports() {
  if (extras_ && !extras_->receipts.empty())
    here().outboxes().to_shard(
      here().shard_of(client_id_),
      command_of_reports(client_id_, std::exchange(extras_->receipts, {})));
}

} // namespace troupe::actors
