#include "actors/shards/effect_runner.hpp"

#include "actors/rules/rule_taps.hpp"
#include "protocol/hash.hpp"

#include <memory>
#include <utility>

namespace troupe::actors {

// ---- publications ----------------------------------------------------------

void effect_runner::acknowledge(client_ref publisher, std::uint32_t token,
                                protocol::reason_code reason) {
  if (!publisher)
    return; // a will, or what the node itself publishes
  // Whether somebody on another node has subscribed is not known here.
  if (reason == protocol::reason_code::no_matching_subscribers
      && replica_.clustered())
    reason = protocol::reason_code::success;
  // Here and not in the session, which may have ended meanwhile.
  auto& numbers = reactor_.numbers();
  if (reason == protocol::reason_code::success)
    count(numbers.accepted_routed);
  else
    count(static_cast<unsigned>(reason) >= 0x80 ? numbers.accepted_refused
                                                : numbers.accepted_unrouted);
  reactor_.router().to_client(publisher, publish_acked{token, reason});
}

void effect_runner::retained_changed(int by) {
  reactor_.shared().retained_in_shard[replica_.number()].fetch_add(by);
}

bool effect_runner::route(const message_ptr& message, shard_position position) {
  if (replica_.is_replaying())
    return false;
  if (reactor_.tracing())
    reactor_.trace_message("routed", *message, position);
  const auto& to = reactor_.router().match(message->topic());
  // Whether somebody on another node has subscribed is not known here.
  if (to.ruled && replica_.acts())
    reactor_.rules().published(reactor_, message, to, replica_.number(),
                               to.reactors != 0 || !to.groups.empty()
                                 || replica_.state().routes_what_is_held()
                                 || replica_.clustered());
  if (to.groups.empty() && to.durable_groups.empty())
    return reactor_.router().route(message, position, to, nullptr);
  if (replica_.clustered()) { // the state knows where members are
    auto others = to;
    others.groups.clear();
    return reactor_.router().route(message, position, others, nullptr);
  }
  // While a group becomes durable, or ceases to be, index and shard differ for
  // a moment: it is served here if and only if no row of the shard serves it.
  auto others = to;
  const auto has_row = [&](const shared_group* x) {
    return replica_.state().keeps_for_group(x->share_name, x->filter->text());
  };
  std::erase_if(others.groups, has_row);
  for (auto* x : to.durable_groups)
    if (!has_row(x))
      others.groups.push_back(x);
  return reactor_.router().route(message, position, others, nullptr);
}

void effect_runner::read(shard::disk_wants&& what) {
  // Nobody waits for a read during the replay, and cleaning begins later.
  if (!replica_.is_replaying())
    replica_.read(std::move(what));
}

void effect_runner::record_changed(const std::string& key,
                                   const shard::shared_record* now) {
  reactor_.shared().records.changed(key, now);
}

void effect_runner::record_put(std::uint32_t token, bool changed,
                               std::uint64_t revision) {
  using outcome = record_board::outcome;
  reactor_.shared().records.put_applied(
    token, {changed ? outcome::done : outcome::other_revision, revision});
}

void effect_runner::propose_next(shard::command&& what) {
  if (replica_.acts())
    proposer_.add(std::move(what));
}

bool effect_runner::has_live_member(const std::string& share_name,
                                    const std::string& filter) {
  if (replica_.is_replaying() || replica_.clustered())
    return false;
  const auto* group = reactor_.shared().index.find_group(share_name, filter);
  return group != nullptr
         && !group->members.load(std::memory_order_acquire)->empty();
}

bool effect_runner::is_here(shard::node_life life) {
  return !replica_.is_replaying() && life == replica_.life();
}

void effect_runner::group_lost(const std::string& share_name,
                               const std::string& filter,
                               std::uint64_t sequence) {
  reactor_.outboxes().to_shard(
    replica_.number(), shard::group_done_command{share_name, filter, sequence});
}

void effect_runner::route_to_group(const std::string& share_name,
                                   const std::string& filter,
                                   const message_ptr& message,
                                   shard_position position) {
  if (auto* group = reactor_.shared().index.find_group(share_name, filter);
      group != nullptr
      && reactor_.router().route_to_group(message, position, *group, nullptr,
                                          {}, 0,
                                          replica_.state().routed_failures()))
    return;
  // Its last live member just went: the shard hears of it later.
  if (message->qos() == protocol::qos::at_most_once) {
    dropped(protocol::drop_reason::session_ended, 1);
    return;
  }
  reactor_.outboxes().to_shard(
    replica_.number(), shard::group_return_command{share_name, filter, message,
                                                   position.sequence});
}

void effect_runner::not_kept(const message_ptr& message, shard::no_room why) {
  if (!replica_.acts())
    return;
  using shard::no_room;
  auto& numbers = reactor_.numbers();
  if (why == no_room::over_share) { // the `sweeper` has logged it
    count(numbers.share_refused);
    return;
  }
  const bool delayed = why == no_room::delayed_full;
  count(delayed ? numbers.delayed_refused : numbers.retained_refused);
  reactor_.log(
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

void effect_runner::dropped(protocol::drop_reason why, std::size_t count_of) {
  if (!replica_.acts())
    return;
  // These deliveries began and ended here.
  count(reactor_.numbers().routed, static_cast<std::uint64_t>(count_of));
  count_drop(reactor_.numbers(), why, count_of);
}

// ---- other shards and the index --------------------------------------------

void effect_runner::forward(std::uint16_t to, shard::forward_command&& what) {
  forwarder_.forward(to, std::move(what));
}

void effect_runner::forwarded(std::uint16_t from, std::uint64_t sequence) {
  forwarder_.note_applied(from, sequence, applier_.is_own());
}

void effect_runner::filter_held(const std::string& share_name,
                                const std::string& filter, bool kept) {
  auto& index = reactor_.shared().index;
  if (!share_name.empty()) {
    if (kept)
      index.hold(share_name, filter);
    else
      index.unhold(share_name, filter);
  } else if (!protocol::has_wildcard(filter)) {
    if (kept)
      index.durable_sets_changed();
  } else if (shard::shape_of(filter)) {
    index.durable_sets_changed();
  } else if (kept) {
    index.add_durable(index.acquire(filter), 1);
  } else if (auto* node = index.find(filter)) {
    index.add_durable(*node, -1);
    index.release(*node);
  }
}

void effect_runner::exclusive_held(const std::string& client_id,
                                   const std::string& filter, bool kept) {
  const auto who = protocol::hash64(client_id);
  if (kept)
    reactor_.shared().exclusive.hold(filter, who);
  else
    reactor_.shared().exclusive.release(filter, who);
}

void effect_runner::exclusive_decided(client_ref who, std::uint32_t token,
                                      const std::string& filter, bool has_it) {
  reactor_.router().to_client(who,
                              actors::exclusive_decided{token, filter, has_it});
}

// ---- owners of sessions ----------------------------------------------------

void effect_runner::granted(client_ref who, const std::string& client_id,
                            const shard::claim_granted& what) {
  claims_.granted(who, client_id, what);
}

void effect_runner::not_granted(client_ref who, const std::string& client_id) {
  claims_.not_granted(who, client_id);
}

void effect_runner::released(const std::string& client_id) {
  claims_.released(client_id);
}

void effect_runner::superseded(client_ref who) { claims_.superseded(who); }

void effect_runner::evict(client_ref owner, bool discard) {
  claims_.evict(owner, discard);
}

void effect_runner::no_room_for(client_ref who, const std::string& /*client*/) {
  reactor_.router().to_client(who, claim_refused{});
}

void effect_runner::claim_again(client_ref who) {
  reactor_.router().to_client(who, claim_late{});
}

void effect_runner::fenced(client_ref former) {
  proposer_.fence(former);
  reactor_.router().to_client(former,
                              kick{protocol::reason_code::session_taken_over,
                                   false, "taken over on another node"});
}

void effect_runner::owner_lost(const std::string& client_id,
                               const shard::session_row& row,
                               shard::time_point now) {
  failures_.owner_lost(client_id, row, now);
}

void effect_runner::session_ended(const std::string&,
                                  const shard::session_record& record) {
  if (!replica_.acts())
    return;
  auto& numbers = reactor_.numbers();
  count(numbers.session_terminated);
  count_drop(numbers, protocol::drop_reason::session_ended, record.kept.size());
  count(numbers.resumed, static_cast<std::uint64_t>(record.kept.size()));
}

// ---- answers to sessions ---------------------------------------------------

void effect_runner::subscribed(client_ref who, std::uint32_t token) {
  reactor_.router().to_client(who, subscription_committed{token});
}

void effect_runner::held(client_ref who, std::uint32_t token,
                         std::uint64_t start) {
  reactor_.router().to_client(who,
                              hold_committed{replica_.number(), token, start});
}

void effect_runner::inbound_begun(client_ref who, std::uint16_t identifier) {
  reactor_.router().to_client(who, inbound_noted{identifier, true});
}

void effect_runner::inbound_ended(client_ref who, std::uint16_t identifier) {
  reactor_.router().to_client(who, inbound_noted{identifier, false});
}

void effect_runner::group_taken(client_ref who, std::uint16_t identifier) {
  reactor_.router().to_client(who, actors::group_taken{identifier});
}

void effect_runner::outbound_noted(client_ref who) {
  reactor_.router().to_client(who, actors::outbound_noted{});
}

void effect_runner::group_unclaimed(const shard::group_place& what) {
  // Its shard has the message itself, and takes only its place from here.
  reactor_.outboxes().to_shard(
    what.position.shard,
    shard::group_return_command{what.share_name, what.filter,
                                protocol::message::make({.topic = "-"}),
                                what.position.sequence});
}

void effect_runner::fetched(client_ref who, shard::fetched_page&& page) {
  reactor_.router().to_client(
    who, std::make_shared<shard::fetched_page>(std::move(page)));
}

void effect_runner::retained(client_ref who, shard::retained_page&& page) {
  reactor_.router().to_client(
    who, std::make_shared<shard::retained_page>(std::move(page)));
}

} // namespace troupe::actors
