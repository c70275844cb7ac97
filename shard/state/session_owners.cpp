#include "shard/state/session_owners.hpp"

#include "base/replayed_features.hpp"
#include "shard/rules.hpp"
#include "shard/state/client_presence.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

namespace {

/// A claim waits this long for the release of another user's session, whose
/// client may just have left another node.
constexpr std::chrono::seconds other_user_wait{1};
/// A claim that waits for fences looks at them again after this time.
constexpr std::chrono::seconds fence_check_interval{1};

bool other_user_waits(const session_row& row) {
  return row.claim != nullptr
         && right_to(row.user, *row.claim) == session_right::none;
}

/// Whether the client has connected again since it sent this CONNECT.
bool is_outdated(const claim_command& claim, const session_row& row,
                 time_point now) {
  if (right_to(row.user, claim) == session_right::none
      || !holds(rule::late_claims_lose))
    return false;
  // A quick reconnect may wait for an election, so the possible error of its
  // arrival counts only against a claim that would end a durable session.
  const bool ends_session =
    row.expiry_interval != 0
    && (claim.clean_start || claim.expiry_interval == 0);
  auto arrival = claim.arrival;
  if (!ends_session)
    arrival.error = {};
  return arrival.is_outdated(row.granted, now)
         || (row.claim != nullptr && !other_user_waits(row)
             && arrival.precedes(row.claim->arrival));
}

/// See `session_record::owner_lost_at`.
void note_lost_owner(session_record& record, time_point now,
                     const time_base& times) {
  if (std::any_of(record.subscriptions.begin(), record.subscriptions.end(),
                  [](const auto& one) { return one.options.keeps_qos0; }))
    record.owner_lost_at =
      times.from_stored((times.to_stored(now) / 1'000 + 1) * 1'000);
}

} // namespace

// ---- claims and releases ---------------------------------------------------

session_right right_to(const session_user_ptr& of,
                       const claim_command& claim) noexcept {
  if (claim.user == nullptr)
    return session_right::resume;
  const auto& by = *claim.user;
  // Tenants stay apart even with `any_user`.
  if (of == nullptr)
    return by.tenant.empty() ? session_right::resume : session_right::none;
  if (of->tenant != by.tenant) // A user who has been moved starts afresh.
    return by.account != 0 && of->account == by.account && of->name == by.name
             ? session_right::discard
             : session_right::none;
  if (of->mountpoint != by.mountpoint) // its filters lie behind the other one
    return claim.any_user ? session_right::discard : session_right::none;
  return claim.any_user || of->name.empty() || of->name == by.name
           ? session_right::resume
           : session_right::none;
}

void session_owners::on(claim_command& x, time_point now) {
  // The leader logs early claims itself, perhaps after the end of their node.
  if (context_.proposer == node_life::alone && x.who.life != node_life::alone
      && !nodes_.is_live(x.who))
    return;
  const bool keeps_order = context_.has(base::features::session_order);
  if (!keeps_order) {
    x.arrival = {};
    x.is_repeated = false;
  }
  if (!context_.has(base::features::connect_order))
    x.arrival.order = {};
  if (const auto* row = sessions_.find(x.client_id);
      row != nullptr && is_outdated(x, *row, now)) {
    // The clock of an idle node may have drifted from the shard's.
    if (x.who.life != node_life::alone && !x.is_repeated)
      context_.effects.claim_again(x.who);
    else
      context_.effects.superseded(x.who);
    if (x.who.life == node_life::alone) // The registry has admitted it.
      context_.effects.not_granted({}, x.client_id);
    return;
  }
  if (now > x.fresh_until && sessions_.find(x.client_id) != nullptr) {
    context_.effects.claim_again(x.who);
    return;
  }
  // A takeover adds no session, even if the old one ends before it is granted.
  if (x.tenant_is_full)
    if (const auto* row = sessions_.find(x.client_id))
      x.tenant_is_full = right_to(row->user, x) == session_right::none;
  // The owner is asked first. A node that is alone has asked already, before it
  // logged the claim: see `session_registry`.
  if (const auto* row = sessions_.find(x.client_id);
      row != nullptr && row->owned && x.who.life != node_life::alone) {
    if (nodes_.is_live(row->owner)) {
      wait_for_owner(x, now);
      return;
    }
    vacate(x.client_id, now);
    // A claim that waited may own the session now.
    row = sessions_.find(x.client_id);
    if (keeps_order && row != nullptr && row->owned) {
      wait_for_owner(x, now);
      return;
    }
  }
  own(x, now);
}

void session_owners::on(release_command& x, time_point now) {
  if (x.record != nullptr && !holds(rule::cursors_need_epochs))
    for (const auto& to : x.record->cursors)
      outbox_.forward(to.shard, advance_command{x.client_id, to.sequence});
  if (auto* row = sessions_.owned_row(x.client_id, x.epoch)) {
    auto next = take_claim(x.client_id, *row);
    if (next != nullptr) // `fence_owner` may have listed it.
      context_.applied.former.settle_epoch(x.epoch);
    auto end = take_unreported_end(x.client_id, *row, true);
    row->expiry_interval = x.expiry_interval;
    if (x.will == release_command::will_fate::discard)
      row->will.reset();
    if (row->will != nullptr && x.will_hold_s != 0) {
      // Without the hold, the Will would be due when its delay or the session
      // ends.
      const auto usual = std::min(
        row->will->delay,
        std::chrono::seconds{x.record == nullptr ? 0U : x.expiry_interval});
      row->will_held = true;
      sessions_.arm(x.client_id, *row, &session_row::will_due,
                    now + std::max(usual, std::chrono::seconds{x.will_hold_s}));
    }
    if (x.left_publications)
      note_former(x.client_id, *row, now);
    if (x.record == nullptr) {
      end_session(x.client_id, now, x.unread ? &*x.unread : nullptr);
    } else {
      sessions_.take_over(x.client_id, *row, *x.record);
      leave(x.client_id, *row, now);
    }
    give_to_waiting(std::move(next), now);
    report_end(std::move(end), sessions_, outbox_);
  } else if (!x.left_publications) {
    context_.applied.former.settle_epoch(x.epoch);
  }
  context_.effects.released(x.client_id);
}

void session_owners::wait_for_owner(claim_command& x, time_point now) {
  auto& row = sessions_.change(x.client_id);
  const auto right = right_to(row.user, x);
  if (other_user_waits(row))
    context_.effects.not_granted(take_claim(x.client_id, row)->who,
                                 x.client_id);
  if (right == session_right::none && row.claim == nullptr
      && x.arrival.is_known()) {
    row.claim = std::make_shared<const claim_command>(x);
    sessions_.arm(x.client_id, row, &session_row::claim_due,
                  now + other_user_wait);
    return;
  }
  // One waits at most. It is to own the session before a later one, so that has
  // to have a right to what is its then.
  if (right == session_right::none
      || (row.claim != nullptr
          && right_to(row.claim->user, x) == session_right::none)) {
    context_.effects.not_granted(x.who, x.client_id);
    return;
  }
  const bool first = row.claim == nullptr;
  if (!first)
    context_.effects.superseded(row.claim->who);
  row.claim = std::make_shared<const claim_command>(x);
  if (first) {
    claimed_.insert(x.client_id);
    sessions_.arm(x.client_id, row, &session_row::claim_due, now + x.patience);
    context_.effects.evict(row.owner,
                           x.clean_start || right == session_right::discard);
  }
}

void session_owners::give_to_waiting(
  // NOLINTNEXTLINE(performance-unnecessary-value-param): the claim ends here
  std::shared_ptr<const claim_command> next, time_point now) {
  if (next == nullptr || !nodes_.is_live(next->who))
    return;
  auto claim = *next;
  own(claim, now);
}

std::shared_ptr<const claim_command>
session_owners::take_claim(const std::string& client_id, session_row& row) {
  sessions_.arm(client_id, row, &session_row::claim_due, never);
  claimed_.erase(client_id);
  return std::exchange(row.claim, nullptr);
}

void session_owners::on(owner_silent_command& x, time_point now) {
  if (const auto* row = sessions_.find(x.client_id);
      row != nullptr && row->owned && row->claim != nullptr
      && row->epoch == x.epoch)
    end_wait(x.client_id, now);
}

void session_owners::vacate(const std::string& client_id, time_point now) {
  auto& row = sessions_.change(client_id);
  auto next = take_claim(client_id, row);
  if (row.announced.now == announcement::stage::unknown && next == nullptr
      && row.owner.life != node_life::alone && nodes_.is_over(row.owner.life))
    context_.effects.owner_lost(client_id, row);
  auto end = take_unreported_end(client_id, row, false);
  note_lost_owner(*row.record, now, context_.options.times);
  // An owner that is listed already has been fenced by all shards.
  if (context_.applied.former.has_epoch(row.epoch))
    context_.applied.former.settle_epoch(row.epoch);
  else
    note_former(client_id, row, now);
  if (row.will_held && row.expiry_interval == 0) {
    // A recovery holds the Will. After `leave`, the row would look as if the
    // hold were over.
    context_.effects.session_ended(client_id, row, false);
  } else {
    leave(client_id, row, now);
  }
  if (row.expiry_interval == 0)
    end_session(client_id, now);
  give_to_waiting(std::move(next), now);
  report_end(std::move(end), sessions_, outbox_);
}

void session_owners::note_former(const std::string& client_id,
                                 const session_row& row, time_point now) {
  if (!nodes_.is_live(row.owner))
    return;
  if (context_.has(base::features::session_order))
    context_.applied.former.add(client_id, row.owner, row.epoch);
  else
    context_.applied.former.add_for_a_while(client_id, row.owner, now);
}

void session_owners::on(settled_command& x, time_point) {
  context_.applied.former.settle(x.former);
}

void session_owners::own(claim_command& x, time_point now) {
  claim_granted answer;
  const auto* row = sessions_.find(x.client_id);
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
    context_.effects.not_granted(x.who, x.client_id);
    return;
  }
  if (row == nullptr
      && (x.tenant_is_full || (x.only_resumes && x.expiry_interval != 0))) {
    context_.effects.no_room_for(x.who, x.client_id);
    return;
  }
  if (row != nullptr && row->will_held) {
    auto& held = sessions_.change(x.client_id);
    held.will_held = false;
    if (returns)
      held.will.reset();
  }
  if (row != nullptr && (x.clean_start || right == session_right::discard)) {
    end_session(x.client_id, now); // the old session ends here
    row = nullptr;
  }
  if (row != nullptr) {
    context_.applied.offline -= row->owned ? 0 : 1;
    answer.record = std::make_shared<session_record>(*row->record);
    answer.session_present = true;
    answer.holds_applied = sessions_.are_holds_applied(x.client_id);
  } else if (x.expiry_interval != 0 || x.will != nullptr || x.announces
             || x.who.life != node_life::alone) { // other nodes have to know
    auto& made = sessions_.change(x.client_id);
    made = {};
    made.record = std::make_shared<session_record>();
    made.incarnation = context_.applied.last_epoch + 1;
    ++context_.applied.sessions;
    if (x.user != nullptr && !x.user->tenant.empty())
      ++context_.applied.tenant_sessions[x.user->tenant];
    row = &made;
  }
  if (row != nullptr) {
    auto& session = sessions_.change(x.client_id);
    // A Will that still waited is replaced [MQTT-3.1.3-9].
    session.will = x.will;
    session.record->knows_all_inbound = false; // The owner may crash.
    sessions_.arm(x.client_id, session, &session_row::will_due, never);
    sessions_.arm(x.client_id, session, &session_row::expires, never);
    if (std::exchange(session.owned, true))
      unindex_owner(x.client_id, session);
    session.owner = x.who.life == node_life::alone ? client_ref{} : x.who;
    index_owner(x.client_id, session);
    if (x.announces && session.announced.now != announcement::stage::open)
      session.announced = {announcement::stage::awaited};
    session.epoch = answer.epoch = ++context_.applied.last_epoch;
    answer.incarnation = session.incarnation;
    // A leader that was paused can stamp an entry with the time before that.
    if (context_.has(base::features::session_order))
      session.granted = session.granted.followed_by(
        x.arrival.order, x.arrival.is_known()
                           ? std::max(now, x.arrival.at - x.arrival.error)
                           : now);
    session.expiry_interval = x.expiry_interval;
    if (x.user != nullptr)
      session.user = x.user;
    answer.former = context_.applied.former.before(x.client_id, x.who, now);
  }
  context_.effects.granted(x.who, x.client_id, answer);
}

