#include "shard/state/shard_state_machine.hpp"

#include "base/features/expiry.hpp"
#include "base/features/logins.hpp"
#include "base/replayed_features.hpp"
#include "protocol/hash.hpp"
#include "shard/audit/audit_format.hpp"
#include "shard/state/client_presence.hpp"
#include "shard/state/login_marks.hpp"
#include "shard/state/record_cursors.hpp"
#include "shard/streams/stream_codec.hpp"
#include "shard/will_queue.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::shard {

namespace {

template <class Part, class Command>
concept handles =
  requires(Part& part, Command& x) { part.on(x, time_point{}); };

template <class Part, class Command>
void apply_if_handled(Part& part, Command& x, time_point now) {
  if constexpr (handles<Part, Command>)
    part.on(x, now);
}

/// Applies `x` in the one part that has an `on` overload for it.
template <class Command, class... Parts>
void apply_in_part(Command& x, time_point now, Parts&... parts) {
  static_assert((int{handles<Parts, Command>} + ...) == 1,
                "exactly one part must handle each command");
  (apply_if_handled(parts, x, now), ...);
}

} // namespace

std::uint16_t shard_of_hash(std::uint64_t hash, std::size_t shards) noexcept {
  return static_cast<std::uint16_t>((hash >> 32) % shards);
}

std::uint16_t shard_of(std::string_view key, std::size_t shards) noexcept {
  return shard_of_hash(protocol::hash64(key), shards);
}

std::uint16_t shard_of_topic(std::string_view topic, std::size_t shards,
                             const protocol::topic_keys& keys) noexcept {
  return shard_of_hash(keys.hash_of(topic), shards);
}

std::optional<std::uint16_t>
only_shard_of(std::string_view filter, std::size_t shards,
              const protocol::topic_keys& keys) noexcept {
  if (const auto key = keys.key_of(filter))
    return shard_of_hash(*key, shards);
  if (protocol::has_wildcard(filter))
    return std::nullopt;
  return shard_of(filter, shards);
}

bool leaves_shard_0(const subscription_record& subscription, std::size_t shards,
                    const protocol::topic_keys& keys) {
  const auto& filter = subscription.filter;
  return subscription.held() && subscription.share_name.empty()
         && only_shard_of(filter, shards, keys).value_or(0) != 0
         && answering_shard_of(filter, shards) != 0;
}

bool needs_log(const command& x) noexcept {
  if (const auto* publish = std::get_if<publish_command>(&x))
    return publish->logged;
  if (const auto* credit = std::get_if<group_credit_command>(&x))
    return credit->logged;
  return !std::holds_alternative<group_online_command>(x)
         && !std::holds_alternative<fetch_read>(x)
         && !std::holds_alternative<retained_read>(x);
}

shard_state_machine::shard_state_machine(const shard_options& options,
                                         shard_effects& effects)
  : context_(options, effects),
    records_(options.has_disk) {}

shard_state_machine::~shard_state_machine() = default;

template <class Command>
void shard_state_machine::on(Command& x, time_point now) {
  apply_in_part(x, now, outbox_, nodes_, inbound_, retained_, sessions_,
                owners_, cluster_groups_, group_delivery_, holders_, reader_,
                publisher_, version_, devices_);
}

// The outbox would cost a second command for nearly every delivered message,
// and nothing slows the publishers down while it grows. It is needed only to
// stay behind the session's changes of subscriptions.
template <>
void shard_state_machine::on(checkpoint_command& x, time_point now) {
  const auto own = context_.options.shard;
  auto advance = advance_in(own, x);
  const bool skips_outbox = advance && context_.has(base::features::own_cursors)
                            && sessions_.are_holds_applied(x.client_id);
  if (advance && sessions_.moves_only_cursor(x))
    return skips_outbox ? on(*advance, now)
                        : outbox_.forward(own, std::move(*advance));
  if (skips_outbox) {
    auto* const row = sessions_.owned_row(x.client_id, x.epoch);
    if (row != nullptr && move_cursor(*row->record, {own, advance->sequence}))
      on(*advance, now);
  }
  sessions_.on(x, now);
}

// The session's timer may wait behind millions of others.
template <>
void shard_state_machine::on(claim_command& x, time_point now) {
  if (const auto* row = sessions_.find(x.client_id);
      row != nullptr && row->expires <= now
      && context_.has(base::features::paced_expiry)) {
    // The new session takes the place of the expired one.
    x.tenant_is_full =
      x.tenant_is_full && right_to(row->user, x) == session_right::none;
    time_passed({{row->expires, timer_kind::session, x.client_id}, {}}, now);
  }
  owners_.on(x, now);
}

