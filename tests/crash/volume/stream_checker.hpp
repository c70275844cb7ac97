#pragma once
// Judges the messages of one publisher to one durable subscriber.

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::volume {

struct stream_totals {
  std::uint64_t acknowledged = 0;
  std::uint64_t refused = 0;
  std::uint64_t missing = 0;      ///< acknowledged and not received
  std::uint64_t doubled = 0;      ///< received again at QoS 2
  std::uint64_t repeated = 0;     ///< received again at QoS 1, which allows it
  std::uint64_t out_of_order = 0; ///< first received after a later message
};

/// Messages are numbered from 1 in the order of publication. The checker needs
/// one byte for each message, and has no clock or socket.
class stream_checker {
public:
  explicit stream_checker(std::uint8_t qos) : qos_(qos) {}

  /// @returns the sequence number of a new message.
  std::uint64_t publish();
  void acknowledge(std::uint64_t number);
  void refuse() { ++totals_.refused; }
  /// Records that the subscriber passed the message to its application.
  void receive(std::uint64_t number);
  /// Records an error of the broker. Only the first few texts are kept.
  void violate(std::string text);
  /// Records a violation for each range of messages that is still missing.
  void report_missing();

  std::uint8_t qos() const noexcept { return qos_; }
  const stream_totals& totals() const noexcept { return totals_; }
  const std::vector<std::string>& violations() const noexcept {
    return violations_;
  }

private:
  struct message_state {
    bool acknowledged : 1 = false;
    bool received : 1 = false;
  };

  bool is_missing(std::uint64_t number) const;

  std::uint8_t qos_;
  std::vector<message_state> messages_;
  std::uint64_t highest_received_ = 0;
  stream_totals totals_;
  std::vector<std::string> violations_;
};

} // namespace troupe::volume
