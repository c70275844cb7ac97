#pragma once
// Why the packets of a connection may wait, and in which phases.

#include "protocol/types.hpp"

#include <array>
#include <cstdint>
#include <initializer_list>
#include <optional>

namespace troupe::actors {

/// A set of the values of an enumeration, which must be below 16.
template <class Enum>
class small_set {
public:
  constexpr small_set() noexcept = default;
  constexpr small_set(std::initializer_list<Enum> values) noexcept {
    for (const auto value : values)
      bits_ |= static_cast<std::uint16_t>(1U << static_cast<unsigned>(value));
  }

  constexpr bool empty() const noexcept { return bits_ == 0; }
  constexpr bool contains(Enum value) const noexcept {
    return (bits_ >> static_cast<unsigned>(value) & 1U) != 0;
  }
  constexpr bool intersects(small_set other) const noexcept {
    return (bits_ & other.bits_) != 0;
  }
  constexpr small_set operator|(small_set other) const noexcept {
    other.bits_ |= bits_;
    return other;
  }
  constexpr small_set operator&(small_set other) const noexcept {
    other.bits_ &= bits_;
    return other;
  }
  constexpr small_set operator-(small_set other) const noexcept {
    other.bits_ = static_cast<std::uint16_t>(bits_ & ~other.bits_);
    return other;
  }

private:
  std::uint16_t bits_ = 0;
};

/// In the three phases before `closed`, the connection is leaving: it handles
/// the packets that have arrived, and then ends.
enum class connection_phase : std::uint8_t {
  opening,      ///< The PROXY header and the handshakes are under way.
  logging_in,   ///< It lasts until the client has a session.
  connected,    ///< The client has its session.
  draining,     ///< A drain sends the client to another node.
  handing_over, ///< Another connection resumes the session.
  replaced,     ///< Another connection takes over, and the session ends.
  closed,
};

/// The deadlines of a connection, in the order in which they are handled.
enum class connection_timer : std::uint8_t {
  send,     ///< The peer acknowledges none of the blocked output.
  routes,   ///< CONNACK waits for the routes of a resumed session.
  takeover, ///< See `takeover_limit`.
  pace,
  access, ///< An ACL source is overdue, or the login expires.
  handshake,
  login,
  ping, ///< A PINGREQ may be out of reach behind held packets.
  keep_alive,
};

/// Each has a row of `wait_table`.
enum class wait_reason : std::uint8_t {
  login,         ///< for authenticators, the Will's checks or the claim
  turn,          ///< for the next iteration, so that other clients are served
  pace,          ///< for a rate limit or backpressure
  gate,          ///< for the `publish_gate`
  feeds,         ///< for the `subscribe_barrier`
  shards,        ///< for earlier packets; see `session::awaits_shards`
  claim,         ///< for the commit of a claim that was granted early
  publish_acl,   ///< for an ACL source or the device registry
  subscribe_acl, ///< The same wait for a SUBSCRIBE, or for an operator's.
  hook,          ///< for hook servers
};
using wait_reasons = small_set<wait_reason>;
using packet_types = small_set<protocol::packet_type>;

/// `client_access` holds one question at a time, so an answer ends all three.
inline constexpr wait_reasons access_waits{
  wait_reason::publish_acl, wait_reason::subscribe_acl, wait_reason::hook};

/// These packets need not keep their place. See `read_ahead`.
inline constexpr packet_types overtaking_packets{
  protocol::packet_type::puback, protocol::packet_type::pubrec,
  protocol::packet_type::pubcomp, protocol::packet_type::pingreq};

/// Only these packets begin a wait for the claim, shards, feeds or the gate.
inline constexpr packet_types request_packets{
  protocol::packet_type::publish, protocol::packet_type::subscribe,
  protocol::packet_type::unsubscribe};

/// Whether a takeover ends the wait after `wait_state::takeover_timeout`.
enum class takeover_limit : std::uint8_t {
  never,
  always,
  with_hooks, ///< It does so if a hook or a failing ACL may hold it for long.
};

struct wait_row {
  wait_reason reason;
  /// The packets that the reason holds, from `logging_in` to `replaced`. The
  /// packets behind a held one wait too, except for `overtaking_packets`.
  std::array<packet_types, 5> holds;
  /// The timer that ends the wait if no answer does.
  std::optional<connection_timer> timer = std::nullopt;
  /// A shard answers, and the `housekeeper` notices if that answer is lost.
  bool is_for_shard = false;
  takeover_limit limit = takeover_limit::never;
};

inline constexpr auto wait_table = [] {
  using type = protocol::packet_type;
  using why = wait_reason;
  using timer = connection_timer;
  using limit = takeover_limit;
  constexpr packet_types no{};
  constexpr packet_types pub{type::publish};
  constexpr packet_types sub{type::subscribe};
  constexpr auto requests = request_packets;
  constexpr auto ordered =
    requests
    | packet_types{type::connect, type::pubrel, type::disconnect, type::auth};
  constexpr auto all = ordered | overtaking_packets;
  // A leaving connection reads only what has arrived, so nothing throttles it.
  // Its SUBSCRIBE does not wait for shards (see `session::keep_subscription`),
  // and its PUBLISH waits only for subscriptions that will be resumed.
  // clang-format off
  return std::to_array<wait_row>({
    //                    logging_in         draining          replaced
    //                             connected          handing_over
    {why::login,         {all,     no,       no,      no,      no},      timer::login},
    {why::turn,          {all,     all,      all,     all,     all}},
    {why::pace,          {ordered, ordered,  no,      no,      no},      timer::pace},
    {why::gate,          {no,      pub,      no,      no,      no}},
    {why::feeds,         {no,      sub,      no,      no,      no},      {}, true},
    {why::shards,        {no,      requests, pub,     pub,     no},      {}, true, limit::always},
    {why::claim,         {no,      pub,      pub,     pub,     pub},     {}, true},
    {why::publish_acl,   {no,      pub,      pub,     pub,     pub},     timer::access, false, limit::with_hooks},
    {why::subscribe_acl, {no,      ordered,  ordered, ordered, ordered}, timer::access},
    {why::hook,          {no,      pub,      pub,     pub,     pub},     {}, false, limit::with_hooks},
  });
  // clang-format on
}();

constexpr const wait_row& wait_row_of(wait_reason reason) noexcept {
  return wait_table[static_cast<std::size_t>(reason)];
}

/// Nothing is held before the login, or after the end.
constexpr packet_types packets_held(wait_reason reason,
                                    connection_phase phase) noexcept {
  if (phase == connection_phase::opening || phase == connection_phase::closed)
    return {};
  return wait_row_of(reason).holds[static_cast<std::size_t>(phase) - 1];
}

} // namespace troupe::actors
