#include "actors/clients/receipt_reporter.hpp"

#include "actors/routing/reactor.hpp"
#include "devices/changes.hpp"
#include "protocol/origin.hpp"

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

bool receipt_reporter::add(const session_view& owner,
                           const protocol::message& message,
                           devices::receipt_report::kind news,
                           protocol::drop_reason why) {
  const auto id =
    devices::receipt_for(owner.client_id, protocol::receipt_mark_of(message));
  // Only its shard knows whether a durable session really ends with this
  // connection.
  if (!id || (owner.is_durable && why == protocol::drop_reason::session_ended))
    return false;
  const devices::receipt_report report{
    *id, news, receipt_reason_of(why),
    owner.on.shared().options.world.wall_ms()};
  if (!owner.is_durable) { // It has no cursors that could overtake the report.
    if (id->shard() < owner.on.shared().options.actors.shards)
      owner.on.outboxes().to_shard(
        id->shard(), command_of_reports(owner.client_id, {report}));
    return false;
  }
  if (!unsent_)
    unsent_ = std::make_unique<std::vector<devices::receipt_report>>();
  unsent_->push_back(report);
  if (unsent_->size() >= devices::change_items_max)
    send(owner);
  return !unsent_->empty();
}

void receipt_reporter::send(const session_view& owner) {
  if (unsent_ && !unsent_->empty())
    owner.on.outboxes().to_shard(
      owner.on.shard_of(owner.client_id),
      command_of_reports(owner.client_id, std::exchange(*unsent_, {})));
}

} // namespace troupe::actors