void session_owners::leave(const std::string& client_id, session_row& row,
                           time_point now) {
  row.owned = false;
  row.owner = {};
  unindex_owner(client_id, row);
  ++context_.applied.offline;
  // A client may have left before it knew that a filter is its own.
  exclusive_.give_back(client_id, row.record->subscriptions);
  if (row.will != nullptr && !row.will_held && row.will->delay.count() == 0) {
    sessions_.publish_will(client_id, row, now);
  } else if (row.will != nullptr && !row.will_held) {
    sessions_.arm(client_id, row, &session_row::will_due,
                  now + row.will->delay);
  }
  if (row.expiry_interval != never_expires)
    sessions_.arm(client_id, row, &session_row::expires,
                  now + std::chrono::seconds{row.expiry_interval});
}

void session_owners::end_session(const std::string& client_id, time_point now,
                                 const std::vector<cursor>* unread) {
  if (auto& row = sessions_.change(client_id); row.owned)
    unindex_owner(client_id, row);
  sessions_.end(client_id, now, unread);
}

std::optional<session_user_ptr>
session_owners::time_passed(const timer_key& key, time_point now) {
  std::optional<session_user_ptr> expired;
  const auto* row = sessions_.find(key.of);
  if (row == nullptr)
    return expired;
  if (key.kind == timer_kind::will && row->will_due == key.due) {
    sessions_.publish_will(key.of, sessions_.change(key.of), now);
  } else if (key.kind == timer_kind::session && row->expires == key.due) {
    if (!row->only_holds_will())
      expired = row->user;
    end_session(key.of, now);
  } else if (key.kind != timer_kind::claim && row->early_timer == key.due) {
    sessions_.set_expiry(key.of, sessions_.change(key.of), row->expires, false);
  } else if (key.kind == timer_kind::claim && row->claim_due == key.due) {
    end_wait(key.of, now);
  }
  return expired;
}

