#pragma once
// Carries out the rulings of the `suspect_table` for one reactor's sessions.

#include "actors/groups/suspect_table.hpp"
#include "actors/groups/witness_choice.hpp"
#include "net/timing_wheel.hpp"
#include "protocol/client_session.hpp"

#include <map>
#include <optional>

namespace troupe::actors {

class reactor;
class session;
struct ending;

/// `protocol::origin::rules` of a dead letter that an operator has replayed.
inline constexpr std::string_view replay_mark = "$replay ";

enum class delivery_step : std::uint8_t {
  send,
  wait, ///< The watch calls `session::pump` later.
  skip, ///< The message is a committed dead letter now.
};

/// Sessions ask it before they send a message, which costs one load while the
/// node has no message on trial. Belongs to its reactor's thread.
class poison_watch final : private net::timing_wheel::timer {
public:
  explicit poison_watch(reactor& on);

  /// Whether a new message has to go through the session's queue and `check`.
  bool delays(const session& to, const protocol::outbound& x) {
    return table_.is_active() && is_watched(to, x);
  }
  /// The session is about to send `x`, and must do as the answer says.
  /// @param delivery  the session's own, of which a witness may be sent.
  /// @param packet_identifier  0 unless the message is sent again.
  delivery_step check(session& to, protocol::client_session& delivery,
                      const protocol::outbound& x,
                      std::uint16_t packet_identifier) {
    return table_.is_active() ? decide(to, delivery, x, packet_identifier)
                              : delivery_step::send;
  }
  /// The client has acknowledged `x` with success.
  void note_taken(const session& by, const protocol::outbound& x) {
    if (!watched_.empty() || table_.failing().is_active()) [[unlikely]]
      note_progress(by, x);
  }
  /// Whether the session needs more of a group's messages to find a witness.
  bool seeks_witness(const session& which) const {
    return !watched_.empty() && is_seeking(which);
  }
  /// Call before the session gives its messages up.
  void note_end(const session& of, const ending& why,
                protocol::time_point connected_at);
  /// Lets a session go on, if it is still there.
  void resume(shard::client_ref who);

private:
  struct watched_session {
    enum class phase : std::uint8_t {
      waiting,     ///< for `check`, or for a dead letter's commit
      withholding, ///< before a trial
      witnessing,  ///< A witness has been sent ahead of the suspect.
      trying,      ///< Only the suspect is in flight.
    };
    phase now = phase::waiting;
    suspect_id suspect{};
    /// The suspect's, unless a session's own messages can be its witnesses.
    const protocol::receiver_group* group = nullptr;
    protocol::time_point trial_at{};
    protocol::time_point deadline{};    ///< of the last three phases
    protocol::time_point witness_due{}; ///< Then the trial goes on without one.
    /// Without one, the suspect keeps its place, and trials prove nothing.
    std::optional<witness_scope> scope{};
    std::uint64_t witness_origin = 0;
    bool lacks_witness = false;
    bool has_taken = false;  ///< another message, while it was withheld
    bool was_checked = true; ///< since the last `on_timer`
  };

  void on_timer() override;
  bool is_watched(const session& to, const protocol::outbound& x);
  bool is_seeking(const session& which) const;
  void note_progress(const session& by, const protocol::outbound& x);
  delivery_step decide(session& to, protocol::client_session& delivery,
                       const protocol::outbound& x,
                       std::uint16_t packet_identifier);
  watched_session& withhold(const session& to, const protocol::outbound& x,
                            const suspect_id& id,
                            const suspect_table::ruling& ruling);
  delivery_step prepare_trial(session& to, protocol::client_session& delivery,
                              watched_session& state,
                              const suspect_table::ruling& ruling);
  /// `state` may have ended afterwards.
  void send_witness(session& to, const witness& chosen, watched_session& state,
                    const suspect_table::ruling& ruling);
  /// Tells the table about a connection that has ended over these messages.
  /// @returns the one that it has failed on, if earlier ones have failed too.
  const protocol::client_session::in_flight*
  report_loss(const session& of, const watched_session& state,
              const suspect_table::loss& end);
  /// Ends a trial that the client has survived. @returns whether one goes on.
  bool is_trying(const session& to);
  watched_session& watch(const session& which);
  bool may_concern(const session& to, const protocol::outbound& x) const;
  std::uint64_t receiver_of(const session& to,
                            const protocol::outbound& x) const;
  suspect_id id_of(const session& to, const protocol::outbound& x,
                   std::uint16_t packet_identifier) const;
  std::optional<suspect_table::ruling> ruling_on(const suspect_id& id,
                                                 const protocol::message& what);

  reactor& reactor_;
  suspect_table& table_;
  std::map<std::uint64_t, watched_session> watched_; ///< by `connection_number`
};

} // namespace troupe::actors
