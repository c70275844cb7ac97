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

/// Whether a stored message stands in for the retained one of its topic. With
/// separate copies, it has none for a subscription that is younger than itself.
bool stands_in_for_retained(const session_view& reader,
                            const protocol::outbound& x) {
  if (!x.message->retain() || !separates_copies(reader.client))
    return x.message->retain();
  auto copies = protocol::is_bundle(x) ? x.more_identifiers->size() : 1;
  return !reader.filters.any_matching(
    x.message->topic(), [&](std::string_view, qos) { return copies-- == 0; });
}

/// Tells resumed scans which of their rows the backlog has, as `x` shows.
void note_for_resumed(const session_view& owner, retained_reader& reader,
                      catch_up& backlog, const protocol::outbound& x) {
  if (stands_in_for_retained(owner, x))
    reader.note_held_copy(x.message);
  std::string_view only;
  const bool has_several = owner.filters.any_matching(
    x.message->topic(), [&](std::string_view filter, qos) {
      return !std::exchange(only, filter).empty();
    });
  if (!has_several
      && backlog.track(x.position.shard).is_certain(x.position.sequence))
    reader.note_stored_for(only, x.position);
}

} // namespace

retained_reader::scan* session::begin_retained(std::string_view filter,
                                               packed_options options,
                                               std::uint32_t identifier,
                                               pending_request& request) {
  if (!connection_->limits().retains())
    return nullptr;
  auto* const scan = more().retained.begin(
    new_token(), here().retained_counts(), here().dials().topic_keys, filter,
    options, identifier);
  if (scan == nullptr) {
    if (reads_retained_ && extras_->retained.has_resumed())
      retained_came(); // It may have replaced the last scan.
    return nullptr;
  }
  await_retained(*scan, request);
  return scan;
}

void session::await_retained(const retained_reader::scan& added,
                             pending_request& request) {
  reads_retained_ = true;
  sender_.expect_waits();
  request.reads.push_back(added.token);
  if (durable_)
    checkpoint_soon();
}

void session::read_retained(retained_reader::scan& x) {
  if (!x.overtakes_backlog
      && extras_->backlog.is_before(x.after_backlog,
                                    here().shared().layout.sequence())) {
    if (!extras_->retained.holds_many(
          {rules_.queue_goal(), connection_->limits().queue_bytes()}))
      return; // The scan stays parked.
    // The scans wait for the backlog, and the backlog waits for them.
    auto& reader = extras_->retained;
    if (reader.let_older_pass(here().retained_counts(),
                              here().dials().topic_keys))
      return here().go_on_later(
        [on = &here(), self = self_] { pump_session(*on, self); });
    if (!reader.is_oldest(x))
      return;
    x.overtakes_backlog = true;
  }
  const auto limit = std::clamp<std::size_t>(rules_.queue_goal() / 4, 1, 500);
  x.ask(self_, limit, [&](std::uint16_t shard, shard::retained_read&& read) {
    here().outboxes().to_shard(shard, std::move(read));
  });
}

bool session::take_retained(retained_reader::scan& reading,
                            shard::retained_page& page) {
  auto& reader = extras_->retained;
  const auto split = here().shared().layout.sequence();
  bool has_searched = false;
  for (auto& row : page.rows) {
    const shard_position position{page.shard, row.sequence};
    protocol::outbound out;
    out.qos = delivery_qos(row.message->qos(), reading.options,
                           connection_->limits().upgrade_qos);
    // The earlier connection may have sent a QoS 0 message.
    if ((reading.is_resumed && out.qos == qos::at_most_once)
        || protocol::hides_dollar_topic(reading.filter, row.message->topic(),
                                        connection_->mount_size())
        || reader.comes_live(reading, *row.message, position,
                             is_stored_for(row.message->qos(), reading.options),
                             split))
      continue;
    // A resumed scan lets the backlog bring the messages that it has.
    reading.after_backlog = {page.shard,
                             row.sequence + (reading.is_resumed ? 1 : 0)};
    if (rules_.queue_full() || (has_searched && here().slice().over())
        || (!reading.overtakes_backlog
            && extras_->backlog.is_before(reading.after_backlog, split)))
      return false;
    reading.part_in(page.shard)->after =
      shard::retained_key(row.message->topic());
    count(here().numbers().routed);
    out.message = std::move(row.message);
    out.retain = true;
    out.subscription_identifier = reading.identifier;
    auto* const held = reader.waiting();
    if (held != nullptr)
      held->excuse(*out.message);
    if (held != nullptr && held->may_have_older(position, split != 0)) {
      has_searched = true;
      here().slice().did(held->all().size() / 64);
      if (const auto* moved =
            held->put_behind_older(position, out, split != 0)) {
        entered_queue(here(), *moved);
        continue;
      }
    }
    send_or_queue(std::move(out), arrival::direct);
  }
  return true;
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
  const bool is_whole = take_retained(*reading, page);
  if (is_whole)
    part->after = page.next;
  extras_->writer.note_change();
  const bool is_last = is_whole && page.next.empty();
  const bool goes_on =
    reader.finish_page(here().retained_counts(), *reading, page.shard, is_last);
  if (is_last)
    retained_came();
  if (goes_on && reading->parked && room_for_page()) // nobody else may ask
    read_retained(*reading);
}

void session::hold_for_retained(protocol::outbound&& x) {
  if (x.is_stored && extras_->retained.has_resumed()
      && extras_->retained.scan_count() != 0)
    note_for_resumed(view(), extras_->retained, extras_->backlog, x);
  // A client with nothing to take waits for the search, and is not slow.
  const bool is_ready = !rules_.has_unsent() && connection_->writable();
  auto* held = &extras_->retained.hold(std::move(x));
  if (is_ready)
    return held->excuse(*held->all().back().message);
  const auto& limits = connection_->limits();
  const retained_reader::amount full{limits.queue_length(),
                                     limits.queue_bytes()};
  const retained_reader::amount explicit_limit{
    limits.max_mqueue_len.value_or(0), limits.max_mqueue_bytes.value_or(0)};
  while (held != nullptr
         && (held->excess().reaches(full) || here().sheds_qos0())) {
    const auto lost =
      held->give_way(!durable_ && held->excess().reaches(explicit_limit));
    if (!lost)
      return;
    left_queue(here(), *lost->message);
    lose(*lost, lost->qos == qos::at_most_once
                  ? protocol::drop_reason::qos0_slow
                  : protocol::drop_reason::queue_full);
    held = extras_->retained.waiting(); // The report may have caused a write.
  }
}

void session::release_held() {
  auto& reader = extras_->retained;
  const auto queued = rules_.queued();
  const bool is_resumed = reader.has_resumed();
  reader.release(
    here().retained_counts(), here().dials().topic_keys,
    [this] { return room_for_page(); },
    [&](protocol::outbound&& x) {
      if (is_resumed) // It may be older than the ACL.
        return rules_.enqueue_accepted(std::move(x));
      left_queue(here(), *x.message);
      send_or_queue(std::move(x), arrival::released);
    });
  reads_retained_ = !reader.is_idle();
  if (is_resumed && rules_.queued() > queued) {
    sender_.handle(send_event::acl_changed, rules_);
    here().go_on_later(
      [on = &here(), self = self_] { pump_session(*on, self); });
  }
}

void session::retained_came() {
  release_held();
  if (!recovering())
    fetch_what_was_missed(); // there may be room for it now
}

} // namespace troupe::actors
