#pragma once
// The outbound QoS 2 states of one durable session.

#include "protocol/client_session.hpp"
#include "shard/command.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {

/// A state is committed before the packet that relies on it is sent, so that a
/// crash delivers nothing twice. The journal collects the states for the
/// session's shard, holds packets back in order, and rebuilds the messages in
/// flight after a crash. Not thread-safe.
class qos2_journal {
public:
  using in_flight = protocol::client_session::in_flight;

  /// A packet that is sent once the states before it are committed.
  struct held_packet {
    enum class kind : std::uint8_t { publish, pubrel, nothing } what;
    std::uint16_t packet_identifier;
    protocol::outbound qos0; ///< set for a PUBLISH without an identifier
  };

  // ---- recording -----------------------------------------------------------

  /// Records a state, and holds the PUBLISH or PUBREL that follows from it.
  void record(std::uint16_t packet_identifier,
              protocol::shard_position position,
              shard::outbound_state::state now);
  /// Records the first PUBLISH of `x`. The session's own record keeps the
  /// message unless a topic shard stores it for this session alone.
  /// @param stored  whether the topic shard is certain to store it.
  void record_sent(in_flight& x, bool stored);
  /// The session's own record keeps `x` from now on.
  void keep(in_flight& x);
  /// Moves the QoS 2 messages in flight that match `filter` to the session's
  /// own record.
  void keep_matching(protocol::client_session& delivery,
                     std::string_view filter);
  /// Holds a PUBLISH that needs no state behind those that do.
  void hold_back(std::uint16_t packet_identifier, protocol::outbound&& qos0);

  /// Whether the shard has ever been given a state of this session.
  bool used() const noexcept { return used_; }
  bool holds_publishes() const noexcept { return held_publishes_ != 0; }
  /// If not, further messages wait in the session's bounded queue.
  bool has_room() const noexcept { return held_publishes_ < 1'024; }

  // ---- committing ----------------------------------------------------------

  bool committing() const noexcept { return commits_ != 0; }
  /// The command with all recorded states, if there are any. The caller names
  /// the session in it.
  std::optional<shard::outbound_command> begin_commit();
  /// Takes the answer to one command. After the last answer, calls
  /// `send(held_packet&)` for each packet that waited for the commands.
  /// @returns whether this was the last answer.
  template <class F>
  bool end_commit(F&& send) {
    if (--commits_ != 0)
      return false;
    release(committing_, send);
    return true;
  }
  /// Sends the packets that only waited for their turn. Requires that no state
  /// is recorded or being committed.
  template <class F>
  void release_rest(F&& send) {
    release(next_, send);
  }

  // ---- recovery after a crash ----------------------------------------------

  /// Sequence numbers by shard, ascending.
  using wanted_messages = std::map<std::uint16_t, std::vector<std::uint64_t>>;
  /// Restores `kept` to `delivery` at once unless `states` refer to messages
  /// in topic shards.
  /// @returns the messages to fetch, with one page from each shard.
  wanted_messages
  begin_recovery(protocol::client_session& delivery,
                 const std::vector<shard::outbound_state>& states,
                 std::vector<in_flight>&& kept);
  bool recovering() const noexcept { return recovery_ != nullptr; }
  /// The session's own messages in flight that are not restored yet.
  std::span<in_flight> unrestored() noexcept;
  /// Delays a subscription change until the recovery ends, because a shard
  /// could otherwise delete a message that is being fetched.
  void defer(shard::subscribe_command&& x);
  std::vector<shard::subscribe_command> take_deferred() noexcept;
  /// Moves the messages out of a fetched page.
  /// @returns whether it was the last page.
  bool add_page(std::vector<protocol::outbound>& messages);
  /// Restores everything that was in flight, and drops deferred changes that
  /// were not taken.
  /// @returns the number of messages that came from topic shards.
  std::size_t end_recovery(protocol::client_session& delivery);
  /// Whether the message was in flight or finished before the crash. Each
  /// position is reported once.
  bool delivered_before(protocol::shard_position position);

private:
  struct recovery {
    std::vector<shard::outbound_state> states;
    std::vector<in_flight> kept;
    std::vector<protocol::outbound> found;
    std::size_t pages = 0; ///< that are still to come
    std::vector<shard::subscribe_command> deferred;
  };

  void add_kept(in_flight& x);
  template <class F>
  void release(std::vector<held_packet>& packets, F& send) {
    for (auto& x : std::exchange(packets, {})) {
      if (x.what == held_packet::kind::publish)
        --held_publishes_;
      if (x.what != held_packet::kind::nothing)
        send(x);
    }
  }

  std::size_t held_publishes_ = 0;
  std::unique_ptr<recovery> recovery_; ///< null: not recovering
  std::vector<held_packet> committing_;
  std::vector<held_packet> next_;
  shard::outbound_command pending_; ///< the states of `next_`
  std::vector<protocol::shard_position> before_crash_;
  std::uint32_t commits_ = 0; ///< commands without an answer
  bool used_ = false;
};

} // namespace troupe::actors
