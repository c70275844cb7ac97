#include "bench/load/fleet_run.hpp"

#include "bench/load/driver.hpp"
#include "bench/load/fleet_receivers.hpp"
#include "bench/load/fleet_senders.hpp"
#include "bench/load/process_probe.hpp"

#include <algorithm>
#include <csignal>
#include <thread>

namespace troupe::bench {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t probe_payload = 256;
/// Every group has seen the schedule before the load begins.
constexpr auto fleet_lead_time = 50ms;

/// Runs each group on a thread of its own until it is destroyed.
class group_threads {
public:
  group_threads(fleet_schedule& schedule,
                std::initializer_list<fleet_group*> groups)
    : schedule_(schedule) {
    for (auto* group : groups) {
      if (group->plan().count == 0)
        continue;
      groups_.push_back(group);
      threads_.emplace_back([group] { group->run(); });
    }
  }
  group_threads(const group_threads&) = delete;
  group_threads& operator=(const group_threads&) = delete;
  ~group_threads() { schedule_.is_over = true; }

  /// @throws run_error  if a group has failed.
  void sleep_until(instant end) const {
    do {
      std::this_thread::sleep_until(
        std::min<instant>(end, clock::now() + 100ms));
      for (const auto* group : groups_)
        if (group->has_failed)
          throw run_error{group->failure};
    } while (clock::now() < end);
  }

  void await_clients() const {
    for (const auto* group : groups_)
      while (!group->is_ready)
        sleep_until(clock::now() + 5ms);
  }

private:
  fleet_schedule& schedule_;
  std::vector<fleet_group*> groups_;
  std::vector<std::jthread> threads_;
};

/// The topics have the client prefix, so runs do not disturb each other.
std::string uplink_topics(const options& o) {
  return o.topic_prefix + "up/" + o.client_prefix + '/';
}

std::string command_topics(const options& o, std::uint64_t device) {
  return o.topic_prefix + "cmd/" + o.client_prefix + "-d"
         + std::to_string(device) + '/';
}

group_plan subscriber_plan(const options& o) {
  if (o.what == mode::uplink)
    return {.prefix = o.client_prefix + "-m",
            .count = o.subscribers,
            .durable = true,
            .filter = [&o](std::uint64_t) {
              return "$share/backends/" + uplink_topics(o) + '#';
            }};
  return {.prefix = o.client_prefix + "-d",
          .count = o.subscribers,
          .durable = true,
          .will = true,
          .filter = [&o](std::uint64_t device) {
            return command_topics(o, device) + (o.fleet.exact ? "set" : "#");
          }};
}

topic_maker publisher_topics(const options& o) {
  if (o.what == mode::uplink)
    return [&o, topics = uplink_topics(o)](std::uint64_t message) {
      return topics + std::to_string(message % o.publishers);
    };
  // The step keeps a backend from reaching only the devices of its own node.
  return [&o](std::uint64_t message) {
    const auto step = message / o.publishers;
    return command_topics(
             o, (step + message % o.publishers * o.subscribers / o.publishers)
                  % o.subscribers)
           + "set";
  };
}

/// The clients of a run, and the readings of their counters.
class fleet {
public:
  explicit fleet(const options& o)
    : options_(o),
      nodes_(o.fleet.pids.begin(), o.fleet.pids.end()),
      receivers_(o, schedule_, subscriber_plan(o),
                 o.publishers + o.fleet.probes),
      senders_(o, schedule_,
               {.prefix = o.client_prefix + "-p",
                .count = o.what == mode::arrive ? 0 : o.publishers},
               {.topic = publisher_topics(o),
                .payload = o.payload,
                .rate = o.rate,
                .undelivered = o.fleet.undelivered,
                .deliveries = &receivers_.deliveries}),
      probes_(o, schedule_,
              {.prefix = o.client_prefix + "-probe", .count = o.fleet.probes},
              {.topic =
                 [&o](std::uint64_t message) {
                   return uplink_topics(o) + "probe"
                          + std::to_string(message % o.fleet.probes);
                 },
               .first_stream = o.publishers,
               .payload = probe_payload,
               .rate = static_cast<double>(o.fleet.probes)}),
      idle_(o, schedule_,
            {.prefix = o.client_prefix + "-idle", .count = o.fleet.idle}) {}

  fleet_outcome run() {
    if (options_.what == mode::arrive)
      measure_arrivals();
    else
      measure_messages();
    count_faults();
    return std::move(found_);
  }

private:
  fleet_counts read() const {
    fleet_counts now{.published = senders_.published + probes_.published,
                     .acknowledged =
                       senders_.acknowledgements + probes_.acknowledgements,
                     .delivered = receivers_.deliveries,
                     .own_cpu = own_cpu()};
    for (const auto& node : nodes_)
      now.broker_cpu += node.cpu();
    return now;
  }

