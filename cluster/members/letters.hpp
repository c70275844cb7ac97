#pragma once
// What the nodes of a cluster send each other.

#include "cluster/links/hub.hpp"

#include <cstdint>
#include <vector>

namespace troupe::cluster::members {

/// What a message of a link is, beside the number of its shard.
enum class letter_kind : std::uint8_t {
  raft,     ///< for `raft_log::step`
  proposal, ///< for `member_log::take`
  state,    ///< a part of a shard's rows, for `state_receiver::take`
  answer,   ///< to a part, for `state_sender::take`
  // Of no shard:
  time,      ///< `cluster_clock::telling`
  question,  ///< for `questions::take`
  reply,     ///< to a question, likewise
  report,    ///< for `reports::take`
  notice,    ///< `notice`
  heartbeat, ///< for `reachability_watch::receive`
  // Of a shard:
  feed_request, ///< `actors::feed_request`
  feed_frame,   ///< `actors::feed_frame`
  leader,       ///< `leader_message`
  // Of no shard:
  member_list, ///< `member_list_copy`
  relayed,     ///< `relayed_message`
  // Of a shard:
  backup_request,    ///< `actors::backup_request`
  backup_reply,      ///< `actors::backup_reply`
  feed_publications, ///< `actors::publication_batch`
  // Of no shard:
  probe,       ///< `delay_probe`
  ticket_keys, ///< for `ticket_exchange::receive`
};

constexpr bool belongs_to_shard(letter_kind kind) noexcept {
  return kind < letter_kind::time
         || (kind >= letter_kind::feed_request
             && kind != letter_kind::member_list && kind != letter_kind::relayed
             && kind != letter_kind::probe && kind != letter_kind::ticket_keys);
}

/// Whether a replica sends or takes it, so that it leads to disk writes.
constexpr bool belongs_to_replica(letter_kind kind) noexcept {
  return kind < letter_kind::time;
}

constexpr std::uint16_t shard_bits = 10; ///< as `actors.shards` allows
constexpr std::uint16_t channel_of(letter_kind kind,
                                   std::uint16_t shard) noexcept {
  return static_cast<std::uint16_t>(static_cast<unsigned>(kind) << shard_bits
                                    | shard);
}
constexpr letter_kind kind_in(std::uint16_t channel) noexcept {
  return static_cast<letter_kind>(channel >> shard_bits);
}
constexpr std::uint16_t shard_in(std::uint16_t channel) noexcept {
  return channel & ((1U << shard_bits) - 1);
}

/// The way to the other nodes: a `links::hub`, or its model. Any thread.
class post {
public:
  virtual ~post() = default;
  /// Takes them; what has no way is dropped.
  virtual void send(std::vector<links::letter>& all) = 0;
  /// The reactor is done with so many bytes of the bulk lane from `peer`, which
  /// holds back meanwhile.
  virtual void taken(links::node_id /*peer*/, std::size_t /*bytes*/) {}
};

} // namespace troupe::cluster::members
