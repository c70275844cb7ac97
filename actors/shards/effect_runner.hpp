#pragma once
// Carries out the effects of a shard's state machine.

#include "actors/options/mqtt_options.hpp"
#include "actors/shards/effect_output.hpp"
#include "actors/shards/forwarder.hpp"
#include "actors/shards/proposer.hpp"
#include "actors/shards/shard_replica.hpp"
#include "shard/state/effects.hpp"

#include <string>

namespace troupe::actors {

/// Carries out the effects that are the same on a single node and in a cluster,
/// and passes answers, grants and copies to the `effect_output`. Belongs to its
/// reactor, but while a state is being loaded, another thread calls
/// `filter_held`, `exclusive_held` and `retained_changed`.
class effect_runner final : public shard::shard_effects {
public:
  effect_runner(shard_replica& replica, proposer& proposals, forwarder& outbox,
                effect_output& output)
    : reactor_(replica.here()),
      replica_(replica),
      proposer_(proposals),
      forwarder_(outbox),
      output_(output) {}

private:
  void acknowledge(client_ref publisher, std::uint32_t token,
                   protocol::reason_code reason) override;
  void retained_changed(int by) override;
  bool route(const message_ptr& message, shard_position position) override;
  bool has_live_member(const std::string& share_name,
                       const std::string& filter) override;
  bool leads_shard() override { return replica_.acts(); }
  void hand_to_node(shard::node_life to, const std::string& share_name,
                    const std::string& filter, const message_ptr& message,
                    shard_position position, std::uint32_t failures,
                    const shard::lease_terms& terms) override;
  std::vector<std::uint64_t>
  members_of(const shard::filter_name& group) override {
    return output_.members_of(group);
  }
  shard::share_choice share_strategy() override;
  void prompt_group_flow(std::size_t stored, std::size_t finished) override;
  void forward(std::uint16_t to, shard::forward_command&& what) override;
  void forwarded(std::uint16_t from, std::uint64_t sequence) override;
  void filter_held(const std::string& share_name, const std::string& filter,
                   bool kept) override;
  void exclusive_held(const std::string& client_id, const std::string& filter,
                      bool kept) override;
  void exclusive_decided(client_ref who, std::uint32_t token,
                         const std::string& filter, bool has_it) override;
  void granted(client_ref who, const std::string& client_id,
               const shard::claim_granted& what) override;
  void no_room_for(client_ref who, const std::string& client_id) override;
  void not_granted(client_ref who, const std::string& client_id) override;
  void evict(client_ref owner, bool discard) override;
  void fenced(client_ref former) override;
  void claim_again(client_ref who) override;
  void superseded(client_ref who) override;
  void owner_lost(const std::string& client_id,
                  const shard::session_row& row) override {
    output_.owner_lost(client_id, row);
  }
  void connection_ended(const shard::presence_command& end) override;
  void released(const std::string& client_id) override;
  void session_ended(const std::string& client_id,
                     const shard::session_row& row, bool has_expired) override;
  void subscribed(client_ref who, std::uint32_t token) override;
  void held(client_ref who, std::uint32_t token, std::uint64_t start) override;
  void inbound_begun(client_ref who, std::uint16_t identifier) override;
  void inbound_ended(client_ref who, std::uint16_t identifier) override;
  void inbound_surveyed(client_ref who,
                        std::vector<shard::inbound_place> found) override;
  void group_taken(client_ref who, std::uint16_t identifier) override;
  void outbound_noted(client_ref who) override;
  void group_unclaimed(shard::node_life at,
                       const shard::group_place& what) override;
  void fetched(client_ref who, shard::fetched_page&& page) override;
  void retained(client_ref who, shard::retained_page&& page) override;
  void record_changed(const std::string& key,
                      const shard::shared_record* now) override;
  void record_put(std::uint32_t token, bool done,
                  std::uint64_t revision) override;
  void device_replied(client_ref who, devices::reply&& reply) override;
  void revoke(client_ref who) override;
  void revoke_owner(const std::string& client_id,
                    const std::string& tenant) override;
  void count_for_devices(devices::counter which) override;
  void read(shard::disk_wants&& what) override;
  void propose_next(shard::command&& what) override;
  void not_kept(const message_ptr& message, shard::no_room why) override;
  void dropped(protocol::drop_reason why, std::size_t count_of) override;
  void discarded(const shard::discard& what) override;

  reactor& reactor_;
  shard_replica& replica_;
  proposer& proposer_;
  forwarder& forwarder_;
  effect_output& output_;
};

} // namespace troupe::actors
