#include "actors/clients/delivery/router.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/delivery/publish_message.hpp"
#include "actors/clients/groups/group_lines.hpp"
#include "actors/clients/groups/member_choice.hpp"
#include "actors/clients/groups/member_load.hpp"
#include "actors/clients/groups/stall_watch.hpp"
#include "actors/clients/session/copy_policy.hpp"
#include "actors/clients/session/delivery_accounts.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/rules/rule_taps.hpp"
#include "protocol/copy_bundle.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <bit>

namespace troupe::actors {

namespace {

/// A stopping node is about to close all its members. They would get a stored
/// message out of order, and at QoS 2 it would end with a transient session.
bool stays_in_shard(client_reactor& on, shard_position position) noexcept {
  return position && on.shared().stopping.load(std::memory_order_relaxed);
}

/// Whether a member takes a group's message although its queue is full. No
/// shard could keep the message, and only the operator's limit may drop it.
bool takes_when_full(const session& member, const to_member& what) noexcept {
  return !what.position && !what.group->is_stored()
         && !member.here().shared().clustered()
         && delivery_qos(what.message->qos(), what.member.options, false)
              != protocol::qos::at_most_once
         && !member.rules().is_at_drop_limit();
}

/// Calls `f(const entry&)` for the subscriptions to `node` on a reactor, as
/// they apply to the message.
template <class F>
[[gnu::always_inline]] inline void
for_each_in_force(filter_node& node, std::size_t reactor_index,
                  const protocol::message& message, shard_position position,
                  F&& f) {
  node.list(reactor_index).for_each([&](subscriber_list::entry x) {
    if (x.who->awaits_cursors()) [[unlikely]] {
      const auto in_force =
        x.who->subscription_in_force(node, x, message, position);
      if (!in_force)
        return;
      x = *in_force;
    }
    f(x);
  });
}

/// Runs `f()`, a delivery to `to`. What it throws ends that client, and neither
/// the publisher nor the receivers behind it.
template <class F>
void deliver_to(session& to, shard_position position, F&& f) {
  try {
    f();
  } catch (const std::exception& e) {
    to.delivery_failed(position, false, e.what());
  }
}

} // namespace

router::router(client_reactor& on, client_table& clients, outboxes& batches)
  : reactor_(on),
    clients_(clients),
    outboxes_(batches),
    slice_(on.slice()),
    index_(on.index()),
    life_(on.shared().options.life),
    inbox_(on.shared(), on.index()),
    matches_(on.shared().index, on.dials().match_cache, on.numbers()) {}

void router::tell_rules(const message_ptr& message, const match_result& to) {
  reactor_.rules().published(reactor_, message, to,
                             reactor_.shard_of_topic(message->topic()),
                             to.reactors != 0 || !to.groups.empty());
}

void router::collect_batches() {
  if (is_draining_ || reactor_.dials().reactors == 1)
    return;
  is_collecting_ = true;
  static_cast<pinned_actor*>(
    caf::actor_cast<caf::abstract_actor*>(reactor_.dispatcher_handle))
    ->handle_mail();
  is_collecting_ = false;
}

inline bool router::must_defer(const protocol::message& message,
                               bool is_direct) {
  if (message.qos() != protocol::qos::at_most_once) {
    collect_batches();
    defers_direct_ = defers_direct_ || (is_direct && !inbox_.empty());
  }
  return is_direct ? defers_direct_ : !inbox_.empty() || slice_.over();
}

bool router::route(message_ptr message, shard_position position,
                   const match_result& to, session* publisher) {
  bool somebody = to.reactors != 0;
  auto left = to.reactors;
  const auto put = [&](batch& box, reactor_set bit, message_ptr&& what) {
    const auto first = static_cast<std::uint32_t>(box.nodes.size());
    for (auto* node : to.nodes)
      if ((node->reactors.load(std::memory_order_relaxed) & bit) != 0)
        box.nodes.push_back(node);
    const auto count_of = static_cast<std::uint32_t>(box.nodes.size()) - first;
    slice_.did(count_of);
    box.items.emplace_back(
      to_subscribers{std::move(what), position, first, count_of});
  };
  if (const auto own = set_of(index_); (left & own) != 0) {
    left &= ~own;
    const bool last = left == 0 && to.groups.empty();
    if (must_defer(*message, publisher != nullptr))
      put(defer(), own, message_ptr{message});
    else
      deliver_here(message, last ? &message : nullptr, position, to.nodes);
  }
  for (auto* group : to.groups)
    somebody |= route_to_group(message, *group, publisher);
  while (left != 0) {
    const auto bit = left & (~left + 1);
    left &= ~bit;
    auto& box =
      outboxes_.for_reactor(static_cast<std::size_t>(std::countr_zero(bit)));
    // The last one gets our reference: counting costs more than it seems,
    // when another processor holds the message's memory.
    put(box, bit,
        left != 0 ? message_ptr{message} : std::exchange(message, {}));
  }
  return somebody;
}

namespace {

/// The index does not know where a subscriber's mountpoint ends.
bool is_hidden_from(const session& subscriber, const filter_node& filter,
                    const protocol::message& message) noexcept {
  const auto mount_size = subscriber.link().mount_size();
  return mount_size != 0
         && protocol::hides_dollar_topic(filter.text(), message.topic(),
                                         mount_size);
}

} // namespace

void router::deliver_here(const message_ptr& message, message_ptr* last,
                          shard_position position,
                          std::span<filter_node* const> nodes) {
  if (nodes.size() == 1) {
    const auto size = nodes[0]->list(index_).size();
    slice_.did(size);
    if (size != 1)
      last = nullptr;
    const auto give = [&](const subscriber_list::entry& x) {
      if (is_hidden_from(*x.who, *nodes[0], *message))
        return;
      deliver_to(*x.who, position, [&] {
        x.who->deliver(message, last, position, x.options, x.identifier,
                       nullptr);
      });
    };
    for_each_in_force(*nodes[0], index_, *message, position, give);
    return;
  }
  deliver_merged(message, position, nodes, audience::all);
}

void router::route_repeated(const message_ptr& message, shard_position position,
                            audience only) {
  const auto& to = match(message->topic());
  for (auto left = to.reactors; left != 0; left &= left - 1) {
    const auto index = static_cast<std::size_t>(std::countr_zero(left));
    auto& box = index == index_ ? defer() : outboxes_.for_reactor(index);
    const auto first = static_cast<std::uint32_t>(box.nodes.size());
    box.nodes.insert(box.nodes.end(), to.nodes.begin(), to.nodes.end());
    box.items.emplace_back(
      to_subscribers{message, position, first,
                     static_cast<std::uint32_t>(to.nodes.size()), only});
  }
}

namespace {

bool is_among(audience only, client_table& clients,
              const subscriber_list::entry& subscriber,
              const protocol::message& message, shard_position position) {
  const bool is_qos0 = (subscriber.options & 3U) == 0
                       || message.qos() == protocol::qos::at_most_once;
  if (!subscriber.who->is_durable()) {
    // The client's previous session may have had a message from before this
    // one.
    const auto* client = clients.connection_of(subscriber.who->self());
    return only != audience::durable
           && !(is_qos0 && client != nullptr
                && message.received_at()
                     < client->here().shared().message_clock.at(
                       client->connected_at()));
  }
  const bool is_stored = position && !is_qos0;
  return is_stored
         || (only != audience::durable
             && !subscriber.who->resumption().may_have_had(message));
}

/// Gives each subscription its own copy [MQTT-3.3.4-5]. Those that a shard
/// stores go first, as one bundle, because the others may move the cursor.
void deliver_separately(session& to, const message_ptr& message,
                        shard_position position,
                        std::span<const subscriber_list::entry> matching) {
  const auto is_stored = [&](const subscriber_list::entry& x) {
    return position && to.is_durable()
           && is_stored_for(message->qos(), x.options);
  };
  std::vector<std::uint32_t> bundle;
  unsigned highest = 0;
  unsigned either = 0;
  for (const auto& x : matching)
    if (is_stored(x)) {
      bundle.push_back(protocol::to_bundle_entry(
        {x.identifier,
         delivery_qos(message->qos(), x.options,
                      to.link().limits().upgrade_qos),
         (x.options & 8U) != 0 && message->retain()}));
      highest = std::max(highest, x.options & 3U);
      either |= x.options & (8U | keeps_qos0_option);
    }
  const auto options = static_cast<packed_options>(highest | either);
  if (bundle.size() > 1)
    to.deliver(message, nullptr, position, options, 0, nullptr, bundle);
  else if (!bundle.empty())
    to.deliver(message, nullptr, position, options,
               protocol::from_bundle_entry(bundle.front()).identifier, nullptr);
  for (const auto& x : matching)
    if (!is_stored(x))
      to.deliver(message, nullptr, position, x.options, x.identifier, nullptr);
}

} // namespace

bool separates_copies(const client_link& client) {
  const auto wanted = client.limits().copy_per_subscription;
  return wanted != copy_clients::none && !is_inside(client.scope())
         && (wanted != copy_clients::mqtt5
             || client.version() == protocol::protocol_version::mqtt_5_0);
}

void router::deliver_merged(const message_ptr& message, shard_position position,
                            std::span<filter_node* const> nodes,
                            audience only) {
  slice_.did(nodes.size());
  // Overlapping filters: one copy with the highest QoS and all Subscription
  // Identifiers [MQTT-3.3.4-2 to -4], unless `separates_copies`.
  std::size_t used = 0;
  for (auto* node : nodes)
    // A session is in each list once, so only earlier lists can have had it.
    for_each_in_force(
      *node, index_, *message, position,
      [&, earlier = used](const subscriber_list::entry& x) {
        if (((x.options & 4) != 0 && x.who->hash() == message->publisher())
            || is_hidden_from(*x.who, *node, *message))
          return;
        if (only != audience::all
            && !is_among(only, clients_, x, *message, position))
          return;
        for (std::size_t k = 0; k < earlier; ++k)
          if (overlaps_[k].who == x.who) {
            constexpr unsigned either = 8U | keeps_qos0_option;
            auto& merged = overlaps_[k];
            if (merged.separate.empty() && merged.more.empty()
                && separates_copies(x.who->link()))
              merged.separate.push_back(
                {x.who, merged.identifier, merged.options});
            if (!merged.separate.empty())
              return merged.separate.push_back(x);
            const auto qos =
              std::max<unsigned>(merged.options & 3U, x.options & 3U);
            merged.options = static_cast<packed_options>(
              qos | (merged.options & either) | (x.options & either));
            if (x.identifier != 0 && merged.identifier == 0)
              merged.identifier = x.identifier;
            else if (x.identifier != 0)
              merged.more.push_back(x.identifier);
            return;
          }
        if (used == overlaps_.size())
          overlaps_.emplace_back();
        auto& fresh = overlaps_[used++];
        fresh.who = x.who;
        fresh.options = x.options;
        fresh.identifier = x.identifier;
        fresh.more.clear();
        fresh.separate.clear();
      });
  slice_.did(used);
  for (std::size_t k = 0; k < used; ++k) {
    auto& x = overlaps_[k];
    deliver_to(*x.who, position, [&] {
      if (x.separate.empty())
        x.who->deliver(message, nullptr, position, x.options, x.identifier,
                       nullptr, x.more);
      else
        deliver_separately(*x.who, message, position, x.separate);
    });
  }
}

bool router::route_to_group(const message_ptr& message, shared_group& group,
                            session* publisher, bool passed_on,
                            std::uint64_t member) {
  const auto& members = *group.members.load(std::memory_order_acquire);
  if (members.empty())
    return false;
  to_member what{message, {}, &group, {}};
  what.search.passed_on = passed_on;
  address(what, members, publisher, member);
  const bool defers = what.member.who.reactor == index_
                      && must_defer(*message, publisher != nullptr);
  send_to_member(std::move(what), defers);
  return true;
}

void router::address(to_member& what, const group_members& members,
                     session* publisher, std::uint64_t member) {
  auto first = member != 0 ? find_connection(members, member) : members.size();
  if (first == members.size())
    first =
      choose_member(reactor_, *what.group, members, what.message, publisher);
  what.member = members[first];
  what.has_room = what.member.load->keeps_up();
  if (what.has_room)
    return;
  if (keeps_member(reactor_.mqtt().shared_subscription_strategy)) {
    what.has_room = what.member.load->has_room_for_unstored()
                    || (what.message->qos() != protocol::qos::at_most_once
                        && what.member.load->can_stretch());
  } else {
    what.member = find_least_loaded(members, first, what.message->qos());
    what.has_room = what.member.load->has_room_for_unstored();
  }
  // If the member is still full, no other gets the message behind newer ones.
  if (!what.has_room)
    what.search.attempts = protocol::member_search::attempts_max - 1;
}

void router::send_stored(to_member&& what) {
  what.is_reserved = what.member.who.reactor != index_ || !inbox_.empty();
  if (what.is_reserved)
    what.member.load->reserve(what.message->memory());
  send_to_member(std::move(what), !inbox_.empty());
}

void router::send_reserved(to_member&& what) {
  what.has_room = what.is_reserved = true;
  what.member.load->reserve(what.message->memory());
  send_to_member(std::move(what), true);
}

void router::send_to_member(to_member&& what, bool defers) {
  const auto to = what.member.who;
  if (to.reactor != index_)
    outboxes_.for_reactor(to.reactor).items.emplace_back(std::move(what));
  else if (defers)
    defer().items.emplace_back(std::move(what));
  else if (!deliver_to_member(what))
    redeliver(what.message, what.position, *what.group, to, what.search);
}

bool router::deliver_to_member(to_member& what) {
  auto* to = clients_.session_of(what.member.who);
  if (to == nullptr)
    return false;
  auto& load = *what.member.load;
  const auto reserved = what.is_reserved ? what.message->memory() : 0;
  const auto report_load = [&] {
    load.set_queue(to->rules().queued(), to->rules().queued_bytes());
    if ((!to->rules().may_send() || to->rules().queued() != 0)
        && load.begin_watch())
      reactor_.stalls().add(what.member.who);
    if (reserved != 0) {
      load.arrive(reserved);
      reactor_.groups().wake(load.take_due_waiters());
    }
  };
  if (stays_in_shard(reactor_, what.position)
      || !to->filters().is_member(*what.group) // [MQTT-3.10.4-2]
      || (!what.has_room && to->is_full() && !takes_when_full(*to, what))) {
    report_load();
    return false;
  }
  // Only a tenant's group is sure to have no member that sees the whole topic.
  if (is_hidden_from(*to, *what.group->filter, *what.message)
      && !to->link().tenant_name().empty()) {
    done_for_group(reactor_, *what.group, what.position);
    report_load();
    return true;
  }
  if (what.search.attempts == protocol::member_search::attempts_max - 1)
    what.search.attempts = 0; // If this member refuses it, others are asked.
  // A shard counts on the message to come back if this fails.
  auto* const last = what.position ? nullptr : &what.message;
  // The API's consumers subscribe without a Subscription Identifier, and get
  // the number of failed deliveries in its place.
  const auto identifier = what.failures != 0 && is_inside(to->link().scope())
                            ? what.failures
                            : what.member.identifier;
  try {
    to->deliver(what.message, last, what.position, what.member.options,
                identifier, &what);
    report_load();
    return true;
  } catch (const std::exception& e) {
    const bool left = static_cast<bool>(what.message);
    to->delivery_failed({}, left, e.what());
    return !left; // else another member gets it
  }
}

bool router::pass_on(const message_ptr& message, shard_position position,
                     shared_group& group, client_ref from,
                     protocol::member_search search) {
  count(reactor_.numbers().shared_redelivered);
  const auto& members = *group.members.load(std::memory_order_acquire);
  const auto last =
    std::find_if(members.begin(), members.end(),
                 [&](const group_member& x) { return x.who == from; });
  const bool has_left = last == members.end();
  if (has_left)
    search.attempts = 0; // The place in the round is lost.
  else
    ++search.attempts;
  if (stays_in_shard(reactor_, position))
    return return_to_shard(message, position, group, {.found_busy = true});
  if (std::size_t{search.attempts}
      >= std::min(members.size(), protocol::member_search::attempts_max))
    return return_to_shard(message, position, group, search);
  to_member next{message, position, &group, {}, search};
  if (position && search.found_busy)
    return pass_stored_on(std::move(next), members, from);
  if (has_left)
    address(next, members, nullptr);
  else
    next.member = std::next(last) != members.end() ? last[1] : members.front();
  // Each member that is called directly deepens the stack.
  constexpr int depth_max = 32;
  send_to_member(std::move(next),
                 !inbox_.empty() || (search.attempts + 1) % depth_max == 0);
  return true;
}

bool router::pass_stored_on(to_member&& what, const group_members& members,
                            client_ref from) {
  // Only its shard may move a topic, because later messages may be on their
  // way.
  if (keeps_member(reactor_.mqtt().shared_subscription_strategy))
    return return_to_shard(what.message, what.position, *what.group,
                           what.search);
  const auto last = find_connection(members, connection_number(from));
  auto at =
    last < members.size()
      ? last + 1
      : choose_member(reactor_, *what.group, members, what.message, nullptr);
  for (; std::size_t{what.search.attempts}
         < std::min(members.size(), protocol::member_search::attempts_max);
       ++what.search.attempts, ++at)
    if (const auto& next = members[at % members.size()];
        next.load->has_spare_room()) {
      what.member = next;
      send_reserved(std::move(what));
      return true;
    }
  return return_to_shard(what.message, what.position, *what.group, what.search);
}

bool router::return_to_shard(const message_ptr& message,
                             shard_position position, const shared_group& group,
                             protocol::member_search search) {
  // A cluster stores every group, whatever the local replica knows yet.
  const bool clustered = reactor_.shared().clustered();
  if (!clustered && !position && !group.is_stored())
    return false;
  const bool refused = !search.found_busy;
  const bool is_qos0 =
    !position && message->qos() == protocol::qos::at_most_once;
  if (is_qos0 && !(refused && clustered))
    return false;
  shard::group_return_command back;
  back.share_name = group.share_name;
  back.filter = std::string{group.filter->text()};
  // The retries of a stored message must not fill the log with its payload.
  back.message = position && (refused || clustered)
                   ? protocol::message::make({.topic = "-"})
                   : message.kept();
  back.sequence = position.sequence;
  back.refused = refused && (position || is_qos0); // else it is stored first
  back.passed_on = search.passed_on;
  // The answers of a device are not in the shard of their topic.
  outboxes_.to_shard(position ? position.shard
                              : reactor_.shard_of_topic(message->topic()),
                     std::move(back));
  return true;
}

void router::redeliver(const message_ptr& message, shard_position position,
                       shared_group& group, client_ref from,
                       protocol::member_search search) {
  search.found_busy = true;
  if (pass_on(message, position, group, from, search))
    return;
  count(reactor_.numbers().routed);
  const auto why = clients_.session_of(from) != nullptr
                     ? protocol::drop_reason::queue_full
                     : protocol::drop_reason::session_ended;
  count_drop(reactor_.numbers(), why);
  if (reactor_.tracing())
    reactor_.trace_message("dropped", *message, position, name_of(why));
}

void router::publish(const message_ptr& message) {
  publish_message(
    reactor_, {message->topic(), message->qos(), message->retain()},
    {.is_node = true}, match(message->topic()),
    [&](const auto&...) { return message; }, [](const auto&...) {});
}

void router::to_client(client_ref who, client_event&& what) {
  if (!who || who.life != life_)
    return; // nobody, or on another node
  const bool is_here = who.reactor == index_;
  if (is_here && std::holds_alternative<fetched_page_ptr>(what))
    collect_batches();
  if (is_here && inbox_.empty()) {
    // These go to the mailbox. An event for nobody keeps what follows them in
    // the inbox until the mail is handled.
    if (std::holds_alternative<eviction>(what)
        || std::holds_alternative<kick>(what))
      defer().items.emplace_back(addressed_event{client_ref{}, kick{}});
    deliver_event(who, what);
    return;
  }
  auto& box = is_here ? defer() : outboxes_.for_reactor(who.reactor);
  box.has_acks = box.has_acks || std::holds_alternative<publish_acked>(what);
  box.items.emplace_back(addressed_event{who, std::move(what)});
}

void router::deliver_event(client_ref who, client_event& what) {
  if (operator_questions::is_one(who)) {
    reactor_.questions().handle(who, what);
    return;
  }
  // A connection that waits for its claim stays until it is answered, so an
  // event without an addressee is stale and may be dropped.
  std::visit(
    [&]<class T>(const T& x) {
      [[maybe_unused]] const auto give = [&](auto* to) {
        if (to != nullptr)
          clients_.guarded(who, [&] {
            reactor_.may_fail("event");
            to->handle(x);
          });
      };
      if constexpr (std::is_same_v<T, eviction> || std::is_same_v<T, kick>)
        clients_.send(who, x);
      else if constexpr (session_interface::takes<T>)
        give(clients_.session_of(who));
      else if constexpr (connection_interface::takes<T>)
        give(clients_.connection_of(who));
    },
    what);
}

batch& router::defer() {
  if (inbox_.empty())
    reactor_.go_on_later([this] { drain_inbox(); });
  return inbox_.back_for_item();
}

void router::receive(const batch_ptr& in) {
  if (in->has_acks)
    reactor_.shared().reactors[in->from]->outboxes().await_sent();
  const bool was_idle = inbox_.empty();
  inbox_.push(in);
  if (was_idle && is_collecting_)
    reactor_.go_on_later([this] { drain_inbox(); });
  else if (was_idle)
    drain_inbox();
}

bool router::after_inbox(const std::function<void()>& then) {
  const bool has_all_mail = !is_draining_;
  collect_batches();
  if (inbox_.empty())
    return false;
  const auto go_on = [this, then, has_all_mail] {
    if (has_all_mail || !after_inbox(then))
      then();
  };
  to_client(reactor_.questions().add([this, go_on](client_event&) {
    reactor_.post(go_on);
    return false;
  }),
            subscription_committed{});
  return true;
}

void router::drain_inbox() {
  is_draining_ = true;
  const bool is_done = inbox_.drain(
    slice_, [this](batch& in, batch::item& what) { deliver_item(in, what); });
  is_draining_ = false;
  defers_direct_ = defers_direct_ && !is_done;
  if (!is_done)
    reactor_.go_on_later([this] { drain_inbox(); });
}

void router::deliver_item(batch& in, batch::item& what) {
  if (auto* x = std::get_if<to_subscribers>(&what)) {
    const auto nodes =
      std::span{in.nodes}.subspan(x->first_node, x->node_count);
    if (x->only != audience::all)
      deliver_merged(x->message, x->position, nodes, x->only);
    else
      deliver_here(x->message, &x->message, x->position, nodes);
  } else if (auto* member = std::get_if<to_member>(&what)) {
    if (!deliver_to_member(*member))
      redeliver(member->message, member->position, *member->group,
                member->member.who, member->search);
  } else if (auto* event = std::get_if<addressed_event>(&what)) {
    deliver_event(event->who, event->what);
    clients_.handle_mail();
  } else {
    reactor_.groups().wake(set_of(index_));
  }
}

} // namespace troupe::actors
