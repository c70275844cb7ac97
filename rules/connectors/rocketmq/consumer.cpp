#include "rules/connectors/rocketmq/consumer.hpp"

#include "rules/connectors/queue_record.hpp"
#include "rules/connectors/rocketmq/broker_reader.hpp"
#include "rules/connectors/rocketmq/send_action.hpp"

#include <poll.h>

namespace troupe::rules::connectors::rocketmq {
namespace {

constexpr auto declared_for_consumers = joined(
  std::to_array<setting>({
    {"topic", setting::kind::text, "The topic in RocketMQ.", {}, true},
    {"group_id", setting::kind::text,
     "The consumer group that stores the offsets. No other consumer may use "
     "it. The default is troupe- and the source's name."},
    {"offset_reset_policy", setting::kind::text,
     "Whether a new group begins with new messages or with the oldest ones.",
     R"("latest")", false, "latest|earliest"},
  }),
  record_mapping_parameters);

/// These are for RocketMQ itself. `UNIQ_KEY`, the message's ID, is passed on.
constexpr std::string_view system_properties[] = {
  "WAIT",     "CLUSTER", "MSG_REGION", "TRACE_ON",   "DELAY",    "REAL_TOPIC",
  "REAL_QID", "PGROUP",  "MIN_OFFSET", "MAX_OFFSET", "TRAN_MSG", "__CRC32#"};
constexpr std::size_t body_bytes_max = 16 << 20;
/// Messages are handed over when they have this size together.
constexpr std::size_t arrival_bytes_max = 1 << 20;
/// Connecting to a silent broker delays the others, so it is not tried often.
constexpr std::chrono::seconds broker_retry_interval{10};
constexpr int stop_check_interval_ms = 100;

std::string group_of(const boost::json::object& parameters,
                     std::string_view source_name) {
  const auto given = text_of(parameters, "group_id");
  return given.empty() ? "troupe-" + std::string{source_name} : given;
}

/// Collects messages, and hands them to the host in portions of bounded size.
class arrival_buffer {
public:
  explicit arrival_buffer(source_host& host) : host_{host} {}

  void add(arrival one) {
    bytes_ += one.payload.size() + one.properties.size() + one.columns.size();
    waiting_.push_back(std::move(one));
    if (bytes_ >= arrival_bytes_max)
      flush();
  }

  /// @returns false if any message so far was not taken.
  bool flush() {
    is_intact_ = is_intact_ && host_.take(waiting_);
    waiting_.clear();
    bytes_ = 0;
    return is_intact_;
  }

  std::size_t size() const { return waiting_.size(); }

private:
  source_host& host_;
  std::vector<arrival> waiting_;
  std::size_t bytes_ = 0;
  bool is_intact_ = true;
};

/// A broker that fails is reported and tried again, while the others are read.
class consumer final : public source {
public:
  consumer(const client_options& options, directory& names,
           const boost::json::object& parameters, std::string_view name)
    : options_{options},
      directory_{names},
      topic_{text_of(parameters, "topic")},
      names_{full_name(options.prefix, topic_, "parameters.topic"),
             full_name(options.prefix, group_of(parameters, name),
                       "parameters.group_id")},
      begins_at_end_{text_of(parameters, "offset_reset_policy") == "latest"},
      mapping_{parameters, {"broker", "queue", "tag"}} {}

  bool has_local_topic() const override { return mapping_.has_local_topic(); }

  outcome run(source_host& host, std::stop_token stop) override {
    positions_ = read_positions{host.recall()};
    auto ended = options_.attempt([&] { consume(host, stop); });
    brokers_.clear();
    route_.reset();
    return ended;
  }

private:
  using clock = std::chrono::steady_clock;
  using start = broker_reader::start;
  struct broker_state {
    broker_state(const client_options& options, const consumer_names& names,
                 read_positions& positions)
      : reader{options, names, positions} {}

    broker_reader reader;
    bool is_routed = false;
    outcome last_failure{}; ///< is kept until the reader serves again
    clock::time_point retry_at{};
  };

  void consume(source_host& host, const std::stop_token& stop) {
    arrival_buffer arrivals{host};
    auto from = begins_at_end_ ? start::first_start : start::oldest;
    for (bool is_connected = false; !stop.stop_requested();) {
      follow(directory_.route_of(names_.topic, stop));
      if (open_readers(from, stop))
        host.remember(positions_.encode());
      from = begins_at_end_ ? start::first_start_late : start::oldest;
      with_open_readers([&](broker_reader& reader) { reader.pull(stop); });
      demand_open_reader();
      report(host, 0);
      wait_for_responses();
      with_open_readers(
        [&](broker_reader& reader) { collect(reader, arrivals, host, stop); });
      report(host, arrivals.size());
      if (!is_connected && is_any_serving()) {
        is_connected = true;
        host.connected();
      }
      if (!arrivals.flush())
        throw unavailable("this broker cannot store the messages now");
      host.remember(positions_.encode());
      demand_open_reader();
    }
  }

  void follow(std::shared_ptr<const route> brokers) {
    if (brokers == route_)
      return;
    route_ = std::move(brokers);
    for (auto& [name, broker] : brokers_)
      broker.is_routed = false;
    for (const auto& queues : *route_) {
      auto& broker =
        brokers_.try_emplace(queues.name, options_, names_, positions_)
          .first->second;
      broker.reader.follow(queues);
      broker.is_routed = queues.readable != 0;
    }
    for (auto& [name, broker] : brokers_)
      if (!broker.is_routed)
        broker.reader.close();
  }