template <>
void shard_state_machine::on(end_idle_command& x, time_point now) {
  const auto* row = sessions_.find(x.client_id);
  if (row == nullptr || row->owned || row->expiry_interval != open_ended
      || row->expires - std::chrono::seconds{open_ended} + idle_after > now)
    return;
  sessions_.arm(x.client_id, sessions_.change(x.client_id),
                &session_row::expires, now);
  time_passed({{now, timer_kind::session, x.client_id}, {}}, now);
}

void shard_state_machine::on(publish_command& x, time_point now) {
  if (x.is_fenced || (x.writer && !nodes_.admit_writer(x.writer))) [[unlikely]]
    context_.effects.acknowledge(x.publisher, x.token,
                                 protocol::reason_code::session_taken_over);
  else if (x.requester) [[unlikely]]
    devices_.on_request(x, now);
  else if (x.tracking) [[unlikely]]
    devices_.receipts().publish(x, now);
  else
    publisher_.on(x, now);
}

void shard_state_machine::on(presence_command& x, time_point now) {
  const bool is_admitted = admit_presence(x, sessions_);
  // A stalled node may have told the hooks of the start too late.
  if (x.calls_hooks && (is_admitted || !is_connected(x.client_id, sessions_)))
    context_.effects.connection_ended(x);
  if (!is_admitted) {
    if (const auto start = start_to_repeat(x, sessions_))
      context_.effects.connection_ended(*start); // It corrects that end.
    return;
  }
  const auto& options = context_.options;
  for (auto& event : x.events) {
    const auto topic = event.message->topic();
    const auto to =
      x.goes_by_topic && topic.starts_with("$SYS/")
        ? shard_of_topic(topic, options.shards, options.topic_keys)
        : options.shard;
    if (to == options.shard)
      publisher_.on(event, now);
    else
      outbox_.forward(
        to, presence_command{.what = presence_command::kind::passed_on,
                             .client_id = x.client_id,
                             .events = {event}});
  }
}

void shard_state_machine::on(hold_command& x, time_point now) {
  mirror_.mirror(x, false);
  holders_.on(x, now);
  if (!x.holds && x.client_id == declared_holder)
    grace_.cancel({x.subscription.share_name, x.subscription.filter});
  devices_.receipts().hold_changed(x, now);
}

void shard_state_machine::on(group_member_command& x, time_point now) {
  if (x.life == node_life::alone)
    grace_.on_single_node(x);
  else
    cluster_groups_.on(x, now);
}

void shard_state_machine::on(group_cursor_command& x, time_point now) {
  if (x.up_to == 0)
    gates_.open(x, now);
  else
    group_delivery_.on(x, now);
}

void shard_state_machine::on(advance_command& x, time_point now) {
  if (x.writer && !nodes_.admit_writer(x.writer))
    return;
  holders_.on(x, now);
  devices_.receipts().cursor_moved(x, now);
}

void shard_state_machine::on(forwarded_command& x, time_point now) {
  outbox_.on(x, now);
  owners_.outbox_confirmed();
}

void shard_state_machine::on(fence_command& x, time_point now) {
  nodes_.on(x, now);
  cluster_groups_.remove_fenced(x.former);
}

void shard_state_machine::on(restart_command& x, time_point now) {
  if (x.after.empty()) {
    devices_.presence().restart();
    split_.restart();
    grace_.renew_all();
  }
  owners_.on(x, now);
}

void shard_state_machine::apply(command& x, time_point now) {
  // Else a log that is replayed would not know of it. The first entry may be
  // older than the zero of this machine's clock, which began when it booted.
  if (needs_log(x))
    context_.applied.now = context_.applied.now == time_point{}
                             ? now
                             : std::max(context_.applied.now, now);
  std::visit([&](auto& c) { on(c, now); }, x);
  if (backlog_.has_overflow()) [[unlikely]]
    holders_.report_overflow(now);
}

bool shard_state_machine::begin_entry(log_entry& x) {
  context_.proposer = x.from;
  if (x.from == node_life::alone)
    return true;
  version_.begin_entry();
  publisher_.forget_limits();
  if (context_.applied.proposers.empty())
    exclusive_.announce_all();
  if (nodes_.admit(x))
    return true;
  owners_.drop_page(); // it may have been read for this entry
  return false;
}

void shard_state_machine::on(node_ended_command& x, time_point now) {
  if (x.gives_back) {
    cluster_groups_.give_back(x.before);
    return;
  }
  const auto from = owners_.position_of(x);
  context_.applied.indexes_owners =
    context_.applied.indexes_owners || x.starts_owner_index;
  nodes_.proposer_of(x.before); // ends the earlier incarnations
  if (!from) {
    owners_.drop_page();
    return;
  }
  if (x.after.empty()) {
    grace_.renew_all();
    cluster_groups_.end_members();
  }
  owners_.release_page(x, *from, now);
}

// ---- time ------------------------------------------------------------------

