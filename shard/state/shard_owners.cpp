// Who owns the sessions of a shard: one connection each, on whatever node.

#include "shard/rules.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

// ---- claims and releases ---------------------------------------------------

session_right right_to(const session_user_ptr& of,
                       const claim_command& claim) noexcept {
  if (of == nullptr || claim.user == nullptr)
    return session_right::resume;
  const auto& by = *claim.user;
  if (of->mountpoint != by.mountpoint) // its filters lie behind the other one
    return claim.any_user ? session_right::discard : session_right::none;
  return claim.any_user || of->name.empty() || of->name == by.name
           ? session_right::resume
           : session_right::none;
}

void shard_state_machine::on(claim_command& x, time_point now) {
  if (now > x.fresh_until && sessions_.find(x.client_id) != nullptr) {
    effects_.claim_again(x.who);
    return;
  }
  // The owner is asked first. A node that is alone has asked already, before it
  // logged the claim: see `session_registry`.
  if (const auto* row = sessions_.find(x.client_id);
      row != nullptr && row->owned && x.who.life != node_life::alone) {
    if (is_live(row->owner)) {
      wait_for_owner(x, now);
      return;
    }
    vacate(x.client_id, now);
  }
  own(x, now);
}

void shard_state_machine::wait_for_owner(claim_command& x, time_point now) {
  auto& row = sessions_.change(x.client_id);
  const auto right = right_to(row.user, x);
  // One waits at most. It is to own the session before a later one, so that has
  // to have a right to what is its then.
  if (right == session_right::none
      || (row.claim != nullptr
          && right_to(row.claim->user, x) == session_right::none)) {
    effects_.not_granted(x.who, x.client_id);
    return;
  }
  const bool first = row.claim == nullptr;
  if (!first)
    effects_.superseded(row.claim->who);
  row.claim = std::make_shared<const claim_command>(x);
  if (first) {
    claimed_.insert(x.client_id);
    arm(x.client_id, row, &session_row::claim_due, now + x.patience);
    effects_.evict(row.owner, x.clean_start || right == session_right::discard);
  }
}

void shard_state_machine::give_to_waiting(
  // NOLINTNEXTLINE(performance-unnecessary-value-param): the claim ends here
  std::shared_ptr<const claim_command> next, time_point now) {
  if (next == nullptr || !is_live(next->who))
    return;
  auto claim = *next;
  own(claim, now);
}

std::shared_ptr<const claim_command>
shard_state_machine::take_claim(const std::string& client_id,
                                session_row& row) {
  arm(client_id, row, &session_row::claim_due, never);
  claimed_.erase(client_id);
  return std::exchange(row.claim, nullptr);
}

void shard_state_machine::on(owner_silent_command& x, time_point now) {
  if (const auto* row = sessions_.find(x.client_id);
      row != nullptr && row->owned && row->claim != nullptr
      && row->epoch == x.epoch)
    vacate(x.client_id, now);
}

void shard_state_machine::vacate(const std::string& client_id, time_point now) {
  auto& row = sessions_.change(client_id);
  auto next = take_claim(client_id, row);
  if (row.owner.life != node_life::alone)
    effects_.owner_lost(client_id, row, now);
  note_former(client_id, row, now);
  leave(client_id, row, now);
  if (row.expiry_interval == 0)
    end_session(client_id, now);
  give_to_waiting(std::move(next), now);
}

void shard_state_machine::note_former(const std::string& client_id,
                                      const session_row& row, time_point now) {
  if (is_live(row.owner))
    applied_.former.add(client_id, row.owner, now);
}

void shard_state_machine::on(settled_command& x, time_point) {
  applied_.former.settle(x.former);
}

