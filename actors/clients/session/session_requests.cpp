// What a change of subscriptions means for the session's deliveries and for its
// stored record. `subscription_handler` decides about the change.

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "shard/rules.hpp"

#include <utility>

namespace troupe::actors {

namespace {

/// Whether the scan still owes retained messages to this subscription.
bool is_owed_to(const retained_reader::scan* scan,
                const shard::subscription_record& what) {
  return scan != nullptr && what.share_name.empty()
         && scan->filter == what.filter && scan->is_owed();
}

} // namespace

std::vector<subscription_info> session::describe_subscriptions() const {
  auto all = subscriptions_.describe(here());
  if (extras_)
    extras_->streams.describe(all);
  return all;
}

std::size_t session::drop_subscriptions(
  const std::function<bool(const subscription_info&)>& which) {
  std::vector<subscription_info> dropped;
  for (auto& x : describe_subscriptions())
    if (which(x))
      dropped.push_back(std::move(x));
  if (!dropped.empty())
    more().requests.revoke(dropped);
  return dropped.size();
}

void session::end_former_subscriptions() {
  if (!extras_ || !extras_->requests.may_have_former()
      || connection_->is_leaving())
    return;
  auto& requests = extras_->requests;
  // A former subscription keeps its stored messages until they are delivered.
  if (extras_->backlog.is_level() && requests.empty() && queued() == 0
      && rules_.in_flight_count() == 0 && !reads_retained_ && !recovering())
    requests.end_former();
  else
    checkpoint_soon();
}

std::optional<subscriber_list::entry> session::subscription_in_force(
  const filter_node& node, subscriber_list::entry listed,
  const protocol::message& message, shard_position position) {
  auto* const starts = extras_->requests.starts();
  awaits_cursors_ = starts != nullptr;
  if (starts == nullptr)
    return listed;
  const auto terms = starts->in_force(
    node, {listed.options, listed.identifier},
    position ? position.shard : here().shard_of_topic(message.topic()));
  if (!terms)
    return std::nullopt;
  return subscriber_list::entry{this, terms->identifier, terms->options};
}

std::uint32_t session::keep_subscription(const shard::subscription_record& what,
                                         bool subscribes, bool held_before,
                                         pending_request& request) {
  const bool holds = subscribes && what.held();
  const bool is_plain = what.share_name.empty();
  const bool changes_cursors = is_plain && holds != held_before;
  const bool starts = changes_cursors && holds;
  const auto token = starts ? new_token() : request.token;
  awaits_cursors_ = awaits_cursors_ || starts;
  shard::subscribe_command command;
  command.client_id = client_id_;
  command.epoch = epoch_;
  command.subscription = what;
  command.subscription.knows_sent = subscribes;
  if (!subscribes)
    command.subscription.sent.reset();
  command.subscribes = subscribes;
  command.who = self_;
  command.token = token;
  ++request.waiting;
  // A crash just after the SUBACK must not lose the retained messages.
  if (const auto* scan = request.reads.empty()
                           ? nullptr
                           : more().retained.find(request.reads.back());
      subscribes && is_owed_to(scan, what)) {
    command.retained = {static_cast<const shard::retained_cursor&>(*scan)};
    extras_->writer.note_addition();
  }
  const bool forgets = changes_cursors && !holds;
  request.forgets |= forgets;
  if (forgets)
    command.unread = more().backlog.unread_cursors();
  // The filter may have a backlog in the shards that it had without its key.
  if (forgets && here().dials().topic_keys.key_of(what.filter))
    more().backlog.for_each([](shard_progress& x) { x.mark_all_uncertain(); });
  // Each of these shards sends one confirmation. If it copies the subscription
  // to a device's shard, that shard sends it instead.
  const bool concerns_cursors = holds || held_before;
  if (concerns_cursors)
    here().for_each_shard_of(what.filter, [&](std::uint16_t) {
      request.waiting += shard::holds(shard::rule::subacks_wait) ? 1 : 0;
    });
  if (concerns_cursors && is_plain)
    here().for_each_source_of(what.filter, [&](std::uint16_t shard) {
      auto& progress = more().backlog.track(shard);
      if (forgets)
        progress.mark_all_uncertain();
      // A leaving client's SUBSCRIBE has not waited for the feed, whose copies
      // may be older. The next connection reads what the shard stores.
      if (holds && connection_->is_leaving() && here().shared().clustered()) {
        progress.fall_behind();
        progress.suspend_fetches();
      }
    });
  if (recovering())
    extras_->journal.defer(std::move(command));
  else
    send_subscription(std::move(command));
  return token;
}

void session::send_subscription(shard::subscribe_command&& x) {
  const auto& what = x.subscription;
  const bool forgets =
    what.share_name.empty() && !(x.subscribes && what.held());
  bool loses_backlog = false;
  if (forgets) {
    more().receipts.keep_matching(view(), rules_, what.filter);
    rules_.for_each_in_flight([&](const auto& open) {
      loses_backlog =
        loses_backlog
        || (open.what.position
            && protocol::matches(what.filter, open.what.message->topic()));
    });
  }
  more().receipts.send(view());
  // What is in flight has to be completed [MQTT-3.10.4-3], so the record keeps
  // it before the shards hear that the filter is given up.
  if (loses_backlog) {
    extras_->journal.keep_matching(rules_, what.filter);
    send_notes(true);
  }
  here().outboxes().to_shard(here().shard_of(client_id_), std::move(x));
}

void session::handle(const hold_committed& in) {
  if (auto* progress = more().backlog.find(in.shard);
      progress != nullptr && !progress->behind())
    progress->skip_to(in.start);
  more().requests.cursor_confirmed(in.token, {in.shard, in.start});
}

void session::handle(const subscription_committed& in) {
  more().requests.part_of_request_done(in.token);
}

void session::handle(const exclusive_decided& x) { more().requests.handle(x); }

} // namespace troupe::actors
