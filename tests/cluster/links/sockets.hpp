#pragma once
// Plain sockets: a network between two nodes, and strangers on their port.

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>

namespace troupe::test {

/// Forwards connections to a port of this machine until it falls silent: it
/// then takes no more bytes and closes nothing, like a cut cable.
class relay {
public:
  explicit relay(std::uint16_t to);
  ~relay();
  relay(const relay&) = delete;
  relay& operator=(const relay&) = delete;

  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  void fall_silent() { silent_ = true; }

private:
  void run();

  std::uint16_t to_;
  std::uint16_t port_ = 0;
  int listener_ = -1;
  std::atomic<bool> silent_{false};
  std::atomic<bool> ending_{false};
  std::thread thread_;
};

/// A connection that says what it likes.
class stranger {
public:
  explicit stranger(std::uint16_t port);
  ~stranger();
  stranger(stranger&& from) noexcept;

  void say(const std::string& bytes) const;
  /// Whether the other end closes within `seconds`.
  bool is_closed_within(int seconds) const;

private:
  int fd_;
};

} // namespace troupe::test