void shard_state_machine::own(claim_command& x, time_point now) {
  claim_granted answer;
  auto* row = sessions_.find(x.client_id);
  // Only the return of the client discards a held Will; an operator's claim or
  // another user's does not.
  const bool returns = row != nullptr && row->will_held && x.user != nullptr
                       && right_to(row->user, x) != session_right::none;
  if (row != nullptr && row->only_holds_will()) {
    if (returns && !(x.only_resumes && x.expiry_interval != 0))
      sessions_.change(x.client_id).will.reset();
    end_session(x.client_id, now);
    row = nullptr;
  }
  const auto right =
    row == nullptr ? session_right::resume : right_to(row->user, x);
  if (right == session_right::none) {
    effects_.not_granted(x.who, x.client_id);
    return;
  }
  if (row == nullptr && x.only_resumes && x.expiry_interval != 0) {
    effects_.no_room_for(x.who, x.client_id);
    return;
  }
  if (row != nullptr && row->will_held) {
    sessions_.change(x.client_id).will_held = false;
    if (returns)
      row->will.reset();
  }
  if (row != nullptr && (x.clean_start || right == session_right::discard)) {
    end_session(x.client_id, now); // the old session ends here
    row = nullptr;
  }
  if (row != nullptr) {
    applied_.offline -= row->owned ? 0 : 1;
    answer.record = std::make_shared<session_record>(*row->record);
    answer.session_present = true;
  } else if (x.expiry_interval != 0 || x.will != nullptr
             || x.who.life != node_life::alone) { // other nodes have to know
    row = &sessions_.change(x.client_id);
    *row = {};
    row->record = std::make_shared<session_record>();
    row->incarnation = applied_.last_epoch + 1;
    ++applied_.sessions;
  }
  if (row != nullptr) {
    sessions_.change(x.client_id);
    row->will = x.will; // a will that still waited is replaced [MQTT-3.1.3-9]
    arm(x.client_id, *row, &session_row::will_due, never);
    arm(x.client_id, *row, &session_row::expires, never);
    if (std::exchange(row->owned, true))
      unindex_owner(x.client_id, *row);
    row->owner = x.who.life == node_life::alone ? client_ref{} : x.who;
    index_owner(x.client_id, *row);
    row->epoch = answer.epoch = ++applied_.last_epoch;
    answer.incarnation = row->incarnation;
    row->expiry_interval = x.expiry_interval;
    if (x.user != nullptr)
      row->user = x.user;
    answer.former = applied_.former.before(x.client_id, x.who, now);
  }
  effects_.granted(x.who, x.client_id, answer);
}

void shard_state_machine::leave(const std::string& client_id, session_row& row,
                                time_point now) {
  row.owned = false;
  row.owner = {};
  unindex_owner(client_id, row);
  ++applied_.offline;
  // A client may have left before it knew that a filter is its own.
  give_exclusive_back(client_id, row.record->subscriptions);
  if (row.will != nullptr && !row.will_held && row.will->delay.count() == 0) {
    publish_will(client_id, row, now);
  } else if (row.will != nullptr && !row.will_held) {
    arm(client_id, row, &session_row::will_due, now + row.will->delay);
  }
  if (row.expiry_interval != never_expires)
    arm(client_id, row, &session_row::expires,
        now + std::chrono::seconds{row.expiry_interval});
}

void shard_state_machine::index_owner(const std::string& client_id,
                                      session_row& row) {
  if (applied_.indexes_owners)
    row.index_node = static_cast<std::uint16_t>(node_of(row.owner.life));
  owners_.set(row.index_node, client_id, true);
}

void shard_state_machine::unindex_owner(const std::string& client_id,
                                        session_row& row) {
  owners_.set(std::exchange(row.index_node, 0), client_id, false);
}

bool shard_state_machine::has_claim_against(node_life life) const {
  return std::any_of(claimed_.begin(), claimed_.end(), [&](const auto& id) {
    const auto* row = sessions_.peek(id);
    return row != nullptr && row->claim != nullptr && row->owner.life == life;
  });
}

// ---- lives of nodes --------------------------------------------------------

