#pragma once
// Lets acknowledgements and pings pass the packets that wait (ADR 36).

#include "protocol/byte_buffer.hpp"

#include <cstddef>
#include <optional>
#include <sys/types.h>
#include <utility>

namespace troupe::actors {

/// The bytes that the connections of one reactor have read ahead.
struct read_ahead_budget {
  std::size_t bytes_max = 0;
  std::size_t used = 0;
};

/// Decides how much is read from a client whose packets wait, and which of its
/// packets need not wait. `client_input` owns the input. Not thread-safe.
class read_ahead {
public:
  static constexpr std::size_t publisher_bytes_max = 65'536;
  static constexpr std::size_t consumer_bytes_max = 1'048'576;
  /// Each client may hold this much outside the budget.
  static constexpr std::size_t free_bytes = 1'024;
  static constexpr std::size_t read_max = 8'192;

  struct client {
    std::size_t unread = 0;   ///< The bytes in its socket.
    bool is_consumer = false; ///< It has messages to acknowledge.
    bool has_bytes_rate = false;
  };
  struct extracted {
    protocol::byte_buffer packets{}; ///< They are well-formed or repairable.
    bool may_have_subscribe = false; ///< Of the new input that has to wait.
  };

  explicit read_ahead(read_ahead_budget& budget) noexcept : budget_(budget) {}

  /// How many bytes the next read may take.
  std::size_t room(const client& of) const noexcept;
  /// The connection has appended so many bytes to its input.
  void add(std::size_t bytes) noexcept;
  /// Removes PUBACK, PUBREC, PUBCOMP and PINGREQ from `input`. PUBREL stays,
  /// because a waiting repetition of its PUBLISH would become a new message.
  /// Nothing passes DISCONNECT, AUTH or a packet that is not valid here.
  extracted extract(protocol::byte_buffer& input,
                    protocol::protocol_version version, std::size_t packet_max,
                    bool is_lenient = false);
  /// The connection has handled the first `bytes` of its input.
  void consumed(std::size_t bytes, std::size_t left) noexcept;
  /// Returns the bytes to the budget. Call it before the object is dropped.
  void release() noexcept { hold(0); }

  /// The bytes of all extracted packets.
  std::size_t passed_bytes() const noexcept { return passed_; }
  /// The bytes that the listener's `bytes_rate` has not counted yet.
  std::size_t take_uncharged() noexcept { return std::exchange(uncharged_, 0); }

  /// The end of the stream takes effect after the packets that wait.
  /// @param result  of `client_stream::receive`.
  void set_stream_end(ssize_t result) noexcept { stream_end_ = result; }
  std::optional<ssize_t> stream_end() const noexcept { return stream_end_; }

private:
  void hold(std::size_t bytes) noexcept;

  read_ahead_budget& budget_;
  std::size_t held_ = 0;    ///< The bytes of the input that were read ahead.
  std::size_t scanned_ = 0; ///< The packets before this offset have to wait.
  std::size_t passed_ = 0;
  std::size_t uncharged_ = 0;
  bool is_blocked_ = false; ///< Nothing passes the packet at `scanned_`.
  std::optional<ssize_t> stream_end_;
};

} // namespace troupe::actors
