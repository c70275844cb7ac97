#include "actors/shards/direct_path.hpp"

#include "actors/rules/rule_taps.hpp"
#include "actors/shards/effect_output.hpp"
#include "actors/shards/local_delivery.hpp"
#include "actors/shards/split/held_work.hpp"

#include <utility>

namespace troupe::actors {

namespace {

/// Delivers each effect at once, through the reactor's router.
class direct_output final : public effect_output {
public:
  direct_output(shard_replica& replica, session_claims& claims)
    : reactor_(replica.here()),
      replica_(replica),
      claims_(claims) {}

  void answer(client_ref who, client_event&& what) override {
    reactor_.router().to_client(who, std::move(what));
  }
  void answer_read(client_ref who, client_event&& page) override {
    answer(who, std::move(page));
  }
  void acknowledge(client_ref publisher, std::uint32_t token,
                   protocol::reason_code reason) override {
    acknowledge_publish(reactor_, publisher, {token, reason});
  }
  void record_put(std::uint32_t token, bool done,
                  std::uint64_t revision) override {
    answer_metadata_put(reactor_, token, done, revision);
  }
  void record_changed(const std::string& key,
                      const shard::shared_record* now) override {
    reactor_.shared().records.changed(key, now);
  }
  /// The connections of an earlier run have other addresses now.
  bool reaches_clients() const noexcept override {
    return !replica_.is_replaying();
  }
  bool confirm_forwarded(shard::cursor /*applied*/) override {
    return replica_.acts();
  }

  void note_forward(std::uint16_t to,
                    const shard::forward_command& what) override {
    if (!replica_.is_replaying()) // See `recovered`.
      claims_.note_forward(to, what);
  }
  void end_entry(const shard::log_entry& /*entry*/) override {
    claims_.release_grants();
  }

  void granted(client_ref who, const std::string& client_id,
               const shard::claim_granted& what) override {
    claims_.granted(who, client_id, what);
  }
  void not_granted(client_ref who, const std::string& client_id) override {
    claims_.not_granted(who, client_id);
  }
  void no_room_for(client_ref who, const std::string& client_id) override {
    claims_.no_room_for(who, client_id);
  }
  bool claim_rows_arrived() override {
    claims_.rows_arrived();
    return true;
  }
  void released(const std::string& client_id) override {
    claims_.released(client_id);
  }
  client_ref owner_in_tenant(const std::string& client_id,
                             const std::string& tenant) const override {
    return claims_.owner_in_tenant(client_id, tenant);
  }

  bool route(const message_ptr& message, shard_position position) override;
  void retained_changed(int by) override {
    reactor_.shared().retained_in_shard[replica_.number()].fetch_add(by);
  }
  bool has_live_member(const std::string& share_name,
                       const std::string& filter) const override;
  std::vector<std::uint64_t>
  members_of(const shard::filter_name& group) const override;
  void hand_to_node(shard::node_life /*to*/, const std::string& share_name,
                    const std::string& filter, const message_ptr& message,
                    shard_position position, std::uint32_t failures,
                    const shard::lease_terms& terms) override {
    deliver_to_group(reactor_, replica_.number(), share_name, filter, message,
                     position, failures, terms);
  }

private:
  reactor& reactor_;
  shard_replica& replica_;
  session_claims& claims_;
};

bool direct_output::route(const message_ptr& message, shard_position position) {
  if (replica_.is_replaying())
    return false;
  if (reactor_.tracing())
    reactor_.trace_message("routed", *message, position);
  const auto& to = reactor_.router().match(message->topic());
  if (to.ruled && reactor_.mqtt().offline_qos0 && position)
    reactor_.rules().logged(*message, to, replica_.number());
  if (to.ruled)
    reactor_.rules().published(reactor_, message, to, replica_.number(),
                               replica_.state().routes_what_is_held()
                                 || to.reactors != 0 || !to.groups.empty());
  if (to.groups.empty() && to.durable_groups.empty())
    return reactor_.router().route(message, position, to, nullptr);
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

bool direct_output::has_live_member(const std::string& share_name,
                                    const std::string& filter) const {
  if (replica_.is_replaying())
    return false;
  const auto* group = reactor_.shared().index.find_group(share_name, filter);
  return group != nullptr
         && !group->members.load(std::memory_order_acquire)->empty();
}

std::vector<std::uint64_t>
direct_output::members_of(const shard::filter_name& group) const {
  std::vector<std::uint64_t> found;
  if (replica_.is_replaying())
    return found;
  if (const auto* live =
        reactor_.shared().index.find_group(group.share_name, group.filter))
    for (const auto& member : *live->members.load(std::memory_order_acquire))
      found.push_back(connection_number(member.who));
  return found;
}

} // namespace

std::unique_ptr<effect_output>
direct_path::make_output(shard_replica& replica, applier& /*entries*/,
                         query_runner& /*queries*/) {
  claims_.emplace(replica, proposer_);
  return std::make_unique<direct_output>(replica, *claims_);
}

void direct_path::recovered(shard::log_index /*applied*/) {
  claims_->note_waiting_wills();
  if (access_.number() == shard::shared_records::shard)
    access_.here().shared().records.replace(access_.state().records().all(),
                                            access_.state().records().packed());
}

void direct_path::add_start() { proposer_.add_first(shard::restart_command{}); }

void direct_path::divide(std::span<split_share> to) {
  claims_->registry().divide([&](std::string_view client_id) {
    const auto number = shard::shard_of(client_id, to.size());
    return number == 0 ? nullptr : &to[number].owners;
  });
}

void direct_path::adopt(split_share& share) {
  claims_->registry().adopt(share.owners);
}

bool direct_path::receive(command_batch& batch) {
  auto& claims = *claims_;
  proposer_.receive(
    batch, [&claims](shard::command& x) { return claims.intercept(x); });
  claims.read_rows();
  return true;
}

} // namespace troupe::actors
