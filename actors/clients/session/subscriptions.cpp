#include "actors/clients/session/subscriptions.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/groups/group_lines.hpp"
#include "actors/clients/groups/member_watch.hpp"
#include "actors/clients/session/session.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

namespace {

/// After a change of the members, a waiting message may be another member's.
void wake_waiters_of(client_reactor& on, const shared_group& group) {
  reactor_set waiters = 0;
  for (const auto& member : *group.members.load())
    waiters |= member.load->take_waiters();
  on.groups().wake(waiters);
}

/// A reactor has one route for all its subscriptions of a filter, which says
/// whether they all have QoS 0. This follows one that comes or goes.
/// @param slot  is in the list now.
void update_route(client_reactor& on, filter_node& node, std::uint32_t slot,
                  bool is_qos0, bool adds) {
  const auto& list = node.list(on.index());
  if (list.size() == 1)
    return adds ? on.add_route(node.text(), is_qos0)
                : on.remove_route(node.text(), is_qos0);
  if (is_qos0 || !on.shared().clustered())
    return;
  for (auto other = list.size(); other-- != 0;)
    if (other != slot && (list.at(other).options & 3U) != 0)
      return;
  on.add_route(node.text(), !adds);
  on.remove_route(node.text(), adds);
}

const void* index_key_of(client_reactor& on,
                         const protocol::subscription_filter& what) {
  if (what.what == protocol::subscription_filter::kind::shared)
    return on.shared().index.find_group(what.share_name, what.filter);
  return on.shared().index.find(what.filter);
}

} // namespace

std::size_t subscriptions::size() const noexcept {
  return plain_.size() + (groups_ ? groups_->active : 0);
}

bool subscriptions::contains(client_reactor& on,
                             const protocol::subscription_filter& what) {
  if (what.what != protocol::subscription_filter::kind::shared)
    return find(on, what.filter) != nullptr;
  const auto* x = find_membership(on, what.share_name, what.filter);
  return x != nullptr && !x->left;
}

protocol::qos
subscriptions::granted_qos(client_reactor& on,
                           const protocol::subscription_filter& what) {
  const auto qos_of = [](const auto* x) {
    return x == nullptr ? protocol::qos::at_most_once
                        : static_cast<protocol::qos>(x->options & 3U);
  };
  if (what.what == protocol::subscription_filter::kind::shared)
    return qos_of(find_membership(on, what.share_name, what.filter));
  return qos_of(find(on, what.filter));
}

bool subscriptions::matches(std::string_view topic) const {
  return any_matching(topic,
                      [](std::string_view, protocol::qos) { return true; });
}

bool subscriptions::matches_only_groups(std::string_view topic) const {
  return has_groups() && matches(topic)
         && std::none_of(plain_.begin(), plain_.end(), [&](const plain& x) {
              return protocol::matches(x.node->text(), topic);
            });
}

bool subscriptions::matches_at_qos0(std::string_view topic) const {
  return std::any_of(plain_.begin(), plain_.end(), [&](const plain& x) {
    return (x.options & 3U) == 0 && protocol::matches(x.node->text(), topic);
  });
}

bool subscriptions::keeps_qos0(std::string_view topic) const {
  return std::any_of(plain_.begin(), plain_.end(), [&](const plain& x) {
    return (x.options & keeps_qos0_option) != 0
           && protocol::matches(x.node->text(), topic);
  });
}

std::vector<subscription_info>
subscriptions::describe(client_reactor& on, std::string_view sent) const {
  std::vector<subscription_info> all;
  all.reserve(sent.empty() ? size() : 0);
  const auto is_wanted = [&](const protocol::sent_filters_ptr& its) {
    return sent.empty() || (its && !its->is_guess && its->has(sent));
  };
  for (const auto& x : plain_)
    if (const auto its = sent_at(x.node); is_wanted(its))
      all.push_back({x.exclusive ? "$exclusive" : "",
                     std::string{x.node->text()}, unpack(x.options),
                     x.node->list(on.index()).at(x.slot).identifier, its});
  for_each_membership([&](const membership& x) {
    if (const auto its = sent_at(x.group); is_wanted(its))
      all.push_back({x.group->share_name, std::string{x.group->filter->text()},
                     unpack(x.options), x.identifier, its});
  });
  return all;
}

