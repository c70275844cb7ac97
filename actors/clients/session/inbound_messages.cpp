#include "actors/clients/session/inbound_messages.hpp"

#include <algorithm>
#include <cassert>
#include <numeric>
#include <utility>

namespace troupe::actors {

using protocol::reason_code;

// ---- the states ------------------------------------------------------------

inbound_messages::exchange* inbound_messages::find(std::uint16_t id, state in) {
  const auto at = exchanges_.find(id);
  return at != exchanges_.end() && at->second.now == in ? &at->second : nullptr;
}

inbound_messages::exchange& inbound_messages::add(std::uint16_t id,
                                                  const exchange& what) {
  const auto added = exchanges_.emplace(id, what);
  assert(added.second);
  ++counts_[static_cast<std::size_t>(what.now)];
  return added.first->second;
}

void inbound_messages::move(exchange& what, state to) {
  assert(what.now < to
         || (what.now == state::postponed && to == state::releasing));
  --counts_[static_cast<std::size_t>(what.now)];
  ++counts_[static_cast<std::size_t>(to)];
  what.now = to;
}

void inbound_messages::note(std::uint16_t id, exchange& what,
                            inbound_steps& steps) {
  assert(options_.is_durable);
  move(what, state::noting);
  steps.push_back({inbound_step::kind::note, id, what.shard,
                   reason_code::success, what.content});
}

void inbound_messages::acknowledge(std::uint16_t id, exchange& what,
                                   inbound_steps& steps) {
  const inbound_step pubrec{inbound_step::kind::pubrec, id, 0, what.reason};
  const auto owed = std::exchange(what.pubrecs_owed, 0);
  if (static_cast<unsigned>(what.reason) >= 0x80) {
    // The identifier is free [MQTT-4.3.3-9], so the client could take a second
    // refusal for that of its next message.
    steps.push_back(pubrec);
    what.is_unknown = true;
    finish(id, steps);
    return;
  }
  for (std::uint32_t i = 0; i < owed; ++i) // [MQTT-4.3.3-10]
    steps.push_back(pubrec);
  move(what, state::received);
  if (what.is_ending()) // The client has not waited for PUBREC.
    release(id, what, steps);
}

void inbound_messages::release(std::uint16_t id, exchange& what,
                               inbound_steps& steps) {
  assert(what.is_ending());
  // The PUBREL of an earlier connection may not have reached the topic's shard.
  if (what.is_unknown ? options_.is_resumed : options_.is_durable) {
    move(what, state::releasing);
    steps.push_back({inbound_step::kind::release, id});
  } else {
    finish(id, steps);
  }
}

void inbound_messages::finish(std::uint16_t id, inbound_steps& steps) {
  const auto at = exchanges_.find(id);
  assert(at != exchanges_.end() && at->second.pubrecs_owed == 0);
  const auto& what = at->second;
  for (std::uint32_t i = 0; i < what.pubcomps_owed; ++i) // [MQTT-4.3.3-11]
    steps.push_back({inbound_step::kind::pubcomp, id, 0,
                     i == 0 && !what.is_unknown
                       ? reason_code::success
                       : reason_code::packet_identifier_not_found});
  --counts_[static_cast<std::size_t>(what.now)];
  exchanges_.erase(at);
  if (unsurveyed_ != 0)
    freed_in_survey_.push_back(id);
  if (std::exchange(has_waiter_, false))
    steps.push_back({inbound_step::kind::resume});
}

void inbound_messages::restore(std::span<const shard::inbound_place> noted) {
  assert(options_.is_resumed && exchanges_.empty());
  for (const auto& place : noted)
    if (!exchanges_.contains(place.packet_identifier))
      add(place.packet_identifier,
          {.now = state::received, .content = place.digest});
  restored_ = static_cast<std::uint32_t>(exchanges_.size());
}

// ---- from the client -------------------------------------------------------

/// The messages of an earlier connection had another quota.
std::size_t inbound_messages::begun_here() const noexcept {
  return open() - std::min<std::size_t>(restored_, open());
}

bool inbound_messages::has_room() const noexcept {
  const auto most = options_.limits.receive_maximum;
  return most == 0 || begun_here() + pending_.at_qos1() < most;
}

inbound_messages::arrival inbound_messages::classify(std::uint16_t id,
                                                     digest content) const {
  // After a PUBREL the message is a new one, which the topic's shard would drop
  // as long as it has the identifier.
  if (const auto at = exchanges_.find(id); at != exchanges_.end())
    return at->second.is_ending()
               || protocol::differ(at->second.content, content)
             ? arrival::too_early
             : arrival::repeated;
  // Neither DUP nor the topic shows whether an earlier attempt was accepted.
  if (options_.needs_survey)
    return arrival::too_early;
  const auto most = options_.limits.awaiting_release_max;
  return has_room() && (most == 0 || begun_here() < most) ? arrival::fresh
                                                          : arrival::too_many;
}

bool inbound_messages::is_reused(std::uint16_t id, digest content) const {
  const auto at = exchanges_.find(id);
  return at != exchanges_.end() && !at->second.is_ending()
         && protocol::differ(at->second.content, content);
}

inbound_steps inbound_messages::abandon(std::uint16_t id) {
  inbound_steps steps;
  auto& what = exchanges_.at(id);
  assert(!what.is_ending());
  what.is_abandoned = true;
  if (what.now == state::found)
    note(id, what, steps);
  else if (what.now == state::received)
    release(id, what, steps);
  return steps;
}

inbound_steps inbound_messages::wait() {
  inbound_steps steps;
  has_waiter_ = true;
  if (options_.needs_survey && unsurveyed_ == 0)
    for (; unsurveyed_ < options_.shards; ++unsurveyed_)
      steps.push_back({inbound_step::kind::survey, 0, unsurveyed_});
  return steps;
}

inbound_steps inbound_messages::repeat(std::uint16_t id) {
  assert(classify(id, 0) == arrival::repeated);
  inbound_steps steps;
  auto& what = exchanges_.at(id);
  if (what.now == state::received)
    steps.push_back({inbound_step::kind::pubrec, id}); // [MQTT-4.3.3-10]
  else
    ++what.pubrecs_owed;
  if (what.now == state::found)
    note(id, what, steps);
  return steps;
}

void inbound_messages::propose(std::uint16_t id, digest content) {
  assert(!options_.needs_survey);
  add(id, {.now = state::proposed, .pubrecs_owed = 1, .content = content});
}

[[gnu::flatten]] inbound_steps
inbound_messages::answer(std::uint16_t id, digest content, reason_code reason) {
  assert(!options_.needs_survey);
  inbound_steps steps;
  acknowledge(id,
              add(id, {.now = state::proposed,
                       .reason = reason,
                       .pubrecs_owed = 1,
                       .content = content}),
              steps);
  return steps;
}

[[gnu::flatten]] inbound_steps inbound_messages::on_pubrel(std::uint16_t id) {
  inbound_steps steps;
  const auto at = exchanges_.find(id);
  auto& what = at != exchanges_.end()
                 ? at->second
                 : add(id, {.now = state::received, .is_unknown = true});
  ++what.pubcomps_owed;
  if (what.now == state::found)
    note(id, what, steps);
  else if (what.now == state::received)
    release(id, what, steps);
  return steps;
}

// ---- from shards -----------------------------------------------------------

inbound_steps inbound_messages::on_published(std::uint16_t id,
                                             std::uint16_t shard,
                                             reason_code reason) {
  inbound_steps steps;
  auto* what = find(id, state::proposed);
  if (what == nullptr)
    return steps;
  what->reason = reason;
  what->shard = shard;
  if (options_.is_durable && static_cast<unsigned>(reason) < 0x80)
    note(id, *what, steps);
  else
    acknowledge(id, *what, steps);
  return steps;
}

inbound_steps
inbound_messages::on_surveyed(std::uint16_t shard,
                              std::span<const shard::inbound_place> found) {
  inbound_steps steps;
  if (unsurveyed_ == 0)
    return steps;
  auto& freed = freed_in_survey_;
  std::sort(freed.begin(), freed.end());
  for (const auto& place : found)
    if (const auto id = place.packet_identifier;
        !exchanges_.contains(id)
        && !std::binary_search(freed.begin(), freed.end(), id))
      add(id, {.now = state::found, .shard = shard, .content = place.digest});
  if (--unsurveyed_ != 0)
    return steps;
  options_.needs_survey = false;
  freed.clear();
  if (std::exchange(has_waiter_, false))
    steps.push_back({inbound_step::kind::resume});
  return steps;
}

inbound_steps inbound_messages::on_noted(std::uint16_t id, bool is_in_use) {
  inbound_steps steps;
  if (auto* released = find(id, state::releasing)) {
    if (is_in_use)
      move(*released, state::postponed);
    else
      finish(id, steps);
  } else if (auto* noted = find(id, state::noting);
             noted != nullptr && is_in_use) {
    acknowledge(id, *noted, steps);
  }
  return steps;
}

inbound_steps inbound_messages::ask_again() {
  inbound_steps steps;
  if (has_postponed())
    for (auto& entry : exchanges_)
      if (entry.second.now == state::postponed)
        release(entry.first, entry.second, steps);
  assert(!has_postponed());
  return steps;
}

// ---- questions -------------------------------------------------------------

std::size_t inbound_messages::open() const noexcept {
  return count(state::proposed) + count(state::noting) + count(state::received);
}

bool inbound_messages::awaits_shards() const noexcept {
  return pending_.at_qos1() != 0 || unsurveyed_ != 0
         || exchanges_.size() != count(state::found) + count(state::received);
}

bool inbound_messages::knows_all() const noexcept {
  // A `note` reaches the session's shard before the session's release does.
  // An unfinished release leaves the identifier in the topic's shard only.
  return !options_.needs_survey && count(state::found) == 0 && !has_proposals()
         && !has_releases();
}

bool inbound_messages::is_idle() const noexcept {
  assert(std::accumulate(counts_.begin(), counts_.end(), std::size_t{0})
         == exchanges_.size());
  return exchanges_.empty() && unsurveyed_ == 0 && pending_.empty()
         && !pending_.has_former();
}

} // namespace troupe::actors
