#pragma once
// The logins that have succeeded on any node, which lockouts spare (ADR 78).

#include "auth/guard.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace troupe::actors {

/// The value of one record: marks of four bytes, the oldest first.
class login_bucket {
public:
  static constexpr std::size_t marks_max = 1'024;

  explicit login_bucket(std::string bytes) : bytes_(std::move(bytes)) {}

  bool has(std::uint32_t mark) const noexcept { return find(mark) != none; }
  /// Whether the mark is missing, or among the next that will be dropped.
  bool needs(std::uint32_t mark) const noexcept;
  /// Makes it the newest mark. A full bucket drops its oldest.
  void add(std::uint32_t mark);
  const std::string& bytes() const noexcept { return bytes_; }

private:
  static constexpr auto none = std::string::npos;
  std::size_t find(std::uint32_t mark) const noexcept;

  std::string bytes_;
};

/// Thread-safe.
class known_logins {
public:
  virtual ~known_logins() = default;

  /// Whether the user has logged in from this address, with any client ID.
  virtual bool has_user(const auth::login& who) const = 0;
  /// Whether the user has logged in from this address with this client ID.
  virtual bool has_client(const auth::login& who) const = 0;
  virtual void add(const auth::login& who) = 0;
};

} // namespace troupe::actors
