#pragma once
// What the modes uplink, commands and arrive print.

#include "bench/load/fleet_run.hpp"

namespace troupe::bench {

std::string to_json(const options& o, const fleet_outcome& found);
std::string to_table(const options& o, const fleet_outcome& found);

} // namespace troupe::bench
