#include "shard/devices/receipt_tracker.hpp"

#include "base/replayed_features.hpp"
#include "protocol/origin.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

namespace troupe::shard {

using devices::receipt_reason;
using devices::receipt_state;

namespace {

/// A message that no session stores may still reach a connected client.
constexpr std::int64_t unstored_wait_ms = 30'000;
/// A report takes about a second, and should not find its receipt expired.
constexpr std::int64_t report_grace_ms = 3'000;
constexpr std::int64_t inquiry_interval_max_ms = 600'000;
constexpr std::size_t key_topic_bytes_max = 1'024;

/// Whether neither a shard nor a session is known to have the message.
constexpr bool is_unstored(receipt_reason reason) noexcept {
  return reason == receipt_reason::no_durable_subscription
         || reason == receipt_reason::over_share;
}

device_command command_with(devices::report_receipts&& reports) {
  return {std::make_shared<const devices::change>(
    devices::change{std::move(reports)})};
}

constexpr std::int64_t ms_of_seconds(std::uint32_t seconds) noexcept {
  return std::int64_t{seconds} * 1'000;
}

void remove_waiting(devices::waiting_receipts& list,
                    const devices::receipt_id& id) {
  std::erase_if(list.entries, [&id](const auto& one) { return one.id == id; });
}

receipt_reason reason_of_removal(hold_command::removal cause) noexcept {
  switch (cause) {
  case hold_command::removal::session_ended:
    return receipt_reason::session_ended;
  case hold_command::removal::session_expired:
    return receipt_reason::session_expired;
  case hold_command::removal::unsubscribed:
    break;
  }
  return receipt_reason::unsubscribed;
}

devices::counter counter_of_state(receipt_state state) noexcept {
  if (state == receipt_state::acknowledged)
    return devices::counter::receipts_acknowledged;
  return state == receipt_state::expired ? devices::counter::receipts_expired
                                         : devices::counter::receipts_discarded;
}

devices::timeline_note note_of_receipt(const devices::receipt& finished) {
  devices::timeline_note note;
  note.name = finished.asked.client_id;
  note.tenant = finished.asked.tenant;
  auto& event = note.event;
  event.kind = devices::timeline_kind::command;
  event.at_ms = finished.finished_at_ms;
  event.subject = finished.topic;
  event.status = devices::name_of(finished.state);
  event.reason = devices::name_of(finished.reason);
  event.details.emplace("receipt", finished.asked.id.text());
  if (!finished.asked.tenant.empty())
    event.details.emplace("namespace", finished.asked.tenant);
  return note;
}

} // namespace

// ---- publishing ------------------------------------------------------------

void receipt_tracker::want(const devices::tracking& asked, row_wants& to) {
  table_.want_all(asked, to);
  if (asked.client_id.empty())
    return;
  holders_.want(asked.client_id, to);
  // A later command of the entry may finish the receipt.
  events_.want_event(devices::device_event::receipt, to);
}

void receipt_tracker::publish(publish_command& given, time_point now) {
  const auto reason = accept(given, now);
  if (devices::tracking_answer::is_repetition(reason))
    context_.effects.count_for_devices(devices::counter::publishes_repeated);
  else if (reason == devices::tracking_answer::tenant_full
           || reason == devices::tracking_answer::client_full)
    context_.effects.count_for_devices(devices::counter::receipts_refused);
  context_.effects.acknowledge(given.publisher, given.token, reason);
}

/// The rows from before a split, and the copies of their keys, may exceed a
/// shard's part until they expire.
std::uint64_t receipt_tracker::shares_of(const devices::tracking& asked,
                                         time_point now) const noexcept {
  const auto& split = context_.split;
  return split && (context_.options.shard == 0 || split->is_lossless())
             && rows_.stored_ms(now) - ms_of_seconds(asked.retention_s)
                  <= static_cast<std::int64_t>(split->position / 1'000)
           ? context_.options.shards
           : 1;
}

protocol::reason_code receipt_tracker::accept(publish_command& given,
                                              time_point now) {
  const auto& asked = *given.tracking;
  const bool has_client = !asked.client_id.empty();
  if (!context_.has(base::features::receipts)
      || asked.id.shard() != context_.options.shard
      || (has_client && given.delay_seconds != 0))
    return protocol::reason_code::unspecified_error;
  const bool has_key = asked.fingerprint != 0;
  if (const auto earlier = has_key ? table_.find(asked.id) : std::nullopt) {
    if (earlier->asked.fingerprint != asked.fingerprint)
      return devices::tracking_answer::key_reused;
    return context_.options.shard != 0 && context_.split
               && earlier->sequence == context_.split->sequence
             ? devices::tracking_answer::repeated_across_split
             : devices::tracking_answer::repeated;
  }
  // Its ID was made before a split.
  if (const auto& options = context_.options;
      context_.split
      && shard_of_topic(given.message->topic(), options.shards,
                        options.topic_keys)
           != options.shard)
    return protocol::reason_code::server_busy;
  if (table_.count_of(asked.tenant) / shares_of(asked, now) >= asked.rows_max)
    return devices::tracking_answer::tenant_full;
  auto list = has_client ? table_.waiting_of(asked.client_id)
                         : devices::waiting_receipts{};
  if (list.entries.size() >= devices::waiting_receipts::entries_max)
    return devices::tracking_answer::client_full;

  const auto reason = publisher_.accept(given, now);
  if (reason == protocol::reason_code::quota_exceeded)
    return reason; // The key stays free for another attempt.
  devices::receipt created{asked};
  created.created_at_ms = rows_.stored_ms(now) + asked.clock_lead_ms;
  // A split gives the key to the topic's shard, or else to all.
  if (context_.has(base::features::online_split) && context_.options.shards == 1
      && given.message->topic().size() <= key_topic_bytes_max)
    created.topic = given.message->topic();
  if (has_client)
    begin_wait(created, *given.message, std::move(list), now);
  else
    created.timer_at_ms =
      rows_.stored_ms(now) + ms_of_seconds(asked.retention_s);
  table_.add(created);
  return reason;
}

void receipt_tracker::begin_wait(devices::receipt& created,
                                 const protocol::message& message,
                                 devices::waiting_receipts&& list,
                                 time_point now) {
  const auto& asked = created.asked;
  created.topic = message.topic();
  created.sequence = context_.applied.sequence;
  created.reason = receipt_reason::no_durable_subscription;
  const auto listed = list.entries.size();
  if (auto* held = holders_.find(asked.client_id))
    for (const auto* filter : filters_.match(message.topic())) {
      const auto* holder = find_holder(*held, filter->row.id);
      if (filter->shared() || holder == nullptr
          || holder->row.options.maximum_qos == protocol::qos::at_most_once)
        continue;
      if (publisher_.skips(*filter))
        created.reason = receipt_reason::over_share;
      else
        list.entries.push_back({asked.id, created.sequence, filter->row.id});
    }
  if (list.entries.size() == listed) {
    std::uint32_t retained_s = 0; // A later SUBSCRIBE brings such a message.
    if (message.retain() && !message.payload().empty()
        && context_.has(base::features::final_receipts))
      retained_s =
        message.has_expiry() ? message.expiry_interval() : asked.retention_s;
    created.timer_at_ms =
      rows_.stored_ms(now) + ms_of_seconds(retained_s) + unstored_wait_ms;
    return;
  }
  table_.set_waiting(asked.client_id, list);
  created.reason = receipt_reason::none;
  const auto expire_after = [&](std::uint32_t seconds, receipt_reason why) {
    const auto due = rows_.stored_ms(message.received_at())
                     + ms_of_seconds(seconds) + report_grace_ms;
    if (created.timer_at_ms == 0 || due < created.timer_at_ms) {
      created.timer_at_ms = due;
      created.reason = why;
    }
  };
  if (message.has_expiry())
    expire_after(message.expiry_interval(), receipt_reason::message_expired);
  if (asked.max_age_s != 0)
    expire_after(asked.max_age_s, receipt_reason::max_age);
}

// ---- the reports of sessions -----------------------------------------------

void receipt_tracker::want(const devices::report_receipts& reports,
                           row_wants& to) {
  bool has_own = false;
  for (const auto& report : reports.items) {
    if (report.what == devices::receipt_report::kind::inquiry)
      sessions_.want(reports.client_id, to);
    if (report.id.shard() == context_.options.shard) {
      table_.want(report.id, to);
      has_own = true;
    }
  }
  if (!has_own)
    return;
  table_.want_waiting(reports.client_id, to);
  events_.want_event(devices::device_event::receipt, to);
}

void receipt_tracker::apply(const devices::report_receipts& reports,
                            time_point now) {
  if (!context_.has(base::features::receipts))
    return;
  std::map<std::uint16_t, std::vector<devices::receipt_report>> by_shard;
  for (auto report : reports.items) {
    if (report.what == devices::receipt_report::kind::inquiry) {
      if (may_deliver(reports.client_id, report, now))
        continue;
      report.what = devices::receipt_report::kind::undeliverable;
    }
    if (report.id.shard() < context_.options.shards)
      by_shard[report.id.shard()].push_back(report);
  }
  for (auto& part : by_shard) {
    if (part.first != context_.options.shard) {
      outbox_.forward(
        part.first, command_with({reports.client_id, std::move(part.second)}));
      continue;
    }
    const auto before = table_.waiting_of(reports.client_id);
    auto list = before;
    for (const auto& report : part.second)
      apply_report(report, reports.client_id, list, now);
    if (list != before)
      table_.set_waiting(reports.client_id, list);
  }
}

void receipt_tracker::apply_report(const devices::receipt_report& report,
                                   const std::string& client_id,
                                   devices::waiting_receipts& list,
                                   time_point now) {
  using kind = devices::receipt_report::kind;
  const bool stays_final = context_.has(base::features::final_receipts);
  auto found = table_.find(report.id);
  if (!found || !found->has_client() || found->asked.client_id != client_id
      || found->state == receipt_state::acknowledged
      || (stays_final && !found->is_waiting())
      || (report.what == kind::undeliverable && !found->is_overdue()))
    return;
  if (report.what == kind::kept) {
    for (auto& one : list.entries)
      if (one.id == report.id)
        one.sequence = devices::waiting_receipts::kept_by_session;
    if (found->is_overdue()) { // The connection has probably just ended.
      inquire(*found, now);
    } else if (stays_final && is_unstored(found->reason)) {
      found->reason = receipt_reason::session_ended;
      wait_until(*found,
                 std::max(found->timer_at_ms,
                          rows_.stored_ms(now)
                            + ms_of_seconds(devices::transient_receipt_wait_s)
                            + unstored_wait_ms));
    }
    return;
  }
  remove_waiting(list, report.id);
  if (report.what == kind::acknowledged)
    finish(*found, receipt_reason::none, report.at_ms, now);
  else if (report.what == kind::undeliverable
           || (stays_final && devices::is_expiry(report.reason)
               && devices::is_expiry(found->reason)))
    give_up(*found, found->reason, now);
  else if (found->is_waiting() && report.reason != receipt_reason::none)
    finish(*found, report.reason, report.at_ms, now);
}

// ---- overdue receipts ------------------------------------------------------

void receipt_tracker::inquire(devices::receipt& waiting, time_point now) {
  const auto now_ms = rows_.stored_ms(now);
  if (!waiting.is_overdue()) {
    const auto end_ms = devices::is_expiry(waiting.reason)
                          ? waiting.timer_at_ms - report_grace_ms
                          : now_ms;
    waiting.finished_at_ms =
      std::max<std::int64_t>(wall_ms(waiting, end_ms), 1);
  }
  const auto overdue_ms = wall_ms(waiting, now_ms) - waiting.finished_at_ms;
  wait_until(
    waiting,
    now_ms + std::clamp(overdue_ms, report_grace_ms, inquiry_interval_max_ms));
  const auto& client_id = waiting.asked.client_id;
  const devices::receipt_report inquiry{
    waiting.asked.id, devices::receipt_report::kind::inquiry, waiting.reason};
  outbox_.forward(shard_of(client_id, context_.options.shards),
                  command_with({client_id, {inquiry}}));
}

bool receipt_tracker::may_deliver(const std::string& client_id,
                                  const devices::receipt_report& inquiry,
                                  time_point now) const {
  const auto* const row = sessions_.find(client_id);
  if (row == nullptr)
    return false;
  if (row->owned) // A transient session has had `transient_receipt_wait_s`.
    return row->expiry_interval != 0
           || inquiry.reason != receipt_reason::session_ended;
  // The next connection sends what the record keeps, unless it has expired.
  const auto is_due = [&](const kept_message& one) {
    const auto& message = one.what.message;
    return message && !message->expired(now)
           && devices::receipt_for(client_id,
                                   protocol::receipt_mark_of(*message))
                == inquiry.id;
  };
  const auto& kept = row->record->kept;
  return !devices::is_expiry(inquiry.reason)
         && std::any_of(kept.begin(), kept.end(), is_due);
}

void receipt_tracker::wait_until(devices::receipt& waiting,
                                 std::int64_t stored_ms) {
  const auto timer_was_ms = std::exchange(waiting.timer_at_ms, stored_ms);
  table_.replace(waiting, timer_was_ms);
}

// ---- cursors and filters ---------------------------------------------------

void receipt_tracker::want(const advance_command& moved, row_wants& to) {
  const auto list = table_.want_waiting(moved.client_id, to);
  for (const auto& one : list.entries)
    if (one.sequence <= moved.sequence)
      table_.want(one.id, to);
  if (!list.entries.empty())
    events_.want_event(devices::device_event::receipt, to);
}

void receipt_tracker::cursor_moved(const advance_command& moved,
                                   time_point now) {
  const auto up_to = std::min(moved.sequence, context_.applied.sequence);
  discard(
    moved.client_id,
    [up_to](const list_entry& one) { return one.sequence <= up_to; },
    receipt_reason::skipped, now);
}

void receipt_tracker::want(const hold_command& changed, row_wants& to) {
  if (!changed.holds)
    want(advance_command{changed.client_id,
                         devices::waiting_receipts::kept_by_session},
         to);
}

void receipt_tracker::hold_changed(const hold_command& changed,
                                   time_point now) {
  if (changed.holds)
    return;
  auto* const held = holders_.find(changed.client_id);
  discard(
    changed.client_id,
    [held](const list_entry& one) {
      return held == nullptr || find_holder(*held, one.filter) == nullptr;
    },
    reason_of_removal(changed.cause), now);
}

template <class Predicate>
void receipt_tracker::discard(const std::string& client_id, Predicate is_gone,
                              receipt_reason reason, time_point now) {
  auto list = table_.waiting_of(client_id);
  auto& entries = list.entries;
  const auto first_gone = std::stable_partition(
    entries.begin(), entries.end(),
    [&is_gone](const list_entry& one) { return !is_gone(one); });
  if (first_gone == entries.end())
    return;
  const std::vector<list_entry> gone(first_gone, entries.end());
  entries.erase(first_gone, entries.end());
  table_.set_waiting(client_id, list);
  for (const auto& one : gone) {
    const auto is_same = [&one](const list_entry& other) {
      return other.id == one.id;
    };
    if (std::any_of(entries.begin(), entries.end(), is_same))
      continue;
    auto found = table_.find(one.id);
    if (!found || !found->is_waiting())
      continue;
    // An UNSUBSCRIBE does not take back a message in flight [MQTT-3.10.4-3].
    if (reason != receipt_reason::unsubscribed
        || one.sequence != devices::waiting_receipts::kept_by_session
        || !context_.has(base::features::final_receipts)) {
      give_up(*found, reason, now);
    } else if (!found->is_overdue()) {
      found->reason = reason;
      inquire(*found, now);
    }
  }
}

// ---- time and erasure ------------------------------------------------------

void receipt_tracker::want(const timer_key& due, row_wants& to) {
  if (const auto id = devices::receipt_id::parse(due.of))
    table_.want_all(*id, to);
  events_.want_event(devices::device_event::receipt, to);
}

void receipt_tracker::time_passed(const timer_key& due, time_point now) {
  const auto id = devices::receipt_id::parse(due.of);
  if (!id)
    return;
  auto found = table_.find(*id);
  if (!found || found->timer_at_ms != rows_.stored_ms(due.due))
    return;
  if (found->is_waiting() && !is_unstored(found->reason)
      && context_.has(base::features::final_receipts)) {
    inquire(*found, now);
  } else if (found->is_waiting()) {
    unlist(*found);
    give_up(*found, found->reason, now);
  } else {
    table_.erase(*found);
  }
}

void receipt_tracker::want(const devices::erase_receipts& erasure,
                           row_wants& to) {
  for (const auto& id : erasure.ids)
    table_.want_all(id, to);
}

void receipt_tracker::apply(const devices::erase_receipts& erasure) {
  for (const auto& id : erasure.ids)
    if (const auto found = table_.find(id)) {
      if (found->is_waiting())
        unlist(*found);
      table_.erase(*found);
    }
}

// ---- final states ----------------------------------------------------------

void receipt_tracker::give_up(devices::receipt& waiting, receipt_reason reason,
                              time_point now) {
  if (waiting.is_overdue())
    return finish(waiting, waiting.reason, waiting.finished_at_ms, now);
  auto at_ms = rows_.stored_ms(now);
  if (const auto expiry_ms = waiting.timer_at_ms - report_grace_ms;
      devices::is_expiry(waiting.reason) && expiry_ms <= at_ms) {
    reason = waiting.reason;
    at_ms = expiry_ms;
  }
  finish(waiting, reason, wall_ms(waiting, at_ms), now);
}

void receipt_tracker::finish(devices::receipt& changed, receipt_reason reason,
                             std::int64_t at_ms, time_point now) {
  if (reason == receipt_reason::none)
    changed.state = receipt_state::acknowledged;
  else
    changed.state = devices::is_expiry(reason) ? receipt_state::expired
                                               : receipt_state::discarded;
  changed.reason = reason;
  changed.finished_at_ms = std::max(at_ms, changed.created_at_ms);
  const auto timer_was_ms = std::exchange(
    changed.timer_at_ms,
    rows_.stored_ms(now) + ms_of_seconds(changed.asked.retention_s));
  table_.replace(changed, timer_was_ms);
  context_.effects.count_for_devices(counter_of_state(changed.state));
  events_.publish_event(changed, now);
  forward_to_timeline(context_, outbox_, note_of_receipt(changed));
}

void receipt_tracker::unlist(const devices::receipt& waiting) {
  auto list = table_.waiting_of(waiting.asked.client_id);
  const auto before = list.entries.size();
  remove_waiting(list, waiting.asked.id);
  if (list.entries.size() != before)
    table_.set_waiting(waiting.asked.client_id, list);
}

/// Only a broker with devices tells its shards the wall clock.
std::int64_t receipt_tracker::wall_ms(const devices::receipt& of,
                                      std::int64_t stored_ms) const noexcept {
  const auto lead_ms = rows_.totals().clock_lead_ms;
  return stored_ms + (lead_ms != 0 ? lead_ms : of.asked.clock_lead_ms);
}

} // namespace troupe::shard
