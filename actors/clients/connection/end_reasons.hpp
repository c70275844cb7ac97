#pragma once
// Why connections end: in words that name the number and the setting behind it,
// and in one word for programs.

#include "actors/options/listener_options.hpp"
#include "protocol/types.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::actors {

/// Why a connection ends. Looks at texts that outlive the call it is given to.
struct ending {
  std::string_view text; ///< for people: log, traces, Reason String
  /// For programs, as EMQX has it in `$SYS/…/disconnected`.
  std::string_view word = "internal_error";
  bool by_client = false;                 ///< false: the broker ended it
  protocol::bytes_view user_properties{}; ///< of the client's DISCONNECT
  bool node_leaves = false; ///< it stops, drains or cannot serve its clients
  bool is_fenced = false;   ///< a takeover has not waited for this node
};

/// The word of what a DISCONNECT says: `not_authorized`, `packet_too_large`.
std::string word_of(protocol::reason_code why);
/// Likewise for an answer to a request, as the events of EMQX have it.
std::string answer_word_of(protocol::reason_code answer);

/// What is wrong with the packet that `in` begins with.
/// @param why  what `protocol::next_frame` answered.
std::string wrong_frame(protocol::reason_code why, protocol::bytes_view in,
                        const listener_state& of);
/// Why a PUBLISH ends the connection.
/// @param why  what the session answered.
std::string wrong_publish(protocol::reason_code why, const listener_state& of);
/// @param keep_alive  of the client, in seconds.
std::string silent_client(std::uint16_t keep_alive, const listener_state& of);
/// "`what`: `setting` is 15 s".
std::string after_time(std::string_view what, std::chrono::milliseconds time,
                       std::string_view setting);
/// "`what`: 300, and `setting` allows 256".
std::string beyond(std::string_view what, std::uint64_t value,
                   std::string_view setting, std::uint64_t allowed);
/// `listeners.tcp.default.NAME`.
std::string setting_of(const listener_state& of, std::string_view name);

} // namespace troupe::actors
