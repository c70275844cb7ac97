#include "actors/clients/groups/group_lines.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/groups/member_choice.hpp"
#include "actors/clients/groups/member_load.hpp"
#include "actors/clients/groups/stall_watch.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"

#include <algorithm>
#include <bit>
#include <cassert>

namespace troupe::actors {

namespace {

/// A line sends this many messages before the next line has its turn.
constexpr std::size_t line_quantum = 64;
/// A reactor that is woken sends this many even if others were quicker.
constexpr std::size_t owed_after_wake = 16;
constexpr std::chrono::milliseconds line_review_interval{100};
/// An empty line is kept this long, because it remembers its last report.
constexpr std::chrono::seconds unused_line_lifetime{1};
/// For a taker's lines of all shards together.
constexpr std::size_t line_bytes_max = std::size_t{16} << 20;

} // namespace

group_lines::takers group_lines::takers_of(const std::string& share_name,
                                           const std::string& filter,
                                           std::uint64_t member) const {
  auto* group = reactor_.shared().index.find_group(share_name, filter);
  const auto* all = group != nullptr ? group->members.load() : nullptr;
  if (all == nullptr)
    return {};
  if (member == 0)
    return {group, all, *all};
  const auto at = find_connection(*all, member);
  return {group, all, std::span{*all}.subspan(at, at < all->size() ? 1 : 0)};
}

bool group_lines::takers::have_all_stalled() const {
  return std::ranges::all_of(
    members, [](const group_member& x) { return x.load->is_stalled(); });
}

void group_lines::keep(line& its) {
  next_review_ = std::min(next_review_, reactor_.now() + line_review_interval);
  its.used_at = reactor_.now();
}

void group_lines::deliver(const std::string& share_name,
                          const std::string& filter, const message_ptr& message,
                          shard_position position, std::uint32_t failures,
                          const shard::lease_terms& terms) {
  assert(position);
  to_member what{message, position, nullptr, {}, {}, failures};
  const auto to = takers_of(share_name, filter, terms.member);
  auto at =
    lines_.find(std::tie(position.shard, share_name, filter, terms.member));
  const auto open_line = [&]() -> line& {
    if (at == lines_.end())
      at =
        lines_.try_emplace({position.shard, share_name, filter, terms.member})
          .first;
    keep(at->second);
    at->second.credit.note_arrival(terms);
    return at->second;
  };
  const bool is_first = at == lines_.end() || at->second.waiting.empty();
  if (terms.is_pressed && is_first) { // before the message occupies a member
    auto& its = open_line();
    report(at->first, its, to);
  }
  if (is_first && to.members.empty())
    return give_back(share_name, filter, what);
  if (is_first && try_send(to, what, false))
    return;
  auto& its = open_line();
  its.bytes += message->memory();
  its.waiting.push_back({std::move(what), reactor_.now()});
  if (its.bytes >= line_bytes_max / reactor_.dials().shards)
    report(at->first, its, to);
}

bool group_lines::try_send(const takers& to, to_member& what, bool is_owed) {
  assert(to.group != nullptr && !to.members.empty());
  auto candidates = to.members;
  std::size_t first = 0;
  if (candidates.size() > 1) {
    first = choose_member(reactor_, *to.group, *to.all, what.message, nullptr);
    if (keeps_member(reactor_.mqtt().shared_subscription_strategy))
      candidates = candidates.subspan(std::exchange(first, 0), 1);
  }
  const auto* chosen =
    find_member(candidates, first, [&](const member_load& x) {
      return x.has_room_for_stored() || (is_owed && x.has_spare_room());
    });
  if (chosen == nullptr) {
    for (const auto& member : candidates) {
      member.load->add_waiter(reactor_.index());
      wake(member.load->take_due_waiters());
    }
    if (to.group->members.load() != to.all)
      serve_later();
    return false;
  }
  what.group = to.group;
  what.member = *chosen;
  what.has_room = true;
  reactor_.router().send_stored(std::move(what));
  return true;
}

// ---- to the shards ---------------------------------------------------------

void group_lines::give_back(const std::string& share_name,
                            const std::string& filter, const to_member& what) {
  reactor_.outboxes().to_shard(
    what.position.shard,
    shard::group_return_command{share_name, filter,
                                reactor_.shared().clustered()
                                  ? protocol::message::make({.topic = "-"})
                                  : what.message,
                                what.position.sequence});
}

void group_lines::give_back(const line_name& name, line& all) {
  reactor_.slice().did(all.waiting.size());
  for (const auto& x : std::exchange(all.waiting, {}))
    give_back(std::get<1>(name), std::get<2>(name), x.what);
  all.bytes = 0;
}

void group_lines::recall(std::uint16_t shard, const std::string& share_name,
                         const std::string& filter,
                         const shard::lease_terms& terms) {
  if (terms.member == 0)
    for (const auto& x : reactor_.shared().reactors)
      x->post([on = x, shard, share_name, filter] {
        on->stalls().recall(shard, share_name, filter);
      });
  const auto at =
    lines_.find(std::tie(shard, share_name, filter, terms.member));
  if (at == lines_.end() || !at->second.credit.accepts_recall(terms.recall))
    return;
  count(reactor_.numbers().shared_recalled,
        std::uint64_t{at->second.waiting.size()});
  give_back(at->first, at->second);
}

void group_lines::report_stall(std::uint16_t shard,
                               const std::string& share_name,
                               const std::string& filter, bool is_overdue) {
  if (!takers_of(share_name, filter, 0).have_all_stalled())
    return;
  auto& [name, its] =
    *lines_.try_emplace({shard, share_name, filter, std::uint64_t{0}}).first;
  keep(its);
  if (auto command = its.credit.stall(is_overdue, next_number()))
    send(name, std::move(*command));
}

std::uint32_t group_lines::next_number() noexcept {
  return last_number_ = last_number_ % (shard::lease_terms::unasked - 1) + 1;
}

void group_lines::send(const line_name& name,
                       shard::group_credit_command&& command) {
  const auto& [number, share_name, filter, member] = name;
  command.share_name = share_name;
  command.filter = filter;
  command.member = member;
  command.logged = reactor_.shared().clustered();
  reactor_.outboxes().to_shard(number, std::move(command));
}

void group_lines::report(const line_name& name, line& its, const takers& to) {
  const auto now = reactor_.now();
  line_credit::facts facts{
    .waiting = its.waiting.size(),
    .first_came = its.waiting.empty() ? now : its.waiting.front().came,
    .is_large = its.bytes >= line_bytes_max / reactor_.dials().shards,
    .has_idle = to.members.empty(),
    .is_hashed = std::get<3>(name) != 0,
    .is_stalled = !to.members.empty() && to.have_all_stalled()};
  for (const auto& x : to.members) {
    facts.has_idle = facts.has_idle || x.load->has_empty_queue();
    facts.has_prompt = facts.has_prompt || x.load->is_prompt(now);
    facts.wanted += x.load->wanted();
    facts.queued += x.load->queued();
    facts.acknowledged += x.load->acknowledged();
  }
  if (auto command = its.credit.decide(facts, next_number(), now))
    send(name, std::move(*command));
}

void group_lines::review() {
  const auto now = reactor_.now();
  for (auto at = lines_.begin(); at != lines_.end();) {
    const auto& [number, share_name, filter, member] = at->first;
    auto& its = at->second;
    report(at->first, its, takers_of(share_name, filter, member));
    const bool is_unused = its.waiting.empty() && !its.credit.is_owing()
                           && now >= its.used_at + unused_line_lifetime;
    at = is_unused ? lines_.erase(at) : std::next(at);
  }
  next_review_ = lines_.empty() ? shard::never : now + line_review_interval;
}

// ---- to the members --------------------------------------------------------

void group_lines::wake(reactor_set reactors) {
  for (; reactors != 0; reactors &= reactors - 1) {
    const auto index = static_cast<std::size_t>(std::countr_zero(reactors));
    if (index != reactor_.index()) {
      reactor_.outboxes().for_reactor(index).items.emplace_back(member_ready{});
      continue;
    }
    owed_ = owed_after_wake;
    serve_later();
  }
}

void group_lines::serve_later() {
  if (!std::exchange(is_scheduled_, true))
    reactor_.go_on_later([this] { serve(); });
}

std::size_t group_lines::serve(const line_name& name, line& its,
                               std::size_t owed) {
  const auto to =
    takers_of(std::get<1>(name), std::get<2>(name), std::get<3>(name));
  if (to.members.empty())
    give_back(name, its);
  std::size_t sent = 0;
  for (; sent < line_quantum && !its.waiting.empty(); ++sent) {
    auto& next = its.waiting.front().what;
    const auto bytes = next.message->memory();
    if (!try_send(to, next, sent < owed))
      break;
    its.waiting.pop_front();
    its.bytes -= bytes;
    its.credit.note_taken();
  }
  if (its.waiting.empty())
    report(name, its, to);
  else if (sent == line_quantum)
    serve_later();
  return sent;
}

void group_lines::serve() {
  is_scheduled_ = false;
  auto owed = std::exchange(owed_, 0);
  auto at = lines_.upper_bound(last_served_);
  for (auto left = lines_.size(); left != 0; --left, ++at) {
    if (at == lines_.end())
      at = lines_.begin();
    if (at->second.waiting.empty())
      continue;
    const auto sent = serve(at->first, at->second, owed);
    owed -= std::min(owed, sent);
    reactor_.slice().did(sent);
    if (sent != 0)
      last_served_ = at->first;
  }
}

} // namespace troupe::actors
