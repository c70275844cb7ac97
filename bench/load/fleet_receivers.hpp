#pragma once
// The subscribers of a fleet: members of a shared group, or devices.

#include "bench/load/fleet_group.hpp"

namespace troupe::bench {

/// Notes which messages of which stream have arrived at any of its clients.
class fleet_receivers : public fleet_group {
public:
  /// @param streams  the number of publishers.
  fleet_receivers(const options& o, const fleet_schedule& schedule,
                  group_plan plan, std::uint32_t streams);

  /// How many of the first `count` messages of a stream have not arrived.
  std::uint64_t missing(std::uint32_t stream, std::uint32_t count) const;

  std::atomic<std::uint64_t> deliveries{0}; ///< without duplicates
  std::uint64_t duplicates = 0;
  std::uint64_t foreigners = 0; ///< messages that are not of this run
  histogram latency;            ///< from the stamp to the arrival

protected:
  instant advance(instant now) override;
  void delivered(client& c, const arrival& message) override;
  void foreign(client&) override { ++foreigners; }

private:
  std::vector<std::vector<bool>> arrived_; ///< by stream and sequence number
  bool has_left_ = false;
};

} // namespace troupe::bench
