#pragma once
// The bytes of a client that have been read, but not handled.

#include "actors/clients/connection/read_ahead.hpp"
#include "protocol/byte_buffer.hpp"
#include "protocol/control_packet.hpp"

#include <cstdint>
#include <memory>
#include <optional>

namespace troupe::actors {

/// Keeps an unfinished packet, and the packets that wait. It has a `read_ahead`
/// only during a wait. A plain class, for one thread.
class client_input {
public:
  /// What was put off while packets waited.
  struct arrears {
    std::size_t uncharged = 0; ///< See `read_ahead::take_uncharged`.
    std::optional<ssize_t> stream_end{};
  };

  bool empty() const noexcept { return bytes_.empty(); }
  std::size_t size() const noexcept { return bytes_.size(); }
  bool begins_with(protocol::packet_type type) const noexcept {
    return !empty() && protocol::frame{bytes_.view()[0]}.type() == type;
  }
  void count_received(std::size_t bytes) noexcept { received_ += bytes; }
  std::uint64_t received() const noexcept { return received_; }
  /// A number that changes whenever the first packet has been handled.
  std::uint64_t position() const noexcept {
    return received_ - bytes_.size() - (ahead_ ? ahead_->passed_bytes() : 0);
  }
  /// Moves all `size()` bytes out. Only while no packet waits.
  void move_to(std::uint8_t* destination) noexcept;
  /// Frees the buffer if it is empty.
  void shrink() noexcept {
    if (bytes_.empty())
      bytes_.release();
  }

  /// Offers the kept bytes and `fresh` to `handle`, and keeps what is left.
  /// @param handle  returns how many bytes it has used, or nullopt if it has
  ///                closed the connection.
  /// @returns false in the latter case.
  template <class F>
  bool consume(protocol::bytes_view fresh, F&& handle) {
    if (bytes_.empty()) { // Most packets are never copied.
      const std::optional<std::size_t> used = handle(fresh);
      if (used && *used != fresh.size())
        bytes_.append(fresh.subspan(*used));
      return used.has_value();
    }
    bytes_.append(fresh);
    const std::optional<std::size_t> used = handle(bytes_.view());
    if (used)
      drop(*used);
    return used.has_value();
  }

  // ---- while packets wait --------------------------------------------------

  /// How many bytes the next read may take.
  std::size_t room_ahead(read_ahead_budget& budget,
                         const read_ahead::client& of);
  /// The next two take the result of a read that `room_ahead` has allowed.
  void add_ahead(protocol::bytes_view fresh);
  void set_stream_end(ssize_t result) noexcept {
    ahead_->set_stream_end(result);
  }
  /// Removes the packets that overtake; see `read_ahead::extract`.
  read_ahead::extracted extract(read_ahead_budget& budget,
                                protocol::protocol_version version,
                                std::size_t packet_max, bool is_lenient);
  /// Call it when the waiting packets have had their chance. The end of the
  /// stream is reported, and the budget returned, once none waits any more.
  arrears settle(bool still_waits) noexcept;

private:
  read_ahead& ahead(read_ahead_budget& budget);
  void drop(std::size_t used) noexcept;

  protocol::byte_buffer bytes_;
  std::uint64_t received_ = 0;        ///< bytes of MQTT
  std::unique_ptr<read_ahead> ahead_; ///< null: no packet waits
};

} // namespace troupe::actors
