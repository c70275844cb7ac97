#include "rules/connectors/kafka/producer.hpp"

#include <librdkafka/rdkafka.h>
#include <utility>

namespace troupe::rules::connectors::kafka {
namespace {

constexpr api produce{0, 3, "Produce"};
constexpr api produce_with_zstd{0, 7, "Produce"};
constexpr int all_replicas = -1;

/// So long a partition may fail before the others go on without it.
constexpr std::chrono::milliseconds election_time{2'000};

bool may_be_stored(std::int16_t error) {
  return error == RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT
         || error == RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION
         || error == RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
}

bool concerns_partition(std::int16_t error) {
  return may_be_stored(error) || error == RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE
         || error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART
         || error == RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS
         || error == RD_KAFKA_RESP_ERR_KAFKA_STORAGE_ERROR;
}

refusal refusal_at(const topic_partition& place, std::int16_t error) {
  return {error, "topic " + cited(place.first) + ", partition "
                   + std::to_string(place.second)};
}

} // namespace

production::production(broker_set& brokers, const kafka_action& how,
                       std::string_view sink,
                       std::span<const record* const> records,
                       const patience& limit)
  : brokers_{brokers},
    how_{how},
    sink_{sink},
    limit_{limit} {
  for (const auto* one : records)
    layouts_.try_emplace(*one->parts[kafka_action::topic]);
  brokers_.look_up(layouts_, limit);
  topic_partition place;
  for (const auto* one : records) {
    place.first = *one->parts[kafka_action::topic];
    const auto count = std::max(
      1U, static_cast<std::uint32_t>(layouts_.at(place.first)->leaders.size()));
    place.second = static_cast<std::int32_t>(how.partition_hash(*one) % count);
    auto& queue = queues_[place];
    queue.records.push_back(one);
    queue.partitions = count;
  }
  for (const auto& [topic, layout] : layouts_)
    if (layout->error != 0)
      refuse_topic(topic, layout->error);
}

std::vector<topic_partition> production::open_partitions() const {
  std::vector<topic_partition> open;
  for (const auto& [place, queue] : queues_)
    if (queue.is_open())
      open.push_back(place);
  return open;
}

void production::fail(partition_queue& queue, const failure& why) {
  queue.has_failed = true;
  // A rejection must not be blamed on the records of another partition.
  if (!trouble_ || trouble_->kind == outcome::kind::rejected)
    trouble_ = why;
}

void production::refuse_topic(const std::string& topic, std::int16_t error) {
  brokers_.topics().expire(topic);
  const refusal why{error, "topic " + cited(topic)};
  if (!trouble_)
    trouble_ = why;
  for (auto at = queues_.lower_bound({topic, 0});
       at != queues_.end() && at->first.first == topic; ++at) {
    fail(at->second, why);
    at->second.blocked_among = 1;
  }
}

void production::retry_or_fail(const topic_partition& place,
                               const failure& why) {
  auto& queue = queues_.at(place);
  brokers_.topics().expire(place.first);
  must_pause_ = true;
  // A parked record is known to fail, and its retry delays the others.
  if (!queue.retries)
    queue.retries.emplace(queue.records.front()->parked_in.empty()
                            ? election_time
                            : std::chrono::milliseconds{0},
                          limit_.stop);
  if (limit_.over() || (queue.retries->over() && !queue.is_in_doubt)) {
    fail(queue, why);
    queue.blocked_among = queue.partitions;
  }
}

std::map<std::string, production::leader_request> production::plan_requests() {
  std::map<std::string, leader_request> requests;
  for (const auto& place : open_partitions()) {
    const auto& layout = *layouts_.at(place.first);
    const auto index = static_cast<std::size_t>(place.second);
    if (layout.error != 0) {
      refuse_topic(place.first, layout.error);
    } else if (index >= layout.leaders.size() || !layout.leaders[index]) {
      retry_or_fail(place,
                    refusal_at(place, RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE));
    } else {
      auto& request = requests[layout.leaders[index]->text()];
      request.address = *layout.leaders[index];
      request.partitions[place.first].push_back(place.second);
    }
  }
  return requests;
}

void production::send(leader_request& request, producer_state& writer,
                      const patience& limit) {
  auto& leader = brokers_.channel_to(request.address, limit);
  request.codec = how_.compression();
  if (request.codec == compression::zstd && !leader.supports(produce_with_zstd))
    request.codec = compression::none; // before Kafka 2.1
  encoder body;
  body.text_or_null(writer.transactional_id).int16(all_replicas);
  body.int32(brokers_.options().request_timeout.count());
  body.count(std::ssize(request.partitions));
  for (const auto& [topic, numbers] : request.partitions) {
    const auto bytes_max = std::min(
      brokers_.options().size_max,
      brokers_.topics().batch_bytes_max(topic, topic_table::clock::now()));
    body.text(topic).count(std::ssize(numbers));
    for (const auto number : numbers) {
      auto& queue = queues_.at({topic, number});
      if (!queue.batch)
        queue.batch = encode_batch(
          std::span{queue.records}.subspan(queue.acknowledged),
          {.sink = sink_,
           .codec = request.codec,
           .writer = writer.id,
           .first_sequence = writer.next_sequences[{topic, number}],
           .is_transactional = !writer.transactional_id.empty(),
           .bytes_max = std::min(bytes_max, queue.bytes_max)});
      body.int32(number).sized(queue.batch->bytes);
    }
  }
  leader.send(request.codec == compression::zstd ? produce_with_zstd : produce,
              body, limit);
  request.sent_on = &leader;
}

void production::receive(leader_request& request, producer_state& writer) {
  auto response = request.sent_on->receive(limit_);
  for (auto topics = response.count(); topics > 0; --topics) {
    const auto topic = response.text();
    for (auto left = response.count(); left > 0; --left) {
      const auto partition = response.int32();
      const auto error = response.int16();
      // The offset, the time and, in the newer version, the start of the log.
      response.skip(request.codec == compression::zstd ? 24 : 16);
      if (std::erase(request.partitions[topic], partition) == 0)
        throw malformed("acknowledgement");
      take_answer({topic, partition}, error, writer);
    }
  }
  for (const auto& unanswered : request.partitions)
    if (!unanswered.second.empty())
      throw malformed("acknowledgement");
}

void production::take_answer(const topic_partition& place, std::int16_t error,
                             producer_state& writer) {
  auto& queue = queues_.at(place);
  const auto count = queue.batch->records;
  if (error == 0
      || (queue.is_in_doubt
          && error == RD_KAFKA_RESP_ERR_DUPLICATE_SEQUENCE_NUMBER)) {
    auto& sequence = writer.next_sequences[place];
    sequence = static_cast<std::int32_t>(
      (static_cast<std::size_t>(sequence) + count) & std::size_t{INT32_MAX});
    queue.acknowledged += count;
    queue.batch.reset();
    queue.retries.reset();
    queue.is_in_doubt = false;
  } else if (count > 1 && !queue.retries
             && (error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE
                 || error == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE)) {
    queue.bytes_max = queue.batch->plain_size / 2;
    queue.batch.reset();
    brokers_.topics().limit_batches(place.first, queue.bytes_max,
                                    topic_table::clock::now());
  } else if (error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED) {
    refuse_topic(place.first, error);
  } else if (concerns_partition(error)) {
    queue.is_in_doubt = queue.is_in_doubt || may_be_stored(error);
    retry_or_fail(place, refusal_at(place, error));
  } else {
    fail(queue, refusal_at(place, error));
  }
}

void production::write(producer_state& writer) {
  const auto guarded = [&](leader_request& request, const auto& step) {
    try {
      step();
    } catch (const failure& failed) {
      for (const auto& [topic, numbers] : request.partitions)
        for (const auto number : numbers) {
          if (request.sent_on != nullptr)
            queues_.at({topic, number}).is_in_doubt = true;
          retry_or_fail({topic, number}, failed);
        }
    }
  };
  for (retry_pause pause; !open_partitions().empty();) {
    if (std::exchange(must_pause_, false) && pause.wait(limit_))
      brokers_.look_up(layouts_, limit_);
    auto requests = plan_requests();
    // A silent leader must leave time for the others.
    const auto shares = requests.size() == 1 ? 1 : 2;
    for (auto& entry : requests)
      guarded(entry.second,
              [&] { send(entry.second, writer, limit_.share(shares)); });
    for (auto& entry : requests)
      if (entry.second.sent_on != nullptr)
        guarded(entry.second, [&] { receive(entry.second, writer); });
  }
}

std::vector<const record*> production::unacknowledged() const {
  std::vector<const record*> open;
  for (const auto& [place, queue] : queues_)
    for (const auto* one : std::span{queue.records}.subspan(queue.acknowledged))
      open.push_back(one);
  return open;
}

void production::mark_blocked() const {
  for (const auto& [place, queue] : queues_)
    if (queue.blocked_among > 1 || how_.constant_topic().empty())
      for (const auto* one : queue.records)
        one->blocked_among = queue.blocked_among;
}

} // namespace troupe::rules::connectors::kafka
