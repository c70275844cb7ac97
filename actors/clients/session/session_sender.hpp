#pragma once
// Decides the next step of a session's sending.

#include "actors/clients/session/send_table.hpp"
#include "auth/authorizer.hpp"
#include "protocol/client_session.hpp"

#include <cassert>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::actors {

/// The copy to decide about. It is valid until the session's messages change.
struct send_turn {
  copy_kind kind;
  const protocol::outbound* copy;
  std::uint16_t packet_identifier = 0; ///< 0: it is not in flight
  std::size_t queue_index = 0;
  /// The session's record has to adopt the copy before it passes others.
  bool needs_record = false;
};

/// What the session knows about one turn. The defaults are no obstacle.
struct send_facts {
  /// The sender itself knows of `earlier`, `quota`, `acl` and `bundle`.
  send_reasons reasons{};
  /// Why the client must not get the copy when its turn has come.
  protocol::drop_reason defect = protocol::drop_reason::none;
  bool is_restricted = false; ///< No subscription grants the right to it.
  bool sheds_qos0 = false;    ///< The node is overloaded.
  bool is_blocked = false;    ///< The socket takes no more.
  bool has_suspects = false;  ///< The node has messages on trial.
  std::optional<auth::decision> acl{};  ///< the answer to `ask_acl`
  std::optional<trial_verdict> trial{}; ///< the answer to `ask_watch`
};

/// After the first three, the session asks again about the same turn.
enum class send_action : std::uint8_t {
  ask_acl,
  ask_watch,
  record, ///< See `send_turn::needs_record`.
  wait,
  pass_over, ///< This witness cannot be sent, and keeps its place.
  drop,
  send,
};

struct send_step {
  send_action action;
  send_reasons held_by{};                                  ///< with `wait`
  protocol::drop_reason why = protocol::drop_reason::none; ///< with `drop`
};

/// Applies `send_table` to the copies in a `protocol::client_session`, which it
/// borrows for each call. Nothing else takes a copy from the queue or from the
/// resends. Not thread-safe.
class session_sender {
public:
  struct dropped_copy {
    protocol::outbound copy;
    protocol::drop_reason why;
  };

  /// Whether nothing waits, so that a QoS 0 copy may go straight to the socket.
  /// It stays false after a wait, until `review` has seen its end.
  bool is_idle() const noexcept { return is_idle_; }
  /// Copies may wait outside this class from now on.
  void expect_waits() noexcept { is_idle_ = false; }
  void review(const protocol::client_session& delivery,
              bool waits_elsewhere) noexcept {
    is_idle_ = !waits_elsewhere && lasting_.empty() && !delivery.has_unsent();
  }

  /// The reason holds until `handle` gets its event.
  void begin(send_reason reason) noexcept {
    assert(reason == send_reason::acl || reason == send_reason::bundle);
    lasting_ = lasting_ | send_reasons{reason};
    is_idle_ = false;
  }
  void handle(send_event event,
              const protocol::client_session& delivery) noexcept;
  bool waits_for(send_reasons any) const noexcept {
    return lasting_.intersects(any);
  }

  /// The oldest copy that is not out yet, unless it lacks quota.
  static std::optional<send_turn> next(protocol::client_session& delivery);
  /// Those of the session's `reasons` and of its own that hold such a copy.
  send_reasons held_by(const protocol::client_session& delivery, copy_kind kind,
                       protocol::qos level,
                       send_reasons reasons) const noexcept;
  /// With `send` and `drop`, a queued copy has moved to `taken`, and one in
  /// flight counts as sent. A fresh copy stays with the caller.
  send_step step(protocol::client_session& delivery, send_turn& turn,
                 const send_facts& facts, protocol::outbound& taken);
  /// Queues a fresh copy that has to wait.
  /// @param had_room  the queue had room when the session took the copy over.
  /// @returns the copies that give way, which may include `copy`.
  static std::vector<dropped_copy> enqueue(protocol::client_session& delivery,
                                           protocol::outbound&& copy,
                                           bool is_durable, bool had_room);

private:
  /// @returns nothing if the ACL allows the copy.
  std::optional<send_step> follow_acl(copy_kind kind,
                                      std::optional<auth::decision> answer);
  void take(protocol::client_session& delivery, send_turn turn,
            protocol::outbound& taken);
  /// `step`, without taking the copy.
  send_step judge(const protocol::client_session& delivery,
                  const send_turn& turn, const send_facts& facts);