time_command
shard_context::pass_time(time_command::scope wanted) const noexcept {
  return has(base::features::paced_expiry) ? time_command{wanted}
                                           : time_command{};
}

std::optional<time_point> shard_state_machine::next_due(timer_kinds of) const {
  auto due = never;
  if (of != timer_kinds::punctual)
    due = context_.timers.expiries.next_due().value_or(never);
  if (of != timer_kinds::expiries)
    due = std::min({due, context_.timers.punctual.next_due().value_or(never),
                    groups_.next_retry(), grace_.next_due(),
                    streams_.next_due(), audit_.next_due()});
  return due == never ? std::nullopt : std::optional{due};
}

void shard_state_machine::on(time_command& x, time_point now) {
  using scope = time_command::scope;
  grace_.expire(now);
  group_delivery_.retry(now);
  streams_.expire(now);
  audit_.expire(now);
  auto& timers = context_.timers;
  // Only so many, that all replicas need the same rows.
  std::size_t fired = 0;
  for (; fired < timer_window::batch; ++fired) {
    const auto due =
      x.of == scope::all ? timers.take_due(now) : timers.punctual.take_due(now);
    if (!due)
      break;
    time_passed(*due, now);
  }
  if (fired == timer_window::batch)
    context_.effects.propose_next(
      time_command{x.of == scope::all ? scope::all : scope::punctual});
  if (x.of == scope::with_expiries)
    end_some_expired(now);
}

/// Most of the work for a session follows as commands from the outbox, so each
/// of those counts like a timer.
void shard_state_machine::end_some_expired(time_point now) {
  const auto forwarded_so_far = [this] {
    std::uint64_t sum = 0;
    for (const auto& target : context_.applied.forwarded)
      sum += target.sequence;
    return sum;
  };
  const auto before = forwarded_so_far();
  for (std::size_t fired = 0;
       fired + (forwarded_so_far() - before) < timer_window::batch; ++fired) {
    const auto due = context_.timers.expiries.take_due(now);
    if (!due)
      return;
    time_passed(*due, now);
  }
}

void shard_state_machine::time_passed(const timer_row& due, time_point now) {
  const auto& key = due.first;
  switch (key.kind) {
  case timer_kind::delayed:
    publisher_.publish_delayed(due, now);
    break;
  case timer_kind::will:
  case timer_kind::session:
  case timer_kind::claim:
    if (const auto user = owners_.time_passed(key, now);
        user && devices_.rows().totals().counts.total != 0)
      forward_to_timeline(context_, outbox_,
                          {key.of,
                           {.kind = devices::timeline_kind::session_expired,
                            .at_ms = devices_.rows().wall_ms(now)},
                           *user ? (*user)->tenant : std::string{}});
    break;
  case timer_kind::retained:
    retained_.expire(key.of, now);
    break;
  case timer_kind::missing:
  case timer_kind::execution:
    devices_.time_passed(key, now);
    break;
  case timer_kind::receipt:
    devices_.receipts().time_passed(key, now);
    break;
  }
}

// ---- other shards ----------------------------------------------------------

void shard_state_machine::on(forward_command& x, time_point now) {
  if (x.from == will_queue) {
    // Only the first answer about the oldest Will counts.
    if (outbox_.has_forwarded({{will_queue, x.sequence}})
        || !outbox_.has_forwarded({{will_queue, x.sequence - 1}}))
      return;
    const auto is_home_of = [this](const std::string& client_id) {
      return !context_.split
             || shard_of(client_id, shard_count()) == context_.options.shard;
    };
    if (const auto* will = std::get_if<publish_command>(&x.what->what))
      outbox_.forward(shard_of_will(*will, context_), command{*will});
    else if (auto* end = std::get_if<presence_command>(&x.what->what);
             end != nullptr && is_home_of(end->client_id))
      on(*end, now);
    else if (end != nullptr) // It has waited since before a split.
      outbox_.forward(shard_of(end->client_id, shard_count()), command{*end});
    forwarded_command answered{will_queue, x.sequence};
    outbox_.on(answered, now);
    return context_.effects.forwarded(will_queue, x.sequence);
  }
  auto& last = sequence_of(context_.applied.applied_from, x.from);
  if (x.sequence > last + 1)
    return; // what is missing before it is sent again, and this behind it
  if (x.sequence > last) {
    last = x.sequence;
    auto what = x.what->what; // the sender keeps it until it knows
    // Nobody could be told that a Will is refused.
    auto* const will = std::get_if<publish_command>(&what);
    if (will != nullptr && will->delay_seconds != 0)
      will->is_exempt = context_.has(base::features::lossless_quotas);
    if (will != nullptr && will->delay_seconds == 0 && !will->requester) {
      publisher_.publish_now(will->message, now);
    } else if (auto* hold = std::get_if<hold_command>(&what)) {
      mirror_.mirror(*hold, true);
      holders_.on(*hold, now);
      devices_.receipts().hold_changed(*hold, now);
    } else {
      apply(what, now);
    }
  }
  context_.effects.forwarded(x.from, x.sequence);
}

