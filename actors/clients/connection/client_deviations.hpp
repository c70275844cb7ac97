#pragma once
// How one client of a lenient listener has deviated from MQTT.

#include "protocol/byte_buffer.hpp"
#include "protocol/control_packet.hpp"
#include "protocol/deviation.hpp"

#include <array>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {

struct metrics;

/// Counts the deviations of a connection, and keeps the body of its current
/// packet if a repair has changed it. It allocates nothing for a client that
/// conforms. For one thread.
class client_deviations {
public:
  /// Repairs the next packet, which stays valid until the next call or
  /// `release_packet`. It counts nothing, because the packet may have to wait.
  /// @param is_continued  This is the packet of the last call, of which a part
  ///                      is done. A long SUBSCRIBE is not read again.
  protocol::deviation_set repair(protocol::frame& packet,
                                 protocol::protocol_version version,
                                 bool is_continued);
  void release_packet() noexcept;

  void add(protocol::deviation kind, metrics& numbers);
  void add(protocol::deviation_set kinds, metrics& numbers);
  /// The name and the count of each kind that has occurred.
  std::vector<std::pair<std::string_view, std::uint64_t>> counts() const;

private:
  struct record {
    std::array<std::uint64_t, protocol::deviation_kinds> by_kind{};
    protocol::byte_buffer body{};
  };
  record& own_record();

  std::unique_ptr<record> record_;
};

} // namespace troupe::actors