  send_reasons lasting_;
  bool is_idle_ = true;
  bool checks_queue_ = false; ///< What is queued may be older than the ACL.
};

// These are inlined, so that a fresh copy pays only for its own column.

[[gnu::always_inline]] inline send_reasons
session_sender::held_by(const protocol::client_session& delivery,
                        copy_kind kind, protocol::qos level,
                        send_reasons reasons) const noexcept {
  reasons = reasons | lasting_;
  // `next` has chosen a queued or repeated copy because none is earlier.
  if (kind != copy_kind::queued && kind != copy_kind::repeated
      && delivery.has_unsent())
    reasons = reasons | send_reasons{send_reason::earlier};
  if (kind == copy_kind::fresh || kind == copy_kind::queued
        ? !delivery.may_send()
        : delivery.unacknowledged() >= delivery.send_quota())
    reasons = reasons | send_reasons{send_reason::quota};
  return reasons & reasons_that_hold(kind, level);
}

[[gnu::always_inline]] inline send_step
session_sender::judge(const protocol::client_session& delivery,
                      const send_turn& turn, const send_facts& facts) {
  using protocol::drop_reason;
  const auto level = turn.copy->qos;
  const auto held = held_by(delivery, turn.kind, level, facts.reasons);
  const bool is_fresh = turn.kind == copy_kind::fresh;
  // A copy that must not be sent takes no room in the queue.
  if (is_fresh
      && !held.intersects({send_reason::backlog, send_reason::retained})) {
    if (facts.is_restricted && facts.acl != auth::decision::ignore)
      if (const auto refusal = follow_acl(turn.kind, facts.acl))
        return *refusal;
    if (facts.sheds_qos0 && level == protocol::qos::at_most_once
        && (facts.is_blocked || delivery.has_unsent()))
      return {send_action::drop, {}, drop_reason::qos0_slow};
  }
  if (!held.empty())
    return {send_action::wait, held};
  if (facts.defect != drop_reason::none)
    return {send_action::drop, {}, facts.defect};
  // An earlier connection may have had other rights.
  if (!is_fresh && turn.kind != copy_kind::overdue
      && (turn.packet_identifier != 0 || checks_queue_))
    if (const auto refusal = follow_acl(turn.kind, facts.acl))
      return *refusal;
  if (!facts.has_suspects
      || !reasons_that_hold(turn.kind, level).contains(send_reason::trial)
      || facts.trial == trial_verdict::send)
    return {send_action::send};
  if (!facts.trial)
    return {send_action::ask_watch};
  if (facts.trial == trial_verdict::wait)
    return {send_action::wait, {send_reason::trial}};
  return {send_action::drop, {}, drop_reason::refused};
}

[[gnu::always_inline]] inline send_step
session_sender::step(protocol::client_session& delivery, send_turn& turn,
                     const send_facts& facts, protocol::outbound& taken) {
  const auto next_step = judge(delivery, turn, facts);
  if (next_step.action == send_action::wait)
    is_idle_ = false;
  if (turn.kind == copy_kind::fresh || next_step.action < send_action::drop)
    return next_step;
  if (turn.kind == copy_kind::witness && next_step.action == send_action::drop)
    return {send_action::pass_over}; // It meets its fate when its turn comes.
  if (std::exchange(turn.needs_record, false))
    return {send_action::record};
  take(delivery, turn, taken);
  return next_step;
}

} // namespace troupe::actors
