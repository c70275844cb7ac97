#pragma once
// The memory that all readers of streams on a node share.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

namespace troupe::actors {

/// Counts the pages that are requested or wait for their readers, and the HTTP
/// responses that wait for their sockets. Thread-safe.
class stream_budget {
public:
  explicit stream_budget(std::size_t limit) noexcept : limit_(limit) {}

  std::size_t used() const noexcept { return used_; }
  /// Pages shrink as the budget fills, so that readers rarely wait for it.
  std::uint32_t page_bytes() const noexcept;
  /// An HTTP response cannot be taken back, so it shrinks sooner than a page.
  std::size_t response_bytes() const noexcept;
  /// Changes whenever a reader finds no room. Others then give up their pages.
  std::uint64_t shortages() const noexcept { return shortages_; }

private:
  friend class stream_account;

  const std::size_t limit_;
  std::atomic<std::size_t> used_{0};
  std::atomic<std::uint64_t> shortages_{0};
};

/// What one reactor or one HTTP request has of the budget. Thread-safe.
class stream_account {
public:
  explicit stream_account(std::shared_ptr<stream_budget> budget) noexcept
    : budget_(std::move(budget)) {}

  /// An empty account always has room, so that no reactor starves another.
  bool asks_for_room(std::size_t bytes) noexcept;
  /// A part of the account has changed its size.
  void change(std::size_t before, std::size_t after) noexcept;

private:
  std::shared_ptr<stream_budget> budget_;
  std::atomic<std::size_t> used_{0};
};

/// Bytes that are charged to an account until this object ends.
class stream_charge {
public:
  explicit stream_charge(std::shared_ptr<stream_account> account) noexcept
    : account_(std::move(account)) {}
  stream_charge(const stream_charge&) = delete;
  stream_charge& operator=(const stream_charge&) = delete;
  ~stream_charge() { set(0); }

  void set(std::size_t bytes) noexcept;

private:
  std::shared_ptr<stream_account> account_;
  std::size_t bytes_ = 0;
};

} // namespace troupe::actors
