// The type `kafka_consumer`: a source that reads one topic.
#include "base/secrets.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/kafka/consumer.hpp"
#include "rules/connectors/kafka/newer_calls.hpp"
#include "rules/connectors/queue_record.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {
namespace {

using namespace std::chrono_literals;

constexpr auto consumer_settings =
  joined(kafka_client_settings,
         std::array{timeout_setting(
           "request_timeout",
           "After this time without an answer the source connects again.",
           R"("30s")", 1'000)});

constexpr auto parameters_of_source = joined(
  std::to_array<setting>({
    {"topic", setting::kind::text, "The Kafka topic to read.", {}, true},
    {"group_id", setting::kind::text,
     "The consumer group that keeps the offsets, by default troupe- and the "
     "source's name. Nothing else may use it."},
    {"offset_reset_policy", setting::kind::text,
     "Where to begin if the group has no offsets for the topic.", R"("latest")",
     false, "latest|earliest"},
    {"key_encoding_mode", setting::kind::text,
     "Whether keys are encoded in Base64.", R"("none")", false, "none|base64"},
    {"value_encoding_mode", setting::kind::text,
     "Whether values are encoded in Base64.", R"("none")", false,
     "none|base64"},
  }),
  record_mapping_parameters,
  ignored("max_batch_bytes", "max_rejoin_attempts", "max_wait_time",
          "offset_commit_interval_seconds"));

// A batch ends at either limit, or when no further record has been fetched.
constexpr std::size_t source_batch_records = 2'000;
constexpr std::size_t source_batch_bytes = 1 << 20;
/// How often new partitions are looked for. The offsets are committed again as
/// often, because Kafka forgets those of a group that is silent for days.
constexpr std::chrono::seconds topic_check_interval{5};
/// During a longer commit, the topic may have been created again.
constexpr std::chrono::milliseconds slow_commit{250};

struct consumer_options : kafka_client_options {
  explicit consumer_options(const boost::json::object& checked)
    : kafka_client_options{checked},
      request_timeout{duration_of(checked, "request_timeout")} {}

  std::chrono::milliseconds request_timeout;
};

std::string_view timestamp_type_name(rd_kafka_timestamp_type_t type) {
  return type == RD_KAFKA_TIMESTAMP_CREATE_TIME       ? "create"
         : type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME ? "append"
                                                      : "undefined";
}

std::string_view view_of_bytes(const void* data, std::size_t size) {
  return {static_cast<const char*>(data), data == nullptr ? 0 : size};
}

record_mark mark_of_message(const rd_kafka_message_t& message) {
  const auto time_ms = rd_kafka_message_timestamp(&message, nullptr);
  return {message.offset,
          hash_of_record(view_of_bytes(message.payload, message.len), time_ms),
          leader_epoch_of(message), time_ms};
}

/// Makes arrivals of librdkafka's messages.
class record_converter {
public:
  explicit record_converter(const boost::json::object& parameters)
    : mapping_{parameters, {"partition", "ts_type"}},
      encodes_key_{text_of(parameters, "key_encoding_mode") == "base64"},
      encodes_value_{text_of(parameters, "value_encoding_mode") == "base64"} {}

  bool has_local_topic() const { return mapping_.has_local_topic(); }

  arrival convert(const rd_kafka_message_t& message) {
    auto type = RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
    const auto time_ms = rd_kafka_message_timestamp(&message, &type);
    const sql::member columns[] = {
      {"partition", sql::value::integer(message.partition)},
      {"ts_type", sql::value::text(timestamp_type_name(type))}};
    const auto place = "partition " + std::to_string(message.partition)
                       + ", offset " + std::to_string(message.offset);
    auto key = view_of_bytes(message.key, message.key_len);
    auto value = view_of_bytes(message.payload, message.len);
    std::string encoded_key;
    std::string encoded_value;
    if (encodes_key_)
      key = encoded_key = base::to_base64(key, base::base64::padded);
    if (encodes_value_)
      value = encoded_value = base::to_base64(value, base::base64::padded);
    read_headers(message);
    return mapping_.map(
      {.topic = rd_kafka_topic_name(message.rkt),
       .place = place,
       .offset = message.offset,
       .written_ms = std::max<std::int64_t>(0, time_ms),
       .key = message.key == nullptr ? std::nullopt : std::optional{key},
       .value = value,
       .headers = headers_,
       .more_columns = columns});
  }

private:
  void read_headers(const rd_kafka_message_t& message) {
    headers_.clear();
    rd_kafka_headers_t* all = nullptr;
    if (rd_kafka_message_headers(&message, &all))
      return;
    const char* name = nullptr;
    const void* data = nullptr;
    std::size_t size = 0;
    while (!rd_kafka_header_get_all(all, headers_.size(), &name, &data, &size))
      headers_.emplace_back(name, view_of_bytes(data, size));
  }

  record_mapping mapping_;
  bool encodes_key_;
  bool encodes_value_;
  std::vector<std::pair<std::string_view, std::string_view>> headers_;
};

/// What a source keeps from one consumer to the next.
struct source_state {
  const consumer_options& options;
  std::string topic;
  std::string group;
  bool starts_at_end;
  record_converter converter;
};

/// Reads with one consumer, for as long as its assignment is right.
class topic_reader {
public:
  topic_reader(source_state& state, source_host& host, std::stop_token stop)
    : state_{state},
      host_{host},
      stop_{std::move(stop)},
      consumer_{state.options, state.topic, state.group} {}

  /// Logs in, and commits the starting positions before anything is read.
  void open() {
    consumer_.log_in({state_.options.connect_timeout, stop_});
    topic_ = consumer_.describe(limit());
    positions_ = read_positions{host_.recall()};
    if (positions_.set_topic_id(topic_.id))
      host_.report_gap("topic " + cited(state_.topic)
                       + " was deleted and created again, so the source reads "
                         "the new topic from its beginning");
    place_cursors();
    commit();
    obey_cursors();
  }

  /// Returns after a request to stop, or if a new consumer is needed.
  void read() {
    host_.connected();
    for (bool goes_on = true; goes_on && !stop_.stop_requested();) {
      const auto next = fetch();
      if ((next.has_news && may_be_new_topic())
          || (has_gap_ && !accept(consumer_.describe(limit()))))
        return;
      has_gap_ = false;
      report_backlog(next.arrivals.size());
      if (!host_.take(next.arrivals))
        throw unavailable("this broker cannot store the records now");
      if (next.has_news)
        commit();
      if (next.error)
        throw failure{*next.error};
      goes_on = next.refused ? recover(*next.refused) : is_topic_unchanged();
    }
  }

private:
  using steady = std::chrono::steady_clock;

  struct fetched {
    std::vector<arrival> arrivals;
    bool has_news = false; ///< a cursor may have moved
    std::optional<std::int32_t>
      refused;                    ///< Kafka lacks this partition's offset
    std::optional<failure> error; ///< must not hold up the records before it
  };

  patience limit() const { return {state_.options.request_timeout, stop_}; }

  void place_cursors() {
    const auto group = consumer_.committed(topic_.partition_count, limit());
    // Otherwise a partition without a position is new, and is read whole.
    const bool skips_old_records =
      state_.starts_at_end && positions_.empty() && group.empty();
    for (std::int32_t i = 0; i < topic_.partition_count; ++i) {
      const auto name = std::to_string(i);
      auto*& cursor = cursors_[i];
      cursor = positions_.resume(
        name, group.contains(i) ? std::optional{group.at(i)} : std::nullopt);
      if (skips_old_records)
        cursor = &positions_.place_at_first_start(
          name, consumer_.fetch_range(i, limit()).end);
      else if (cursor == nullptr)
        cursor = &positions_.place(name, {});
    }
  }

  /// Reports the cursor's gap, and adds its seek to `seeks`.
  void collect_orders(std::int32_t partition, read_cursor& cursor,
                      partition_offsets& seeks) {
    if (const auto gap = cursor.take_gap(); !gap.empty()) {
      has_gap_ = true;
      host_.report_gap("topic " + cited(state_.topic) + ", partition "
                       + std::to_string(partition) + ": " + gap);
    }
    if (const auto offset = cursor.take_seek())
      seeks[partition] = *offset;
  }

  void obey_cursors() {
    partition_offsets seeks;
    for (const auto& [partition, cursor] : cursors_)
      collect_orders(partition, *cursor, seeks);
    consumer_.fetch_from(std::move(seeks));
  }

  fetched fetch() {
    fetched made;
    auto event = consumer_.poll(100ms);
    if (consumer_.take_lost_connection()) {
      for (const auto& one : cursors_)
        one.second->check();
      obey_cursors();
      return made;
    }
    for (std::size_t count = 0, bytes = 0; event; event = consumer_.poll(0ms)) {
      if (event->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET)
        made.refused = event->partition;
      else if (event->err && event->err != RD_KAFKA_RESP_ERR__PARTITION_EOF)
        made.error = consumer_.failure_of(*event);
      else
        bytes += pass_to_cursor(*event, made);
      if (made.refused || made.error || ++count == source_batch_records
          || bytes >= source_batch_bytes)
        break;
    }
    return made;
  }

  /// @returns the bytes that it has added.
  std::size_t pass_to_cursor(const rd_kafka_message_t& event, fetched& to) {
    auto& cursor = *cursors_.at(event.partition);
    std::size_t bytes = 0;
    to.has_news = true;
    if (event.err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
      cursor.on_end(event.offset);
    } else if (cursor.on_record(mark_of_message(event))) {
      const auto& added =
        to.arrivals.emplace_back(state_.converter.convert(event));
      bytes = added.payload.size() + added.columns.size();
    }
    partition_offsets seeks;
    collect_orders(event.partition, cursor, seeks);
    if (!seeks.empty())
      consumer_.fetch_from(std::move(seeks));
    return bytes;
  }

  /// Requires that the host has taken all records that the cursors have passed.
  void commit(bool also_unchanged = false) {
    host_.remember(positions_.encode());
    partition_offsets next;
    for (const auto& [partition, cursor] : cursors_)
      if (const auto offset = cursor->committable())
        next[partition] = *offset;
    if (next == committed_ && !also_unchanged)
      return;
    // The commit removes the sign of a new topic.
    const auto began = steady::now();
    if (may_be_new_topic())
      throw unavailable("Kafka has deleted the group's offsets");
    // After a stop there is a moment left, which saves repetitions.
    consumer_.commit(next,
                     stop_.stop_requested() ? patience{300ms, {}} : limit());
    committed_ = std::move(next);
    if (steady::now() - began < slow_commit)
      return;
    for (const auto& one : cursors_)
      if (one.second->is_following())
        one.second->check();
    obey_cursors();
  }

  /// @returns false if the topic has changed.
  bool recover(std::int32_t partition) {
    if (!accept(consumer_.describe(limit())))
      return false;
    if (!cursors_.at(partition)->on_refusal(
          consumer_.fetch_range(partition, limit())))
      throw unavailable("Kafka has refused the offset of partition "
                        + std::to_string(partition));
    obey_cursors();
    commit();
    return true;
  }

  /// The library goes on at its old offsets in a topic that was created again.
  /// But Kafka deletes a group's offsets with their topic.
  bool may_be_new_topic() {
    return !committed_.empty()
           && consumer_.lacks_offset(committed_.begin()->first);
  }

  /// @returns false if the description needs a new consumer.
  bool accept(consumer::topic_state described) {
    if (described.partition_count != topic_.partition_count
        || (!described.id.empty() && described.id != positions_.topic_id()))
      return false;
    topic_ = std::move(described);
    return true;
  }

  bool is_topic_unchanged() {
    if (const auto now = steady::now();
        now - asked_at_ >= topic_check_interval && !consumer_.is_describing()) {
      asked_at_ = now;
      consumer_.start_describing(limit());
    }
    auto described = consumer_.take_description();
    if (!described)
      return true;
    if (!accept(std::move(*described)))
      return false;
    commit(true);
    return true;
  }

  void report_backlog(std::uint64_t not_taken) {
    auto waiting = not_taken;
    for (const auto& [partition, cursor] : cursors_)
      waiting += cursor->behind(consumer_.known_range(partition));
    host_.report_backlog(waiting, trouble());
  }

  std::string trouble() const {
    if (consumer_.is_describing()
        && steady::now() - asked_at_ > state_.options.connect_timeout)
      return "Kafka does not answer in time";
    if (topic_.leaderless.empty())
      return {};
    return "partition " + std::to_string(topic_.leaderless.front()) + " of "
           + cited(state_.topic) + " has no leader";
  }

  source_state& state_;
  source_host& host_;
  std::stop_token stop_;
  read_positions positions_{source_memory{}};
  std::map<std::int32_t, read_cursor*> cursors_; ///< by partition
  partition_offsets committed_;
  /// A new topic ID would move the cursors again, so it is asked for first.
  bool has_gap_ = false;
  consumer consumer_;
  consumer::topic_state topic_;
  steady::time_point asked_at_ = steady::now(); ///< for a description
};

class kafka_source final : public source {
public:
  kafka_source(const consumer_options& options,
               const boost::json::object& parameters, std::string_view name)
    : state_{options, text_of(parameters, "topic"),
             text_of(parameters, "group_id"),
             text_of(parameters, "offset_reset_policy") == "latest",
             record_converter{parameters}} {
    if (!is_word(state_.topic, "._-") || state_.topic.size() > 249)
      throw bad_setting{"parameters.topic: must name one topic, with up to 249 "
                        "letters, digits, '.', '_' and '-'"};
    if (state_.group.size() > 255 || has_control(state_.group))
      throw bad_setting{"parameters.group_id: must have at most 255 bytes, and "
                        "no control character"};
    if (state_.group.empty())
      state_.group = "troupe-" + std::string{name};
  }

  outcome run(source_host& host, std::stop_token stop) override {
    const auto read = [&] {
      while (!stop.stop_requested())
        read_once(host, stop);
    };
    return attempt(read, {&state_.options.password, 1});
  }

  bool has_local_topic() const override {
    return state_.converter.has_local_topic();
  }

private:
  void read_once(source_host& host, const std::stop_token& stop) try {
    std::optional<topic_reader> reader;
    state_.options.gate.watch(
      [&] { reader.emplace(state_, host, stop).open(); });
    reader->read();
  } catch (const missing_topic&) {
    // All records that the topic will have are new.
    if (read_positions positions{host.recall()}; positions.empty()) {
      positions.place("0", {});
      host.remember(positions.encode());
    }
    throw;
  }

  source_state state_;
};

/// Makes the health checks of the connector.
class consumer_connection final : public connection {
public:
  explicit consumer_connection(const consumer_options& options)
    : options_{options} {}

  outcome check(std::stop_token stop) override {
    auto result = options_.attempt_login([&] {
      if (!client_)
        client_.emplace(RD_KAFKA_CONSUMER, options_, kafka_properties{});
      client_->ask_for_metadata(nullptr, {options_.connect_timeout, stop});
    });
    if (result.what != outcome::kind::done)
      client_.reset();
    return result;
  }

  outcome check(const action&, std::stop_token) override {
    return no_actions();
  }

  outcome send(const action&, std::string_view, std::span<const record>,
               std::stop_token) override {
    return no_actions();
  }

private:
  static outcome no_actions() {
    return {outcome::kind::misconfigured, "kafka_consumer has no actions"};
  }

  const consumer_options& options_;
  std::optional<kafka_client> client_;
};

class consumer_connector final : public connector {
public:
  explicit consumer_connector(const boost::json::object& checked)
    : options_{checked} {}

  std::unique_ptr<connection> open() const override {
    return std::make_unique<consumer_connection>(options_);
  }

  std::unique_ptr<action> make_action(const boost::json::object&,
                                      std::size_t) const override {
    throw bad_setting{
      "type: kafka_consumer has no actions; use kafka_producer"};
  }

  std::unique_ptr<source> make_source(const boost::json::object& parameters,
                                      std::string_view name) const override {
    return std::make_unique<kafka_source>(options_, parameters, name);
  }

private:
  consumer_options options_;
};

} // namespace

connector_type kafka_consumer_type() {
  return {.name = "kafka_consumer",
          .title = "Kafka consumer",
          .connector_settings = consumer_settings,
          .action_parameters = {},
          .source_parameters = parameters_of_source,
          .make = construct<consumer_connector>};
}

} // namespace troupe::rules::connectors