  fleet_counts since(const fleet_counts& first) const {
    const auto last = read();
    return {last.published - first.published,
            last.acknowledged - first.acknowledged,
            last.delivered - first.delivered,
            last.broker_cpu - first.broker_cpu, last.own_cpu - first.own_cpu};
  }

  void measure_arrivals() {
    say("measuring");
    const auto first = read();
    const auto began_at = clock::now();
    {
      const group_threads threads{schedule_, {&receivers_}};
      threads.await_clients();
      threads.sleep_until(clock::now() + to_nanoseconds(options_.settle));
      found_.window = since(first);
      say("measured");
      // A script reads the broker's metrics before the devices leave.
      threads.sleep_until(clock::now() + to_nanoseconds(options_.settle / 2));
    }
    found_.set_up = found_.elapsed = receivers_.ready_at - began_at;
    found_.operations = options_.subscribers;
    found_.latency = receivers_.arrival_latency;
  }

  void measure_messages() {
    {
      const auto began_at = clock::now();
      const group_threads threads{schedule_,
                                  {&receivers_, &senders_, &probes_, &idle_}};
      threads.await_clients();
      found_.set_up = clock::now() - began_at;
      const auto begin = clock::now() + fleet_lead_time;
      const auto from = begin + to_nanoseconds(options_.warmup);
      const auto end = from + to_nanoseconds(options_.duration);
      schedule_.end = to_stamp(end);
      schedule_.measured_from = to_stamp(from);
      schedule_.begin = to_stamp(begin);
      threads.sleep_until(from);
      const auto first = read();
      const auto first_at = clock::now();
      say("measuring");
      threads.sleep_until(end);
      found_.window = since(first);
      found_.elapsed = clock::now() - first_at;
      say("measured");
      drain(threads);
      found_.drained_in = clock::now() - end;
    }
    found_.operations = found_.window.delivered;
    found_.latency = receivers_.latency;
    found_.puback_latency = senders_.latency;
    found_.probe_latency = probes_.latency;
  }

  /// Waits until all messages have arrived, or nothing moves for `--drain`.
  void drain(const group_threads& threads) const {
    auto moved_at = clock::now();
    for (auto before = read(); clock::now() - moved_at < options_.drain;) {
      threads.sleep_until(clock::now() + 100ms);
      const bool is_sent = senders_.has_finished && probes_.has_finished;
      const auto now = read();
      if (now.published != before.published || now.delivered != before.delivered
          || now.acknowledged != before.acknowledged)
        moved_at = clock::now();
      else if (is_sent && now.delivered >= now.published
               && (options_.qos == 0 || now.acknowledged == now.published))
        return;
      before = now;
    }
  }

  void count_faults() {
    found_.total = read();
    for (const auto* group : {&senders_, &probes_}) {
      for (std::uint32_t i = 0; i < group->plan().count; ++i)
        found_.lost +=
          receivers_.missing(group->stream_of(i), group->accepted(i));
      found_.refused += group->refused;
    }
    if (options_.qos > 0)
      found_.unacknowledged =
        found_.total.published - found_.total.acknowledged;
    found_.duplicates = receivers_.duplicates;
    found_.foreign = receivers_.foreigners;
    found_.absent = receivers_.absent;
    found_.disconnects = receivers_.disconnected + senders_.disconnected
                         + probes_.disconnected + idle_.disconnected;
  }

  const options& options_;
  const std::vector<process_probe> nodes_;
  fleet_schedule schedule_;
  fleet_receivers receivers_;
  fleet_senders senders_;
  fleet_senders probes_;
  fleet_group idle_;
  fleet_outcome found_;
};

/// Ends the durable sessions by connecting with clean ones.
void end_sessions(const options& o) {
  fleet_schedule schedule;
  fleet_group clean{
    o, schedule, {.prefix = subscriber_plan(o).prefix, .count = o.subscribers}};
  try {
    const group_threads threads{schedule, {&clean}};
    threads.await_clients();
  } catch (const run_error& error) {
    // The results are still worth having, above all of a broker that is down.
    say((std::string{"durable sessions remain: "} + error.what()).c_str());
  }
}

} // namespace

fleet_outcome run_fleet(const options& o) {
  raise_file_limit();
  std::signal(SIGPIPE, SIG_IGN); // OpenSSL writes without MSG_NOSIGNAL
  auto found = fleet{o}.run();
  if (!o.fleet.keep)
    end_sessions(o);
  return found;
}

} // namespace troupe::bench
