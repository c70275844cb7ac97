#include "rules/connectors/kafka/consumer.hpp"

#include "rules/connectors/kafka/newer_calls.hpp"

#include <cstring>
#include <utility>

namespace troupe::rules::connectors {
namespace {

/// The metadata of a source's commits. Kafka's tools leave it empty.
constexpr std::string_view own_commit_mark = "troupe";
/// A silent broker must not delay the description of a topic for long.
constexpr int topic_id_timeout_ms = 2'000;

kafka_properties consumer_properties(const std::string& group) {
  kafka_properties all{
    {"group.id", group},
    {"enable.auto.commit", "false"},
    {"enable.auto.offset.store", "false"},
    // The source reports a gap before it continues behind it.
    {"auto.offset.reset", "error"},
    {"isolation.level", "read_committed"},
    {"enable.partition.eof", "true"},
    {"allow.auto.create.topics", "false"},
    // How long a commit waits for a coordinator, also when the client closes.
    {"session.timeout.ms", "10000"},
    // These bound the memory. Kafka sends a larger record all the same.
    {"queued.min.messages", "20000"},
    {"queued.max.messages.kbytes", "8192"},
    {"fetch.max.bytes", "524288"},
    {"message.max.bytes", "524288"}};
  // Otherwise fetching rests for a second whenever the queue has been full.
  constexpr int version_with_queue_backoff = 0x02020000;
  if (rd_kafka_version() >= version_with_queue_backoff)
    all["fetch.queue.backoff.ms"] = "10";
  return all;
}

using partition_list = std::shared_ptr<rd_kafka_topic_partition_list_t>;

partition_list list_of_partitions(const std::string& topic,
                                  const partition_offsets& offsets) {
  partition_list list{
    rd_kafka_topic_partition_list_new(static_cast<int>(offsets.size())),
    rd_kafka_topic_partition_list_destroy};
  for (const auto& [partition, offset] : offsets)
    rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), partition)
      ->offset = offset;
  return list;
}

partition_offsets all_partitions(std::int32_t partition_count) {
  partition_offsets offsets;
  for (std::int32_t i = 0; i < partition_count; ++i)
    offsets.emplace(i, RD_KAFKA_OFFSET_BEGINNING);
  return offsets;
}

std::span<const rd_kafka_topic_partition_t>
partitions_in(const rd_kafka_topic_partition_list_t* list) {
  if (list == nullptr)
    return {};
  return {list->elems, static_cast<std::size_t>(list->cnt)};
}

/// The error of a request, or else that of its first partition that has one.
rd_kafka_resp_err_t first_error(rd_kafka_resp_err_t of_request,
                                const rd_kafka_topic_partition_list_t* list) {
  for (const auto& partition : partitions_in(list))
    if (!of_request)
      of_request = partition.err;
  return of_request;
}

} // namespace

struct consumer::metadata_reply {
  void fetch(rd_kafka_t* handle, rd_kafka_topic_t* of, int timeout_ms) {
    const struct rd_kafka_metadata* metadata = nullptr;
    error = rd_kafka_metadata(handle, 0, of, &metadata, timeout_ms);
    if (error)
      return;
    const auto* found = metadata->topic_cnt > 0 ? metadata->topics : nullptr;
    error = found != nullptr ? found->err : RD_KAFKA_RESP_ERR__BAD_MSG;
    topic.partition_count = found != nullptr ? found->partition_cnt : 0;
    for (std::int32_t i = 0; i < topic.partition_count; ++i)
      if (found->partitions[i].leader < 0)
        topic.leaderless.push_back(found->partitions[i].id);
    rd_kafka_metadata_destroy(metadata);
    if (!error)
      topic.id =
        fetch_topic_id(handle, rd_kafka_topic_name(of), topic_id_timeout_ms);
  }

  rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
  topic_state topic{};
};

