#pragma once
// Carries out the rulings of the `suspect_table` for one reactor's sessions.

#include "actors/clients/groups/suspect_table.hpp"
#include "actors/clients/groups/witness_choice.hpp"
#include "actors/clients/session/send_table.hpp"
#include "net/timing_wheel.hpp"
#include "protocol/client_session.hpp"

#include <map>
#include <optional>
#include <utility>

namespace troupe::actors {

class client_reactor;
class session;
struct ending;

/// `protocol::origin::rules` of a dead letter that an operator has replayed.
inline constexpr std::string_view replay_mark = "$replay ";

/// Sessions ask it before they send a message, which costs one load while the
/// node has no message on trial. Belongs to its reactor's thread.
class poison_watch final : private net::timing_wheel::timer {
public:
  explicit poison_watch(client_reactor& on);

  /// If not, the next two questions need not be asked.
  bool has_suspects() const noexcept { return table_.is_active(); }
  /// Whether a new message has to go through the session's queue and `check`.
  bool delays(const session& to, const protocol::outbound& x);
  /// The session is about to send `x`, and must do as the answer says. After
  /// `wait`, the watch calls `session::pump` later.
  /// @param delivery  the session's own.
  /// @param packet_identifier  0 unless the message is sent again.
  /// @param ahead  is set if the session has to send this witness meanwhile.
  trial_verdict check(const session& to, protocol::client_session& delivery,
                      const protocol::outbound& x,
                      std::uint16_t packet_identifier,
                      std::optional<witness>& ahead);
  /// The session has not sent the witness.
  /// @param is_refused  it cannot be sent later either.
  void withdraw_witness(shard::client_ref who, bool is_refused);
  /// The client has acknowledged `x` with success.
  void note_taken(const session& by, const protocol::outbound& x) {
    if (!watched_.empty() || table_.failing().is_active()) [[unlikely]]
      note_progress(by, x);
  }
  /// Whether the session needs more of a group's messages to find a witness.
  bool seeks_witness(shard::client_ref who) const {
    return !watched_.empty() && is_seeking(who);
  }
  /// Call before the session gives its messages up.
  void note_end(const session& of, const ending& why,
                protocol::time_point connected_at);
  /// Lets a session go on, if it is still there.
  void resume(shard::client_ref who);

  /// Whether the session has to wait before it drops an expired copy. A stored
  /// copy that is only withheld (see `skipped_downtime`) first becomes a dead
  /// letter, together with those that are queued behind it.
  bool awaits_letter(const session& to, const protocol::outbound& x);
  /// The letters are committed, so the session goes on.
  void note_letters_stored(shard::client_ref who);

private:
  /// The copies of a session's latest batch. The value keeps the key unique.
  struct withheld_batch {
    std::map<std::pair<const void*, const void*>, protocol::message_ptr> copies;
    bool is_stored = false;
  };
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
  bool is_seeking(shard::client_ref who) const;
  void note_progress(const session& by, const protocol::outbound& x);
  watched_session& withhold(const session& to, const protocol::outbound& x,
                            const suspect_id& id,
                            const suspect_table::ruling& ruling);
  trial_verdict prepare_trial(protocol::client_session& delivery,
                              watched_session& state,
                              const suspect_table::ruling& ruling,
                              std::optional<witness>& ahead);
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

  client_reactor& reactor_;
  suspect_table& table_;
  std::map<std::uint64_t, watched_session> watched_; ///< by `connection_number`
  std::map<std::uint64_t, withheld_batch> withheld_; ///< by `connection_number`
};

} // namespace troupe::actors
