#pragma once
// Publishes numbered messages in bursts, so that log entries are full.

#include "tests/crash/volume/roaming_client.hpp"

#include <deque>

namespace troupe::volume {

/// A period in which a publisher had messages in flight and none of them was
/// acknowledged. It includes the time that reconnecting took.
struct publisher_pause {
  steady::time_point began;
  steady::duration length;
};

class publisher final : public roaming_client {
public:
  publisher(client_context& shared, stream_checker& stream_judge,
            std::size_t stream, double messages_per_second);

  /// Starts a burst if the last one is finished and the rate allows it. A
  /// publisher that was held up catches up, by half a minute at most.
  /// @param forced  ignores the rate.
  void publish(bool forced);

  std::size_t in_flight() const noexcept { return in_flight_.size(); }
  /// Returns the pauses of at least 50 ms, including one that has not ended.
  std::vector<publisher_pause> pauses() const;

private:
  enum class stage { unsent, published, released, finished };
  struct outgoing {
    std::uint64_t number;
    stage at;
  };

  void on_connected(const bench::connack& connack) override;
  void on_packet(std::uint8_t first_byte, bench::bytes_view body) override;
  void send(outgoing& message);
  outgoing* find(std::uint16_t packet_id);

  std::size_t stream_;
  std::string topic_;
  double messages_per_second_;
  std::size_t burst_size_ = 0; ///< 0 until the first CONNACK
  std::deque<outgoing> in_flight_;
  steady::time_point burst_at_;
  steady::time_point waiting_since_;
  std::vector<publisher_pause> pauses_;
};

/// The topic of a stream.
inline std::string topic_of(std::size_t stream) {
  return "volume/" + std::to_string(stream);
}

} // namespace troupe::volume
