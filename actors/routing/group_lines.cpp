#include "actors/routing/group_lines.hpp"

#include "actors/operations/cluster_versions.hpp"
#include "actors/routing/member_choice.hpp"
#include "actors/routing/member_load.hpp"
#include "actors/routing/reactor.hpp"
#include "base/features/groups.hpp"

#include <bit>
#include <cassert>
#include <span>

namespace troupe::actors {

namespace {

/// A line sends this many messages before the next line has its turn.
constexpr std::size_t line_quantum = 64;
/// A reactor that is woken sends this many even if others were quicker.
constexpr std::size_t owed_after_wake = 16;

} // namespace

void group_lines::deliver(const std::string& share_name,
                          const std::string& filter, const message_ptr& message,
                          shard_position position, std::uint32_t failures) {
  assert(position);
  to_member what{message, position, nullptr, {}, {}, failures};
  if (const auto at = lines_.find(std::tie(position.shard, share_name, filter));
      at != lines_.end())
    at->second.push_back(std::move(what));
  else if (!try_send(share_name, filter, what, false))
    lines_[{position.shard, share_name, filter}].push_back(std::move(what));
}

bool group_lines::try_send(const std::string& share_name,
                           const std::string& filter, to_member& what,
                           bool is_owed) {
  auto& node = reactor_.shared();
  auto* group = node.index.find_group(share_name, filter);
  const auto* members = group != nullptr ? group->members.load() : nullptr;
  if (members == nullptr || members->empty()) {
    reactor_.outboxes().to_shard(
      what.position.shard,
      shard::group_return_command{share_name, filter,
                                  node.clustered()
                                    ? protocol::message::make({.topic = "-"})
                                    : what.message,
                                  what.position.sequence});
    return true;
  }
  const auto first =
    choose_member(reactor_, *group, *members, what.message, nullptr);
  const auto candidates =
    keeps_member(reactor_.mqtt().shared_subscription_strategy)
      ? std::span{*members}.subspan(first, 1)
      : std::span{*members};
  const auto* chosen =
    find_member(candidates, first, &member_load::has_room_for_stored);
  if (chosen == nullptr && is_owed)
    chosen = find_member(candidates, first, &member_load::has_spare_room);
  // An older shard would give all its leases to a node that returns none.
  if (chosen == nullptr
      && (!lines_.empty() || !node.clustered()
          || has_feature(node, base::features::group_windows))) {
    for (const auto& member : candidates) {
      member.load->add_waiter(reactor_.index());
      wake(member.load->take_due_waiters());
    }
    if (group->members.load() != members)
      serve_later();
    return false;
  }
  what.group = group;
  what.member = chosen != nullptr ? *chosen : (*members)[first];
  what.has_room = chosen != nullptr;
  reactor_.router().send_stored(std::move(what));
  return true;
}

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

void group_lines::serve() {
  is_scheduled_ = false;
  auto owed = std::exchange(owed_, 0);
  auto at = lines_.upper_bound(last_served_);
  for (auto left = lines_.size(); left != 0; --left) {
    if (at == lines_.end())
      at = lines_.begin();
    const auto& [number, share_name, filter] = at->first;
    auto& line = at->second;
    std::size_t sent = 0;
    for (; sent < line_quantum && !line.empty()
           && try_send(share_name, filter, line.front(), sent < owed);
         ++sent)
      line.pop_front();
    owed -= std::min(owed, sent);
    reactor_.slice().did(sent);
    if (sent != 0)
      last_served_ = at->first;
    if (line.empty()) {
      reactor_.outboxes().for_shard(number).resumed_groups.push_back(
        {share_name, filter});
      at = lines_.erase(at);
      continue;
    }
    if (sent == line_quantum)
      serve_later();
    ++at;
  }
}

} // namespace troupe::actors
