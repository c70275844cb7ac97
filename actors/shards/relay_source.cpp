#include "actors/shards/relay_source.hpp"

#include "actors/rules/rule_taps.hpp"

#include <utility>

namespace troupe::actors {

void relay_source::follow_log() {
  auto& proof = server_.proof();
  const auto& log = replica_.log();
  if (!server_.is_serving() || !log.leads() || log.term() != proof.term()) {
    is_current_ = false;
    term_ = 0;
    return;
  }
  const auto committed = applier_.last_committed();
  if (std::exchange(term_, proof.term()) != proof.term()) {
    first_index_ = committed;
    voters_index_ = nodes_index_ = 0;
  }
  if (std::exchange(voters_index_, committed) != committed)
    proof.set_voters(log.voters());
  const auto applied = server_.window().last();
  is_current_ = applied >= first_index_;
  if (!is_current_ || std::exchange(nodes_index_, applied) == applied)
    return;
  const auto& state = replica_.state();
  server_.relay().set_nodes(state.proposers(), reactor_.now());
  server_.watch().set_nodes(state.proposers(), reactor_.now());
  server_.watch().configure(reactor_.dials().order_wait,
                            reactor_.dials().shards > 1);
}

void relay_source::run() {
  follow_log();
  // A node must learn that it has missed copies before it gets any later entry.
  // Only a current leader knows the marks of the earlier ones.
  server_.hold_new_streams(!is_current_);
  if (!is_current_)
    return;
  auto& relay = server_.relay();
  relay.admit(*this, applier_.last_committed(), server_.window().place(),
              reactor_.now());
  for (const auto& mark : relay.advance(reactor_.now())) {
    if (mark.behind)
      count(reactor_.numbers().feed_behind_marks);
    reactor_.outboxes().to_shard(replica_.number(), mark);
  }
}

bool relay_source::may_have_subscriber(std::string_view topic) {
  return !is_current() || reactor_.router().match(topic).reactors != 0
         || server_.relay().has_remote_route(topic);
}

std::optional<std::span<const std::uint64_t>>
relay_source::unheard_fences(const publication_batch& batch) {
  const auto& state = replica_.state();
  if (state.is_over(batch.life))
    return std::nullopt;
  std::span<const std::uint64_t> latest;
  for (const auto& node : state.proposers())
    if (node.life == batch.life)
      latest = node.unheard_fences;
  return shard::fenced_since(
    static_cast<std::uint16_t>(state.fences_of(batch.life) - batch.fences),
    latest, true);
}

bool relay_source::needs_log(const protocol::message& message) {
  auto& state = replica_.state();
  return message.qos() != protocol::qos::at_most_once
           ? state.may_store(message.topic())
           : reactor_.keeps_qos0() && state.may_keep_qos0(message.topic());
}

std::uint64_t relay_source::key_of(const protocol::message& message) {
  return order_key(message, reactor_.order_keys());
}

// With a full disk, a node refuses what is returned.
bool relay_source::chains_messages() {
  return reactor_.has_one_log()
         && !reactor_.shared().disk_full.load(std::memory_order_relaxed);
}

bool relay_source::has_local_subscriber(const protocol::message& message) {
  return reactor_.router().match(message.topic()).reactors != 0;
}

void relay_source::choose_members(const message_ptr& message,
                                  shard::node_life from,
                                  std::vector<group_copy>& chosen) {
  for (const auto& to : replica_.state().choose_members(*message, from))
    chosen.emplace_back(
      to.node,
      group_message{
        to.group->share_name, to.group->filter, message, {}, 0, {to.member}});
}

void relay_source::relayed(const message_ptr& message, bool is_matched) {
  count(reactor_.numbers().unlogged_relayed);
  if (reactor_.tracing())
    reactor_.trace_message("routed", *message, {});
  if (const auto& to = reactor_.router().match(message->topic()); to.ruled)
    reactor_.rules().published(reactor_, message, to, replica_.number(),
                               is_matched);
}

} // namespace troupe::actors