consumer::consumer(const kafka_client_options& options, std::string topic,
                   std::string group)
  : topic_{std::move(topic)},
    group_{std::move(group)},
    client_{RD_KAFKA_CONSUMER, options, consumer_properties(group_)},
    replies_{rd_kafka_queue_new(client_.handle()), rd_kafka_queue_destroy} {}

failure consumer::failure_of(rd_kafka_resp_err_t error,
                             const std::string& text) const {
  const auto group = "group " + cited(group_) + ": ";
  switch (error) {
  case RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID:
  case RD_KAFKA_RESP_ERR_ILLEGAL_GENERATION:
  case RD_KAFKA_RESP_ERR_REBALANCE_IN_PROGRESS:
    return misconfigured(group
                         + "it has members; stop those consumers, or give the "
                           "source another group_id");
  case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
    return misconfigured(group + text);
  case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
  case RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION:
    return misconfigured("topic " + cited(topic_) + ": " + text);
  default:
    const auto trouble = client_.trouble();
    return unavailable("topic " + cited(topic_) + ": " + text
                       + (trouble.empty() ? "" : "; " + trouble));
  }
}

failure consumer::failure_of(const rd_kafka_message_t& error) const {
  return failure_of(error.err, rd_kafka_message_errstr(&error));
}

void consumer::finish(const patience& limit) {
  while (!client_.has_finished(limit.slice())) {
    client_.demand_hope(limit);
    // A refusal of the group arrives here, and does not end the call.
    if (const auto news =
          assigned_.empty() ? poll({}) : event{nullptr, nullptr};
        news && news->err == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED)
      throw failure_of(*news);
  }
}

void consumer::start_describing(const patience& limit) {
  description_ = std::make_shared<metadata_reply>();
  client_.start([reply = description_, handle = client_.handle(),
                 topic = client_.add_topic(topic_)](
                  int left_ms) { reply->fetch(handle, topic, left_ms); },
                limit);
}

