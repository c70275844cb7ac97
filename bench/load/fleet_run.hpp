#pragma once
// A whole run of the modes uplink, commands and arrive.

#include "bench/load/histogram.hpp"
#include "bench/load/options.hpp"

namespace troupe::bench {

/// What has happened until a moment, or between two moments.
struct fleet_counts {
  std::uint64_t published = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t delivered = 0;
  seconds_f broker_cpu{}; ///< of all nodes
  seconds_f own_cpu{};
};

struct fleet_outcome {
  seconds_f set_up{}; ///< until every client was connected and subscribed
  seconds_f elapsed{};
  seconds_f drained_in{};
  fleet_counts window;
  fleet_counts total;
  std::uint64_t operations = 0; ///< deliveries, or devices that have arrived
  histogram latency;            ///< of an operation
  histogram puback_latency;
  histogram probe_latency; ///< until the PUBACK
  std::uint64_t lost = 0;  ///< acknowledged, and never delivered
  std::uint64_t unacknowledged = 0;
  std::uint64_t duplicates = 0;
  std::uint64_t foreign = 0;
  std::uint64_t refused = 0;
  std::uint64_t disconnects = 0; ///< clients, each counted once
  std::uint64_t absent = 0;      ///< sessions that the broker has forgotten

  bool clean(const options& o) const {
    return lost == 0 && unacknowledged == 0 && foreign == 0 && refused == 0
           && disconnects == 0 && absent == 0
           && (duplicates == 0 || o.qos == 1);
  }
};

/// Blocks until the run is over. Says "measuring" and "measured" on standard
/// error at the two ends of the window.
/// @throws run_error  if the run cannot be done.
fleet_outcome run_fleet(const options& o);

} // namespace troupe::bench
