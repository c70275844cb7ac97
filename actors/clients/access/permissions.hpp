#pragma once
// What the rules have said about one client, and the packet that waits for
// them.

#include "actors/clients/login/outage_wait.hpp"
#include "actors/devices/known_devices.hpp"
#include "auth/authorization_chain.hpp"
#include "auth/decision_cache.hpp"
#include "protocol/control_packet.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::actors {

class hooked_packet;

/// Decisions about a client's publications and subscriptions. The connection
/// asks the rules where nothing is known here. One that answers late has its
/// packet held: nothing behind the packet is looked at until then, and then the
/// packet is looked at again. Plain rules, for one thread.
class permissions {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// `auth::request`, to be kept.
  struct question {
    explicit question(const auth::request& x)
      : topic(x.topic),
        what(x.what),
        qos(x.qos),
        retain(x.retain),
        connecting(x.connecting),
        needs_rule(x.needs_rule) {}
    bool is(const auth::request& x) const {
      return topic == x.topic && what == x.what && qos == x.qos
             && retain == x.retain && needs_rule == x.needs_rule;
    }
    auth::request request() const {
      return {what, topic, qos, retain, connecting, needs_rule};
    }

    std::string topic;
    auth::action what;
    protocol::qos qos;
    bool retain;
    bool connecting;
    bool needs_rule;
  };

  /// What has denied a request. The cache keeps only the decision.
  struct denial {
    question asked;
    std::string by;   ///< as `authorization_chain::verdict::by`
    std::string rule; ///< empty if the source cannot name one
  };

  /// @param how  outlives this.
  explicit permissions(const auth::decision_cache::options& how)
    : cache_(how) {}

  // ---- decisions -----------------------------------------------------------

  /// What was decided before, under the same rules.
  /// @param generation  of the rules, as everywhere here.
  std::optional<auth::decision>
  cached(const auth::request& what, std::uint64_t generation, time_point now);
  /// What was decided late, for the packet that is looked at.
  std::optional<auth::decision> decided_late(const auth::request& what) const;
  /// The rules have answered at once.
  void store(const auth::request& what, auth::decision answer,
             std::uint64_t generation, time_point now,
             auth::validity valid_for) {
    cache_.store(what, answer, generation, valid_for == auth::until_acl_changes,
                 now, valid_for);
  }
  /// Keeps the latest `most` denials, and at least this one.
  void note_denial(denial made, std::size_t most);
  /// Null if no ACL source has denied this of late.
  const denial* denial_of(const auth::request& what) const;
  /// The client's own rules have changed within a generation.
  void forget_decisions() noexcept {
    cache_.clear();
    allowed_.generation = 0;
  }
  /// The rules that the ACL sources have returned for this client.
  auth::kept_acls& kept_rules(std::uint64_t generation);
  /// Whether the publication is as the one that was allowed last in this turn:
  /// most are, and within a turn no decision ends.
  bool allowed_just_now(const protocol::publish_packet& in,
                        std::uint64_t generation, time_point turn) const {
    const auto& x = allowed_;
    return x.turn == turn && x.generation == generation && x.qos == in.qos
           && x.retain == in.retain && x.topic == in.topic;
  }

  // ---- the packet ----------------------------------------------------------

  /// A packet is looked at. @returns whether it was held before.
  bool begin_packet() noexcept;
  bool looks_again() const noexcept { return packet_ == packet::again; }
  /// It has to wait: the rules answer `what` later.
  void hold(const auth::request& what, time_point now);
  bool holds() const noexcept {
    return packet_ == packet::held || packet_ == packet::hooked
           || packet_ == packet::paused;
  }
  /// Whether the next packet has been held, and may be looked at again.
  bool is_ready() const noexcept { return packet_ == packet::ready; }
  bool awaits_rules() const noexcept { return packet_ == packet::held; }
  time_point held_since() const noexcept { return asked_at_; }
  /// The packet was looked at. @returns whether it is held.
  bool end_packet() noexcept;

  /// An answer that took a while.
  /// @param current  whether the rules are still those that were asked; if not
  ///                 they are asked again.
  /// @returns whether the packet waited for it and is to be looked at again.
  bool answered(const question& asked, auth::decision answer,
                std::uint64_t generation, bool current, time_point now,
                auth::validity valid_for = auth::until_acl_changes);
  /// Nobody answered in time, which is a failure.
  /// @returns the topic.
  std::string give_up();

