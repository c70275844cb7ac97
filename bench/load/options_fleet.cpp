#include "bench/load/option_groups.hpp"

namespace troupe::bench {

namespace {

CLI::App* add_fleet_mode(CLI::App& app, options& o, mode what,
                         const std::string& help) {
  o.qos = 1;
  o.payload = 256;
  auto* at = add_mode(app, o, what, help);
  at->add_option("--ports", o.fleet.ports,
                 "TCP ports of the nodes of a cluster, such as 1883,1884; the "
                 "clients are spread over them")
    ->delimiter(',')
    ->check(CLI::Range(1U, 65'535U))
    ->excludes("--port");
  at->add_option("--pids", o.fleet.pids,
                 "Process ids of the nodes: measure their CPU together")
    ->delimiter(',')
    ->check(CLI::Range(1, 1 << 30))
    ->excludes("--pid");
  at->add_flag("--keep", o.fleet.keep,
               "Leave the durable sessions in the broker");
  return at;
}

void add_fleet_traffic(CLI::App& app, options& o) {
  add_load(app, o);
  add_qos(app, o);
  add_rate(app, o);
  app.get_option("--rate")->description(
    "Messages per second in total, paced whatever the broker does; 0 is as "
    "fast as --inflight and --undelivered allow");
  app
    .add_option("--undelivered", o.fleet.undelivered,
                "Messages of all publishers that are sent but not yet "
                "received; 0 is no limit, which floods the broker")
    ->excludes("--rate")
    ->capture_default_str();
  app
    .add_option("--idle", o.fleet.idle,
                "Further clients that send only PINGREQ; see --keep-alive")
    ->capture_default_str();
}

void add_exact_filter(CLI::App& app, options& o) {
  app.add_flag("--exact", o.fleet.exact,
               "A device subscribes to cmd/ID/set instead of cmd/ID/#");
}

void add_uplink(CLI::App& app, options& o) {
  o.publishers = 10'000;
  o.subscribers = 6;
  auto* at = add_fleet_mode(app, o, mode::uplink,
                            "N devices publish to a topic each, and a shared "
                            "group of durable sessions receives");
  add_count(*at, "-n,--devices", o.publishers, "Devices");
  add_count(*at, "--members", o.subscribers, "Members of the group");
  add_fleet_traffic(*at, o);
  at->add_option("--probes", o.fleet.probes,
                 "Further devices that publish 256 bytes once a second")
    ->capture_default_str();
  at->add_flag("--members-away", o.fleet.away,
               "The members are offline until the load has ended");
  add_seconds(*at, "--member-pause", o.fleet.pause,
              "Seconds that the members sleep between reads, until the load "
              "has ended");
}

void add_commands(CLI::App& app, options& o) {
  o.publishers = 6;
  o.subscribers = 5'000;
  auto* at = add_fleet_mode(app, o, mode::commands,
                            "A few backends publish to N devices in turn, each "
                            "of which has a durable session");
  add_count(*at, "-n,--devices", o.subscribers, "Devices");
  add_count(*at, "--publishers", o.publishers, "Backends");
  add_fleet_traffic(*at, o);
  add_exact_filter(*at, o);
}

void add_arrive(CLI::App& app, options& o) {
  o.subscribers = 5'000;
  o.settle = seconds_f{0.5};
  auto* at = add_fleet_mode(app, o, mode::arrive,
                            "N devices connect with a durable session and a "
                            "Will, and subscribe");
  add_count(*at, "-n,--devices", o.subscribers, "Devices");
  add_exact_filter(*at, o);
  at->add_flag("--returning", o.fleet.returning,
               "A run with --keep and the same --client-prefix has made the "
               "sessions; a missing one is a fault");
  at->add_option("--shift", o.fleet.shift,
                 "Each device connects so many nodes further in --ports")
    ->capture_default_str();
  add_seconds(*at, "--settle", o.settle,
              "Seconds after the last SUBACK in which the broker's CPU time "
              "still counts");
}

} // namespace

void add_fleet_modes(CLI::App& app, all_options& all) {
  for (auto* add : {add_uplink, add_commands, add_arrive})
    add(app, all.emplace_back());
}

} // namespace troupe::bench
