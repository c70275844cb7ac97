#pragma once
// The publishers of a fleet: devices, backends or probes.

#include "bench/load/fleet_group.hpp"

namespace troupe::bench {

/// Message N of the group is sent by its client N modulo the number of clients.
struct send_plan {
  topic_maker topic; ///< by the number of the message
  std::uint32_t first_stream = 0;
  std::size_t payload = payload_min;
  double rate = 0; ///< of all clients; 0 is not paced
  /// Not paced: so many messages may be ahead of `deliveries`; 0 for no limit.
  std::uint64_t undelivered = 0;
  const std::atomic<std::uint64_t>* deliveries = nullptr;
};

/// Publishes while the schedule says so. A large payload is written in parts,
/// so a client that the broker does not read holds only one part.
class fleet_senders : public fleet_group {
public:
  fleet_senders(const options& o, const fleet_schedule& schedule,
                group_plan plan, send_plan sending);

  std::uint32_t stream_of(std::uint32_t index) const {
    return sending_.first_stream + index;
  }
  /// Messages of a client that the broker has acknowledged, or at QoS 0 that
  /// were written.
  std::uint32_t accepted(std::uint32_t index) const {
    return senders_[index].accepted;
  }

  std::atomic<std::uint64_t> published{0};
  std::atomic<std::uint64_t> acknowledgements{0};
  std::atomic<bool> has_finished{false}; ///< no further message will begin
  std::uint64_t refused = 0;
  histogram latency; ///< from the stamp to the acknowledgement

protected:
  instant advance(instant now) override;
  bool is_within_packet(const client& c) const override;
  void connected(client& c, const connack& answer) override;
  void acknowledged(client& c, std::uint16_t packet_id,
                    std::uint8_t reason) override;
  void fill(client& c) override;

private:
  struct sender {
    std::uint32_t allowed = 0; ///< messages, unless the clients flood
    std::uint32_t begun = 0;
    std::uint32_t accepted = 0;
    bytes_view unwritten;             ///< the rest of a payload
    std::vector<std::int64_t> stamps; ///< by place in the send window
  };

  bool floods() const {
    return sending_.rate <= 0 && sending_.undelivered == 0;
  }
  std::int64_t due_at(std::uint64_t message) const;
  void allow_next();
  bool can_begin(const client& c, instant now) const;
  void begin_publish(client& c, instant now);

  const send_plan sending_;
  std::vector<sender> senders_;       ///< by client
  std::vector<std::uint8_t> filling_; ///< random, as a picture's bytes are
  std::vector<std::uint8_t> header_;
  std::uint64_t allowed_ = 0;
  bool is_flooding_ = false;
};

} // namespace troupe::bench
