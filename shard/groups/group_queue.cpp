#include "shard/groups/group_queue.hpp"

#include "shard/rules.hpp"

#include <algorithm>
#include <bitset>
#include <cassert>
#include <tuple>
#include <utility>

namespace troupe::shard {

group_queue::group_queue(lease_table& leases, std::size_t leases_max,
                         const group_queue_row& row)
  : leases_(leases),
    leases_max_(leases_max),
    choice_(row.choice),
    revision_(row.revision),
    turn_(row.turn),
    unlisted_up_to_(row.unlisted_up_to),
    keys_(row.keys) {
  for (const auto& x : row.waiting)
    waiting_[x.slot] = {x.after, x.last};
  for (const auto& x : row.leases)
    if (leases_.contains(x.sequence))
      remember(x);
  for (const auto& x : row.returned)
    if (returned_.emplace(x.sequence, x).second)
      ++waiting_[x.slot].returned;
  set_takers(row.takers);
  for (std::size_t i = 0; i < takers_.size(); ++i)
    takers_[i].limit = row.takers[i].limit;
}

group_queue_row group_queue::to_row() const {
  group_queue_row row{choice_, revision_, turn_, unlisted_up_to_, keys_};
  row.takers.assign(takers_.begin(), takers_.end());
  for (const auto& [slot, x] : waiting_)
    if (x.after < x.last)
      row.waiting.push_back({slot, x.after, x.last});
  std::sort(row.waiting.begin(), row.waiting.end(),
            [](const auto& a, const auto& b) { return a.slot < b.slot; });
  for (const auto& x : keyed_)
    row.leases.push_back(x.second);
  std::sort(
    row.leases.begin(), row.leases.end(),
    [](const auto& a, const auto& b) { return a.sequence < b.sequence; });
  for (const auto& x : returned_)
    row.returned.push_back(x.second);
  return row;
}

std::uint64_t group_queue::handed(std::uint64_t last) const {
  if (!returned_.empty())
    last = std::min(last, returned_.begin()->first - 1);
  for (const auto& [slot, x] : waiting_)
    if (x.after < x.last)
      last = std::min(last, x.after);
  return last;
}

void group_queue::note_unlisted(std::uint64_t sequence) noexcept {
  unlisted_up_to_ = std::max(unlisted_up_to_, sequence);
}

// ---- takers ----------------------------------------------------------------

const group_queue::taker* group_queue::find(group_taker who) const {
  const auto at = places_.find(who);
  return at == places_.end() ? nullptr : &takers_[at->second];
}

group_queue::taker* group_queue::find(group_taker who) {
  const auto at = places_.find(who);
  return at == places_.end() ? nullptr : &takers_[at->second];
}

void group_queue::set_takers(const std::vector<taker_row>& all,
                             std::uint32_t first) {
  std::vector<taker> next;
  next.reserve(all.size());
  for (const auto& x : all) {
    const auto* known = find(x.who);
    const auto limit = known != nullptr ? known->limit : first;
    const auto least = limit == 0 ? 0 : first * x.members;
    next.push_back({{x.who, x.members, std::max(limit, least)}});
  }
  takers_ = std::move(next);
  places_.clear();
  for (std::size_t i = 0; i < takers_.size(); ++i)
    places_.emplace(takers_[i].who, i);
  for (const auto& x : keyed_)
    if (auto* holder = find(x.second.who))
      ++holder->leases;
  is_changed_ = true;
}

// Takers that hang must not use up the leases of the whole group.
std::size_t group_queue::limit_of(const taker& x) const {
  return std::min<std::size_t>(
    x.limit, std::max<std::size_t>(leases_max_ / takers_.size(), 1));
}

std::size_t group_queue::leases_of(const taker& x) const {
  return x.who.member != 0 ? x.leases : leases_.count_of(x.who.life);
}

std::size_t group_queue::room_of(const taker& x) const {
  const auto limit = limit_of(x);
  return limit - std::min(limit, leases_of(x));
}

void group_queue::set_room(group_taker of, std::uint32_t room) {
  auto* const x = find(of);
  if (x == nullptr || room == group_credit_command::same_room)
    return;
  // At least half of it is free, even if a hung member keeps the other half.
  const auto leases = leases_of(*x);
  const auto limit = leases + std::max<std::size_t>(room, leases);
  x->limit =
    room == 0 ? 0 : static_cast<std::uint32_t>(std::min(limit, leases_max_));
  x->rests = false;
  is_changed_ = true;
}

std::vector<group_taker> group_queue::closed_takers() const {
  std::vector<group_taker> found;
  for (const auto& x : takers_)
    if (x.limit == 0)
      found.push_back(x.who);
  return found;
}

bool group_queue::wants_back(group_taker from) const {
  if (find(from) == nullptr)
    return true;
  if (!is_hashed(choice_))
    return has_open_taker();
  return std::any_of(keyed_.begin(), keyed_.end(), [&](const auto& x) {
    const auto& given = x.second;
    return given.who == from
           && (given.slot == 0 || target_of(given.slot) != from);
  });
}

lease_terms group_queue::terms_of(group_taker to) const {
  const auto* x = find(to);
  if (x == nullptr)
    return {to.member, first_limit};
  const auto limit = limit_of(*x);
  return {to.member,
          static_cast<std::uint32_t>(std::max<std::size_t>(limit, 1)),
          limit < leases_max_ / takers_.size() && 2 * leases_of(*x) >= limit};
}

std::uint64_t group_queue::member_with(std::uint64_t sequence) const {
  const auto at = keyed_.find(sequence);
  return at == keyed_.end() ? 0 : at->second.who.member;
}

group_taker group_queue::target_of(std::uint16_t slot) const {
  assert(slot != 0 && !takers_.empty());
  return takers_[(slot - 1U) % takers_.size()].who;
}

bool group_queue::is_former(std::uint64_t sequence) const {
  const auto at = keyed_.find(sequence);
  return at != keyed_.end() && at->second.slot == 0 && is_hashed(choice_);
}

bool group_queue::is_gated(std::uint16_t slot, gates open) const {
  return open != nullptr
         && (slot == 0
             || !std::ranges::binary_search(*open,
                                            group_gate_of(choice_, slot)));
}

bool group_queue::is_draining(std::uint16_t slot, const taker& target) const {
  const auto at = holders_.find(slot);
  return at != holders_.end() && at->second.who != target.who
         && holds(rule::slots_drain_first);
}

group_queue::taker* group_queue::choose(std::uint16_t slot,
                                        const surroundings& around) {
  if (takers_.empty() || around.room == 0 || is_gated(slot, around.open))
    return nullptr;
  if (slot != 0) {
    auto& target = takers_[(slot - 1U) % takers_.size()];
    return room_of(target) != 0 && !is_draining(slot, target) ? &target
                                                              : nullptr;
  }
  for (const bool takes_slow : {false, true}) {
    const auto weight_of = [&](const taker& x) {
      const bool may =
        room_of(x) != 0 && (takes_slow || !around.is_slow(x.who.life));
      return may ? x.members : 0;
    };
    if (choice_ == share_choice::local)
      if (auto* local = find({around.publisher});
          local != nullptr && weight_of(*local) != 0)
        return local;
    std::uint64_t members = 0;
    for (const auto& x : takers_)
      members += weight_of(x);
    if (members == 0)
      continue;
    auto left = turn_++ % members;
    for (auto& x : takers_) {
      const auto weight = weight_of(x);
      if (left < weight)
        return &x;
      left -= weight;
    }
  }
  return nullptr;
}

// ---- messages --------------------------------------------------------------

void group_queue::remember(const lease_row& given) {
  if (!keyed_.emplace(given.sequence, given).second || given.slot == 0)
    return;
  auto& holder = holders_[given.slot];
  holder.who = given.who;
  ++holder.leases;
}

void group_queue::lease(std::uint64_t sequence, std::uint16_t slot, taker& to) {
  assert(!leases_.contains(sequence));
  assert(slot == 0 || !is_draining(slot, to));
  leases_.emplace(sequence, to.who.life);
  if (slot == 0 && to.who.member == 0)
    return;
  remember({sequence, slot, to.who});
  ++to.leases;
}

std::optional<group_taker> group_queue::add(std::uint64_t sequence,
                                            std::uint16_t slot,
                                            const surroundings& around) {
  assert(slot <= group_slots);
  if (!waiting_.contains(slot)) {
    if (auto* to = choose(slot, around)) {
      lease(sequence, slot, *to);
      return to->who;
    }
  }
  auto& range = waiting_[slot];
  if (range.after >= range.last) {
    range.after = sequence - 1;
    is_changed_ = true;
  }
  range.last = sequence;
  return std::nullopt;
}

void group_queue::add_backlog(std::uint64_t after, std::uint64_t last) {
  assert(waiting_.empty());
  if (after >= last)
    return;
  if (!is_hashed(choice_))
    waiting_[0] = {after, last};
  else
    for (std::uint16_t slot = 1; slot <= group_slots; ++slot)
      waiting_[slot] = {after, last};
}

bool group_queue::awaits(std::uint64_t sequence, std::uint16_t slot,
                         std::uint64_t after) const {
  const auto at = waiting_.find(slot);
  return at != waiting_.end() && at->second.after >= after
         && at->second.after < sequence && sequence <= at->second.last;
}

std::vector<group_queue::grant>
group_queue::take(const group_offer_command& offer, surroundings around,
                  const std::function<bool(std::uint64_t)>& is_unassigned) {
  assert(offer.sequences.size() == offer.slots.size());
  is_changed_ = true;
  std::vector<grant> given;
  // The list would lack the messages of cursors that have moved since.
  if (offer.revision != revision_)
    return given;
  ++revision_;
  std::bitset<group_slots + 1> is_blocked;
  const auto give = [&](std::uint64_t sequence, std::uint16_t slot) {
    auto* const to = is_blocked[slot] ? nullptr : choose(slot, around);
    is_blocked[slot] = to == nullptr;
    if (to == nullptr)
      return false;
    lease(sequence, slot, *to);
    --around.room;
    given.push_back({sequence, to->who});
    return true;
  };
  // The node that has returned a message is the last choice for it.
  auto avoided = node_life::alone;
  const auto is_slow = around.is_slow;
  around.is_slow = [&avoided, &is_slow](node_life life) {
    return life == avoided || is_slow(life);
  };
  for (auto at = returned_.begin(); at != returned_.end();) {
    avoided = at->second.who.life;
    if (give(at->first, at->second.slot)) {
      --waiting_[at->second.slot].returned;
      at = returned_.erase(at);
    } else {
      ++at;
    }
  }
  avoided = node_life::alone;
  for (std::size_t i = 0; i < offer.sequences.size(); ++i) {
    const auto sequence = offer.sequences[i];
    const auto slot = offer.slots[i];
    if (is_blocked[slot] || !awaits(sequence, slot, offer.after))
      continue;
    if (is_former(sequence)) {
      is_blocked[slot] = true;
      waiting_[slot].held_by = sequence;
    }
    const bool waits =
      is_blocked[slot]
      || (is_unassigned(sequence) && !returned_.contains(sequence)
          && !give(sequence, slot));
    waiting_[slot].after = waits ? sequence - 1 : sequence;
  }
  for (auto& [slot, range] : waiting_)
    if (!is_blocked[slot] && range.after >= offer.after)
      range.after = std::max(range.after, offer.up_to);
  forget_served_slots();
  return given;
}

void group_queue::forget_served_slots() {
  boost::unordered::erase_if(waiting_, [](const auto& x) {
    return x.second.after >= x.second.last && x.second.returned == 0;
  });
}

std::pair<std::uint16_t, group_queue::taker*>
group_queue::end_lease(std::uint64_t sequence) {
  const auto leased = leases_.find(sequence);
  assert(leased != leases_.end());
  const group_taker node{leased->second};
  leases_.erase(sequence);
  const auto at = keyed_.find(sequence);
  if (at == keyed_.end())
    return {0, find(node)};
  const auto ended = at->second;
  keyed_.erase(at);
  auto* const holder = find(ended.who);
  if (holder != nullptr)
    --holder->leases;
  if (ended.slot == 0) // A former lease may have stopped a slot.
    is_changed_ = true;
  if (ended.slot != 0 && --holders_[ended.slot].leases == 0) {
    holders_.erase(ended.slot);
    if (waiting_.contains(ended.slot) && has_takers()
        && target_of(ended.slot) != ended.who)
      is_changed_ = true; // It has drained.
  }
  return {ended.slot, holder};
}

bool group_queue::release(std::uint64_t sequence) {
  if (!leases_.contains(sequence)) {
    if (const auto at = returned_.find(sequence); at != returned_.end()) {
      --waiting_[at->second.slot].returned;
      returned_.erase(at);
      forget_served_slots();
    }
    return false;
  }
  const auto [slot, holder] = end_lease(sequence);
  if (holder != nullptr) {
    holder->rests = false;
    if (holder->is_awaited && is_worth_an_offer(*holder))
      is_changed_ = true;
  }
  return slot != 0;
}

void group_queue::take_back(std::uint64_t sequence, bool rewinds) {
  const auto from = leases_.find(sequence)->second;
  const bool was_former = is_former(sequence);
  const auto [slot, holder] = end_lease(sequence);
  if (holder != nullptr)
    holder->rests = true;
  is_changed_ = true;
  if (was_former) // The cursor of its slot has not passed it.
    return;
  if (slot == 0 && is_hashed(choice_)) { // Only a list tells its slot.
    rewinds = true;
    ++revision_; // An offer that is on its way lacks it.
  }
  if (!rewinds) {
    returned_.emplace(sequence, lease_row{sequence, slot, {from}});
    ++waiting_[slot].returned;
    return;
  }
  const auto rewind = [&](waiting_slot& range) {
    range.after = range.after < range.last ? std::min(range.after, sequence - 1)
                                           : sequence - 1;
    range.last = std::max(range.last, sequence);
  };
  if (slot != 0 || !is_hashed(choice_))
    rewind(waiting_[slot]);
  else // It was leased without a hash, so any slot may be its own.
    for (std::uint16_t any = 1; any <= group_slots; ++any)
      rewind(waiting_[any]);
}

void group_queue::give_up(std::uint64_t up_to) {
  while (!returned_.empty() && returned_.begin()->first <= up_to) {
    --waiting_[returned_.begin()->second.slot].returned;
    returned_.erase(returned_.begin());
  }
  for (auto& x : waiting_)
    x.second.after = std::max(x.second.after, up_to);
  forget_served_slots();
  ++revision_;
  is_changed_ = true;
}

// ---- for the leader --------------------------------------------------------

// Each acknowledgement would otherwise cost a command.
bool group_queue::is_worth_an_offer(taker& x) {
  x.is_awaited = x.rests || room_of(x) == 0 || 4 * room_of(x) < limit_of(x);
  return !x.is_awaited;
}

void group_queue::review(bool wakes_all) {
  is_changed_ = true;
  if (wakes_all)
    for (auto& x : takers_)
      x.rests = false;
}

std::vector<std::uint64_t>
group_queue::finished_gates(std::uint64_t cut) const {
  assert(is_hashed(choice_) && cut != 0);
  std::bitset<group_slots + 1> is_unfinished;
  const auto note_leases = [&](const auto& all) {
    for (const auto& [sequence, given] : all)
      if (sequence < cut)
        is_unfinished.set(given.slot);
  };
  note_leases(keyed_);
  note_leases(returned_);
  for (const auto& [slot, range] : waiting_)
    if (range.after < std::min(range.last, cut - 1))
      is_unfinished.set(slot);
  std::vector<std::uint64_t> found;
  for (std::uint16_t slot = 1; slot <= group_slots; ++slot)
    if (!is_unfinished[slot])
      found.push_back(group_gate_of(choice_, slot));
  return found;
}

std::optional<group_queue::demand>
group_queue::next_demand(std::uint64_t horizon, gates open) {
  if (!std::exchange(is_changed_, false) || takers_.empty())
    return std::nullopt;
  const auto size = takers_.size();
  // The takers take turns, so one that catches up does not starve the others.
  std::optional<std::pair<std::size_t, std::uint64_t>> best;
  bool has_returned = false;
  for (const auto& [slot, range] : waiting_) {
    if (is_gated(slot, open)
        || (range.held_by != 0 && is_former(range.held_by)))
      continue;
    const std::size_t place = slot == 0 ? 0 : (slot - 1U) % size;
    const bool may_lease =
      slot != 0 ? is_worth_an_offer(takers_[place])
                    && !is_draining(slot, takers_[place])
                : std::any_of(takers_.begin(), takers_.end(),
                              [&](taker& x) { return is_worth_an_offer(x); });
    if (!may_lease)
      continue;
    has_returned = has_returned || range.returned != 0;
    const std::pair rank{(place + size - next_taker_ % size) % size,
                         range.after};
    if (range.after < std::min(range.last, horizon) && (!best || rank < *best))
      best = rank;
  }
  if (!best)
    return has_returned ? std::optional{demand{}} : std::nullopt;
  next_taker_ += best->first + 1;
  std::size_t room = 0;
  for (const auto& x : takers_)
    room += room_of(x);
  // More room will have come by the time the offer is applied.
  return demand{best->second, 2 * room};
}

} // namespace troupe::shard
