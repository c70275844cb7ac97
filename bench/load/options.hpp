#pragma once
// The command line.

#include "bench/load/link.hpp"
#include "bench/load/time.hpp"
#include "bench/load/wire.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::bench {

enum class mode : std::uint8_t {
  pairs,
  fan_in,
  fan_out,
  shared,
  connect,
  idle,
  filters,
  durable,
  sessions,
  subscribe,
  resume,
  retained,
  broadcast,
  storm,
  shadows,
  uplink,
  commands,
  arrive,
};

/// What only the modes uplink, commands and arrive are told.
struct fleet_options {
  std::vector<unsigned> ports; ///< of the nodes; clients take them in turn
  std::vector<int> pids;       ///< of the nodes
  unsigned undelivered = 0;    ///< limit of a closed loop, 0 for none
  unsigned idle = 0;           ///< clients that send only PINGREQ
  unsigned probes = 0;         ///< clients that publish once a second
  unsigned shift = 0;          ///< client N takes the port N + shift
  bool exact = false;          ///< a device's filter has no wildcard
  bool returning = false;      ///< the broker must have the devices' sessions
  bool keep = false;           ///< durable sessions stay in the broker
  bool away = false;           ///< members are offline during the load
  seconds_f pause{0};          ///< of the members after each read of the load
};

/// All that a run is told. What a mode has no use for keeps its default.
struct options {
  mode what = mode::pairs;

  std::string host = "127.0.0.1";
  unsigned port = 1883;
  unsigned subscriber_port = 0; ///< pairs: 0 is the same as `port`
  protocol_version version = protocol_version::mqtt_3_1_1;
  std::string user;
  std::vector<std::string> passwords; ///< clients take them in turn
  std::string client_prefix;          ///< of the client identifiers
  std::string topic_prefix;           ///< before every topic and filter
  std::uint16_t keep_alive = 0;       ///< seconds, 0 is off
  std::string source;                 ///< local addresses
  link_options link;                  ///< between MQTT and TCP
  unsigned connecting = 100;          ///< connections in the making per thread
  seconds_f timeout{30};              ///< for a set-up that stands still

  int pid = 0; ///< of the broker, 0 if it is not to be watched
  unsigned threads = 1;
  bool own_file_tables = false;

  bool json = false;
  bool progress = false;
  bool allow_loss = false;

  unsigned publishers = 1;
  unsigned subscribers = 1;
  unsigned connections = 1; ///< pairs, connects, idle clients or sessions
  unsigned concurrency = 50;
  unsigned filters = 1'000'000;
  unsigned filters_per_packet = 500;
  unsigned messages = 100; ///< resume: per session; retained: all in all
  bool durable = false;    ///< connect, idle; pairs: the subscribers
  bool will = false;       ///< idle: each client has a Will
  unsigned stride = 0;     ///< idle: between the numbers of registered devices
  unsigned first = 0;      ///< idle: the first of these numbers
  bool check = true;       ///< durable, resume: the subscribers return
  bool wildcard = false;   ///< sessions: the filters end with `/#`
  unsigned readers = 10;   ///< broadcast: sessions that return

  std::uint8_t qos = 0;
  std::size_t payload = 64;
  unsigned outstanding = 100;
  unsigned inflight = 20;
  bool topic_per_client = false; ///< pairs: the publisher's name in it
  double rate = 0; ///< messages per second in total, 0 is a closed loop
  seconds_f duration{10};
  seconds_f warmup{2};
  seconds_f drain{5};
  seconds_f hold{0};           ///< idle: how long to do nothing
  bool rates_on_input = false; ///< idle: a window for each line of input
  bool on_input = false;       ///< storm: begin; pairs, idle: end, when told to
  seconds_f retry{0.1};        ///< storm: before a refused client comes again
  unsigned at_once = 0;        ///< storm: connections in the making, 0: all
  seconds_f quiet{10};         ///< broadcast: without a write of the broker's
  seconds_f settle{0};         ///< between the set-up and the reading of memory

  fleet_options fleet;
};

/// Reads the command line.
/// @returns std::nullopt when the program is to end at once with `status`:
///          0 after `--help`, 2 after a message about bad options.
std::optional<options> parse_options(int argc, char** argv, int& status);

/// The name of the subcommand.
const char* to_string(mode what);

/// Whether the mode is run by `run_fleet()`.
bool is_fleet(mode what);

/// Whether the mode measures for a given time, not until it is done.
bool has_window(mode what);

} // namespace troupe::bench
