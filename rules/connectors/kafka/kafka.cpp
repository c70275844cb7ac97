// The type `kafka_producer`: its settings, and the producers for each batch.
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/kafka/transaction_pool.hpp"

#include <numeric>

namespace troupe::rules::connectors {
namespace {

constexpr auto producer_settings =
  joined(kafka_client_settings,
         std::to_array<setting>({
           {"allow_auto_topic_creation", setting::kind::boolean,
            "Whether Kafka is asked to create missing topics.", "false"},
           {.name = "max_message_bytes",
            .type = setting::kind::integer,
            .help = "Larger messages are dead letters.",
            .otherwise = "1000000",
            .least = 1'000},
           timeout_setting(
             "request_timeout",
             "After this time without acknowledgement a batch is sent again.",
             R"("30s")", 1'000),
         }));

struct producer_options : kafka_client_options {
  explicit producer_options(const boost::json::object& checked)
    : kafka_client_options{checked},
      size_max{
        static_cast<std::size_t>(integer_of(checked, "max_message_bytes"))},
      request_timeout{duration_of(checked, "request_timeout")} {
    properties["message.max.bytes"] = std::to_string(size_max);
    properties["allow.auto.create.topics"] =
      boolean_of(checked, "allow_auto_topic_creation") ? "true" : "false";
  }

  std::size_t size_max;
  std::chrono::milliseconds request_timeout;
};

/// Whether one transaction takes both records, or neither is stored.
bool goes_with(const record& one, const record& other) {
  return one.at.sequence == 0
           ? other.at.sequence == 0
           : other.at.sequence != 0 && one.at.shard == other.at.shard;
}

/// Translates the failure of a part of a batch for the whole batch.
/// @param open  the records that have not been sent yet.
outcome outcome_of_batch(outcome result, std::span<const record* const> part,
                         std::vector<const record*> open,
                         std::span<const record> batch) {
  for (const auto index : result.culprits)
    open.push_back(part[index]);
  if (result.culprits.empty())
    open.push_back(part[result.taken]);
  std::vector<std::size_t> indices;
  indices.reserve(open.size());
  for (const auto* one : open)
    indices.push_back(static_cast<std::size_t>(one - batch.data()));
  std::sort(indices.begin(), indices.end());
  result.taken = indices.front();
  if (!result.culprits.empty())
    result.culprits = std::move(indices);
  return result;
}

class kafka_connection final : public connection {
public:
  kafka_connection(const producer_options& options, transaction_pool& pool,
                   kafka_fence* fence)
    : options_{options},
      transactions_{pool},
      fence_{fence} {}

  outcome check(std::stop_token stop) override {
    transactions_.close_unused_since(transaction_pool::clock::now()
                                     - transaction_pool::idle_max);
    return with_producer([&] {
      producer_->client().ask_for_metadata(nullptr,
                                           {options_.connect_timeout, stop});
    });
  }

  outcome check(const action& of, std::stop_token stop) override {
    const auto& kafka = static_cast<const kafka_action&>(of);
    const auto& topic = kafka.constant_topic();
    const auto& cursor_topic = kafka.cursor_topic();
    if (topic.empty() && cursor_topic.empty())
      return check(stop);
    return with_producer([&] {
      const patience limit{options_.connect_timeout, stop};
      if (!topic.empty())
        producer_->check(topic, kafka, limit);
      if (!cursor_topic.empty() && cursor_topic != topic)
        producer_->check(cursor_topic, kafka, limit);
      if (!cursor_topic.empty() && fence_ != nullptr)
        fence_->check(cursor_topic, limit);
    });
  }

  outcome send(const action& of, std::string_view sink,
               std::span<const record> what, std::stop_token stop) override {
    const auto& kafka = static_cast<const kafka_action&>(of);
    std::vector<const record*> left;
    left.reserve(what.size());
    for (const auto& one : what)
      left.push_back(&one);
    if (!kafka.is_exactly_once())
      return send_plainly(kafka, sink, left, stop);
    while (!left.empty()) {
      std::vector<const record*> part;
      std::vector<const record*> others;
      for (const auto* one : left)
        (goes_with(*left.front(), *one) ? part : others).push_back(one);
      // Any node may have messages that are not stored, and must not fence the
      // shard's leader for them.
      auto result = part.front()->at.sequence == 0
                      ? send_plainly(kafka, sink, part, stop)
                      : send_in_transaction(kafka, sink, part, stop);
      if (result.what != outcome::kind::done)
        return outcome_of_batch(std::move(result), part, std::move(others),
                                what);
      left = std::move(others);
    }
    return {};
  }

private:
  outcome with_producer(const std::function<void()>& work) {
    auto result = options_.attempt_login([&] {
      if (!producer_ || producer_->has_too_many_topics())
        producer_.emplace(options_);
      work();
    });
    if (result.what != outcome::kind::done && producer_) {
      producer_->describe_progress(result);
      producer_.reset();
    }
    return result;
  }

  outcome send_plainly(const kafka_action& of, std::string_view sink,
                       std::span<const record* const> what,
                       const std::stop_token& stop) {
    return with_producer([&] {
      producer_->send(of, sink, what, {options_.request_timeout, stop});
    });
  }

  std::unique_ptr<transactional_producer>
  make_writer(std::string_view sink, const cursors& at,
              std::uint16_t shard) const {
    const auto name =
      fence_ != nullptr ? fence_->shared_name_of(sink) : at.sink();
    return std::make_unique<transactional_producer>(
      options_, options_.request_timeout, at.sink(), shard,
      transactional_producer::name_of(name, shard), fence_);
  }

  /// @param part  stored records of one shard.
  outcome send_in_transaction(const kafka_action& of, std::string_view sink,
                              std::span<const record* const> part,
                              const std::stop_token& stop) {
    const patience limit{options_.request_timeout, stop};
    const auto shard = part.front()->at.shard;
    auto at = cursors::of_part(sink, part);
    const auto name = transactional_producer::name_of(at.sink(), shard);
    auto writer = transactions_.take(name);
    bool is_writing = false;
    auto result = options_.attempt_login([&] {
      if (fence_ != nullptr) // A new producer would end the recovered one.
        fence_->demand_current();
      if (!writer || !writer->suits(of))
        writer = make_writer(sink, at, shard);
      writer->load(at, of, limit);
      std::vector<const record*> fresh;
      for (const auto* one : part)
        if (at.pass(*one))
          fresh.push_back(one);
      if (fresh.empty())
        return;
      is_writing = true;
      writer->write(of, sink, fresh, limit);
      is_writing = false;
      writer->commit(at, limit);
    });
    if (result.what == outcome::kind::done) {
      transactions_.put_back(name, std::move(writer));
    } else if (!is_writing || result.what == outcome::kind::unavailable) {
      // No record is at fault, and the commit may be in doubt. As culprits, the
      // records do not become dead letters when other shards succeed.
      if (result.what == outcome::kind::rejected)
        result.what = outcome::kind::misconfigured;
      result.culprits.resize(part.size());
      std::iota(result.culprits.begin(), result.culprits.end(), std::size_t{0});
    }
    return result;
  }

  const producer_options& options_;
  transaction_pool& transactions_;
  kafka_fence* fence_; ///< null outside a cluster
  std::optional<producer> producer_;
};

class kafka_connector final : public connector {
public:
  explicit kafka_connector(const boost::json::object& checked)
    : options_{checked} {}

  std::unique_ptr<connection> open() const override {
    return std::make_unique<kafka_connection>(options_, transactions_,
                                              fence_.get());
  }

  void set_fence(const std::shared_ptr<history_fence>& fence) override {
    fence_ =
      std::make_unique<kafka_fence>(options_, options_.request_timeout, fence);
  }

  /// A producer reads the fence only when it starts.
  bool is_checked_while_busy(const action& of) const override {
    return fence_ != nullptr
           && static_cast<const kafka_action&>(of).is_exactly_once();
  }

  std::unique_ptr<action> make_action(const boost::json::object& parameters,
                                      std::size_t) const override {
    return std::make_unique<kafka_action>(parameters, options_.size_max);
  }

private:
  producer_options options_;
  std::unique_ptr<kafka_fence> fence_;
  mutable transaction_pool transactions_;
};

} // namespace

connector_type kafka_producer_type() {
  return {"kafka_producer",           "Kafka", producer_settings,
          kafka_action::parameters(), {},      2'000,
          construct<kafka_connector>};
}

} // namespace troupe::rules::connectors
