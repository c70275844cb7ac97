#pragma once
// The outcome of an operation that is expected to fail at times.

#include <expected>
#include <string>
#include <utility>

namespace troupe::base {

/// Why an operation failed. HTTP statuses and exit codes are derived from it.
enum class error_kind {
  invalid,     ///< The request is wrong, and repeating it does not help.
  not_found,   ///< The object is known not to exist.
  exists,      ///< An object with that name exists already.
  conflict,    ///< The current state does not allow the operation.
  forbidden,   ///< The caller may not do this.
  exhausted,   ///< A limit is reached.
  unavailable, ///< A node, a quorum or a target did not answer.
  internal,    ///< The broker failed, for example to write a file.
};

/// Converts to any `result`, so that a function can return it as it is.
struct error {
  error_kind kind = error_kind::internal;
  /// Says what failed, with which value, and what to do.
  std::string message;

  template <class T>
  operator std::expected<T, error>() const& {
    return std::unexpected{*this};
  }
  template <class T>
  operator std::expected<T, error>() && {
    return std::unexpected{std::move(*this)};
  }
};

/// A value, or the error that prevented it.
template <class T>
using result = std::expected<T, error>;

} // namespace troupe::base
