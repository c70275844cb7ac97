#pragma once
// How connectors, actions, sources and rules are doing on one node.

#include "rules/sinks/definitions/subject.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe::rules::sinks {

/// EMQX's words for `figures::row::status`.
inline constexpr std::string_view connected = "connected";
inline constexpr std::string_view connecting = "connecting";
inline constexpr std::string_view disconnected = "disconnected";

/// The stored dead letters. Every node reports those of the whole cluster.
struct dead_letter_stats {
  struct queue {
    std::string name{};
    std::uint64_t count = 0;
    std::uint64_t bytes = 0;
    std::uint64_t newest_id = 0;
    // When the first and the last letter were stored, in Unix time:
    std::int64_t oldest_ms = 0;
    std::int64_t newest_ms = 0;
  };
  std::vector<queue> queues{}; ///< by name, without the empty ones
  std::uint64_t bytes = 0;
  std::uint64_t max_bytes = 0; ///< 0: only a low disk limits them
  std::uint64_t skipped = 0;   ///< failures of SQL without room, on this node

  bool full() const noexcept { return max_bytes != 0 && bytes >= max_bytes; }
};

/// In a reason, this precedes the error of a target that is up. Such an error
/// can quote a record.
inline constexpr std::string_view send_error_mark = "the last send failed: ";
/// This precedes the reason of a source's dead letter, which can quote one too.
inline constexpr std::string_view defect_mark = "the last dead letter: ";

struct figures {
  struct row {
    subject of = subject::rule;
    std::string id{};
    /// Of a rule: `running`, `stopped` or `disabled`.
    std::string_view status = connected;
    std::string reason{};       ///< why it does not work
    std::string last_failure{}; ///< of a rule
    bool alarming = false;
    std::uint64_t revision = 0; ///< of the definition that the node works by
    std::map<std::string, double, std::less<>> numbers{}; ///< by EMQX's names
    std::string gap{}; ///< the records that a source could not read any more
  };
  std::vector<row> rows;
  dead_letter_stats dead_letters{};
};

/// Of a counter that is looked at now and then; all per second.
struct rate {
  double now = 0;
  double greatest = 0;
  double of_five_minutes = 0; ///< a moving average
  double count = 0;           ///< as it was seen last

  void look(double next_count, std::chrono::duration<double> since) {
    now = std::max(0.0, next_count - count) / since.count();
    greatest = std::max(greatest, now);
    of_five_minutes +=
      (now - of_five_minutes) * std::min(1.0, since.count() / 300);
    count = next_count;
  }
};

} // namespace troupe::rules::sinks
