#include "actors/clients/session/checkpoint_writer.hpp"

#include "shard/state/rows.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::actors {

namespace {

using session_parts = checkpoint_writer::session_parts;
using flight_entry = checkpoint_writer::in_flight;

/// Whether a cursor of the session stands for the message.
bool has_cursor(const protocol::outbound& x) noexcept {
  return x.position && x.group == nullptr;
}

/// Whether only the session's record can bring the message back.
bool is_own(const protocol::outbound& x) noexcept {
  return x.message && !x.position && x.qos != protocol::qos::at_most_once;
}

/// Whether a message with a cursor may be missing from the shard's backlog.
bool is_doubtful(catch_up& backlog, const protocol::outbound& x) noexcept {
  const auto* progress = backlog.find(x.position.shard);
  return progress == nullptr || !progress->is_certain(x.position.sequence)
         || x.message->qos() == protocol::qos::at_most_once;
}

bool is_left_to_shard(const session_parts& session,
                      const protocol::outbound& x) {
  return has_cursor(x) && session.backlog.find(x.position.shard) != nullptr
         && ((x.qos != protocol::qos::at_most_once
              && x.message->qos() != protocol::qos::at_most_once)
             || session.keeps_qos0(x.message->topic()));
}

void adopt(const session_parts& session, protocol::outbound& x) {
  x.position = {};
  if (x.qos != protocol::qos::at_most_once)
    session.on_adopted(x.message);
}

/// The record's messages come before the backlog, so it takes the queue up to
/// the last message that only it can keep. A stored QoS 0 message ends this
/// early, because a record that kept it could repeat it.
/// @returns whether the record keeps a queued message.
bool adopt_queued(const session_parts& session) {
  std::size_t index = 0;
  std::size_t count = 0;
  session.delivery.for_each_queued([&](const protocol::outbound& x) {
    ++index;
    if (is_own(x)
        || (has_cursor(x) && x.qos != protocol::qos::at_most_once
            && is_doubtful(session.backlog, x)
            && session.is_subscribed(x.message->topic())))
      count = index;
  });
  if (count == 0)
    return false;
  session.delivery.for_each_queued([&](protocol::outbound& x) {
    if (count == 0)
      return;
    --count;
    if (x.qos == protocol::qos::at_most_once && is_left_to_shard(session, x))
      count = 0;
    else if (has_cursor(x))
      adopt(session, x);
  });
  return true;
}

/// How many of the oldest messages in flight must not stay behind a cursor.
std::size_t count_to_adopt(const session_parts& session) {
  auto count = session.delivery.overtaken();
  std::size_t index = 0;
  std::size_t last_qos1 = 0;
  session.delivery.for_each_in_flight([&](const flight_entry& x) {
    ++index;
    if (x.what.position && x.what.group != nullptr)
      return;
    if (x.what.position && is_doubtful(session.backlog, x.what))
      count = std::max(count, index);
    else if (x.what.position && x.what.qos == protocol::qos::at_least_once)
      last_qos1 = index;
    else // After a crash, this one comes before the backlog.
      count = std::max(count, last_qos1);
  });
  return count;
}

/// Adopts the oldest `count` messages, and those that a cursor passes with
/// them, such as the copies for other subscriptions.
void adopt_in_flight(const session_parts& session, std::size_t count) {
  if (count == 0)
    return;
  auto sent =
    session.backlog.release_cursors(session.delivery, session.retained.held());
  std::vector<shard::cursor> adopted;
  std::size_t index = 0;
  session.delivery.for_each_in_flight([&](flight_entry& x) {
    ++index;
    if (!has_cursor(x.what))
      return;
    const auto at = x.what.position;
    // After a crash, QoS 2 messages are in flight before a cursor reaches them.
    if (session.backlog.find(at.shard) != nullptr
        && x.what.message->qos() != protocol::qos::at_most_once
        && shard::sequence_of(sent, at.shard) < at.sequence)
      return;
    auto& up_to = shard::sequence_of(adopted, at.shard);
    if (index <= count || at.sequence <= up_to) {
      up_to = std::max(up_to, at.sequence);
      adopt(session, x.what);
    }
  });
}

bool is_same_copy(const protocol::outbound& a,
                  const protocol::outbound& b) noexcept {
  return a.message.get() == b.message.get() && a.qos == b.qos
         && a.retain == b.retain
         && a.subscription_identifier == b.subscription_identifier;
}

void write_in_flight(protocol::client_session& delivery,
                     shard::checkpoint_command& to) {
  delivery.for_each_in_flight([&](flight_entry& x) {
    if (!is_own(x.what))
      return;
    to.open.push_back(x.packet_identifier);
    if (!x.is_recorded)
      to.kept.emplace_back(shard::copy_of(x.what), x.packet_identifier,
                           x.now == flight_entry::state::released);
    x.is_recorded = true;
  });
}

} // namespace

