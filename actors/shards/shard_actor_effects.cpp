// What a shard's state machine has its actor do: to clients, other shards, the
// index and the disk.

#include "actors/rules/rule_taps.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "protocol/hash.hpp"

#include <caf/all.hpp>

namespace troupe::actors {

namespace {

/// The connection of a client that has gone on elsewhere ends within that time.
constexpr std::chrono::seconds hears_that_it_is_gone{10};

} // namespace

// ---- effects: publications -------------------------------------------------

void shard_actor::acknowledge(client_ref publisher, std::uint32_t token,
                              protocol::reason_code reason) {
  if (!publisher)
    return; // a will, or what the node itself publishes
  // Whether somebody on another node has subscribed is not known here.
  if (reason == protocol::reason_code::no_matching_subscribers
      && here().shared().clustered())
    reason = protocol::reason_code::success;
  // Here and not in the session, which may have ended meanwhile.
  auto& numbers = here().numbers();
  if (reason == protocol::reason_code::success)
    count(numbers.accepted_routed);
  else
    count(static_cast<unsigned>(reason) >= 0x80 ? numbers.accepted_refused
                                                : numbers.accepted_unrouted);
  here().router().to_client(publisher, publish_acked{token, reason});
}

void shard_actor::retained_changed(int by) {
  here().shared().retained_in_shard[shard_].fetch_add(by);
}

bool shard_actor::route(const message_ptr& message, shard_position position) {
  if (replaying_)
    return false;
  if (here().tracing())
    here().trace_message("routed", *message, position);
  const auto& to = here().router().match(message->topic());
  // Whether somebody on another node has subscribed is not known here.
  if (to.ruled && acts())
    here().rules().published(here(), message, to, shard_,
                             to.reactors != 0 || !to.groups.empty()
                               || state_->routes_what_is_held()
                               || here().shared().clustered());
  if (to.groups.empty() && to.durable_groups.empty())
    return here().router().route(message, position, to, nullptr);
  if (here().shared().clustered()) { // the state knows where members are
    auto others = to;
    others.groups.clear();
    return here().router().route(message, position, others, nullptr);
  }
  // While a group becomes durable, or ceases to be, index and shard differ for
  // a moment: it is served here if and only if no row of the shard serves it.
  auto others = to;
  const auto has_row = [&](const shared_group* x) {
    return state_->keeps_for_group(x->share_name, x->filter->text());
  };
  std::erase_if(others.groups, has_row);
  for (auto* x : to.durable_groups)
    if (!has_row(x))
      others.groups.push_back(x);
  return here().router().route(message, position, others, nullptr);
}

void shard_actor::read(shard::disk_wants&& what) {
  if (!replaying_) // nobody waits for it then, and cleaning begins later
    ask_disk(std::move(what));
}

void shard_actor::record_changed(const std::string& key,
                                 const shard::shared_record* now) {
  here().shared().records.changed(key, now);
}

void shard_actor::record_put(std::uint32_t token, bool changed,
                             std::uint64_t revision) {
  using outcome = record_board::outcome;
  here().shared().records.put_applied(
    token, {changed ? outcome::done : outcome::other_revision, revision});
}

void shard_actor::propose_next(shard::command&& what) {
  if (!acts())
    return;
  if (const auto weight = weight_of(what); weight != 0)
    count(here().numbers().uncommitted_bytes, weight);
  gathered_.push_back(std::move(what));
}

bool shard_actor::has_live_member(const std::string& share_name,
                                  const std::string& filter) {
  if (replaying_ || here().shared().clustered())
    return false;
  const auto* group = here().shared().index.find_group(share_name, filter);
  return group != nullptr
         && !group->members.load(std::memory_order_acquire)->empty();
}

bool shard_actor::is_here(shard::node_life life) {
  return !replaying_ && life == here().shared().options.life;
}

void shard_actor::group_lost(const std::string& share_name,
                             const std::string& filter,
                             std::uint64_t sequence) {
  here().outboxes().to_shard(
    shard_, shard::group_done_command{share_name, filter, sequence});
}

void shard_actor::route_to_group(const std::string& share_name,
                                 const std::string& filter,
                                 const message_ptr& message,
                                 shard_position position) {
  if (auto* group = here().shared().index.find_group(share_name, filter);
      group != nullptr
      && here().router().route_to_group(message, position, *group, nullptr, {},
                                        0, state_->routed_failures()))
    return;
  // Its last live member just went: the shard hears of it later.
  if (message->qos() == protocol::qos::at_most_once) {
    dropped(protocol::drop_reason::session_ended, 1);
    return;
  }
  here().outboxes().to_shard(
    shard_, shard::group_return_command{share_name, filter, message,
                                        position.sequence});
}

void shard_actor::not_kept(const message_ptr& message, shard::no_room why) {
  if (!acts())
    return;
  using shard::no_room;
  auto& numbers = here().numbers();
  if (why == no_room::over_share) { // `update_shares` has told of it
    count(numbers.share_refused);
    return;
  }
  const bool delayed = why == no_room::delayed_full;
  count(delayed ? numbers.delayed_refused : numbers.retained_refused);
  here().log(
    {.level = log_level::warning,
     .cause = delayed ? "delayed.refused" : "retained.refused",
     .text =
       delayed
         ? "delayed.max_delayed_messages is reached, so the message is refused"
       : why == no_room::retained_full
         ? "retainer.max_retained_messages is reached, so the message is "
           "delivered but not retained"
         : "the payload is larger than retainer.max_payload_size: the "
           "message is delivered, and its topic has no retained message "
           "now",
     .topic = message->topic()});
}

void shard_actor::dropped(protocol::drop_reason why, std::size_t count_of) {
  if (!acts())
    return;
  // These deliveries began and ended here.
  count(here().numbers().routed, static_cast<std::uint64_t>(count_of));
  count_drop(here().numbers(), why, count_of);
}

// ---- effects: other shards and the index -----------------------------------

void shard_actor::forward(std::uint16_t to, shard::forward_command&& what) {
  note_will(to, what);
  if (!acts()) // `begin` sends it
    return;
  if (const auto* publish =
        std::get_if<shard::publish_command>(&what.what->what);
      publish != nullptr && publish->will != nullptr
      && is_denied(*publish->will, *publish->message)) {
    // In its place, for the sake of those behind it: a command without effect,
    // as nothing has the sequence 0.
    what.what = std::make_shared<shard::boxed_command>();
    what.what->what = shard::forwarded_command{};
  }
  here().outboxes().to_shard(to, std::move(what));
}

/// Whether a Will may not be published any more, though its CONNECT was let in.
/// Rules that answer later are not waited for: then what CONNECT was told
/// holds.
bool shard_actor::is_denied(const shard::publish_command::will_source& of,
                            const protocol::message& message) {
  const auto& access = here().access();
  if (access.authorization == nullptr)
    return false;
  auth::identity who;
  who.client_id = of.client_id;
  std::string_view topic = message.topic();
  if (of.user != nullptr) {
    if (!of.user->name.empty())
      who.user_name = of.user->name;
    if (topic.starts_with(of.user->mountpoint))
      topic.remove_prefix(of.user->mountpoint.size());
  }
  const auto peer =
    net::endpoint::parse(of.author->address.find(':') == std::string::npos
                           ? of.author->address + ":0"
                           : '[' + of.author->address + "]:0");
  who.peer = peer ? &*peer : nullptr;
  who.listener = of.author->listener;
  const auth::certificate certificate{
    of.author->certificate_subject, of.author->certificate_name, {}};
  if (!certificate.subject.empty() || !certificate.common_name.empty())
    who.tls = &certificate;
  const auto said = access.authorization->authorize(
    who, false, {auth::action::publish, topic, message.qos(), message.retain()},
    [](const auto&) {});
  if (said.what != auth::decision::deny)
    return false;
  count(here().numbers().authorization_denied_publish);
  here().log(
    {.level = log_level::info,
     .cause = "will.denied",
     .text = "the Will is not published: the client may not publish "
             "to its topic any more",
     .client = of.client_id,
     .user = of.user ? std::string_view{of.user->name} : std::string_view{},
     .topic = topic});
  return true;
}

void shard_actor::forwarded(std::uint16_t from, std::uint64_t sequence) {
  // In a cluster the sender confirms, since a shard may have no leader when the
  // entry is applied. If the sender dies, the next leader of `from` sends
  // again. The leader confirms too, because a sender of version 0.2.0 does not.
  if (acts() || (here().shared().clustered() && applies_own_))
    shard::sequence_of(to_confirm_, from) = sequence;
}

void shard_actor::filter_held(const std::string& share_name,
                              const std::string& filter, bool kept) {
  auto& index = here().shared().index;
  if (!share_name.empty()) {
    if (kept)
      index.hold(share_name, filter);
    else
      index.unhold(share_name, filter);
  } else if (!protocol::has_wildcard(filter)) {
    if (kept)
      index.exact_durable_added();
  } else if (kept) {
    index.add_durable(index.acquire(filter), 1);
  } else if (auto* node = index.find(filter)) {
    index.add_durable(*node, -1);
    index.release(*node);
  }
}

void shard_actor::exclusive_held(const std::string& client_id,
                                 const std::string& filter, bool kept) {
  const auto who = protocol::hash64(client_id);
  if (kept)
    here().shared().exclusive.hold(filter, who);
  else
    here().shared().exclusive.release(filter, who);
}

void shard_actor::exclusive_decided(client_ref who, std::uint32_t token,
                                    const std::string& filter, bool has_it) {
  here().router().to_client(who,
                            actors::exclusive_decided{token, filter, has_it});
}

// ---- effects: clients ------------------------------------------------------

void shard_actor::granted(client_ref who, const std::string& client_id,
                          const shard::claim_granted& what) {
  if (replaying_)
    return;
  if (is_here(who.life))
    tell_lives();
  send_grant(who, client_id,
             std::make_shared<const shard::claim_granted>(what));
  registry_.granted(client_id);
}

void shard_actor::no_room_for(client_ref who, const std::string& /*client*/) {
  here().router().to_client(who, claim_refused{});
}

void shard_actor::not_granted(client_ref who, const std::string& client_id) {
  if (replaying_)
    return;
  refuse(who);
  registry_.refused(client_id);
}

void shard_actor::refuse(client_ref who) {
  here().router().to_client(who, claim_refused{true});
}

void shard_actor::released(const std::string& client_id) {
  if (!replaying_)
    registry_.released(client_id);
}

void shard_actor::superseded(client_ref who) {
  here().router().to_client(who, claim_superseded{});
}

void shard_actor::claim_again(client_ref who) {
  here().router().to_client(who, claim_late{});
}

void shard_actor::evict(client_ref owner, bool discard) {
  if (!barrier_.hold_eviction(owner, {discard}))
    here().router().to_client(owner, eviction{discard});
}

void shard_actor::fenced(client_ref former) {
  gone_[key_of(former)] = here().now() + hears_that_it_is_gone;
  here().router().to_client(former,
                            kick{protocol::reason_code::session_taken_over,
                                 false, "taken over on another node"});
  drop(gathered_, &shard_actor::is_late);
}

void shard_actor::session_ended(const std::string&,
                                const shard::session_record& record) {
  if (!acts())
    return;
  auto& numbers = here().numbers();
  count(numbers.session_terminated);
  count_drop(numbers, protocol::drop_reason::session_ended, record.kept.size());
  count(numbers.resumed, static_cast<std::uint64_t>(record.kept.size()));
}

void shard_actor::subscribed(client_ref who, std::uint32_t token) {
  here().router().to_client(who, subscription_committed{token});
}

void shard_actor::held(client_ref who, std::uint32_t token,
                       std::uint64_t start) {
  here().router().to_client(who, hold_committed{shard_, token, start});
}

void shard_actor::inbound_begun(client_ref who, std::uint16_t identifier) {
  here().router().to_client(who, inbound_noted{identifier, true});
}

void shard_actor::inbound_ended(client_ref who, std::uint16_t identifier) {
  here().router().to_client(who, inbound_noted{identifier, false});
}

void shard_actor::group_taken(client_ref who, std::uint16_t identifier) {
  here().router().to_client(who, actors::group_taken{identifier});
}

void shard_actor::outbound_noted(client_ref who) {
  here().router().to_client(who, actors::outbound_noted{});
}

void shard_actor::group_unclaimed(const shard::group_place& what) {
  // Its shard has the message itself, and takes only its place from here.
  here().outboxes().to_shard(
    what.position.shard,
    shard::group_return_command{what.share_name, what.filter,
                                protocol::message::make({.topic = "-"}),
                                what.position.sequence});
}

void shard_actor::fetched(client_ref who, shard::fetched_page&& page) {
  here().router().to_client(
    who, std::make_shared<shard::fetched_page>(std::move(page)));
}

void shard_actor::retained(client_ref who, shard::retained_page&& page) {
  here().router().to_client(
    who, std::make_shared<shard::retained_page>(std::move(page)));
}

} // namespace troupe::actors
