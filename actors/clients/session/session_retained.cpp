// Retained messages for new subscriptions, and the live ones that wait for
// them.

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/session/copy_policy.hpp"
#include "actors/clients/session/delivery_accounts.hpp"
#include "actors/clients/session/session.hpp"
#include "protocol/copy_bundle.hpp"
#include "shard/state/retained_scan.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::qos;

namespace {

/// The subscription may have ended since the scan was stored.
bool has_subscription_for(const session_view& owner,
                          const retained_reader::scan& stored) {
  return owner.filters.find(owner.on, stored.filter) != nullptr
         || (!protocol::has_wildcard(stored.filter)
             && owner.filters.matches(stored.filter));
}

/// Whether the client gets this retained message, or a newer one, another way.
bool is_superseded(const retained_reader& reader,
                   const retained_reader::scan& reading,
                   const protocol::message& row, std::uint64_t sequence) {
  return reader.is_restored(reading, row)
         || reader.is_outdated(reading, row.topic(), sequence);
}

} // namespace

void session::begin_retained(std::string_view filter, packed_options options,
                             std::uint32_t identifier,
                             pending_request& request) {
  if (!connection_->limits().retain_available
      || !connection_->limits().retainer_enable)
    return;
  // Live copies that come before the shard has read are remembered from here
  // on, so that a message does not come twice.
  const auto* scan = more().retained.begin(
    new_token(), here().retained_counts(), here().dials().topic_keys, filter,
    options, identifier);
  if (scan == nullptr) {
    if (reads_retained_ && extras_->retained.has_resumed())
      retained_came(); // It may have replaced the last scan.
    return;
  }
  reads_retained_ = true;
  sender_.expect_waits();
  request.reads.push_back(scan->token);
  if (durable_)
    checkpoint_soon();
}

void session::read_retained(retained_reader::scan& x) {
  if (extras_->backlog.is_before(x.after_backlog,
                                 here().shared().layout.sequence())
      && !is_full())
    return; // The scan stays parked.
  const auto limit = std::clamp<std::size_t>(rules_.queue_goal() / 4, 1, 500);
  x.ask(self_, limit, [&](std::uint16_t shard, shard::retained_read&& read) {
    here().outboxes().to_shard(shard, std::move(read));
  });
}

/// Its shard may not keep this message for the filter of a SUBSCRIBE that is
/// under way, and that looked for retained messages before it came.
void session::read_retained_of(std::string_view topic, packed_options options,
                               std::uint32_t identifier,
                               std::span<const std::uint32_t> bundle) {
  if (protocol::is_bundle(bundle)) {
    for (const auto entry : bundle) {
      const auto copy = protocol::from_bundle_entry(entry);
      read_retained_of(topic, static_cast<packed_options>(copy.qos),
                       copy.identifier);
    }
    return;
  }
  auto* scan = extras_->retained.begin_topic(
    new_token(), here().shard_of_topic(topic), topic, options, identifier);
  if (scan == nullptr)
    return;
  reads_retained_ = true;
  sender_.expect_waits();
  if (room_for_page())
    read_retained(*scan);
  else
    scan->parked = true;
}

void session::handle(const retained_page_ptr& found) {
  auto& page = *found;
  if (durable_)
    checkpoint_soon(); // no shard keeps these for it
  auto& reader = more().retained;
  auto* const reading = reader.find(page.token);
  if (reading == nullptr)
    return;
  if (std::exchange(reading->skips_page, false)) {
    reading->parked = true;
    return read_retained(*reading);
  }
  auto* const part = reading->part_in(page.shard);
  if (part == nullptr)
    return;
  if (reading->is_resumed && !has_subscription_for(view(), *reading)) {
    page.rows.clear();
    page.next.clear();
  }
  const auto came_live = reading->seen_in(page.shard);
  const auto split = here().shared().layout.sequence();
  bool is_whole = true;
  for (auto& row : page.rows) {
    if (std::binary_search(came_live.begin(), came_live.end(), row.sequence)
        || is_superseded(reader, *reading, *row.message, row.sequence)
        || protocol::hides_dollar_topic(reading->filter, row.message->topic(),
                                        connection_->mount_size()))
      continue;
    // A resumed scan lets the backlog bring the messages that it has.
    reading->after_backlog = {page.shard,
                              row.sequence + (reading->is_resumed ? 1 : 0)};
    is_whole =
      !is_full() && !extras_->backlog.is_before(reading->after_backlog, split);
    if (!is_whole) // the rest of the page is read again
      break;
    part->after = shard::retained_key(row.message->topic());
    protocol::outbound out;
    out.message = std::move(row.message);
    out.qos = delivery_qos(out.message->qos(), reading->options,
                           connection_->limits().upgrade_qos);
    if (reading->is_resumed && out.qos == qos::at_most_once)
      continue; // The earlier connection may have sent it.
    count(here().numbers().routed);
    out.retain = true;
    out.subscription_identifier = reading->identifier;
    if (const auto* held =
          reader.hold_behind_older({page.shard, row.sequence}, out, split != 0))
      entered_queue(here(), *held);
    else
      send_or_queue(std::move(out), arrival::direct);
  }
  if (is_whole)
    part->after = page.next;
  extras_->writer.note_change();
  const bool is_last = is_whole && page.next.empty();
  const bool goes_on =
    reader.finish_page(here().retained_counts(), *reading, page.shard, is_last);
  // The queue may be full only of what waits for this very reading.
  const bool is_stuck = !is_whole && is_full() && !rules_.queue_full();
  if (is_stuck)
    reader.let_messages_pass();
  if (is_last || is_stuck)
    retained_came();
  if (goes_on && reading->parked && room_for_page()) // nobody else may ask
    read_retained(*reading);
}

void session::retained_came() {
  reads_retained_ = extras_->retained.scan_count() != 0;
  const auto queued = rules_.queued();
  const bool is_resumed = extras_->retained.has_resumed();
  extras_->retained.release(here().retained_counts(), here().dials().topic_keys,
                            [&](protocol::outbound&& x) {
                              if (is_resumed) // It may be older than the ACL.
                                return rules_.enqueue_accepted(std::move(x));
                              left_queue(here(), *x.message);
                              send_or_queue(std::move(x), arrival::released);
                            });
  extras_->retained.forget_passed(rules_);
  if (is_resumed && rules_.queued() != queued) {
    sender_.handle(send_event::acl_changed, rules_);
    here().go_on_later(
      [on = &here(), self = self_] { pump_session(*on, self); });
  }
  if (!recovering())
    fetch_what_was_missed(); // there may be room for it now
}

// The library of `retained_reader.cpp` cannot link `shard_layout::map`.
void retained_reader::note_live(protocol::shard_position position,
                                std::string_view topic,
                                const shard_layout& shards, bool is_backlog) {
  if (is_backlog && !resumed_)
    return;
  if (position.sequence < shards.sequence()) // A split has moved its row.
    position.shard =
      shard::shard_of_topic(topic, shards.map().count, shards.map().keys);
  // A client that reads nothing must not fill the memory with positions. A
  // message that is forgotten here arrives twice at worst, live and retained.
  constexpr std::size_t seen_max = 16'384;
  for (auto& entry : scans_) {
    auto& x = entry.second;
    if ((is_backlog && !x.is_resumed) || !x.has_to_read(position.shard)
        || !protocol::matches(x.filter, topic))
      continue;
    if (x.seen.size() >= seen_max)
      x.seen.erase(x.seen.begin(), x.seen.begin() + seen_max / 2);
    x.seen.push_back(position);
  }
}

} // namespace troupe::actors