protocol::sent_filters_ptr subscriptions::sent_at(const void* key) const {
  const auto* const found = rewritten_ ? rewritten_->find(key) : nullptr;
  return found != nullptr ? found->sent : nullptr;
}

void subscriptions::set_sent_at(const void* key,
                                protocol::sent_filters_ptr sent) {
  if (auto* const found = rewritten_ ? rewritten_->find(key) : nullptr)
    rewritten_->erase(*found);
  if (sent && !rewritten_)
    rewritten_ = std::make_unique<decltype(rewritten_)::element_type>();
  if (sent)
    rewritten_->push_back({key, std::move(sent)});
  else if (rewritten_ && rewritten_->empty())
    rewritten_.reset();
}

protocol::sent_filters_ptr
subscriptions::sent_for(client_reactor& on,
                        const protocol::subscription_filter& what) const {
  return rewritten_ ? sent_at(index_key_of(on, what)) : nullptr;
}

void subscriptions::set_sent(client_reactor& on,
                             const protocol::subscription_filter& what,
                             protocol::sent_filters_ptr sent) {
  assert(contains(on, what));
  set_sent_at(index_key_of(on, what), std::move(sent));
}

void subscriptions::switch_shards(
  client_reactor& on, const std::function<void(std::uint16_t)>& track) const {
  for (const auto& x : plain_) {
    if (has_backlog_for(x.options))
      on.for_each_source_of(x.node->text(), track);
    if (x.slot != 0) // The reactor has one route for the whole list.
      continue;
    bool is_qos0 = true;
    x.node->list(on.index()).for_each([&](const subscriber_list::entry& one) {
      is_qos0 = is_qos0 && (one.options & 3U) == 0;
    });
    on.move_route(x.node->text(), is_qos0);
  }
  if (on.shared().clustered()) // Its shards store the members.
    return;
  for_each_membership([&](const membership& x) {
    const std::string filter{x.group->filter->text()};
    if (x.group->is_stored())
      on.for_each_source_of(filter, [&](std::uint16_t shard) {
        on.outboxes().to_shard(
          shard, shard::group_online_command{x.group->share_name, filter});
      });
  });
}

void subscriptions::clear(client_reactor& on) {
  if (groups_) {
    for (const auto& x : *groups_)
      on.shared().index.forget(*x.group);
    on.shared().graveyard.retire(groups_->load.release());
  }
  groups_.reset();
  for (const auto& x : plain_)
    remove_from_index(on, x);
  plain_.clear();
  rewritten_.reset();
}

// ---- subscriptions that are not shared -------------------------------------

subscriptions::plain* subscriptions::find(client_reactor& on,
                                          std::string_view filter) {
  const auto* node = on.shared().index.find(filter);
  return node == nullptr ? nullptr : plain_.find(node);
}

subscriptions::replaced
subscriptions::subscribe(client_reactor& on, session& owner,
                         std::string_view filter, packed_options options,
                         std::uint32_t identifier, bool exclusive) {
  if (auto* x = find(on, filter)) {
    auto& list = x->node->list(on.index());
    const auto had = list.at(x->slot).identifier;
    const replaced before{.existed = true,
                          .held = has_backlog_for(x->options),
                          .exclusive = x->exclusive,
                          .is_same = x->options == options && had == identifier
                                     && x->exclusive == exclusive,
                          .options = x->options,
                          .identifier = had};
    if (const bool is_qos0 = (options & 3U) == 0;
        is_qos0 != ((x->options & 3U) == 0)) {
      update_route(on, *x->node, x->slot, is_qos0, true);
      update_route(on, *x->node, x->slot, !is_qos0, false);
    }
    list.change(x->slot, options, identifier);
    x->options = options;
    x->exclusive = exclusive;
    return before;
  }
  auto& index = on.shared().index;
  auto& node = index.acquire(filter);
  auto& list = node.list(on.index());
  const bool first = list.empty();
  const auto slot = list.add(&owner, options, identifier);
  plain_.push_back({&node, slot, options, exclusive});
  // This also invalidates cached matches if the reactor's bit is already set.
  if (first)
    index.set_reactor(node, on.index(), true);
  update_route(on, node, slot, (options & 3U) == 0, true);
  count(on.numbers().subscriptions, std::int64_t{1});
  return {};
}

