#pragma once
// Stops the records of one sink for a moment, and tells how far they had got.

#include "rules/connectors/connector.hpp"

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>

namespace troupe::rules::sinks {

/// A caller names itself with a token, and calls `watch`, `close` and `open`,
/// each of which it may repeat. Thread-safe.
class send_gate {
public:
  /// The latest sequence of each shard.
  using positions = std::map<std::uint16_t, std::uint64_t>;

  /// Opens the gate, and begins to note what the target takes from the sink.
  void watch(std::string sink, std::string token);
  /// Waits for the sends that are under way. After `lease`, the gate opens by
  /// itself, so that a caller who has died stops nothing for good.
  /// @returns what the target has taken since `watch`, or nullopt if the gate
  ///          is not closed for this token.
  std::optional<positions> close(std::string_view token,
                                 std::chrono::milliseconds lease);
  /// @returns whether no record has passed since `close`.
  bool open(std::string_view token);

  /// Calls `send` when the gate is open for the sink.
  connectors::outcome pass(std::string_view sink,
                           std::span<const connectors::record> records,
                           const std::stop_token& stop,
                           const std::function<connectors::outcome()>& send);

private:
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::string sink_;
  std::string token_; ///< empty once a record has passed the closed gate
  std::optional<std::chrono::steady_clock::time_point> closed_until_;
  std::size_t sending_ = 0;
  positions taken_;
};

} // namespace troupe::rules::sinks
