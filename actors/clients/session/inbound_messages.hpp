#pragma once
// The messages of one client that are not finished yet (ADR 10).

#include "actors/clients/session/pending_publications.hpp"
#include "protocol/publish_digest.hpp"
#include "protocol/types.hpp"
#include "shard/records.hpp"

#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace troupe::actors {

/// The limits that CONNACK has told a client of MQTT 5; 0: none.
struct inbound_limits {
  std::uint16_t receive_maximum = 0;      ///< at QoS 1 and 2 together
  std::uint16_t awaiting_release_max = 0; ///< at QoS 2
};

/// A packet or a command that `inbound_messages` wants to have sent.
struct inbound_step {
  enum class kind : std::uint8_t {
    pubrec,
    pubcomp,
    note,    ///< Tell the session's shard that `shard` has the identifier.
    release, ///< Ask the session's shard to free the identifier.
    survey,  ///< Ask `shard` for all identifiers that it has.
    resume,  ///< Offer the PUBLISH again that had to wait.
  };
  kind what = kind::resume;
  std::uint16_t packet_identifier = 0;
  std::uint16_t shard = 0;
  protocol::reason_code reason = protocol::reason_code::success;
  protocol::publish_digest digest = 0; ///< of a `note`
};
using inbound_steps = boost::container::small_vector<inbound_step, 2>;

/// Has one state for each Packet Identifier of a QoS 2 message, and answers
/// each PUBLISH and PUBREL when the shards have committed what the answer
/// promises. The steps must be carried out in order. Not thread-safe.
class inbound_messages {
public:
  struct options {
    inbound_limits limits{};
    std::uint16_t shards = 1;
    bool is_durable = false;
    bool is_resumed = false;
    /// A topic's shard may have accepted a message from an earlier connection
    /// that the session's shard has not noted. All shards are then asked before
    /// the first unknown identifier is taken.
    bool needs_survey = false;
  };
  using digest = protocol::publish_digest;
  enum class arrival : std::uint8_t { fresh, repeated, too_many, too_early };

  explicit inbound_messages(const options& with) : options_(with) {}
  /// Takes the identifiers that the session's shard has noted.
  void restore(std::span<const shard::inbound_place> noted);
  pending_publications& pending() noexcept { return pending_; }
  const pending_publications& pending() const noexcept { return pending_; }
  /// The only shard is split into so many.
  void switch_shards(std::uint16_t count) noexcept {
    options_.shards = count;
    pending_.switch_shards();
  }

  // ---- from the client -----------------------------------------------------

  /// Whether one more message is within the Receive Maximum [MQTT-3.3.4-7].
  bool has_room() const noexcept;
  /// Classifies a PUBLISH at QoS 2. A fresh one needs `propose` or `answer`
  /// next, unless the connection ends.
  arrival classify(std::uint16_t id, digest content) const;
  /// Is false if `classify` gives `too_early` for no identifier.
  bool may_be_too_early() const noexcept {
    return options_.needs_survey || !exchanges_.empty();
  }
  bool is_in_use(std::uint16_t id) const { return exchanges_.contains(id); }
  /// Whether another message has the identifier, and nothing frees it yet. The
  /// PUBLISH is then `too_early` until `abandon` has taken effect.
  bool is_reused(std::uint16_t id, digest content) const;
  /// Frees the identifier as a PUBREL would, but without a PUBCOMP.
  inbound_steps abandon(std::uint16_t id);
  /// A PUBLISH is `too_early`, and the client's later packets wait behind it.
  inbound_steps wait();
  inbound_steps repeat(std::uint16_t id);
  /// The message goes to its shard, which answers with `on_published`.
  void propose(std::uint16_t id, digest content);
  /// The message was routed or refused without a shard.
  inbound_steps answer(std::uint16_t id, digest content,
                       protocol::reason_code reason);
  inbound_steps on_pubrel(std::uint16_t id);

  // ---- from shards; an answer that nothing awaits is ignored ----------------

  inbound_steps on_published(std::uint16_t id, std::uint16_t shard,
                             protocol::reason_code reason);
  inbound_steps on_surveyed(std::uint16_t shard,
                            std::span<const shard::inbound_place> found);
  /// The session's shard has answered a `note` or a `release`.
  inbound_steps on_noted(std::uint16_t id, bool is_in_use);
  /// Repeats the releases that found their identifiers in use.
  inbound_steps ask_again();

  // ---- questions -----------------------------------------------------------

  /// The number of QoS 2 messages that wait for their PUBREC or PUBREL.
  std::size_t open() const noexcept;
  bool has_waiter() const noexcept { return has_waiter_; }
  bool has_postponed() const noexcept { return count(state::postponed) != 0; }
  bool has_releases() const noexcept {
    return count(state::releasing) != 0 || has_postponed();
  }
  bool has_proposals() const noexcept { return count(state::proposed) != 0; }
  /// Whether the client waits for a packet that depends on a shard.
  bool awaits_shards() const noexcept;
  /// See `shard::session_record::knows_all_inbound`.
  bool knows_all() const noexcept;
  /// Whether a new object, with the same `knows_all`, could replace this one.
  bool is_idle() const noexcept;

private:
  /// An identifier without an exchange is free.
  enum class state : std::uint8_t {
    found,     ///< by a survey; the client has not repeated it yet
    proposed,  ///< to the topic's shard
    noting,    ///< in the session's shard
    received,  ///< PUBREC is sent
    releasing, ///< in the session's shard, and then in the topic's
    postponed, ///< An earlier release has not reached the topic's shard.
  };
  struct exchange {
    state now = state::found;
    protocol::reason_code reason = protocol::reason_code::success;
    bool is_unknown = false;   ///< Its first PUBREL found the identifier free.
    bool is_abandoned = false; ///< Another message waits for the identifier.
    std::uint16_t shard = 0;   ///< of `found`
    std::uint32_t pubrecs_owed = 0;
    std::uint32_t pubcomps_owed = 0;
    digest content = 0;

    bool is_ending() const noexcept {
      return is_abandoned || pubcomps_owed != 0;
    }
  };

  std::size_t count(state of) const noexcept {
    return counts_[static_cast<std::size_t>(of)];
  }
  std::size_t begun_here() const noexcept;
  exchange* find(std::uint16_t id, state in);
  exchange& add(std::uint16_t id, const exchange& what);
  void move(exchange& what, state to);
  void note(std::uint16_t id, exchange& what, inbound_steps& steps);
  void acknowledge(std::uint16_t id, exchange& what, inbound_steps& steps);
  void release(std::uint16_t id, exchange& what, inbound_steps& steps);
  void finish(std::uint16_t id, inbound_steps& steps);

  options options_;
  bool has_waiter_ = false;
  std::uint16_t unsurveyed_ = 0; ///< shards whose answers are awaited
  std::uint32_t restored_ = 0;
  std::array<std::uint32_t, 6> counts_{}; ///< by state
  boost::unordered_flat_map<std::uint16_t, exchange> exchanges_;
  /// A survey's answer may be older than the release of these identifiers.
  std::vector<std::uint16_t> freed_in_survey_;
  pending_publications pending_;
};

} // namespace troupe::actors
