#pragma once
// Moves the messages of one shard's feed on this node.

#include "actors/shards/feed_consumer.hpp"
#include "actors/shards/feed_source.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <utility>

namespace troupe::actors {

/// An encoded peer message of a feed. It may be lost, but it must not overtake
/// an earlier one on its channel.
struct feed_packet {
  enum class kind : std::uint8_t { request, frame, publications };
  std::uint32_t to = 0; ///< node
  kind is = kind::request;
  bool is_bulk = false;
  std::string bytes;
};

/// Connects the `feed_source` and the `feed_consumer` of a shard with each
/// other and with other nodes. The cluster supplies the transport and says who
/// leads. Only a node with a replica has a source. Belongs to its reactor.
class shard_feed {
public:
  /// @param owner    contains the feed, and is kept alive while it has work.
  /// @param advance  lets the shard apply and propose what has become possible.
  shard_feed(pinned_on<reactor>& owner, shard_access& access,
             feed_consumer& consumer, std::function<void()> advance)
    : owner_(owner),
      access_(access),
      consumer_(consumer),
      advance_(std::move(advance)) {}

  // For the cluster:
  /// Once, before the reactor runs.
  void connect(std::size_t window_bytes,
               std::function<void(feed_packet&&)> send);
  /// @param leader  a node; 0 while none is known.
  void follow(std::uint32_t leader, std::uint64_t term);
  /// @throws shard::record_error  if the message is malformed.
  void receive_request(std::uint32_t from, std::span<const std::uint8_t> bytes);
  /// @throws shard::record_error  if the message is malformed.
  void receive_frame(std::span<const std::uint8_t> bytes);
  /// @throws shard::record_error  if the message is malformed.
  void receive_publications(std::uint32_t from,
                            std::span<const std::uint8_t> bytes);
  /// Messages to and from that node may have been lost.
  void link_came_up(std::uint32_t node);
  /// See `publication_relay::set_standby`. Call it before each `tick`.
  void set_standby(const std::set<std::uint32_t>& nodes);
  /// To be called several times a second.
  /// @param refusing  the nodes that refuse connections.
  /// @param distant   see `term_proof::set_distant`.
  void tick(const std::set<std::uint32_t>& refusing,
            std::span<const shard::node_id> distant);

  /// On the leader, whether that incarnation has attached in this term.
  bool is_attached(shard::node_life life) const;
  /// With a replica, the index up to which all nodes have the feed. A replica
  /// with a later snapshot cannot continue all feeds, and should not lead yet.
  shard::log_index confirmed() const;
  /// Null without a replica.
  early_claim_granter* early_claims() noexcept {
    return source_ == nullptr ? nullptr : &source_->claims();
  }

  // For the shard's actor:
  /// @param source  of the replica; null if there is none any more.
  void set_source(feed_source* source);
  /// The replica has the state as of `index`, from its disk or a snapshot.
  void state_loaded(shard::log_index index);
  /// Delivers, reads and sends what is due. It may be called from within.
  void run();
  /// Sends the messages that the reactor's `proposal_pacer` has held back.
  void send_held();

private:
  std::uint32_t self() const noexcept { return shard::node_of(access_.life()); }
  void run_later();
  void take(feed_frame&& frame);
  void set_congested(bool is_congested);
  void share_budgets();
  void send_requests();
  void send_publications();
  void review_nodes(const std::set<std::uint32_t>& refusing);
  void send_frames();
  /// @returns whether this node has got one.
  bool pass_frames();
  void send(feed_packet&& packet);

  pinned_on<reactor>& owner_;
  shard_access& access_;
  feed_source* source_ = nullptr;
  feed_consumer& consumer_;
  std::function<void()> advance_;
  std::function<void(feed_packet&&)> send_;
  std::size_t window_bytes_ = 0;
  bool is_due_ = false;
  bool is_running_ = false;
  bool is_scheduled_ = false;
  bool holds_publications_ = false;
  bool is_congested_ = false; ///< says the leader
  shard::time_point congested_until_{};
  shard::time_point tell_time_at_ = shard::time_point::min();
};

} // namespace troupe::actors
