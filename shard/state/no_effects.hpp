#pragma once
// For applying commands to a shard whose node does not run.

#include "shard/state/effects.hpp"

namespace troupe::shard {

/// Ignores all effects. Commands for other shards stay in the outbox.
class no_effects final : public shard_effects {
public:
  void acknowledge(client_ref, std::uint32_t, protocol::reason_code) override {}
  void retained_changed(int) override {}
  bool route(const message_ptr&, shard_position) override { return false; }
  bool has_live_member(const std::string&, const std::string&) override {
    return false;
  }
  bool leads_shard() override { return false; }
  void hand_to_node(node_life, const std::string&, const std::string&,
                    const message_ptr&, shard_position, std::uint32_t,
                    const lease_terms&) override {}
  void forward(std::uint16_t, forward_command&&) override {}
  void forwarded(std::uint16_t, std::uint64_t) override {}
  void filter_held(const std::string&, const std::string&, bool) override {}
  void exclusive_held(const std::string&, const std::string&, bool) override {}
  void exclusive_decided(client_ref, std::uint32_t, const std::string&,
                         bool) override {}
  void granted(client_ref, const std::string&, const claim_granted&) override {}
  void no_room_for(client_ref, const std::string&) override {}
  void not_granted(client_ref, const std::string&) override {}
  void evict(client_ref, bool) override {}
  void fenced(client_ref) override {}
  void claim_again(client_ref) override {}
  void superseded(client_ref) override {}
  void released(const std::string&) override {}
  void session_ended(const std::string&, const session_row&, bool) override {}
  void subscribed(client_ref, std::uint32_t) override {}
  void held(client_ref, std::uint32_t, std::uint64_t) override {}
  void inbound_begun(client_ref, std::uint16_t) override {}
  void inbound_ended(client_ref, std::uint16_t) override {}
  void inbound_surveyed(client_ref, std::vector<inbound_place>) override {}
  void group_taken(client_ref, std::uint16_t) override {}
  void outbound_noted(client_ref) override {}
  void group_unclaimed(node_life, const group_place&) override {}
  void fetched(client_ref, fetched_page&&) override {}
  void retained(client_ref, retained_page&&) override {}
  void record_changed(const std::string&, const shared_record*) override {}
  void record_put(std::uint32_t, bool, std::uint64_t) override {}
  void device_replied(client_ref, devices::reply&&) override {}
  void revoke(client_ref) override {}
  void revoke_owner(const std::string&, const std::string&) override {}
  void count_for_devices(devices::counter) override {}
  void read(disk_wants&&) override {}
  void propose_next(command&&) override {}
  void not_kept(const message_ptr&, no_room) override {}
  void dropped(protocol::drop_reason, std::size_t) override {}
  void discarded(const discard&) override {}
};

} // namespace troupe::shard
