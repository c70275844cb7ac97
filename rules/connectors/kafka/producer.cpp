#include "rules/connectors/kafka/producer.hpp"

#include <future>
#include <thread>

namespace troupe::rules::connectors {
namespace {

using namespace std::chrono_literals;

constexpr std::pair<const char*, const char*> fixed_properties[] = {
  {"client.id", "troupe"},
  {"acks", "all"},
  {"enable.idempotence", "true"},
  // Nothing goes on behind a batch that failed, and nothing is dropped by time.
  {"enable.gapless.guarantee", "true"},
  {"message.timeout.ms", "0"},
  // Long enough to queue all of a send; flushing ends it.
  {"linger.ms", "500"},
  // Or messages without a key would pass by the partitioner.
  {"sticky.partitioning.linger.ms", "0"},
  {"socket.nagle.disable", "true"},
  {"socket.keepalive.enable", "true"},
  {"reconnect.backoff.max.ms", "1000"},
};

/// Travels with a message in the place of a pointer, which could dangle.
struct ticket {
  std::uint32_t index; ///< among the records of its send
  std::int32_t hash;   ///< not negative
};

ticket ticket_for(std::size_t index, std::string_view key) {
  // The hash of Kafka's own clients.
  return {static_cast<std::uint32_t>(index),
          rd_kafka_msg_partitioner_murmur2(nullptr, key.data(), key.size(),
                                           INT32_MAX, nullptr, nullptr)};
}

std::int32_t partition_of(const rd_kafka_topic_t*, const void*, std::size_t,
                          std::int32_t partitions, void*, void* opaque) {
  return std::bit_cast<ticket>(opaque).hash % partitions;
}

outcome::kind kind_of(rd_kafka_resp_err_t error) {
  switch (error) {
  case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
  case RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE:
  case RD_KAFKA_RESP_ERR_INVALID_RECORD:
  case RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP:
    return outcome::kind::rejected;
  case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
  case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART:
  case RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION:
  case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
  case RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED:
    return outcome::kind::misconfigured;
  default:
    return outcome::kind::unavailable;
  }
}

/// Whether a message failed only because another did.
bool is_consequence(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR__PURGE_QUEUE
         || error == RD_KAFKA_RESP_ERR__PURGE_INFLIGHT
         || error == RD_KAFKA_RESP_ERR__FATAL;
}

rd_kafka_headers_t* headers_of(const record& one, std::string_view sink) {
  const auto id = record_id(sink, one.at);
  auto* headers = rd_kafka_headers_new(1);
  const auto add = [&](std::string_view name, std::string_view value) {
    rd_kafka_header_add(headers, name.data(), std::ssize(name), value.data(),
                        std::ssize(value));
  };
  if (!id.empty())
    add(record_id_name, id);
  for (std::size_t i = kafka_action::headers; i < one.parts.size(); i += 2)
    add(*one.parts[i], *one.parts[i + 1]);
  return headers;
}

rd_kafka_resp_err_t enqueue(rd_kafka_t* handle, rd_kafka_topic_t* topic,
                            const record& one, std::string_view sink,
                            ticket its) {
  const auto& key = one.parts[kafka_action::key];
  const auto& value = *one.parts[kafka_action::value];
  const std::int64_t time = std::stoll(*one.parts[kafka_action::timestamp]);
  auto* headers = headers_of(one, sink);
  // clang-format off
  const auto error = rd_kafka_producev(handle,
    RD_KAFKA_VTYPE_RKT, topic,
    RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY,
    RD_KAFKA_VTYPE_KEY, key ? key->data() : nullptr, key ? key->size() : 0,
    RD_KAFKA_VTYPE_VALUE, value.data(), value.size(),
    RD_KAFKA_VTYPE_TIMESTAMP, time,
    RD_KAFKA_VTYPE_HEADERS, headers,
    RD_KAFKA_VTYPE_OPAQUE, std::bit_cast<void*>(its),
    RD_KAFKA_VTYPE_END);
  // clang-format on
  if (error)
    rd_kafka_headers_destroy(headers);
  return error;
}

} // namespace

producer::producer(properties given) {
  given.insert(std::begin(fixed_properties), std::end(fixed_properties));
  char reason[512] = {};
  auto* conf = rd_kafka_conf_new();
  rd_kafka_conf_set_opaque(conf, this);
  rd_kafka_conf_set_dr_msg_cb(conf, on_report);
  rd_kafka_conf_set_error_cb(conf, on_error);
  rd_kafka_conf_set_log_cb(conf, nullptr);
  const auto set = [&](const auto& property) {
    return rd_kafka_conf_set(conf, property.first.c_str(),
                             property.second.c_str(), reason, sizeof reason)
           == RD_KAFKA_CONF_OK;
  };
  if (std::all_of(given.begin(), given.end(), set))
    handle_ = rd_kafka_new(RD_KAFKA_PRODUCER, conf, reason, sizeof reason);
  if (handle_ == nullptr) {
    rd_kafka_conf_destroy(conf);
    throw misconfigured(reason);
  }
}

producer::~producer() {
  for (const auto& one : topics_)
    rd_kafka_topic_destroy(one.second);
  // It waits for its threads, and one of them may wait for a silent resolver.
  std::packaged_task<void()> end{
    [handle = handle_] { rd_kafka_destroy(handle); }};
  const auto ended = end.get_future();
  try {
    std::thread{std::move(end)}.detach();
    ended.wait_for(3s);
  } catch (const std::system_error&) {
    rd_kafka_destroy(handle_);
  }
}

// Both are called within `rd_kafka_poll` and `rd_kafka_flush` alone.
void producer::on_report(rd_kafka_t*, const rd_kafka_message_t* report,
                         void* self) {
  auto& owner = *static_cast<producer*>(self);
  if (!report->err)
    owner.acknowledged_[std::bit_cast<ticket>(report->_private).index] = true;
  else if (!owner.error_ || is_consequence(owner.error_))
    owner.error_ = report->err;
}

void producer::on_error(rd_kafka_t*, int error, const char* reason,
                        void* self) {
  auto& owner = *static_cast<producer*>(self);
  if (owner.refused_
      || (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN
          && !owner.trouble_.empty()))
    return;
  owner.trouble_ = reason;
  owner.refused_ =
    error == RD_KAFKA_RESP_ERR__AUTHENTICATION
    || (error == RD_KAFKA_RESP_ERR__SSL
        && owner.trouble_.find("certificate") != std::string::npos);
}

void producer::demand_hope(const patience& limit) const {
  if (refused_)
    throw misconfigured(trouble_);
  if (limit.over())
    throw unavailable("Kafka does not acknowledge in time: " + trouble_);
}

void producer::ask_for_metadata(rd_kafka_topic_t* of, const patience& limit) {
  // The call cannot be interrupted, and an answer after its end is lost.
  constexpr int slice_ms = 1'000;
  const struct rd_kafka_metadata* answer = nullptr;
  while (rd_kafka_metadata(handle_, 0, of, &answer, slice_ms)) {
    rd_kafka_poll(handle_, 10);
    demand_hope(limit);
  }
  const auto error = of != nullptr && answer->topic_cnt > 0
                       ? answer->topics->err
                       : RD_KAFKA_RESP_ERR_NO_ERROR;
  rd_kafka_metadata_destroy(answer);
  rd_kafka_poll(handle_, 0);
  trouble_.clear();
  refused_ = false;
  if (error)
    throw failure{kind_of(error), "topic " + cited(rd_kafka_topic_name(of))
                                    + ": " + rd_kafka_err2str(error)};
}

rd_kafka_topic_t* producer::topic(const std::string& name,
                                  const kafka_action& of,
                                  const patience& limit) {
  if (const auto known = topics_.find(name); known != topics_.end())
    return known->second;
  auto* conf = rd_kafka_default_topic_conf_dup(handle_);
  rd_kafka_topic_conf_set_partitioner_cb(conf, partition_of);
  rd_kafka_topic_conf_set(conf, "compression.codec", of.compression().c_str(),
                          nullptr, 0);
  auto* made = rd_kafka_topic_new(handle_, name.c_str(), conf);
  if (made == nullptr)
    throw misconfigured("topic " + cited(name) + ": "
                        + rd_kafka_err2str(rd_kafka_last_error()));
  topics_.emplace(name, made);
  ask_for_metadata(made, limit);
  return made;
}

void producer::check(const patience& limit) {
  ask_for_metadata(nullptr, limit);
}

void producer::check(const kafka_action& of, const patience& limit) {
  const auto& name = of.constant_topic();
  ask_for_metadata(name.empty() ? nullptr : topic(name, of, limit), limit);
}

void producer::send(const kafka_action& of, std::string_view sink,
                    std::span<const record> what, const patience& limit) {
  acknowledged_.assign(what.size(), false);
  // All topics first: nothing is under way if one of them is not there.
  std::vector<rd_kafka_topic_t*> topics;
  topics.reserve(what.size());
  for (const auto& one : what)
    topics.push_back(topic(*one.parts[kafka_action::topic], of, limit));
  for (std::size_t i = 0; i < what.size() && !error_; ++i)
    error_ = enqueue(handle_, topics[i], what[i], sink,
                     ticket_for(i, of.partition_key(what[i])));
  while (rd_kafka_flush(handle_, 100) && !(error_ && limit.over()))
    demand_hope(limit);
  if (taken() < what.size())
    throw failure{kind_of(error_), is_consequence(error_) && !trouble_.empty()
                                     ? trouble_
                                     : rd_kafka_err2str(error_)};
  trouble_.clear();
  refused_ = false;
}

std::size_t producer::taken() const {
  return std::find(acknowledged_.begin(), acknowledged_.end(), false)
         - acknowledged_.begin();
}

} // namespace troupe::rules::connectors