  /// A source has failed. Holds the packet until it is to be asked again.
  /// @returns false, and holds nothing, once it has failed for `limit`.
  bool pause_packet(time_point now, outage_wait::duration limit);
  /// @returns whether the packet is to be looked at again.
  bool end_pause(time_point now) noexcept;
  /// Whether a source has failed for the packet, which may be asking again.
  bool has_failed_packet() const noexcept {
    return deliveries_ && deliveries_->packet_outage.has_failed();
  }
  /// When `end_pause` or `take_delivery_retry` is due.
  time_point retry_at() const noexcept;

  /// The packet waits for hooks, which keep their own deadlines.
  void hold_for(std::shared_ptr<hooked_packet> hooked, time_point now);
  /// @returns whether the packet waited for it and is to be looked at again.
  bool hook_answered(const hooked_packet& hooked) noexcept;
  /// Null unless hooks have answered about the packet.
  hooked_packet* hook_answer() const noexcept;

  /// When the client last got a PINGRESP for a PINGREQ that was not read.
  time_point blind_ping_at() const noexcept {
    return deliveries_ ? deliveries_->blind_ping_at : time_point{};
  }
  void note_blind_ping(time_point now) {
    ensure_deliveries().blind_ping_at = now;
  }

  // ---- stored messages -----------------------------------------------------

  /// The session sends no stored message until `what` is answered.
  void await_delivery(const auth::request& what, time_point now);
  bool awaits_delivery() const noexcept {
    return deliveries_ && deliveries_->awaited;
  }
  /// When the source was asked about it; nothing during a pause.
  std::optional<time_point> delivery_asked_at() const noexcept;
  /// As `pause_packet`, if the session waits for the question that has failed.
  /// @param failed  null stands for that question.
  bool pause_delivery(const question* failed, time_point now,
                      outage_wait::duration limit) noexcept;
  /// @returns the question, once when it is to be asked again.
  std::optional<question> take_delivery_retry(time_point now);
  /// @returns whether the session waited for this answer.
  bool delivery_answered(const question& asked, auth::decision answer,
                         std::uint64_t generation);
  /// Takes an answer for which the session has waited. These are kept apart
  /// from the cache, so that delivery goes on even if nothing may be cached.
  std::optional<auth::decision> take_delivery_answer(const auth::request& what,
                                                     std::uint64_t generation);

  // ---- devices -------------------------------------------------------------

  /// Null if the client has never needed a lookup.
  const known_devices* known() const noexcept {
    return deliveries_ ? &deliveries_->known : nullptr;
  }
  known_devices& ensure_known();
  /// A lookup has ended.
  /// @returns whether the packet waited for it and is to be looked at again.
  bool device_found(std::string_view name) noexcept;

  // ---- subscriptions -------------------------------------------------------

  /// A source failed while the subscriptions were checked again. They stay, and
  /// the check is repeated at `recheck_at`.
  void recheck_later(time_point now) noexcept;
  time_point recheck_at() const noexcept { return recheck_at_; }
  /// @returns true once when the time has come.
  bool take_due_recheck(time_point now) noexcept;

private:
  enum class packet : std::uint8_t {
    fresh, ///< looked at the first time
    held,
    hooked, ///< held for hooks
    paused, ///< held until a source that has failed is asked again
    ready,  ///< the answer is there
    again,  ///< looked at again
  };
  struct late_answer {
    question asked;
    auth::decision answer;
    /// With this, `answer` is `later` until the hooks have answered.
    std::shared_ptr<hooked_packet> hooked{};
  };

  struct deliveries {
    std::optional<question> awaited;
    time_point since;
    std::vector<late_answer> answers;
    std::uint64_t generation = 0; ///< of `answers`
    outage_wait outage;           ///< of `awaited`
    // These are here to cost other clients no memory.
    known_devices known;
    std::vector<denial> denials; ///< the oldest first
    outage_wait packet_outage;
    time_point blind_ping_at{};
  };

  deliveries& ensure_deliveries();

  auth::decision_cache cache_;
  auth::kept_acls kept_;
  std::uint64_t kept_generation_ = 0;
  std::unique_ptr<deliveries> deliveries_; ///< null: the session never waited
  time_point recheck_at_ = time_point::max();
  packet packet_ = packet::fresh;
  std::optional<question> asked_; ///< what it is held for
  time_point asked_at_;
  /// For the packet that was held, which may ask several questions.
  std::vector<late_answer> late_;
  struct {
    std::string topic;
    time_point turn;
    std::uint64_t generation = 0; ///< 0: nothing was allowed
    protocol::qos qos{};
    bool retain = false;
  } allowed_;
};

} // namespace troupe::actors
