#pragma once
// Receives one stream, and passes each message to the stream's checker.

#include "tests/crash/volume/roaming_client.hpp"

namespace troupe::volume {

class subscriber final : public roaming_client {
public:
  subscriber(client_context& shared, stream_checker& stream_judge,
             std::size_t stream);

  /// Whether a SUBACK has arrived. The publisher starts only then.
  bool subscribed() const noexcept { return subscribed_; }

private:
  void on_connected(const bench::connack& connack) override;
  void on_packet(std::uint8_t first_byte, bench::bytes_view body) override;
  void on_publish(std::uint8_t first_byte, bench::bytes_view body);

  std::size_t stream_;
  bool subscribed_ = false;
  /// For each packet identifier, the QoS 2 message that waits for its PUBREL,
  /// or 0. This is session state, so it outlives connections.
  std::vector<std::uint64_t> unreleased_;
};

} // namespace troupe::volume