void subscriptions::unsubscribe(client_reactor& on, plain& x) {
  set_sent_at(x.node, nullptr);
  remove_from_index(on, x);
  plain_.erase(x);
}

void subscriptions::remove_from_index(client_reactor& on, const plain& x) {
  auto& list = x.node->list(on.index());
  update_route(on, *x.node, x.slot, (x.options & 3U) == 0, false);
  if (auto* other = list.remove(x.slot))
    other->view().filters.moved(*x.node, x.slot);
  if (list.empty())
    on.shared().index.set_reactor(*x.node, on.index(), false);
  on.shared().index.release(*x.node);
  count(on.numbers().subscriptions, std::int64_t{-1});
}

void subscriptions::moved(const filter_node& node,
                          std::uint32_t slot) noexcept {
  if (auto* x = plain_.find(&node))
    x->slot = slot;
}

bool subscriptions::has_exclusive() const noexcept {
  return std::any_of(plain_.begin(), plain_.end(),
                     [](const plain& x) { return x.exclusive; });
}

// ---- shared subscriptions --------------------------------------------------

subscriptions::membership*
subscriptions::find_membership(client_reactor& on, std::string_view share_name,
                               std::string_view filter) {
  if (!groups_)
    return nullptr;
  return groups_->find(on.shared().index.find_group(share_name, filter));
}

void subscriptions::report_queue(client_reactor& on, std::size_t length,
                                 std::size_t bytes, bool seeks_witness) {
  groups_->load->set_queue(length, bytes);
  groups_->load->set_seeks_witness(seeks_witness);
  on.groups().wake(groups_->load->take_due_waiters());
}

void subscriptions::report_limits(client_reactor& on, client_ref who) {
  if (!groups_)
    return;
  const auto* client = on.clients().connection_of(who);
  const auto& limits = client != nullptr ? client->limits() : on.mqtt();
  const auto* member = on.clients().session_of(who);
  groups_->load->set_drops(limits.max_mqueue_len.value_or(0) != 0
                           || limits.max_mqueue_bytes.value_or(0) != 0);
  groups_->load->set_limits(limits.queue_length(), limits.queue_bytes(),
                            member != nullptr ? member->rules().send_quota()
                                              : limits.max_inflight);
  on.groups().wake(groups_->load->take_due_waiters());
}

subscriptions::joined subscriptions::join(client_reactor& on,
                                          std::string_view share_name,
                                          std::string_view filter,
                                          const group_member& member) {
  if (!groups_)
    groups_ = std::make_unique<group_list>();
  report_limits(on, member.who);
  on.members().add(member.who);
  auto& group = on.shared().index.join(
    share_name, filter,
    {member.who, member.options, member.identifier, groups_->load.get()});
  wake_waiters_of(on, group);
  auto* x = groups_->find(&group);
  replaced before;
  if (x == nullptr)
    x = &groups_->push_back({&group, member.options, false, member.identifier});
  else if (std::exchange(x->left, false))
    on.shared().index.forget(group); // the former membership's reference
  else
    before = {true, (x->options & 3U) != 0, false};
  x->options = member.options;
  x->identifier = member.identifier;
  if (!before.existed) {
    ++groups_->active;
    count(on.numbers().subscriptions, std::int64_t{1});
  }
  return {&group, before};
}

const subscriptions::membership*
subscriptions::leave(client_reactor& on, std::string_view share_name,
                     std::string_view filter, client_ref who) {
  auto* x = find_membership(on, share_name, filter);
  if (x == nullptr || x->left)
    return nullptr;
  leave_group(on, *x, who);
  return x;
}

void subscriptions::leave_group(client_reactor& on, membership& x,
                                client_ref who) {
  x.left = true;
  set_sent_at(x.group, nullptr);
  --groups_->active;
  on.shared().index.leave(*x.group, who);
  on.groups().wake(groups_->load->take_waiters());
  wake_waiters_of(on, *x.group);
  count(on.numbers().subscriptions, std::int64_t{-1});
}

} // namespace troupe::actors
