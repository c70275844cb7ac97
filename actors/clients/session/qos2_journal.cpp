#include "actors/clients/session/qos2_journal.hpp"

#include "actors/routing/subscription_index.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <cassert>
#include <iterator>

namespace troupe::actors {

namespace {

using journal_state = shard::outbound_state::state;

/// Sorts messages into the order in which they got their Packet Identifiers.
/// Identifiers wrap around, so the oldest one follows the widest gap.
void sort_by_identifier(std::vector<qos2_journal::in_flight>& all) {
  if (all.empty())
    return;
  std::sort(all.begin(), all.end(), [](const auto& x, const auto& y) {
    return x.packet_identifier < y.packet_identifier;
  });
  std::size_t first = 0;
  std::size_t widest =
    65'535U + all.front().packet_identifier - all.back().packet_identifier;
  for (std::size_t i = 1; i < all.size(); ++i)
    if (const std::size_t gap =
          all[i].packet_identifier - all[i - 1].packet_identifier;
        gap > widest) {
      widest = gap;
      first = i;
    }
  std::rotate(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(first),
              all.end());
}

/// Restores two lists that are each in the order of sending. They are merged
/// from the newest message on, because the identifier of a message that has
/// been open for long says nothing about its age.
void restore_in_order(protocol::client_session& delivery,
                      std::vector<qos2_journal::in_flight>&& kept,
                      std::vector<qos2_journal::in_flight>&& fetched) {
  std::vector<qos2_journal::in_flight> newest_first;
  while (!kept.empty() || !fetched.empty()) {
    const bool is_kept_newer =
      fetched.empty()
      || (!kept.empty()
          && static_cast<std::int16_t>(kept.back().packet_identifier
                                       - fetched.back().packet_identifier)
               > 0);
    auto& from = is_kept_newer ? kept : fetched;
    newest_first.push_back(std::move(from.back()));
    from.pop_back();
  }
  for (; !newest_first.empty(); newest_first.pop_back())
    delivery.restore(std::move(newest_first.back()));
}

} // namespace

// ---- recording -------------------------------------------------------------

void qos2_journal::record(std::uint16_t packet_identifier,
                          protocol::shard_position position,
                          shard::outbound_state::state now) {
  using kind = held_packet::kind;
  pending_.states.push_back({position, packet_identifier, now});
  const auto what = now == journal_state::sent       ? kind::publish
                    : now == journal_state::released ? kind::pubrel
                                                     : kind::nothing;
  held_publishes_ += what == kind::publish ? 1 : 0;
  next_.push_back({what, packet_identifier, {}});
  used_ = true;
}

void qos2_journal::add_kept(in_flight& x) {
  assert(!x.what.position);
  // The shard would apply the end of the identifier's last use to this message.
  std::erase_if(pending_.states, [&](const shard::outbound_state& earlier) {
    return !earlier.position
           && earlier.packet_identifier == x.packet_identifier;
  });
  pending_.kept.emplace_back(shard::copy_of(x.what), x.packet_identifier,
                             x.now == in_flight::state::released);
  x.is_recorded = true;
}

void qos2_journal::keep(in_flight& x) {
  if (x.what.position)
    pending_.states.push_back({std::exchange(x.what.position, {}),
                               x.packet_identifier, journal_state::finished});
  add_kept(x);
}

void qos2_journal::record_sent(in_flight& x, bool stored) {
  if (x.what.group == nullptr && x.what.position) {
    if (!stored)
      keep(x);
  } else if (!x.is_new) { // The copies of a bundle are kept already.
    if (x.what.position) {
      const auto& group = *static_cast<const shared_group*>(x.what.group);
      pending_.taken.push_back({group.share_name,
                                std::string{group.filter->text()},
                                std::exchange(x.what.position, {})});
    }
    add_kept(x);
  }
  record(x.packet_identifier, x.what.position, journal_state::sent);
}

void qos2_journal::keep_matching(protocol::client_session& delivery,
                                 std::string_view filter) {
  delivery.for_each_in_flight([&](in_flight& x) {
    if (x.what.qos == protocol::qos::exactly_once && x.what.position
        && protocol::matches(filter, x.what.message->topic()))
      keep(x);
  });
  used_ = used_ || !pending_.kept.empty();
}

void qos2_journal::hold_back(std::uint16_t packet_identifier,
                             protocol::outbound&& qos0) {
  ++held_publishes_;
  next_.push_back(
    {held_packet::kind::publish, packet_identifier, std::move(qos0)});
}

std::optional<shard::outbound_command> qos2_journal::begin_commit() {
  if (pending_.states.empty() && pending_.kept.empty())
    return std::nullopt;
  ++commits_;
  std::move(next_.begin(), next_.end(), std::back_inserter(committing_));
  next_.clear();
  return std::exchange(pending_, {});
}

// ---- recovery after a crash ------------------------------------------------

qos2_journal::wanted_messages
qos2_journal::begin_recovery(protocol::client_session& delivery,
                             const std::vector<shard::outbound_state>& states,
                             std::vector<in_flight>&& kept) {
  wanted_messages wanted;
  for (const auto& x : states) {
    used_ = true;
    before_crash_.push_back(x.position);
    if (x.now != journal_state::finished)
      wanted[x.position.shard].push_back(x.position.sequence);
  }
  if (wanted.empty()) {
    restore_in_order(delivery, std::move(kept), {});
    return wanted;
  }
  recovery_ = std::make_unique<recovery>();
  recovery_->states = states;
  recovery_->kept = std::move(kept);
  recovery_->pages = wanted.size();
  for (auto& entry : wanted)
    std::sort(entry.second.begin(), entry.second.end());
  return wanted;
}

std::span<qos2_journal::in_flight> qos2_journal::unrestored() noexcept {
  if (!recovery_)
    return {};
  return recovery_->kept;
}

void qos2_journal::defer(shard::subscribe_command&& x) {
  recovery_->deferred.push_back(std::move(x));
}

std::vector<shard::subscribe_command> qos2_journal::take_deferred() noexcept {
  if (!recovery_)
    return {};
  return std::exchange(recovery_->deferred, {});
}

bool qos2_journal::add_page(std::vector<protocol::outbound>& messages) {
  std::move(messages.begin(), messages.end(),
            std::back_inserter(recovery_->found));
  return --recovery_->pages == 0;
}

std::size_t qos2_journal::end_recovery(protocol::client_session& delivery) {
  const auto from = std::exchange(recovery_, nullptr);
  std::vector<in_flight> all;
  const auto place = [](const protocol::shard_position& x) {
    return std::pair{x.shard, x.sequence};
  };
  std::sort(from->found.begin(), from->found.end(),
            [&](const auto& x, const auto& y) {
              return place(x.position) < place(y.position);
            });
  for (const auto& x : from->states) {
    if (x.now == journal_state::finished)
      continue;
    const auto found =
      std::lower_bound(from->found.begin(), from->found.end(), x.position,
                       [&](const auto& y, const protocol::shard_position& at) {
                         return place(y.position) < place(at);
                       });
    bool released = x.now == journal_state::released;
    protocol::outbound what;
    if (found != from->found.end()
        && place(found->position) == place(x.position)) {
      what = std::move(*found);
    } else {
      // The message is gone, but the client may hold its identifier. The
      // exchange is completed without sending the PUBLISH again.
      what.message = protocol::message::make({.topic = "-"});
      released = true;
    }
    what.qos = protocol::qos::exactly_once;
    all.push_back(
      {std::move(what), x.packet_identifier,
       released ? in_flight::state::released : in_flight::state::sent, false});
  }
  const auto fetched = all.size();
  sort_by_identifier(all);
  restore_in_order(delivery, std::move(from->kept), std::move(all));
  return fetched;
}

bool qos2_journal::delivered_before(protocol::shard_position position) {
  const auto at = std::find_if(
    before_crash_.begin(), before_crash_.end(), [&](const auto& x) {
      return x.shard == position.shard && x.sequence == position.sequence;
    });
  if (at == before_crash_.end())
    return false;
  before_crash_.erase(at);
  return true;
}

} // namespace troupe::actors
