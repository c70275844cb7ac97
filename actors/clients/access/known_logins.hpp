#pragma once
// The logins that have succeeded on any node, which lockouts spare (ADR 78).

#include "auth/guard.hpp"

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

namespace troupe::actors {

struct shared_state;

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

/// Keeps hashes of the logins in the cluster metadata, so they outlast their
/// node. A node has one write under way at most, and no login waits for it.
/// Thread-safe.
class known_logins {
public:
  explicit known_logins(shared_state& node) : node_(node) {}

  /// Whether the user has logged in from this address, with any client ID.
  bool has_user(const auth::login& who) const;
  /// Whether the user has logged in from this address with this client ID.
  bool has_client(const auth::login& who) const;
  void add(const auth::login& who);

private:
  /// The number of a bucket in the upper half, and a mark in the lower one.
  using entry = std::uint64_t;

  bool has(entry wanted) const;
  /// Proposes the next bucket that lacks marks. The caller holds `mutex_`.
  void write_next();

  shared_state& node_;
  std::mutex mutex_; ///< guards the members below
  std::set<entry> unwritten_;
  entry next_ = 0; ///< Buckets take turns.
  bool is_writing_ = false;
};

} // namespace troupe::actors
