#pragma once
// How a failure gets from deep within a connection to its caller.

#include <cstdint>
#include <functional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::net::drivers {

/// What became of something that was asked of the other system.
struct outcome {
  enum class kind : std::uint8_t {
    done,          ///< all of it is acknowledged
    unavailable,   ///< no connection, time-out, full, deadlock: again later
    misconfigured, ///< password, table, topic: no record would do better
    rejected,      ///< one of the records at least is not taken, ever
  };
  kind what = kind::done;
  std::string reason{}; ///< for operators: valid UTF-8, without secrets
  /// Unless `done`: so many of the first records are acknowledged all the same.
  std::size_t taken = 0;
  /// From a target that goes on after a record that it does not take: the
  /// indices of those, ascending. Unless empty, all others are acknowledged.
  /// They are at fault only with `rejected`; otherwise their part of the target
  /// is down.
  std::vector<std::size_t> culprits{};
  /// As `failure::summary`.
  std::string summary{};

  /// The reason without the server's words, which can repeat a record.
  const std::string& for_log() const noexcept {
    return summary.empty() ? reason : summary;
  }
};

/// Thrown within a connection, never out of it: see `attempt`.
struct failure : std::runtime_error {
  failure(outcome::kind of, const std::string& reason,
          std::string without_quote = {})
    : std::runtime_error{reason},
      kind{of},
      summary{std::move(without_quote)} {}
  outcome::kind kind;
  /// If the reason quotes the server, this has only the error's code.
  std::string summary;
};

inline failure unavailable(const std::string& reason) {
  return {outcome::kind::unavailable, reason};
}
inline failure misconfigured(const std::string& reason) {
  return {outcome::kind::misconfigured, reason};
}
inline failure rejected(const std::string& reason) {
  return {outcome::kind::rejected, reason};
}

/// `done` if `work` returns, else what it throws, with a reason that is short
/// and printable. Exceptions that are no `failure` count as `unavailable`.
/// @param secrets  are taken out of the reason: servers repeat what they got.
outcome attempt(const std::function<void()>& work,
                std::span<const std::string> secrets = {});

/// Somebody's text for a message: in quotes, short and printable.
std::string cited(std::string_view text);

} // namespace troupe::net::drivers
