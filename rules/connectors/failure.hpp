#pragma once
// How a failure gets from deep within a connection to its caller.

#include "rules/connectors/connector.hpp"

#include <stdexcept>

namespace troupe::rules::connectors {

/// Thrown within a connection, never out of it: see `attempt`.
struct failure : std::runtime_error {
  failure(outcome::kind of, const std::string& reason)
    : std::runtime_error{reason},
      kind{of} {}
  outcome::kind kind;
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

} // namespace troupe::rules::connectors
