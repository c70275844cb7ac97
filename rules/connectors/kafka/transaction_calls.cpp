#include "rules/connectors/kafka/transaction_calls.hpp"

namespace troupe::rules::connectors {
namespace {

using namespace std::chrono_literals;

template <class T>
using kafka_owned = std::unique_ptr<T, void (*)(T*)>;

/// The default of `transaction.max.timeout.ms` in Kafka's brokers.
constexpr std::chrono::milliseconds transaction_timeout_max = 15min;

std::string advice_for_transactions(rd_kafka_resp_err_t error) {
  switch (error) {
  case RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
  case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
  case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
    return "; exactly_once needs the rights Write on the topic and on the "
           "transactional IDs that begin with troupe-, and Read on the groups "
           "that begin with troupe- and on cursor_topic";
  case RD_KAFKA_RESP_ERR_INVALID_TRANSACTION_TIMEOUT:
    return "; lower the connector's request_timeout";
  case RD_KAFKA_RESP_ERR__FENCED:
    return "; another node has written this shard, as after a change of leader";
  case RD_KAFKA_RESP_ERR_UNSTABLE_OFFSET_COMMIT:
    return "; Kafka has an open transaction for this group. If none is "
           "running, restart the Kafka broker that coordinates the group";
  default:
    return {};
  }
}

/// Takes over the result of a transactional call, which is null on success.
void demand_transaction(rd_kafka_error_t* result, const std::string& name) {
  const kafka_owned<rd_kafka_error_t> error{result, rd_kafka_error_destroy};
  if (!error)
    return;
  const auto code = rd_kafka_error_code(error.get());
  throw failure{kind_of_kafka_error(code),
                "transaction " + name + ": "
                  + rd_kafka_error_string(error.get())
                  + advice_for_transactions(code)};
}

kafka_owned<rd_kafka_topic_partition_list_t>
first_partition_of(const std::string& topic) {
  kafka_owned<rd_kafka_topic_partition_list_t> list{
    rd_kafka_topic_partition_list_new(1),
    rd_kafka_topic_partition_list_destroy};
  rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), 0);
  return list;
}

/// Blocks, and cannot be interrupted.
void commit_with_offset(rd_kafka_t* handle, const std::string& name,
                        const offset_place& place, const std::string& text,
                        int timeout_ms) {
  const auto offsets = first_partition_of(place.topic);
  auto& partition = offsets->elems[0];
  partition.offset = 0;
  partition.metadata = rd_kafka_mem_malloc(handle, text.size());
  partition.metadata_size =
    text.copy(static_cast<char*>(partition.metadata), text.size());
  const kafka_owned<rd_kafka_consumer_group_metadata_t> group{
    rd_kafka_consumer_group_metadata_new(place.group.c_str()),
    rd_kafka_consumer_group_metadata_destroy};
  demand_transaction(rd_kafka_send_offsets_to_transaction(
                       handle, offsets.get(), group.get(), timeout_ms),
                     name);
  demand_transaction(rd_kafka_commit_transaction(handle, timeout_ms), name);
}

struct offset_answer {
  rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
  std::optional<std::string> metadata{}; ///< nullopt: nothing is committed
};

offset_answer offset_in(rd_kafka_event_t* event) {
  if (const auto error = rd_kafka_event_error(event))
    return {error};
  std::size_t count = 0;
  const auto* const* groups = rd_kafka_ListConsumerGroupOffsets_result_groups(
    rd_kafka_event_ListConsumerGroupOffsets_result(event), &count);
  if (count != 1)
    return {RD_KAFKA_RESP_ERR__BAD_MSG};
  if (const auto* error = rd_kafka_group_result_error(groups[0]))
    return {rd_kafka_error_code(error)};
  const auto* list = rd_kafka_group_result_partitions(groups[0]);
  if (list == nullptr || list->cnt != 1)
    return {RD_KAFKA_RESP_ERR__BAD_MSG};
  const auto& partition = list->elems[0];
  if (partition.err || partition.offset < 0)
    return {partition.err};
  return {.metadata = std::string{static_cast<const char*>(partition.metadata),
                                  partition.metadata_size}};
}

/// An offset that an open transaction may still change gives an error.
/// @param earlier  the error of the previous attempt, which is the result if
///                 the time runs out.
offset_answer fetch_stable_offset(kafka_client& client,
                                  const std::string& group,
                                  const std::string& topic,
                                  rd_kafka_resp_err_t earlier,
                                  const patience& limit) {
  const kafka_owned<rd_kafka_queue_t> replies{
    rd_kafka_queue_new(client.handle()), rd_kafka_queue_destroy};
  const kafka_owned<rd_kafka_AdminOptions_t> options{
    rd_kafka_AdminOptions_new(client.handle(),
                              RD_KAFKA_ADMIN_OP_LISTCONSUMERGROUPOFFSETS),
    rd_kafka_AdminOptions_destroy};
  demand_transaction(
    rd_kafka_AdminOptions_set_require_stable_offsets(options.get(), 1), group);
  auto* request = rd_kafka_ListConsumerGroupOffsets_new(
    group.c_str(), first_partition_of(topic).get());
  rd_kafka_ListConsumerGroupOffsets(client.handle(), &request, 1, options.get(),
                                    replies.get());
  rd_kafka_ListConsumerGroupOffsets_destroy(request);
  for (;;) {
    const kafka_owned<rd_kafka_event_t> reply{
      rd_kafka_queue_poll(replies.get(),
                          static_cast<int>(limit.slice().count())),
      rd_kafka_event_destroy};
    if (reply)
      return offset_in(reply.get());
    client.poll();
    if (earlier && limit.over())
      return {earlier};
    client.demand_hope(limit);
  }
}

} // namespace

kafka_properties transaction_properties(const std::string& id,
                                        std::chrono::milliseconds timeout) {
  return {{"transactional.id", id},
          {"transaction.timeout.ms",
           std::to_string(std::min(timeout, transaction_timeout_max).count())}};
}

void init_transactions(kafka_client& writer, const std::string& id,
                       const patience& limit) {
  writer.await(
    [handle = writer.handle(), id](int left_ms) {
      demand_transaction(rd_kafka_init_transactions(handle, left_ms), id);
    },
    limit);
}

void begin_transaction(kafka_client& writer, const std::string& id) {
  demand_transaction(rd_kafka_begin_transaction(writer.handle()), id);
}

void commit_with_text(kafka_client& writer, const std::string& id,
                      const offset_place& place, const std::string& text,
                      const patience& limit) {
  writer.await(
    [handle = writer.handle(), id, place, text](int left_ms) {
      commit_with_offset(handle, id, place, text, left_ms);
    },
    limit);
}

std::optional<std::string> fetch_text(kafka_client& reader,
                                      const offset_place& place,
                                      const patience& limit) {
  for (offset_answer answer;;) {
    answer = fetch_stable_offset(reader, place.group, place.topic, answer.error,
                                 limit);
    if (!answer.error)
      return std::move(answer.metadata);
    const auto kind = kind_of_kafka_error(answer.error);
    if (kind != outcome::kind::unavailable || limit.over())
      throw failure{kind, "the offset of the group " + place.group + ": "
                            + rd_kafka_err2str(answer.error)
                            + advice_for_transactions(answer.error)};
    reader.poll(50); // The coordinator is moving, or a transaction is ending.
  }
}

} // namespace troupe::rules::connectors
