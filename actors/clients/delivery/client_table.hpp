#pragma once
// The connections and sessions that live on one reactor.

#include "actors/routing/messages.hpp"
#include "actors/runtime/pinned_actor.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <string_view>
#include <vector>

namespace troupe::actors {

class client_reactor;
class connection;
class session;

/// Hands out `client_ref`s, resolves them, and keeps each client's actors
/// alive. Belongs to its reactor's thread.
class client_table {
public:
  client_table(client_reactor& on, std::size_t index, shard::node_life life)
    : reactor_(on),
      whose_{0, 0, static_cast<std::uint16_t>(index), life} {}

  /// The reactor and node incarnation that all references of this table name.
  client_ref whose() const noexcept { return whose_; }
  /// Gives a new connection a slot, and keeps its handle until `leave`.
  client_ref enter(connection& who, actor_of<connection_interface> handle);
  void set_session(client_ref who, session* actor,
                   actor_of<session_interface> handle);
  void leave(client_ref who);

  /// Null if the client has left.
  connection* connection_of(client_ref who) noexcept {
    return is_current(who) ? slots_[who.slot].connection_actor : nullptr;
  }
  /// Null if the client has left or has no session.
  session* session_of(client_ref who) noexcept {
    return is_current(who) ? slots_[who.slot].session_actor : nullptr;
  }

  /// Sends a message to the mailbox of a connection, unless the client has
  /// left.
  void send(client_ref who, const connection_mail& mail);
  void send_to_all(const connection_mail& mail);
  /// Runs the connections that `send` has given mail. The reactor calls this
  /// after each posted task, after each event of its inbox, and before it reads
  /// sockets. So no packet, delivery or later task overtakes such mail.
  void handle_mail();

  /// Logs the exception `what` and closes this client's connection. It closes
  /// by a message, as the caller may be iterating over subscribers.
  void fail(client_ref who, std::string_view what);
  /// Runs `f()` for a client, and calls `fail` if it throws.
  template <class F>
  void guarded(client_ref who, F&& f) {
    try {
      f();
    } catch (const std::exception& e) {
      fail(who, e.what());
    }
  }

  template <class F>
  void for_each_connection(F&& f) {
    for (std::size_t i = 0; i < slots_.size(); ++i)
      if (auto* x = slots_[i].connection_actor)
        f(*x);
  }
  /// Calls `f(connection&)` for the connections in `count` slots from `first`.
  /// @returns whether more slots follow.
  template <class F>
  bool for_each_connection(std::size_t first, std::size_t count, F&& f) {
    const auto end = std::min(slots_.size(), first + count);
    for (std::size_t i = first; i < end; ++i)
      if (auto* x = slots_[i].connection_actor)
        f(*x);
    return end < slots_.size();
  }

private:
  struct slot {
    connection* connection_actor = nullptr;
    session* session_actor = nullptr;
    actor_of<connection_interface> connection_handle;
    actor_of<session_interface> session_handle;
    std::uint16_t generation = 1;
    std::uint32_t next_free = 0;
  };
  static constexpr std::uint32_t no_slot = 0xFFFF'FFFF;

  bool is_current(client_ref who) const noexcept {
    return who.slot < slots_.size()
           && slots_[who.slot].generation == who.generation;
  }

  client_reactor& reactor_;
  client_ref whose_;
  std::uint32_t first_free_ = no_slot;
  std::vector<slot> slots_;
  std::vector<client_ref> with_mail_;
};

} // namespace troupe::actors
