// The messages that shards store for a durable session, and its checkpoints.

#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/groups/poison_watch.hpp"
#include "actors/clients/load_watch.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

using protocol::drop_reason;
using protocol::qos;

namespace {

/// A page of a backlog while the node's queues have no room.
constexpr std::size_t short_page_messages = 32;
constexpr std::uint64_t short_page_bytes = 65'536;

/// A shard may not have known that a filter is gone. In a cluster, the filter
/// may even be one of a session that Clean Start has discarded.
bool is_unwanted(const session_view& reader, catch_up& backlog,
                 const protocol::outbound& x) {
  const auto topic = x.message->topic();
  return (reader.on.shared().clustered()
          || !backlog.track(x.position.shard).is_certain(x.position.sequence))
         && reader.filters.find(reader.on, topic) == nullptr
         && !reader.filters.matches(topic);
}

/// The bytes that backlogs may still bring into the node's queues. They stop at
/// half of the bound, so that they get nobody disconnected.
std::uint64_t room_for_backlogs(client_reactor& on) noexcept {
  const auto& limits = on.overload_limits();
  const auto half = limits.node_bytes / 2;
  return half - std::min(half, waiting_on(on.shared(), limits).queued);
}

/// Whether the backlog can wait until the queue is empty. A group may never let
/// it run empty, and a suspect at its head may need a witness from the shard.
bool can_drain_first(const session& reader) noexcept {
  return reader.rules().queued() != 0 && !reader.filters().has_groups()
         && !reader.here().poison().seeks_witness(reader.self());
}

/// Asks the shards for the next pages, as far as the node's memory allows.
void ask_for_pages(const session& reader, backlog_merger& merger) {
  auto& on = reader.here();
  // Many pages can arrive before the overload step follows them.
  const bool has_room = room_for_backlogs(on) != 0;
  if (has_room ? spares_memory(reader) : can_drain_first(reader))
    return;
  merger.begin_fetches(
    [&](std::uint16_t shard, std::uint64_t after, std::size_t limit) {
      shard::fetch_read read;
      read.client_id = reader.client_id();
      read.who = reader.self();
      read.after = after;
      read.limit = has_room ? limit : std::min(limit, short_page_messages);
      read.mount_size = reader.link().mount_size();
      read.separates_copies = separates_copies(reader.link());
      on.outboxes().to_shard(shard, std::move(read));
    });
}

/// Leaves the messages behind the first `bytes_max` bytes in the shard.
void shorten_page(shard::fetched_page& page, std::uint64_t bytes_max) {
  std::uint64_t bytes = 0;
  const auto rest =
    std::ranges::find_if(page.messages, [&](const protocol::outbound& x) {
      return std::exchange(bytes, bytes + x.message->memory()) > bytes_max;
    });
  if (rest == page.messages.end())
    return;
  assert(rest != page.messages.begin());
  page.messages.erase(rest, page.messages.end());
  page.up_to = page.messages.back().position.sequence;
  page.complete = false;
}

} // namespace

bool session::room_for_page() const noexcept {
  // A member's own backlog must let the queue fall to where its groups go on.
  const std::size_t sixteenths = subscriptions_.has_groups() ? 7 : 8;
  return rules_.queued() * 16 < rules_.queue_goal() * sixteenths
         && !rules_.queue_full();
}

bool spares_memory(const session& reader) noexcept {
  auto& on = reader.here();
  // Without the overload steps, the bound on queues still disconnects clients.
  return (on.overload_limits().enable ? on.sheds_qos0()
                                      : room_for_backlogs(on) == 0)
         && can_drain_first(reader);
}

backlog_merger& session::merger() {
  if (!extras_->merger)
    extras_->merger = std::make_unique<backlog_merger>(
      extras_->backlog,
      backlog_merger::limits{rules_.queue_goal(),
                             connection_->limits().queue_bytes()},
      here().numbers());
  return *extras_->merger;
}

