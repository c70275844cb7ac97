#pragma once
// Carries out the rulings of the `suspect_table` for one reactor's sessions.

#include "actors/clients/suspect_table.hpp"
#include "net/timing_wheel.hpp"
#include "protocol/client_session.hpp"

#include <map>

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
  /// @param packet_identifier  0 unless the message is sent again.
  delivery_step check(const session& to, const protocol::outbound& x,
                      std::uint16_t packet_identifier) {
    return table_.is_active() ? decide(to, x, packet_identifier)
                              : delivery_step::send;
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
      trying,      ///< Only the suspect is in flight.
    };
    phase now = phase::waiting;
    suspect_id suspect{};
    protocol::time_point deadline{}; ///< of the last two phases
    bool was_checked = true;         ///< since the last `on_timer`
  };

  void on_timer() override;
  bool is_watched(const session& to, const protocol::outbound& x);
  delivery_step decide(const session& to, const protocol::outbound& x,
                       std::uint16_t packet_identifier);
  delivery_step prepare_trial(const session& to, const protocol::outbound& x,
                              const suspect_id& id,
                              const suspect_table::ruling& ruling);
  /// Ends a trial that the client has survived. @returns whether one goes on.
  bool is_trying(const session& to);
  watched_session& watch(const session& which);
  bool may_concern(const session& to, const protocol::outbound& x) const;
  suspect_id id_of(const session& to, const protocol::outbound& x,
                   std::uint16_t packet_identifier) const;
  std::optional<suspect_table::ruling> ruling_on(const suspect_id& id,
                                                 const protocol::message& what);

  reactor& reactor_;
  suspect_table& table_;
  std::map<std::uint64_t, watched_session> watched_; ///< by `connection_number`
};

} // namespace troupe::actors
