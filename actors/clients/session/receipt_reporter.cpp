#include "actors/clients/session/receipt_reporter.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/session/subscriptions.hpp"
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
  case drop_reason::unsubscribed:
    return receipt_reason::unsubscribed;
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

protocol::drop_reason receipt_withdrawal(const session_view& owner,
                                         const protocol::outbound& x,
                                         bool is_resent) {
  using protocol::drop_reason;
  const auto& message = *x.message;
  if (!devices::receipt_for(owner.client_id,
                            protocol::receipt_mark_of(message)))
    return drop_reason::none;
  const auto now = owner.on.message_now();
  if (message.expired(now))
    return drop_reason::expired;
  // The copies of groups and of the retainer have lifetimes of their own.
  if (x.group != nullptr || (x.retain && !x.position))
    return drop_reason::none;
  const auto age_max =
    owner.is_durable ? owner.on.shared().options.mqtt.stored_age_max
                     : std::chrono::seconds{devices::transient_receipt_wait_s};
  if (age_max.count() != 0 && now - message.received_at() >= age_max)
    return drop_reason::expired;
  return is_resent || !owner.is_durable
             || owner.filters.matches(message.topic())
           ? drop_reason::none
           : drop_reason::unsubscribed;
}

bool has_other_copy(const session_view& owner,
                    const protocol::client_session& delivery,
                    const protocol::message& dropped,
                    protocol::drop_reason why) {
  using protocol::drop_reason;
  using protocol::qos;
  using sent_copy = protocol::client_session::in_flight;
  if (!protocol::has_receipt_mark(dropped) || !separates_copies(owner.client))
    return false;
  // The other copy may not have come yet, or be left to its shard.
  if (why == drop_reason::qos0_slow)
    return owner.filters.any_matching(dropped.topic(),
                                      [](std::string_view, qos granted) {
                                        return granted != qos::at_most_once;
                                      });
  if (why != drop_reason::queue_full && why != drop_reason::too_large
      && why != drop_reason::refused)
    return false; // The other reasons hold for all copies.
  bool found = false;
  const auto compare = [&](const protocol::outbound& x) {
    found = found
            || (x.message && x.qos != qos::at_most_once
                && protocol::receipt_mark_of(*x.message)
                     == protocol::receipt_mark_of(dropped));
  };
  delivery.for_each_in_flight([&](const sent_copy& x) {
    if (x.now != sent_copy::state::released)
      compare(x.what);
  });
  delivery.for_each_queued(compare);
  return found;
}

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

void receipt_reporter::keep_matching(const session_view& owner,
                                     protocol::client_session& delivery,
                                     std::string_view filter) {
  const auto stores_too = [filter](std::string_view other,
                                   protocol::qos level) {
    return other != filter && level != protocol::qos::at_most_once;
  };
  const auto keep = [&](const protocol::outbound& x) {
    if (x.message && protocol::has_receipt_mark(*x.message)
        && x.group == nullptr && x.qos != protocol::qos::at_most_once
        && protocol::matches(filter, x.message->topic())
        && !owner.filters.any_matching(x.message->topic(), stores_too))
      add(owner, *x.message, devices::receipt_report::kind::kept,
          protocol::drop_reason::none);
  };
  delivery.for_each_in_flight(
    [&](const protocol::client_session::in_flight& x) { keep(x.what); });
  delivery.for_each_queued(keep);
}

void receipt_reporter::send(const session_view& owner) {
  if (unsent_ && !unsent_->empty())
    owner.on.outboxes().to_shard(
      owner.on.shard_of(owner.client_id),
      command_of_reports(owner.client_id, std::exchange(*unsent_, {})));
}

} // namespace troupe::actors
