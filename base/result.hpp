#pragma once
// The outcome of an operation that is expected to fail at times.

#include <cassert>
#include <optional>
#include <string>
#include <utility>
#include <variant>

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

struct error {
  error_kind kind = error_kind::internal;
  /// Says what failed, with which value, and what to do.
  std::string message;
};

/// A value, or the error that prevented it.
template <class T>
class [[nodiscard]] result {
public:
  result(T value) : outcome_(std::in_place_index<0>, std::move(value)) {}
  result(base::error failure)
    : outcome_(std::in_place_index<1>, std::move(failure)) {}

  explicit operator bool() const noexcept { return outcome_.index() == 0; }
  T& operator*() { return std::get<0>(outcome_); }
  const T& operator*() const { return std::get<0>(outcome_); }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }
  const base::error& error() const { return std::get<1>(outcome_); }

private:
  std::variant<T, base::error> outcome_;
};

/// Success, which is written `{}`, or an error.
template <>
class [[nodiscard]] result<void> {
public:
  result() = default;
  result(base::error failure) : failure_(std::move(failure)) {}

  explicit operator bool() const noexcept { return !failure_; }
  const base::error& error() const {
    assert(failure_);
    return *failure_;
  }

private:
  std::optional<base::error> failure_;
};

} // namespace troupe::base
