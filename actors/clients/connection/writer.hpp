#pragma once
// Writes a client's output to its socket.

#include "actors/clients/connection/output.hpp"
#include "actors/observation/metrics.hpp"
#include "net/transport.hpp"

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <memory>

namespace troupe::actors {

/// Adds the bytes that went through `transport` since the last call to the
/// metrics, and returns them.
net::transport::traffic count_traffic(net::transport& transport,
                                      metrics& numbers) noexcept;

/// Owns the bytes that wait for one socket, and knows whether the socket
/// accepts more. It borrows an `output` only while bytes wait. For one thread.
class writer {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Where the bytes go. It is borrowed for one call.
  struct target {
    int fd;
    net::transport* transport; ///< null: the socket itself
    metrics& numbers;
    time_point now;
  };

  /// Where packets are appended.
  output& buffer(output_pool& pool) {
    if (!output_)
      output_ = pool.lend();
    return *output_;
  }
  /// The bytes that wait, without those inside a transport.
  std::size_t size() const noexcept { return output_ ? output_->size() : 0; }
  bool has_buffer() const noexcept { return output_ != nullptr; }
  std::uint64_t bytes_sent() const noexcept { return bytes_sent_; }

  bool is_closed() const noexcept { return closed_; }
  /// Whether the socket accepts no more bytes for now.
  bool is_blocked() const noexcept { return blocked_; }
  /// When the peer of a blocked socket was last seen to acknowledge bytes.
  time_point blocked_since() const noexcept { return blocked_since_; }
  /// Whether the caller runs inside `write_all`.
  bool is_writing() const noexcept { return writing_; }
  /// While the output is held, nobody asks for it to be written.
  bool is_held() const noexcept { return held_; }
  void hold(bool held) noexcept { held_ = held; }

  /// Writes until nothing is left or the socket refuses.
  /// @param on_empty  is called with the `output` whenever that has been
  ///                  written. It may append more, or `close` this writer.
  /// @returns 0, or the errno of the socket.
  template <class F>
  int write_all(const target& to, F&& on_empty) {
    writing_ = true;
    while (!closed_ && has_bytes_for(to)) {
      if (send_some(to) < 0) {
        if (errno == EINTR)
          continue;
        writing_ = false;
        return errno;
      }
      blocked_since_ = to.now;
      if (output_ && output_->empty())
        on_empty(*output_);
    }
    writing_ = false;
    return 0;
  }
  /// Writes what the socket accepts in one call, before it is closed.
  void write_once(const target& to);
  /// After `write_all` returned 0: gives the buffer back.
  /// @returns whether the socket was blocked until now.
  bool finish(output_pool& pool, metrics& numbers);
  /// After `write_all` returned EAGAIN: copies the borrowed bytes.
  /// @returns false if the socket was blocked already.
  bool block(const target& to);
  /// Asks a blocked socket whether its peer has acknowledged more bytes. The
  /// kernel reports free room only when a third of its buffer is free, which
  /// takes minutes on a slow line.
  void note_progress(const target& to) noexcept;
  /// Drops the output of a broken socket.
  void discard(metrics& numbers) noexcept;
  /// Drops the output, and writes nothing from now on.
  void close(metrics& numbers) noexcept;
  /// Updates the gauges of blocked connections and their bytes.
  void count_unsent(metrics& numbers) noexcept;

private:
  bool has_bytes_for(const target& to) const noexcept {
    return size() != 0
           || (to.transport != nullptr && to.transport->wants_flush());
  }
  /// Calls the socket or the transport once. @returns as send(2).
  ssize_t send_some(const target& to);
  ssize_t send_through(net::transport& transport);

  std::unique_ptr<output> output_; ///< null while nothing waits
  std::uint32_t unsent_ = 0;       ///< as counted in the gauge
  /// Of a blocked socket, as `note_progress` has last seen them.
  std::uint32_t unacknowledged_ : 28 = 0;
  bool closed_ : 1 = false;
  bool blocked_ : 1 = false;
  bool writing_ : 1 = false;
  bool held_ : 1 = false;
  std::uint64_t bytes_sent_ = 0; ///< of MQTT
  time_point blocked_since_;
};

} // namespace troupe::actors
