#pragma once
// Delivers stored dead letters again.

#include "base/result.hpp"
#include "rules/sinks/dead_letters/dead_letter.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>

namespace troupe::rules::sinks {

class engine;
class node_port;

/// A replay begins no further send after this time.
inline constexpr std::chrono::seconds replay_time_limit{5};

struct replay_report {
  std::uint64_t replayed = 0;
  /// These failed again, and are at the end of the queue now.
  std::uint64_t failed = 0;
  /// Letters up to `up_to` that were not tried within the time limit.
  std::uint64_t remaining = 0;
  std::uint64_t up_to = 0;
  std::string last_error{};
};

/// Gives a letter back to its session, as this message.
using session_replayer = std::function<base::result<void>(
  const dead_letter&, const protocol::message_ptr&)>;

/// Replays the letters of a queue up to an id, oldest first. A letter is
/// removed only after it was delivered or stored again. Blocks.
base::result<replay_report>
replay_dead_letters(node_port& port, engine& rules, const std::string& queue,
                    std::uint64_t up_to, const session_replayer& to_session,
                    const std::stop_token& stop);

} // namespace troupe::rules::sinks
