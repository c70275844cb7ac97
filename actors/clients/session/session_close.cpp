// How a session ends, or goes to sleep in its shard.

#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/groups/group_exits.hpp"
#include "actors/clients/session/delivery_accounts.hpp"
#include "actors/clients/session/session.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::drop_reason;
using protocol::outbound;
using protocol::qos;

namespace {

/// Has the session's shard told when the shards have all that `who` published.
/// It takes part itself, so that it has the release first.
template <class Shards>
void announce_departure(client_reactor& on, client_ref who,
                        std::uint16_t own_shard, const Shards& waited_for) {
  const departure left{
    who, std::make_shared<std::atomic<std::size_t>>(waited_for.size() + 1),
    own_shard};
  on.outboxes().for_shard(own_shard).departures.push_back(left);
  for (const auto& x : waited_for)
    on.outboxes().for_shard(x.shard).departures.push_back(left);
}

/// @param is_awaited  the session has a Will, or frees a user's client ID.
shard::release_command release_of(const session_view& owner,
                                  std::uint32_t expiry_interval,
                                  bool discard_will, bool is_awaited) {
  shard::release_command release;
  release.client_id = owner.client_id;
  release.who = owner.self;
  release.epoch = owner.epoch;
  release.expiry_interval = expiry_interval;
  release.will = discard_will ? shard::release_command::will_fate::discard
                              : shard::release_command::will_fate::publish;
  release.will_hold_s = owner.client.will_hold_s();
  // Until the release is committed, a crash of this node publishes the Will,
  // and other clients are refused the Client Identifier and exclusive filters.
  const bool is_urgent = is_awaited || owner.filters.has_exclusive();
  // A client that did not leave of its own accord is about to reconnect.
  release.deferrable =
    discard_will && owner.on.shared().clustered() && !is_urgent;
  return release;
}

drop_reason loss_at_end(const outbound& sent) noexcept {
  return sent.group != nullptr && sent.qos == qos::exactly_once
           ? drop_reason::share_member_gone // [MQTT-4.8.2-5]
           : drop_reason::session_ended;
}

} // namespace

void session::give_up_unsent(
  const std::function<bool(const outbound&)>& takes) {
  // One rotation of the queue keeps the order of the messages that stay.
  for (auto left = rules_.queued(); left != 0; --left) {
    auto x = rules_.take_queued_at(0);
    if (x.group == nullptr || !takes(x)) {
      rules_.enqueue_accepted(std::move(x));
      continue;
    }
    left_queue(here(), *x.message);
    count(here().numbers().handed_over);
    count(here().numbers().shared_recalled);
    client_events::delivery_step(*connection_, "handed over", *x.message,
                                 "the member has stalled", x.position);
  }
  pump();
}

void session::on_connection_closed(bool discard_will, bool discard,
                                   bool is_ejected) {
  auto& numbers = here().numbers();
  const bool ends = discard || expiry_interval_ == 0;
  if (!ends && extras_ && extras_->streams.has_progress())
    checkpoint();
  leave_groups(view(), is_ejected);
  if (extras_) {
    while (!extras_->retained.held().empty())
      rules_.enqueue_accepted(extras_->retained.waiting()->take_first());
    extras_->merger.reset();
  }
  rules_.for_each_queued([&](outbound& x) { left_queue(here(), *x.message); });
  auto release = release_of(view(), expiry_interval_, discard_will,
                            has_will_ || (ends && has_user_));
  release.left_publications =
    here().shared().clustered() && !publisher_.shards().empty();
  if (!ends) {
    for (auto& x : more().journal.take_deferred())
      send_subscription(std::move(x));
    send_notes();
    hand_groups_over(view(), rules_, false);
    const auto owed = extras_->writer.release(
      extras_->record_parts(view(), rules_), extras_->journal.unrestored());
    release.record = owed.record;
    count(numbers.suspended, std::uint64_t{owed.record->kept.size()});
    count(numbers.handed_over, owed.left_to_shards);
    count(numbers.drop_session_ended, owed.dropped);
  } else {
    if (extras_) {
      send_notes(); // groups hear what is this session's alone
      release.unread = extras_->backlog.unread_cursors();
    }
    if (recovering()) {
      const auto unrestored = extras_->journal.unrestored().size();
      count_drop(numbers, drop_reason::session_ended, unrestored);
      here().shared().discards.add(client_id_, {}, drop_reason::session_ended,
                                   unrestored);
    }
    hand_groups_over(view(), rules_, true);
    rules_.for_each_queued([&](outbound& x) {
      if (!x.message)
        return;
      count(numbers.drop_session_ended);
      note_drop(x.message, drop_reason::session_ended, x.position);
    });
    rules_.for_each_in_flight([&](auto& x) {
      done_for_group(here(), x.what);
      const auto why = loss_at_end(x.what);
      count_drop(numbers, why);
      note_drop(x.what.message, why, x.what.position);
    });
    count(discard ? numbers.session_discarded : numbers.session_terminated);
  }
  publisher_.close(*this, release.record.get());
  subscriptions_.clear(here());
  if (extras_) {
    extras_->requests.close();
    extras_->receipts.send(view());
  }
  if (!is_inside(connection_->scope()))
    count(numbers.sessions, std::int64_t{-1});
  const auto shard = here().shard_of(client_id_);
  if (release.left_publications) {
    publisher_.hurry(*this);
    announce_departure(here(), self_, shard, publisher_.shards());
  }
  here().outboxes().to_shard(shard, std::move(release));
  const caf::strong_actor_ptr keep{ctrl()};
  here().clients().set_session(self_, nullptr, {});
  quit();
}

} // namespace troupe::actors
