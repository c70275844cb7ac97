#pragma once
// The outcome of an operation that is expected to fail at times.

#include <cassert>
#include <new>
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

inline void check_result_access(bool is_held) {
  if (!is_held)
    throw std::bad_variant_access{};
}

/// A value, or the error that prevented it. It is a union, because each
/// instance of std::variant takes long to compile. Reading the absent one of
/// the two throws std::bad_variant_access.
template <class T>
class [[nodiscard]] result {
public:
  result(T value) : held_value(std::move(value)), has_value_(true) {}
  result(base::error failure) : held_error(std::move(failure)) {}
  result(const result& other) : has_value_(other.has_value_) {
    if (has_value_)
      new (&held_value) T(other.held_value);
    else
      new (&held_error) base::error(other.held_error);
  }
  result(result&& other) noexcept { move_from(other); }
  result& operator=(result other) noexcept {
    destroy();
    move_from(other);
    return *this;
  }
  ~result() { destroy(); }

  explicit operator bool() const noexcept { return has_value_; }
  T& operator*() {
    check_result_access(has_value_);
    return held_value;
  }
  const T& operator*() const {
    check_result_access(has_value_);
    return held_value;
  }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }
  const base::error& error() const {
    check_result_access(!has_value_);
    return held_error;
  }

private:
  void move_from(result& other) noexcept {
    has_value_ = other.has_value_;
    if (has_value_)
      new (&held_value) T(std::move(other.held_value));
    else
      new (&held_error) base::error(std::move(other.held_error));
  }
  void destroy() noexcept {
    if (has_value_)
      held_value.~T();
    else
      held_error.~error();
  }

  union {
    T held_value;
    base::error held_error;
  };
  bool has_value_ = false;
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