  /// @returns whether it has tried any.
  bool open_readers(start from, const std::stop_token& stop) {
    bool has_tried = false;
    for (auto& [name, broker] : brokers_) {
      if (!broker.is_routed || broker.reader.is_open()
          || clock::now() < broker.retry_at)
        continue;
      has_tried = true;
      guard(broker, [&](broker_reader& reader) { reader.open(from, stop); });
      // A silent broker has delayed those that follow.
      if (!broker.reader.is_open() && from == start::first_start)
        from = start::first_start_late;
    }
    return has_tried;
  }

  void guard(broker_state& broker,
             const std::function<void(broker_reader&)>& work) {
    auto ended = options_.attempt([&] { work(broker.reader); });
    if (ended.what == outcome::kind::done) {
      if (broker.reader.is_serving())
        broker.last_failure = {};
      return;
    }
    broker.reader.close();
    broker.last_failure = std::move(ended);
    broker.retry_at = clock::now() + broker_retry_interval;
    directory_.expire(names_.topic);
  }

  void with_open_readers(const std::function<void(broker_reader&)>& work) {
    for (auto& [name, broker] : brokers_)
      if (broker.reader.is_open())
        guard(broker, work);
  }

  bool is_any_serving() const {
    return std::ranges::any_of(
      brokers_, [](const auto& x) { return x.second.reader.is_serving(); });
  }

  const outcome* first_failure() const {
    for (const auto& [name, broker] : brokers_)
      if (broker.is_routed && broker.last_failure.what != outcome::kind::done)
        return &broker.last_failure;
    return nullptr;
  }

  void demand_open_reader() {
    for (const auto& [name, broker] : brokers_)
      if (broker.reader.is_open())
        return;
    if (const auto* failed = first_failure())
      throw failure{failed->what, failed->reason};
    directory_.expire(names_.topic);
    throw misconfigured("topic " + cited(names_.topic)
                        + " has no readable queue; set its perm to 6");
  }

  void report(source_host& host, std::uint64_t collected) const {
    auto waiting = collected;
    for (const auto& [name, broker] : brokers_)
      waiting += broker.is_routed ? broker.reader.backlog() : 0;
    const auto* failed = first_failure();
    host.report_backlog(waiting, failed != nullptr ? failed->reason : "");
  }

  void wait_for_responses() const {
    std::vector<pollfd> sockets;
    for (const auto& [name, broker] : brokers_)
      if (broker.reader.is_open())
        sockets.push_back({broker.reader.descriptor(), POLLIN, 0});
    ::poll(sockets.data(), sockets.size(), stop_check_interval_ms);
  }

  void collect(broker_reader& reader, arrival_buffer& arrivals,
               source_host& host, const std::stop_token& stop) {
    reader.collect({[&](std::uint32_t queue, const stored_message& message) {
                      arrivals.add(
                        arrival_of(reader.broker().name, queue, message));
                    },
                    [&](std::string gap) { host.report_gap(std::move(gap)); }},
                   stop);
  }

  arrival arrival_of(const std::string& broker, std::uint32_t queue,
                     const stored_message& message) {
    const auto place = "broker " + cited(broker) + ", queue "
                       + std::to_string(queue) + ", offset "
                       + std::to_string(message.offset);
    queue_record made{.topic = topic_,
                      .place = place,
                      .offset = message.offset,
                      .written_ms = message.stored_ms};
    auto tag = sql::value::null();
    std::vector<property> headers;
    for (const auto& one : message.properties) {
      if (one.first == key_property)
        made.key = one.second;
      else if (one.first == tag_property)
        tag = sql::value::text(one.second);
      else if (std::ranges::count(system_properties, one.first) == 0)
        headers.push_back(one);
    }
    const sql::member columns[] = {{"broker", sql::value::text(broker)},
                                   {"queue", sql::value::integer(queue)},
                                   {"tag", tag}};
    made.headers = headers;
    made.more_columns = columns;
    std::string body;
    std::string defect;
    try {
      body = plain_body(message, body_bytes_max);
    } catch (const failure& fault) {
      body = message.body;
      defect =
        "the record at " + place + " of " + cited(topic_) + ": " + fault.what();
    }
    made.value = body;
    auto mapped = mapping_.map(made);
    if (!defect.empty()) {
      mapped.defect = std::move(defect);
      mapped.local_topic.clear(); // A replay must not publish the raw bytes.
    }
    return mapped;
  }

  const client_options& options_;
  directory& directory_;
  const std::string topic_; ///< without the namespace
  const consumer_names names_;
  const bool begins_at_end_;
  record_mapping mapping_;
  // These three last for one run.
  read_positions positions_{source_memory{}};
  std::shared_ptr<const route> route_;
  std::map<std::string, broker_state> brokers_; ///< by name
};

} // namespace

settings consumer_parameters() { return declared_for_consumers; }

std::unique_ptr<source> make_consumer(const client_options& options,
                                      directory& names,
                                      const boost::json::object& parameters,
                                      std::string_view name) {
  return std::make_unique<consumer>(options, names, parameters, name);
}

} // namespace troupe::rules::connectors::rocketmq