std::optional<consumer::topic_state> consumer::take_description() {
  const bool has_come = client_.has_finished({}) && description_;
  client_.demand_login();
  if (!has_come)
    return std::nullopt;
  const auto reply = std::exchange(description_, nullptr);
  const std::string text = rd_kafka_err2str(reply->error);
  if (reply->error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
    throw missing_topic{"topic " + cited(topic_) + ": " + text};
  if (reply->error)
    throw failure_of(reply->error, text);
  note_trouble();
  client_.forget_trouble();
  noted_trouble_.clear();
  return std::move(reply->topic);
}

consumer::topic_state consumer::describe(const patience& limit) {
  finish(limit); // of an earlier description
  start_describing(limit);
  finish(limit);
  return take_description().value_or(topic_state{});
}

std::map<std::int32_t, group_offset>
consumer::committed(std::int32_t partition_count, const patience& limit) {
  const auto list = list_of_partitions(topic_, all_partitions(partition_count));
  const auto error = std::make_shared<rd_kafka_resp_err_t>();
  client_.start(
    [list, error, handle = client_.handle()](int left_ms) {
      *error = rd_kafka_committed(handle, list.get(), left_ms);
    },
    limit);
  finish(limit);
  if (const auto first = first_error(*error, list.get()))
    throw failure_of(first, rd_kafka_err2str(first));
  std::map<std::int32_t, group_offset> found;
  for (const auto& one : partitions_in(list.get())) {
    const std::string_view mark{static_cast<const char*>(one.metadata),
                                one.metadata_size};
    if (one.offset >= 0)
      found[one.partition] = {one.offset, mark == own_commit_mark
                                            ? group_offset::author::troupe
                                            : group_offset::author::other};
  }
  return found;
}

bool consumer::lacks_offset(std::int32_t partition) {
  constexpr int timeout_ms = 500; // A stop cannot interrupt the call.
  const auto list = list_of_partitions(topic_, {{partition, 0}});
  const auto error =
    rd_kafka_committed(client_.handle(), list.get(), timeout_ms);
  return !first_error(error, list.get()) && list->elems->offset < 0;
}

void consumer::commit(const partition_offsets& next, const patience& limit) {
  if (next.empty())
    return;
  const auto list = list_of_partitions(topic_, next);
  for (auto& one : std::span{list->elems, next.size()}) {
    one.metadata_size = own_commit_mark.size();
    one.metadata =
      rd_kafka_mem_malloc(nullptr, one.metadata_size); // The list frees it.
    std::memcpy(one.metadata, own_commit_mark.data(), one.metadata_size);
  }
  auto error = rd_kafka_commit_queue(client_.handle(), list.get(),
                                     replies_.get(), nullptr, nullptr);
  while (!error) {
    const std::unique_ptr<rd_kafka_event_t, void (*)(rd_kafka_event_t*)> reply{
      rd_kafka_queue_poll(replies_.get(),
                          static_cast<int>(limit.slice().count())),
      rd_kafka_event_destroy};
    if (!reply) {
      client_.poll();
      client_.demand_hope(limit);
      continue;
    }
    error = first_error(rd_kafka_event_error(reply.get()),
                        rd_kafka_event_topic_partition_list(reply.get()));
    if (!error)
      return;
  }
  throw failure_of(error, std::string{"cannot commit the offsets: "}
                            + rd_kafka_err2str(error));
}

offset_range consumer::fetch_range(std::int32_t partition,
                                   const patience& limit) {
  finish(limit); // of a description
  const auto range = std::make_shared<offset_range>();
  const auto error = std::make_shared<rd_kafka_resp_err_t>();
  client_.start(
    [range, error, partition, topic = topic_,
     handle = client_.handle()](int left_ms) {
      *error = rd_kafka_query_watermark_offsets(
        handle, topic.c_str(), partition, &range->first, &range->end, left_ms);
    },
    limit);
  finish(limit);
  if (*error)
    throw failure_of(*error, "partition " + std::to_string(partition) + ": "
                               + rd_kafka_err2str(*error));
  return *range;
}

offset_range consumer::known_range(std::int32_t partition) const {
  offset_range range;
  rd_kafka_get_watermark_offsets(client_.handle(), topic_.c_str(), partition,
                                 &range.first, &range.end);
  return range;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the loop changes it.
void consumer::fetch_from(partition_offsets next) {
  const auto change = [this](auto* call, const partition_offsets& offsets) {
    if (offsets.empty())
      return;
    const std::unique_ptr<rd_kafka_error_t, void (*)(rd_kafka_error_t*)> error{
      call(client_.handle(), list_of_partitions(topic_, offsets).get()),
      rd_kafka_error_destroy};
    if (error)
      throw failure_of(rd_kafka_error_code(error.get()),
                       rd_kafka_error_string(error.get()));
  };
  partition_offsets running;
  for (auto& [partition, offset] : next) {
    offset = offset < 0 ? RD_KAFKA_OFFSET_BEGINNING : offset;
    if (!assigned_.insert(partition).second)
      running[partition] = offset;
  }
  // Unlike a seek, this also restarts a partition that an error has stopped.
  change(&rd_kafka_incremental_unassign, running);
  change(&rd_kafka_incremental_assign, next);
}

void consumer::note_trouble() {
  if (auto trouble = client_.trouble(); trouble != noted_trouble_) {
    noted_trouble_ = std::move(trouble);
    has_lost_connection_ = true;
  }
}

bool consumer::take_lost_connection() {
  client_.poll();
  note_trouble();
  return std::exchange(has_lost_connection_, false);
}

consumer::event consumer::poll(std::chrono::milliseconds timeout) {
  return {
    rd_kafka_consumer_poll(client_.handle(), static_cast<int>(timeout.count())),
    rd_kafka_message_destroy};
}

} // namespace troupe::rules::connectors