std::vector<flight_entry> checkpoint_writer::restore(
  const shard::session_record& from,
  const std::function<void(protocol::outbound&&)>& queue) {
  has_content_ = !from.kept.empty() || !from.retained.empty();
  std::vector<in_flight> sent;
  for (const auto& x : from.kept) {
    auto copy = shard::copy_of(x.what);
    copy.position = {};
    if (x.packet_identifier != 0) {
      sent.push_back(
        {std::move(copy), x.packet_identifier,
         x.released ? in_flight::state::released : in_flight::state::sent});
      sent.back().is_recorded = true;
    } else {
      unsent_.push_back(shard::copy_of(copy));
      queue(std::move(copy));
    }
  }
  return sent;
}

void checkpoint_writer::write_unsent(const session_parts& session,
                                     shard::checkpoint_command& to) {
  std::vector<const protocol::outbound*> now;
  const auto add = [&](const protocol::outbound& x) {
    if (is_own(x))
      now.push_back(&x);
  };
  session.delivery.for_each_queued(add);
  std::for_each(session.retained.held().begin(), session.retained.held().end(),
                add);
  // Mostly, messages have left at the front and come at the back.
  const auto still_waits = [&](auto from) {
    return static_cast<std::size_t>(unsent_.end() - from) <= now.size()
           && std::equal(
             from, unsent_.end(), now.begin(),
             [](const auto& a, const auto* b) { return is_same_copy(a, *b); });
  };
  auto first = unsent_.begin();
  while (!still_waits(first))
    ++first;
  unsent_.erase(unsent_.begin(), first);
  to.still_unsent = static_cast<std::uint32_t>(unsent_.size());
  for (const auto* x : std::span{now}.subspan(unsent_.size())) {
    to.kept.emplace_back(shard::copy_of(*x), 0, false);
    unsent_.push_back(shard::copy_of(*x));
  }
  if (unsent_.empty())
    unsent_.shrink_to_fit();
}

std::optional<shard::checkpoint_command>
checkpoint_writer::write(const session_parts& session, bool needs_record) {
  auto& delivery = session.delivery;
  adopt_in_flight(session, adopt_queued(session) ? delivery.in_flight_count()
                                                 : count_to_adopt(session));
  shard::checkpoint_command command;
  write_in_flight(delivery, command);
  write_unsent(session, command);
  command.retained = session.retained.cursors();
  const bool had_content = std::exchange(
    has_content_, !command.kept.empty() || !command.open.empty()
                    || !unsent_.empty() || !command.retained.empty());
  if (!uses_record_ && (needs_record || had_content || has_content_)) {
    uses_record_ = true;
    session.backlog.forget_reports(); // They may not be committed yet.
  }
  if (uses_record_) {
    has_changed_ = false;
    delivery.for_each_in_flight([this](const in_flight& x) {
      has_changed_ =
        has_changed_ // A QoS 2 message may still follow it.
        || (has_cursor(x.what) && x.what.qos == protocol::qos::at_least_once);
    });
    delivery.clear_qos1_news();
  }
  command.cursors =
    session.backlog.checkpoint_cursors(delivery, session.retained.held());
  if (command.cursors.empty() && !had_content && !has_content_)
    return std::nullopt;
  return command;
}

checkpoint_writer::released
checkpoint_writer::release(const session_parts& session,
                           std::span<in_flight> unrestored) const {
  assert(session.retained.held().empty());
  auto& delivery = session.delivery;
  adopt_queued(session);
  adopt_in_flight(session, delivery.in_flight_count());
  released result{std::make_shared<shard::session_record>()};
  auto& record = *result.record;
  record.cursors = session.backlog.release_cursors(delivery, {});
  record.next_packet_identifier = delivery.next_packet_identifier();
  record.retained = session.retained.cursors();
  const auto keep = [&](protocol::outbound& x, std::uint16_t identifier,
                        bool is_released) {
    if (x.position)
      adopt(session, x);
    x.group = nullptr;
    record.kept.emplace_back(std::move(x), identifier, is_released);
  };
  const auto keep_open = [&](in_flight& x) {
    if (has_cursor(x.what)) // It stays behind a cursor, with its QoS 2 state.
      ++result.left_to_shards;
    else
      keep(x.what, x.packet_identifier, x.now == in_flight::state::released);
  };
  std::for_each(unrestored.begin(), unrestored.end(), keep_open);
  delivery.for_each_in_flight(keep_open);
  delivery.for_each_queued([&](protocol::outbound& x) {
    if (!x.message) // Its group has taken it back.
      return;
    if (is_left_to_shard(session, x))
      ++result.left_to_shards;
    else if (x.qos == protocol::qos::at_most_once)
      ++result.dropped;
    else
      keep(x, 0, false);
  });
  return result;
}

} // namespace troupe::actors