// ---- what all nodes share --------------------------------------------------

void shard_state_machine::define_streams(const put_record_command& x,
                                         time_point now) {
  streams_.define(x.value, now);
  if (context_.options.shard != shared_records::shard)
    return;
  for (std::size_t to = 1; to < context_.options.shards; ++to)
    outbox_.forward(
      static_cast<std::uint16_t>(to),
      put_record_command{x.key, x.value, put_record_command::any});
}

void shard_state_machine::append_audit_batch(std::string_view batch,
                                             time_point now) {
  auto done = audit_.append(decode_audit_batch(batch), now);
  for (const auto& line : done.lines)
    devices_.event_publisher().publish_audit_event(line, now);
  for (auto& mark : done.marks)
    on(mark, now);
}

void shard_state_machine::on(put_record_command& x, time_point at) {
  if (x.key == split_record::key || x.key == split_record::ready_key)
    return split_.on(x);
  if (x.key == stream_floor::key && x.value
      && (context_.has(base::features::unlimited_streams)
          || (context_.split && context_.split->is_lossless())))
    return streams_.raise_floor(decode_stream_floor(*x.value), at);
  if (x.key == audit_batch_key && x.value
      && context_.has(base::features::audit_chains))
    return append_audit_batch(*x.value, at);
  if (x.key == added_logins_key && x.value
      && context_.has(base::features::added_logins)) {
    const shared_record added{++context_.applied.last_epoch, *x.value};
    records_.add_logins(added);
    context_.effects.record_changed(x.key, &added);
    if (x.token != 0)
      context_.effects.record_put(x.token, true, added.revision);
    return;
  }
  const bool has_streams = x.key == streams_record;
  if (has_streams && context_.options.shard != shared_records::shard)
    return define_streams(x, at);
  // Revisions are epochs: none is ever given twice, also if a record is erased
  // and comes again.
  const auto did = records_.put(x, context_.applied.last_epoch + 1);
  const auto* now = records_.find(x.key);
  if (did == shared_records::outcome::changed) {
    ++context_.applied.last_epoch;
    context_.effects.record_changed(x.key, now);
    if (has_streams && context_.has(base::features::streams))
      define_streams(x, at);
    if (x.key == audit_limits_key)
      audit_.apply_limits(at);
    for (auto one : x.holds) {
      one.loss.is_counted =
        !one.holds && context_.has(base::features::counted_discards);
      for_each_shard_of(one.subscription.filter, context_.options.shards,
                        context_.options.topic_keys, [&](std::uint16_t shard) {
                          outbox_.forward(shard, one);
                        });
    }
  }
  if (x.token != 0)
    context_.effects.record_put(x.token, did != shared_records::outcome::other,
                                now == nullptr ? 0 : now->revision);
}

// ---- the split -------------------------------------------------------------

void shard_state_machine::end_entry() {
  if (!context_.split || !split_.is_cut_due()) [[likely]]
    return;
  split_.cut(streams_);
  gates_.close_all();
  if (const auto* record = records_.find(streams_record);
      record != nullptr && !context_.split->is_lossless()) {
    auto streams = decode_stream_list(record->value);
    for (auto& stream : streams) // The limit applies to each shard.
      stream.max_bytes = (stream.max_bytes - 1) / context_.split->shards + 1;
    put_record_command divided{std::string{streams_record},
                               encode_stream_part(streams),
                               put_record_command::any};
    on(divided, context_.applied.now);
  }
  split_.store();
}

void shard_state_machine::finish_division(const applied_row& divided,
                                          std::string_view device_totals) {
  assert(awaits_division());
  auto& applied = context_.applied;
  const auto moved = static_cast<int>(applied.retained - divided.retained);
  // The other fields stay. A sweep may have changed some meanwhile, and the
  // division's times have another base.
  applied.sequence = divided.sequence;
  applied.former = divided.former;
  applied.sessions = divided.sessions;
  applied.offline = divided.offline;
  applied.retained = divided.retained;
  applied.delayed = divided.delayed;
  applied.tenant_sessions = divided.tenant_sessions;
  applied.tenant_usage = divided.tenant_usage;
  split_.take_layout();
  context_.timers = shard_timers{true};
  sessions_.forget_rows();
  owners_.forget_rows();
  retained_.forget_rows();
  exclusive_.forget_other_shards();
  devices_.rows().forget_rows();
  if (!device_totals.empty())
    devices_.rows().load_totals(device_totals);
  gates_.follow_layout();
  if (moved != 0)
    context_.effects.retained_changed(-moved);
}

} // namespace troupe::shard