void session_owners::end_wait(const std::string& client_id, time_point now) {
  if (auto& row = sessions_.change(client_id); other_user_waits(row))
    context_.effects.not_granted(take_claim(client_id, row)->who, client_id);
  else if (!context_.has(base::features::fenced_takeovers)
           || !nodes_.is_live(row.owner) || fence_owner(client_id, row))
    vacate(client_id, now);
  else // The owner's release and its node's end also finish this wait.
    sessions_.arm(client_id, row, &session_row::claim_due,
                  now + fence_check_interval);
}

bool session_owners::fence_owner(const std::string& client_id,
                                 const session_row& row) {
  auto& former = context_.applied.former;
  if (former.has_epoch(row.epoch))
    return !outbox_.has_fences_of(row.owner);
  former.add(client_id, row.owner, row.epoch);
  for (std::size_t to = 0; to < context_.options.shards; ++to)
    outbox_.forward(static_cast<std::uint16_t>(to), fence_command{row.owner});
  fencing_.push_back({client_id, row.epoch, row.owner});
  return false;
}

void session_owners::outbox_confirmed() {
  while (!fencing_.empty() && !outbox_.has_fences_of(fencing_.front().who)) {
    auto& fenced = fencing_.front();
    context_.effects.propose_next(
      owner_silent_command{std::move(fenced.client_id), fenced.epoch});
    fencing_.pop_front();
  }
}