applied_row::proposer& shard_state_machine::proposer_of(node_life life) {
  auto& all = applied_.proposers;
  const auto at = std::find_if(all.begin(), all.end(), [&](const auto& x) {
    return node_of(x.life) == node_of(life);
  });
  if (at == all.end())
    return all.emplace_back(applied_row::proposer{life});
  if (is_before(at->life, life)) { // which ends that one, but not its `ending`
    at->life = life;
    at->number = 0;
    at->fences = 0;
    at->slow = false;
    applied_.former.end_before(life);
  }
  return *at;
}

bool shard_state_machine::begin_entry(const log_entry& x) {
  proposer_ = x.from;
  if (x.from == node_life::alone)
    return true;
  forget_limits();
  if (applied_.proposers.empty())
    take_exclusive_along();
  auto* const at = &proposer_of(x.from);
  if (!holds(rule::proposals_count_once) && at->life == x.from
      && x.number <= at->number)
    return true;
  if (at->life != x.from || x.number != at->number + 1
      || x.fences != at->fences) {
    owners_.drop_page(); // it may have been read for this entry
    return false; // of a life that is over, or applied already, or to be mended
  }
  at->number = x.number;
  return true;
}

std::uint16_t shard_state_machine::fences_of(node_life life) const {
  for (const auto& x : applied_.proposers)
    if (x.life == life)
      return x.fences;
  return 0;
}

void shard_state_machine::on(fence_command& x, time_point) {
  if (!is_live(x.former))
    return;
  ++proposer_of(x.former.life).fences;
  if (effects_.is_here(x.former.life))
    effects_.fenced(x.former);
}

bool shard_state_machine::is_over(node_life x) const {
  const auto& all = applied_.proposers;
  return std::any_of(all.begin(), all.end(),
                     [&](const auto& y) { return is_before(x, y.life); });
}

bool shard_state_machine::is_live(const client_ref& x) const {
  return x.life != node_life::alone && !is_over(x.life);
}

void shard_state_machine::on(restart_command& x, time_point now) {
  const auto page = owners_.take({0, x.after});
  for (const auto& client_id : page.client_ids)
    vacate(client_id, now);
  if (page.next)
    effects_.propose_next(restart_command{*page.next});
}

std::optional<owner_index::position>
shard_state_machine::position_of(const node_ended_command& x) const {
  if (x.gives_back)
    return std::nullopt;
  const auto node = static_cast<std::uint16_t>(node_of(x.before));
  // Only the latest pass over a node's owners goes on, and each page once. The
  // page of an older pass would move `ending` past owners that remain.
  const auto expects_page = [&](const applied_row::proposer& proposer) {
    return node_of(proposer.life) == node && proposer.ending == x.after;
  };
  const auto& all = applied_.proposers;
  if (applied_.indexes_owners && !x.after.empty()
      && std::none_of(all.begin(), all.end(), expects_page))
    return std::nullopt;
  return owner_index::position{node, x.after};
}

void shard_state_machine::on(node_ended_command& x, time_point now) {
  if (x.gives_back) {
    give_back(x.before);
    return;
  }
  const auto from = position_of(x);
  applied_.indexes_owners = applied_.indexes_owners || x.starts_owner_index;
  auto* const at = &proposer_of(x.before);
  if (!from) {
    owners_.drop_page();
    return;
  }
  if (x.after.empty())
    end_members();
  const auto page = owners_.take(*from);
  for (const auto& client_id : page.client_ids)
    if (!is_live(sessions_.find(client_id)->owner))
      vacate(client_id, now);
  at->ending = page.next;
  if (page.next)
    effects_.propose_next(node_ended_command{x.before, *page.next});
  else if (!applied_
              .indexes_owners) // the pass has seen the owners of all nodes
    for (auto& y : applied_.proposers)
      if (y.ending && *y.ending >= x.after)
        y.ending.reset();
}

void shard_state_machine::go_on_ending(std::vector<command>& next) const {
  for (const auto& x : applied_.proposers)
    if (x.ending)
      next.emplace_back(node_ended_command{x.life, *x.ending});
}

} // namespace troupe::shard
