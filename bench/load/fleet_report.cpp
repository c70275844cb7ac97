#include "bench/load/fleet_report.hpp"

#include "bench/load/output.hpp"

namespace troupe::bench {

namespace {

double per_window_second(const fleet_outcome& found, std::uint64_t count) {
  return ratio(static_cast<double>(count), found.elapsed.count());
}

double cpu_us_per_operation(const fleet_outcome& found) {
  return ratio(found.window.broker_cpu.count() * 1e6,
               static_cast<double>(found.operations));
}

/// The JSON keys of everything that can go wrong, with the counts.
auto fleet_faults(const fleet_outcome& found) {
  return std::to_array<std::pair<const char*, std::uint64_t>>(
    {{"lost", found.lost},
     {"unacknowledged", found.unacknowledged},
     {"duplicates", found.duplicates},
     {"foreign", found.foreign},
     {"refused", found.refused},
     {"disconnects", found.disconnects},
     {"sessions_absent", found.absent}});
}

} // namespace

std::string to_json(const options& o, const fleet_outcome& found) {
  const auto& window = found.window;
  json_writer json;
  json.add("mode", std::string{to_string(o.what)});
  json.add("set_up_s", found.set_up.count());
  json.add("elapsed_s", found.elapsed.count());
  json.add("drain_s", found.drained_in.count());
  json.add("operations", found.operations);
  json.add("operations_per_s", per_window_second(found, found.operations));
  json.add("published_per_s", per_window_second(found, window.published));
  json.add("acknowledged_per_s", per_window_second(found, window.acknowledged));
  json.open("broker");
  json.add("cpu_s", window.broker_cpu.count());
  json.add("cores", ratio(window.broker_cpu.count(), found.elapsed.count()));
  json.add("cpu_us_per_operation", cpu_us_per_operation(found));
  json.close();
  json.open("generator");
  json.add("cpu_s", window.own_cpu.count());
  json.add("cores", ratio(window.own_cpu.count(), found.elapsed.count()));
  json.close();
  add_latency(json, "latency_us", found.latency);
  add_latency(json, "puback_latency_us", found.puback_latency);
  add_latency(json, "probe_latency_us", found.probe_latency);
  json.open("whole_run");
  json.add("published", found.total.published);
  json.add("acknowledged", found.total.acknowledged);
  json.add("delivered", found.total.delivered);
  json.close();
  for (const auto& fault : fleet_faults(found))
    json.add(fault.first, fault.second);
  json.add("ok", found.clean(o));
  return json.take();
}

std::string to_table(const options& o, const fleet_outcome& found) {
  table out;
  out.row("mode", "%s", to_string(o.what));
  out.row("measured", "%.2f s", found.elapsed.count());
  out.row(o.what == mode::arrive ? "devices" : "deliveries", "%.0f per second",
          per_window_second(found, found.operations));
  if (found.window.acknowledged > 0)
    out.row("acknowledgements", "%.0f per second",
            per_window_second(found, found.window.acknowledged));
  if (!o.fleet.pids.empty())
    out.row("CPU of all nodes", "%.3f s, %.1f us each",
            found.window.broker_cpu.count(), cpu_us_per_operation(found));
  out.latency("latency", found.latency);
  out.latency("PUBACK latency", found.puback_latency);
  out.latency("PUBACK latency of probes", found.probe_latency);
  for (const auto& fault : fleet_faults(found))
    out.row(fault.first, "%s", std::to_string(fault.second).c_str());
  return out.take();
}

} // namespace troupe::bench