void session_owners::index_owner(const std::string& client_id,
                                 session_row& row) {
  if (context_.applied.indexes_owners)
    row.index_node = static_cast<std::uint16_t>(node_of(row.owner.life));
  index_.set(row.index_node, client_id, true);
}

void session_owners::unindex_owner(const std::string& client_id,
                                   session_row& row) {
  index_.set(std::exchange(row.index_node, 0), client_id, false);
}

// ---- the end of a node -----------------------------------------------------

void session_owners::on(restart_command& x, time_point now) {
  const auto page = index_.take({0, x.after});
  for (const auto& client_id : page.client_ids)
    vacate(client_id, now);
  if (page.next)
    context_.effects.propose_next(restart_command{*page.next});
}

std::optional<owner_index::position>
session_owners::position_of(const node_ended_command& x) const {
  if (x.gives_back)
    return std::nullopt;
  const auto node = static_cast<std::uint16_t>(node_of(x.before));
  // Only the latest pass over a node's owners goes on, and each page once. The
  // page of an older pass would move `ending` past owners that remain.
  const auto expects_page = [&](const applied_row::proposer& proposer) {
    return node_of(proposer.life) == node && proposer.ending == x.after;
  };
  const auto& all = context_.applied.proposers;
  if (context_.applied.indexes_owners && !x.after.empty()
      && std::none_of(all.begin(), all.end(), expects_page))
    return std::nullopt;
  return owner_index::position{node, x.after};
}

void session_owners::release_page(const node_ended_command& x,
                                  const owner_index::position& from,
                                  time_point now) {
  auto* const at = &nodes_.proposer_of(x.before);
  const auto page = index_.take(from);
  for (const auto& client_id : page.client_ids)
    if (!nodes_.is_live(sessions_.find(client_id)->owner))
      vacate(client_id, now);
  at->ending = page.next;
  if (page.next)
    context_.effects.propose_next(node_ended_command{x.before, *page.next});
  else if (!context_.applied.indexes_owners) // the pass saw all nodes' owners
    for (auto& y : context_.applied.proposers)
      if (y.ending && *y.ending >= x.after)
        y.ending.reset();
}

void session_owners::go_on_ending(std::vector<command>& next) const {
  for (const auto& x : context_.applied.proposers)
    if (x.ending)
      next.emplace_back(node_ended_command{x.life, *x.ending});
}

// ---- rows ------------------------------------------------------------------

void session_owners::want(const owner_index::position& from, row_wants& to) {
  if (const auto page = index_.want(from, to))
    for (const auto& client_id : page->client_ids)
      sessions_.want(client_id, to);
}

void session_owners::supply(row_finds& found) {
  if (found.owned_after)
    index_.supply({found.owned_node, std::move(*found.owned_after)},
                  std::move(found.owned), found.more_owned);
}

} // namespace troupe::shard
