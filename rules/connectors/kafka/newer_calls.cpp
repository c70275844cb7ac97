#include "rules/connectors/kafka/newer_calls.hpp"

#include <dlfcn.h>
#include <memory>

namespace troupe::rules::connectors {
namespace {

template <class Signature>
Signature* library_call(const char* name) {
  return reinterpret_cast<Signature*>(::dlsym(RTLD_DEFAULT, name));
}

/// Version 2.3 has added all of these together.
struct topic_calls {
  template <class Signature>
  struct call {
    explicit call(const char* name) : run{library_call<Signature>(name)} {}
    Signature* run;
  };

  call<void*(const char**, std::size_t)> collect{
    "rd_kafka_TopicCollection_of_topic_names"};
  call<void(void*)> destroy{"rd_kafka_TopicCollection_destroy"};
  call<void(rd_kafka_t*, const void*, const rd_kafka_AdminOptions_t*,
            rd_kafka_queue_t*)>
    describe{"rd_kafka_DescribeTopics"};
  call<const void**(const rd_kafka_event_t*, std::size_t*)> topics{
    "rd_kafka_DescribeTopics_result_topics"};
  call<const void*(const void*)> id{"rd_kafka_TopicDescription_topic_id"};
  call<const char*(const void*)> text{"rd_kafka_Uuid_base64str"};
};

template <class T>
std::unique_ptr<T, void (*)(T*)> with_deleter(T* made, void (*destroy)(T*)) {
  return {made, destroy};
}

} // namespace

std::int32_t leader_epoch_of(const rd_kafka_message_t& record) {
  static auto* const epoch =
    library_call<std::int32_t(const rd_kafka_message_t*)>(
      "rd_kafka_message_leader_epoch");
  return epoch != nullptr ? epoch(&record) : -1;
}

std::string fetch_topic_id(rd_kafka_t* client, const char* topic,
                           int timeout_ms) {
  static const topic_calls calls;
  if (calls.id.run == nullptr || calls.text.run == nullptr)
    return {};
  const auto names =
    with_deleter(calls.collect.run(&topic, 1), calls.destroy.run);
  const auto replies =
    with_deleter(rd_kafka_queue_new(client), rd_kafka_queue_destroy);
  const auto options =
    with_deleter(rd_kafka_AdminOptions_new(client, RD_KAFKA_ADMIN_OP_ANY),
                 rd_kafka_AdminOptions_destroy);
  rd_kafka_AdminOptions_set_request_timeout(options.get(), timeout_ms, nullptr,
                                            0);
  calls.describe.run(client, names.get(), options.get(), replies.get());
  const auto reply = with_deleter(
    rd_kafka_queue_poll(replies.get(), 2 * timeout_ms), rd_kafka_event_destroy);
  if (!reply || rd_kafka_event_error(reply.get()))
    return {};
  std::size_t count = 0;
  const auto* const* found = calls.topics.run(reply.get(), &count);
  const char* text =
    count == 1 ? calls.text.run(calls.id.run(*found)) : nullptr;
  const std::string id = text != nullptr ? text : "";
  // The ID is zero if the topic is unknown, or the server has no IDs.
  return id.find_first_not_of('A') == std::string::npos ? "" : id;
}

} // namespace troupe::rules::connectors
