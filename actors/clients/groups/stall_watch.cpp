#include "actors/clients/groups/stall_watch.hpp"

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/groups/group_lines.hpp"
#include "actors/clients/groups/member_choice.hpp"
#include "actors/clients/session/session.hpp"

#include <algorithm>
#include <cassert>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace troupe::actors {

namespace {

/// The timing wheel rounds this up to its tick.
constexpr std::chrono::milliseconds stall_look_interval{50};
constexpr std::chrono::milliseconds stall_step_max{300};
/// A queue is searched so often, and a long one less often.
constexpr std::chrono::milliseconds stall_search_interval{500};
constexpr std::size_t searched_in_interval = 50'000;

/// The members on this node that may get the unsent messages of a stalled one.
class heirs {
public:
  heirs(shared_group& group, client_ref from, bool includes_busy)
    : group_(group),
      from_(from) {
    const auto& all = *group.members.load(std::memory_order_acquire);
    members_ = all.size();
    // If they refuse a message, its round ends at the stalled member again.
    const auto first = find_connection(all, connection_number(from));
    for (std::size_t i = 0; i < all.size(); ++i)
      if (const auto& x = all[(first + i) % all.size()];
          includes_busy ? !x.load->is_stalled() : x.load->is_idle())
        found_.push_back(x);
  }

  /// @returns whether the message has left the stalled member.
  bool take(router& by, const protocol::outbound& x) {
    const std::size_t refusals =
      x.position && x.search.found_busy ? 0 : x.search.attempts;
    if (found_.empty() || (refusals != 0 && refusals + 1 >= members_))
      return false;
    if (x.position) { // Its shard takes it back if the heirs are full.
      by.redeliver(x.message, x.position, group_, from_);
      return true;
    }
    const auto* to = find_member(
      found_, refusals != 0 ? 0 : turn_++ % found_.size(),
      [&](const member_load& load) { return load.would_keep(x.qos); });
    if (to != nullptr)
      by.send_reserved({x.message, {}, &group_, *to});
    return to != nullptr;
  }

private:
  shared_group& group_;
  client_ref from_;
  std::size_t members_ = 0;
  group_members found_;
  std::size_t turn_ = 0;
};

} // namespace

void stall_watch::add(shard::client_ref who) {
  members_.push_back({who});
  if (armed())
    return;
  looked_at_ = reactor_.now();
  reactor_.wheel().arm(*this, looked_at_ + stall_look_interval);
}

void stall_watch::on_timer() {
  const auto now = reactor_.now();
  // The members are not to blame while this node is paused or cut off.
  const auto passed = now - std::exchange(looked_at_, now);
  const auto elapsed =
    reactor_.shared().cut_off.load()
      ? stall_detector::duration{}
      : std::min<stall_detector::duration>(passed, stall_step_max);
  for (auto member : std::exchange(members_, {})) {
    auto* const its = reactor_.clients().session_of(member.who);
    if (its == nullptr)
      continue;
    reactor_.clients().guarded(member.who,
                               [&] { look_at(member, *its, elapsed); });
    if (member.found != verdict::free)
      members_.push_back(member);
  }
  if (!members_.empty())
    reactor_.wheel().arm(*this, now + stall_look_interval);
}

void stall_watch::look_at(watched& member, session& its,
                          stall_detector::duration elapsed) {
  const auto& rules = its.rules();
  auto& load = its.filters().load();
  const bool may_move =
    !keeps_member(reactor_.mqtt().shared_subscription_strategy);
  const auto found =
    load.judge(may_move && rules.unacknowledged() >= rules.send_quota(),
               may_move && !its.link().writable(), elapsed);
  const bool has_changed = std::exchange(member.found, found) != found;
  reactor_.groups().wake(load.take_due_waiters());
  if (found < verdict::stalled || rules.queued() == 0
      || (!has_changed && reactor_.now() < member.next_search))
    return;
  const auto intervals = 1 + rules.queued() / searched_in_interval;
  member.next_search =
    reactor_.now() + stall_search_interval * static_cast<int>(intervals);
  hand_over(its, found);
}

void stall_watch::hand_over(session& from, verdict found) {
  assert(found >= verdict::stalled);
  const bool is_overdue = found >= verdict::overdue;
  std::map<const shared_group*, heirs> by_group;
  std::set<std::tuple<std::uint16_t, std::string, std::string>> leases;
  from.give_up_unsent([&](const protocol::outbound& x) {
    auto& group = *static_cast<shared_group*>(x.group);
    auto& others =
      by_group.try_emplace(&group, group, from.self(), found == verdict::hung)
        .first->second;
    if (is_overdue && others.take(reactor_.router(), x))
      return true;
    if (x.position && reactor_.shared().clustered())
      leases.emplace(x.position.shard, group.share_name, group.filter->text());
    return false;
  });
  // Only their shards know whether the members on other nodes can take these.
  for (const auto& lease : leases) {
    const auto& all = reactor_.shared().reactors;
    auto& home = *all[std::get<0>(lease) % all.size()];
    home.post([&home, lease, is_overdue] {
      const auto& [shard, share_name, filter] = lease;
      home.groups().report_stall(shard, share_name, filter, is_overdue);
    });
  }
}

void stall_watch::recall(std::uint16_t shard, const std::string& share_name,
                         const std::string& filter) {
  for (const auto& member : std::vector{members_}) {
    auto* const its = reactor_.clients().session_of(member.who);
    if (its == nullptr || member.found < verdict::overdue)
      continue;
    const auto give_back = [&](const protocol::outbound& x) {
      auto& group = *static_cast<shared_group*>(x.group);
      if (x.position.shard != shard || group.share_name != share_name
          || group.filter->text() != filter)
        return false;
      reactor_.router().redeliver(x.message, x.position, group, member.who);
      return true;
    };
    reactor_.clients().guarded(member.who,
                               [&] { its->give_up_unsent(give_back); });
  }
}

} // namespace troupe::actors
