// The way of messages, commands and events to where they are to be.

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"
#include "actors/routing/reactor.hpp"
#include "actors/rules/rule_taps.hpp"
#include "protocol/hash.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <bit>

namespace troupe::actors {

namespace {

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

const match_result& reactor::match(std::string_view topic) {
  const auto& filters = shared_.index;
  if (cache_.empty()) {
    count(numbers_.match_cache_misses);
    uncached_.clear();
    filters.match(topic, uncached_);
    if (rules_)
      rules_->match(topic, uncached_);
    return uncached_;
  }
  const auto version = filters.version();
  // A publisher mostly stays with its topic for a while.
  if (last_match_ != nullptr && last_match_->version == version
      && last_match_->topic == topic) {
    count(numbers_.match_cache_hits);
    return last_match_->result;
  }
  const auto hash = protocol::hash64(topic);
  auto& entry = cache_[hash % cache_.size()];
  last_match_ = &entry;
  if (entry.version == version && entry.hash == hash && entry.topic == topic) {
    count(numbers_.match_cache_hits);
    return entry.result;
  }
  count(numbers_.match_cache_misses);
  entry.result.clear();
  filters.match(topic, entry.result);
  if (rules_)
    rules_->match(topic, entry.result);
  entry.version = version;
  entry.hash = hash;
  entry.topic = topic;
  return entry.result;
}

void reactor::set_rules(std::shared_ptr<const rule_taps> to) {
  rules_ = std::move(to);
  rule_events_ = rules_ ? rules_->events() : rule_events{0};
  last_match_ = nullptr;
  for (auto& x : cache_)
    x.topic.clear(); // no message has that
}

void reactor::tell_rules(const message_ptr& message, const match_result& to) {
  rules_->published(*this, message, to, shard_of(message->topic()),
                    to.reactors != 0 || !to.groups.empty());
}

batch& reactor::outbox(std::size_t to) {
  auto& box = outboxes_[to];
  if (!box) {
    box = std::make_shared<batch>();
    box->from = static_cast<std::uint16_t>(index());
  }
  return *box;
}

bool reactor::route(message_ptr message, shard_position position,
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
  if (const auto own = set_of(index()); (left & own) != 0) {
    left &= ~own;
    const bool last = left == 0 && to.groups.empty();
    if (publisher == nullptr && (!line_.empty() || slice_.over()))
      put(end_of_line(), own, message_ptr{message});
    else
      deliver_here(message, last ? &message : nullptr, position, to.nodes);
  }
  for (auto* group : to.groups)
    somebody |= route_to_group(message, {}, *group, publisher, {}, 0);
  while (left != 0) {
    const auto bit = left & (~left + 1);
    left &= ~bit;
    auto& box = outbox(static_cast<std::size_t>(std::countr_zero(bit)));
    // The last one gets our reference: counting costs more than it seems,
    // when another processor holds the message's memory.
    put(box, bit,
        left != 0 ? message_ptr{message} : std::exchange(message, {}));
  }
  return somebody;
}

void reactor::deliver_here(const message_ptr& message, message_ptr* last,
                           shard_position position,
                           std::span<filter_node* const> nodes) {
  if (nodes.size() == 1) {
    const auto& list = nodes[0]->list(index());
    const auto size = list.size();
    slice_.did(size);
    if (size != 1)
      last = nullptr;
    list.for_each([&](const subscriber_list::entry& x) {
      deliver_to(*x.who, position, [&] {
        x.who->deliver(message, last, position, x.options, x.identifier,
                       nullptr);
      });
    });
    return;
  }
  slice_.did(nodes.size());
  // Overlapping filters: one copy with the highest QoS and all Subscription
  // Identifiers [MQTT-3.3.4-2 to -4].
  std::size_t used = 0;
  for (auto* node : nodes)
    node->list(index()).for_each([&](const subscriber_list::entry& x) {
      if ((x.options & 4) != 0 && x.who->published(*message))
        return;
      for (std::size_t k = 0; k < used; ++k)
        if (overlaps_[k].who == x.who) {
          auto& merged = overlaps_[k];
          const auto qos =
            std::max<unsigned>(merged.options & 3U, x.options & 3U);
          merged.options = static_cast<packed_options>(
            qos | (merged.options & 8U) | (x.options & 8U));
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
    });
  for (std::size_t k = 0; k < used; ++k) {
    auto& x = overlaps_[k];
    deliver_to(*x.who, position, [&] {
      x.who->deliver(message, nullptr, position, x.options, x.identifier,
                     nullptr, x.more);
    });
  }
}

std::size_t reactor::pick(const shared_group& group,
                          const group_members& members,
                          const message_ptr& message, session* publisher) {
  const auto size = members.size();
  switch (mqtt().shared_subscription_strategy) {
  case share_strategy::random:
    return random_() % size;
  case share_strategy::local: {
    const auto is_here = [&](const group_member& x) {
      return x.who.reactor == index();
    };
    const auto here = std::count_if(members.begin(), members.end(), is_here);
    if (here == 0)
      return random_() % size;
    auto at = std::find_if(members.begin(), members.end(), is_here);
    for (auto left = random_() % static_cast<std::size_t>(here); left != 0;
         --left)
      at = std::find_if(std::next(at), members.end(), is_here);
    return static_cast<std::size_t>(at - members.begin());
  }
  case share_strategy::round_robin_per_group:
    return const_cast<shared_group&>(group).turn.fetch_add(
             1, std::memory_order_relaxed)
           % size;
  case share_strategy::hash_clientid:
    return message->publisher() % size;
  case share_strategy::hash_topic:
    return protocol::hash64(message->topic()) % size;
  case share_strategy::sticky:
    if (publisher != nullptr) {
      auto& favourite = publisher->group_cursor(group).favourite;
      const auto at =
        std::find_if(members.begin(), members.end(),
                     [&](const group_member& x) { return x.who == favourite; });
      if (at != members.end())
        return static_cast<std::size_t>(at - members.begin());
      const auto chosen = random_() % size;
      favourite = members[chosen].who;
      return chosen;
    }
    return message->publisher() % size;
  case share_strategy::round_robin:
    if (publisher != nullptr) {
      auto& cursor = publisher->group_cursor(group);
      if (!cursor.started) { // publishers start at different members
        cursor.started = true;
        cursor.next = static_cast<std::uint32_t>(random_());
      }
      return cursor.next++ % size;
    }
    return random_() % size;
  }
  return 0;
}

bool reactor::route_to_group(const message_ptr& message,
                             shard_position position, shared_group& group,
                             session* publisher, client_ref except,
                             std::uint32_t attempts, std::uint32_t failures) {
  const auto& members = *group.members.load(std::memory_order_acquire);
  if (members.empty() || attempts > members.size())
    return false;
  auto at = pick(group, members, message, publisher);
  if (attempts != 0) // the one behind whoever could not take it
    for (std::size_t i = 0; i < members.size(); ++i)
      if (members[i].who == except)
        at = i + 1;
  at %= members.size();
  if (members[at].who == except)
    at = (at + 1) % members.size();
  if (members[at].who == except)
    return false;
  to_member what{message, position, &group, members[at], attempts, failures};
  if (what.member.who.reactor == index() && publisher == nullptr
      && !line_.empty()) {
    end_of_line().items.emplace_back(std::move(what));
  } else if (what.member.who.reactor == index()) {
    if (!deliver_to_member(what))
      redeliver(message, position, group, what.member.who, attempts);
  } else {
    outbox(what.member.who.reactor).items.emplace_back(std::move(what));
  }
  return true;
}

bool reactor::deliver_to_member(to_member& what) {
  auto* to = session_of(what.member.who);
  if (to == nullptr || !to->takes_from(*what.group))
    return false;
  // A shard counts on the message to come back if this fails.
  auto* const last = what.position ? nullptr : &what.message;
  // The API's consumers subscribe without a Subscription Identifier, and get
  // the number of failed deliveries in its place.
  const auto identifier = what.failures != 0 && to->serves_inside_client()
                            ? what.failures
                            : what.member.identifier;
  try {
    to->deliver(what.message, last, what.position, what.member.options,
                identifier, what.group);
    return true;
  } catch (const std::exception& e) {
    const bool left = static_cast<bool>(what.message);
    to->delivery_failed({}, left, e.what());
    return !left; // else another member gets it
  }
}

void reactor::redeliver(const message_ptr& message, shard_position position,
                        shared_group& group, client_ref from,
                        std::uint32_t attempts) {
  count(numbers_.shared_redelivered);
  if (route_to_group(message, position, group, nullptr, from, attempts + 1))
    return;
  // Nobody else: a durable group's shard keeps it; otherwise the one it came
  // from may be the only member, whose queue is full.
  if (group.durable_members.load(std::memory_order_acquire) != 0
      && (position || message->qos() != protocol::qos::at_most_once)) {
    shard::group_return_command back;
    back.share_name = group.share_name;
    back.filter = std::string{group.filter->text()};
    back.message = message.kept();
    back.sequence = position.sequence;
    to_shard(shard_of(message->topic()), std::move(back));
    return;
  }
  count(numbers_.routed);
  const auto why = session_of(from) != nullptr
                     ? protocol::drop_reason::queue_full
                     : protocol::drop_reason::session_ended;
  count_drop(numbers_, why);
  if (tracing())
    trace_message("dropped", *message, position, name_of(why));
}

void reactor::publish(const message_ptr& message) {
  const auto& to = match(message->topic());
  if (message->retain() || to.durable || shared_.clustered()) {
    shard::publish_command command;
    command.message = message;
    to_shard(shard_of(message->topic()), std::move(command));
    return;
  }
  if (to.ruled)
    tell_rules(message, to);
  route(message, {}, to, nullptr);
}

void reactor::to_shard(std::uint16_t shard, shard::command&& what) {
  auto& box = shard_outboxes_[shard];
  if (!box) {
    box = std::make_shared<command_batch>();
    box->from = static_cast<std::uint16_t>(index());
    shards_to_send_.push_back(shard);
  }
  box->commands.push_back(std::move(what));
}

void reactor::to_client(client_ref who, client_event&& what) {
  if (!who || who.life != shared_.options.life)
    return; // nobody, or on another node
  const bool is_here = who.reactor == index();
  if (is_here && line_.empty()) {
    handle(who, what);
    return;
  }
  auto& box = is_here ? end_of_line() : outbox(who.reactor);
  box.items.emplace_back(addressed_event{who, std::move(what)});
}

void reactor::handle(client_ref who, client_event& what) {
  if (operator_questions::is_one(who)) {
    questions_.handle(who, what);
    return;
  }
  if (std::holds_alternative<publish_acked>(what)
      && session_of(who) == nullptr) {
    if (const auto shard = left_behind_.answered(who))
      to_shard(*shard, shard::settled_command{who});
    return;
  }
  // A connection that waits for its claim stays until it is answered, so an
  // event without an addressee is stale and may be dropped.
  std::visit(
    [&]<class T>(const T& x) {
      const auto give = [&](auto* to) {
        if (to != nullptr)
          guarded(who, [&] {
            may_fail("event");
            to->handle(x);
          });
      };
      if constexpr (session_interface::takes<T>)
        give(session_of(who));
      else
        give(connection_of(who));
    },
    what);
}

batch& reactor::end_of_line() {
  if (line_.empty())
    go_on_later([this] { carry_on(); });
  // Not into the first one: its items may be gone through just now.
  if (line_.size() < 2 || line_.back().what->from != index()) {
    auto made = std::make_shared<batch>();
    made->from = static_cast<std::uint16_t>(index());
    line_.push_back({std::move(made), turn_before_});
  }
  auto& last = *line_.back().what;
  ++last.credit; // for the item that follows
  shared_.credit(index(), index()).used.fetch_add(1, std::memory_order_relaxed);
  return last;
}

void reactor::carry_out(const batch_ptr& in) {
  line_.push_back({in, turn_before_});
  if (line_.size() == 1)
    carry_on();
}

void reactor::carry_on() {
  for (; !line_.empty(); line_.pop_front()) {
    auto& at = line_.front();
    auto& in = *at.what;
    for (; at.done != in.items.size(); ++at.done) {
      if (slice_.over()) {
        go_on_later([this] { carry_on(); });
        return;
      }
      carry_out(in, in.items[at.done]);
      slice_.did(1);
    }
    auto& credit = shared_.credit(in.from, index());
    credit.used.fetch_sub(in.credit, std::memory_order_acq_rel);
    if (credit.wanted.load(std::memory_order_acquire)
        && credit.wanted.exchange(false, std::memory_order_acq_rel))
      shared_.reactors[in.from]->wake();
  }
}

void reactor::carry_out(batch& in, batch::item& what) {
  if (auto* x = std::get_if<to_subscribers>(&what)) {
    deliver_here(x->message, &x->message, x->position,
                 std::span{in.nodes}.subspan(x->first_node, x->node_count));
  } else if (auto* member = std::get_if<to_member>(&what)) {
    if (!deliver_to_member(*member))
      redeliver(member->message, member->position, *member->group,
                member->member.who, member->attempts);
  } else if (auto* event = std::get_if<addressed_event>(&what)) {
    handle(event->who, event->what);
  }
}

void reactor::send_batches() {
  // Deliveries leave before commands: what a publisher sent directly is in its
  // receivers' mailboxes before a shard sees what it sent afterwards.
  for (std::size_t r = 0; r < outboxes_.size(); ++r)
    if (auto& box = outboxes_[r]) {
      // Many filters may match a message: that is as much work as many
      // messages.
      box->credit = static_cast<std::uint32_t>(
        std::max(box->items.size(), box->nodes.size()));
      sent_in_turn_ += box->items.size();
      shared_.credit(index(), r)
        .used.fetch_add(box->credit, std::memory_order_acq_rel);
      count(numbers_.batches_sent);
      count(numbers_.batch_items_sent, std::uint64_t{box->items.size()});
      caf::anon_send(dispatchers_[r], std::exchange(box, nullptr));
    }
  for (const auto shard : shards_to_send_) {
    auto& box = shard_outboxes_[shard];
    sent_in_turn_ += box->commands.size();
    shared_.shard_credits[index()].used.fetch_add(
      static_cast<std::uint32_t>(box->commands.size()),
      std::memory_order_acq_rel);
    caf::anon_send(shared_.shards[shard], std::exchange(box, nullptr));
  }
  shards_to_send_.clear();
}

} // namespace troupe::actors