void session::fetch_what_was_missed() {
  if (!extras_ || sender_.waits_for({send_reason::acl}) || !room_for_page()
      || extras_->retained.is_releasing())
    return;
  auto& backlog = extras_->backlog;
  const retained_reader::amount many{rules_.queue_goal(),
                                     connection_->limits().queue_bytes()};
  // Sending may call this function again, and end the merger.
  while (extras_->merger && !rules_.queue_full()
         && !extras_->retained.holds_many(many)
         && (rules_.queued() == 0 || !rules_.queue_full(0, merger().bytes()))) {
    const auto* next = merger().next(here().shared().layout.sequence());
    if (next == nullptr
        || (subscriptions_.has_groups()
            && rules_.queued() * 16 >= rules_.queue_goal() * 10))
      break;
    const auto position = next->position;
    const bool is_repeated = extras_->journal.delivered_before(position);
    const auto allowed =
      is_repeated ? auth::decision::deny : still_allowed(*next);
    if (allowed == auth::decision::later)
      return;
    auto x = merger().take();
    checkpoint_soon();
    if (is_repeated
        || (allowed == auth::decision::allow
            && is_unwanted(view(), backlog, x)))
      continue;
    count(here().numbers().routed);
    x.is_stored = true;
    client_events::delivery_step(*connection_, "read of its shard", *x.message,
                                 {}, position);
    if (x.qos == qos::at_most_once
        && extras_->resumed.may_have_sent(*x.message))
      lose(x, drop_reason::session_ended);
    else if (allowed == auth::decision::allow)
      send_or_queue(std::move(x), arrival::live);
    else
      lose(x, drop_reason::not_allowed);
  }
  if (reads_retained_ && extras_->merger && room_for_page())
    extras_->retained.for_each_parked(
      [&](retained_reader::scan& scan) { read_retained(scan); });
  if (backlog.is_level())
    return extras_->merger.reset();
  ask_for_pages(*this, merger());
}

void session::handle(const fetched_page_ptr& found) {
  auto& page = *found;
  if (page.only) {
    auto& journal = more().journal;
    if (!journal.add_page(page.messages))
      return;
    auto deferred = journal.take_deferred();
    const std::uint64_t fetched = journal.end_recovery(rules_);
    count(here().numbers().routed, fetched);
    for (auto& x : deferred)
      send_subscription(std::move(x));
    resume_delivery();
    return;
  }
  // Many sessions may have asked before the memory became short.
  shorten_page(page, std::max(short_page_bytes, room_for_backlogs(here()) / 4));
  merger().add_page(page);
  if (extras_->requests.any_forgets())
    extras_->backlog.track(page.shard).mark_all_uncertain();
  checkpoint_soon();
  pump();
}

void session::checkpoint_soon() {
  if (extras_ && !std::exchange(extras_->checkpoint_due, true))
    here().housekeeping().checkpoint_later(self_);
}

void session::checkpoint() {
  if (!extras_)
    return;
  extras_->checkpoint_due = false;
  extras_->receipts.send(view());
  publisher_.ask_again(*this);
  if (!durable_ || recovering())
    return;
  send_notes(true);
  extras_->streams.save_cursors(view());
}

checkpoint_writer::session_parts
session::extras::record_parts(const session_view& owner,
                              protocol::client_session& delivery) {
  return {delivery,
          backlog,
          retained,
          [&owner](auto topic) {
            return owner.filters.find(owner.on, topic) != nullptr
                   || owner.filters.matches(topic);
          },
          [&owner](auto topic) { return owner.filters.keeps_qos0(topic); },
          [&owner, this](const protocol::message_ptr& x) {
            if (protocol::has_receipt_mark(*x))
              receipts.add(owner, *x, receipt_news::kept, drop_reason::none);
          }};
}

void session::send_notes(bool checkpoints) {
  auto& writer = extras_->writer;
  auto states = extras_->journal.begin_commit();
  if (states && !states->kept.empty())
    writer.note_addition();
  // A crash repeats no QoS 2 message, so it must not repeat what came before.
  // Each checkpoint has all scans, so very many of them allow only the usual
  // ones.
  constexpr std::size_t scans_max = 256;
  checkpoints = checkpoints
                || (states && writer.is_behind(rules_) && !recovering()
                    && extras_->retained.scan_count() <= scans_max);
  std::optional<shard::checkpoint_command> command;
  if (checkpoints) {
    extras_->settled = 0;
    // Only the session's shard knows whether this connection is still the
    // owner. On a single node, no successor starts before this session has
    // ended. Cursors of several shards move together, or a crash could repeat
    // an older message without the newer ones.
    const bool needs_record =
      extras_->journal.used() || extras_->receipts.used()
      || ((extras_->backlog.spans_shards() || here().shared().clustered())
          && shard::holds(shard::rule::cursors_need_epochs));
    command = writer.write(extras_->record_parts(view(), rules_), needs_record);
    extras_->receipts.send(view());
  }
  auto& outboxes = here().outboxes();
  if (command) {
    command->client_id = client_id_;
    command->epoch = epoch_;
  }
  if (states) {
    states->client_id = client_id_;
    states->epoch = epoch_;
    states->who = self_;
    if (command)
      states->checkpoint = std::make_shared<const shard::checkpoint_command>(
        *std::exchange(command, std::nullopt));
    outboxes.to_shard(here().shard_of(client_id_), std::move(*states));
  }
  if (command && writer.uses_record())
    outboxes.to_shard(here().shard_of(client_id_), std::move(*command));
  else if (command)
    for (const auto& x : command->cursors)
      outboxes.to_shard(x.shard,
                        shard::advance_command{client_id_, x.sequence});
}

} // namespace troupe::actors
