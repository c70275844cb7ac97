#include "rules/connectors/kafka/producer.hpp"

#include "net/drivers/login_gate.hpp"
#include "protocol/safe_text.hpp"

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

/// Before 2.6.1 librdkafka repeats the client's nonce in the last message of
/// SCRAM. Kafka 4 refuses that as it does a wrong password.
std::string with_hint_about_scram(const std::string& refusal) {
  constexpr int first_correct_version = 0x02060100;
  if (rd_kafka_version() >= first_correct_version)
    return refusal;
  return protocol::shortened(refusal, 280)
         + "; if the password is right: librdkafka " + rd_kafka_version_str()
         + " sends the SCRAM nonce twice, which Kafka 4 refuses. Install "
           "librdkafka 2.6.1 or later, or use the mechanism plain over TLS";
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
  const auto mechanism = given.find("sasl.mechanisms");
  uses_scram_ =
    mechanism != given.end() && mechanism->second.starts_with("SCRAM");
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
  const bool is_in_use = slow_metadata_.valid();
  // It waits for its threads, and one of them may wait for a silent resolver.
  const auto end = std::make_shared<std::packaged_task<void()>>(
    [handle = handle_, topics = std::move(topics_),
     request = std::move(slow_metadata_)] {
      if (request.valid())
        request.wait();
      for (const auto& one : topics)
        rd_kafka_topic_destroy(one.second);
      rd_kafka_destroy(handle);
    });
  const auto ended = end->get_future();
  try {
    std::thread{[end] { (*end)(); }}.detach();
    ended.wait_for(is_in_use ? 100ms : 3'000ms);
  } catch (const std::system_error&) {
    (*end)();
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
  owner.trouble_ =
    error == RD_KAFKA_RESP_ERR__AUTHENTICATION && owner.uses_scram_
      ? with_hint_about_scram(reason)
      : reason;
  owner.refused_ =
    error == RD_KAFKA_RESP_ERR__AUTHENTICATION
    || (error == RD_KAFKA_RESP_ERR__SSL
        && owner.trouble_.find("certificate") != std::string::npos);
}

void producer::demand_hope(const patience& limit) const {
  // The library also reports a broken handshake as an authentication error.
  if (refused_ && trouble_.find("SASL authentication error") != trouble_.npos)
    throw refused_login{trouble_};
  if (refused_)
    throw misconfigured(trouble_);
  if (limit.over())
    throw unavailable("Kafka does not acknowledge in time: " + trouble_);
}

producer::metadata_answer producer::fetch_metadata(rd_kafka_t* handle,
                                                   rd_kafka_topic_t* of,
                                                   int timeout_ms) {
  const struct rd_kafka_metadata* metadata = nullptr;
  metadata_answer answer{
    rd_kafka_metadata(handle, 0, of, &metadata, timeout_ms),
    RD_KAFKA_RESP_ERR_NO_ERROR};
  if (answer.of_request)
    return answer;
  if (of != nullptr && metadata->topic_cnt > 0)
    answer.of_topic = metadata->topics->err;
  rd_kafka_metadata_destroy(metadata);
  return answer;
}

producer::metadata_answer producer::fetch_slow_metadata(rd_kafka_topic_t* of,
                                                        const patience& limit) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(
    limit.deadline - std::chrono::steady_clock::now());
  slow_metadata_ = std::async(std::launch::async, fetch_metadata, handle_, of,
                              static_cast<int>(std::max(left, 1ms).count()));
  while (slow_metadata_.wait_for(limit.slice()) != std::future_status::ready) {
    rd_kafka_poll(handle_, 0);
    demand_hope(limit);
  }
  return slow_metadata_.get();
}

void producer::ask_for_metadata(rd_kafka_topic_t* of, const patience& limit) {
  // An answer that comes after the end of its call is lost. Short calls do
  // until a broker that is connected has let one of them time out.
  const auto fetch = [&] {
    return is_slow_ ? fetch_slow_metadata(of, limit)
                    : fetch_metadata(handle_, of, 1'000);
  };
  auto answer = fetch();
  for (; answer.of_request; answer = fetch()) {
    is_slow_ = is_slow_ || answer.of_request == RD_KAFKA_RESP_ERR__TIMED_OUT;
    rd_kafka_poll(handle_, 10);
    demand_hope(limit);
  }
  const auto error = answer.of_topic;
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
  // All topics first: nothing is under way if one of them is not there.
  std::vector<rd_kafka_topic_t*> topics;
  topics.reserve(what.size());
  for (const auto& one : what)
    topics.push_back(topic(*one.parts[kafka_action::topic], of, limit));
  acknowledged_.assign(what.size(), false);
  for (std::size_t i = 0; i < what.size() && !error_; ++i)
    error_ = enqueue(handle_, topics[i], what[i], sink,
                     ticket_for(i, of.partition_key(what[i])));
  while (rd_kafka_flush(handle_, 100) && !(error_ && limit.over()))
    demand_hope(limit);
  if (std::count(acknowledged_.begin(), acknowledged_.end(), false) != 0)
    throw failure{kind_of(error_), is_consequence(error_) && !trouble_.empty()
                                     ? trouble_
                                     : rd_kafka_err2str(error_)};
  acknowledged_.clear();
  trouble_.clear();
  refused_ = false;
}

void producer::describe_progress(outcome& of) const {
  std::vector<std::size_t> open;
  for (std::size_t i = 0; i < acknowledged_.size(); ++i)
    if (!acknowledged_[i])
      open.push_back(i);
  if (open.empty())
    return;
  of.taken = open.front();
  const bool has_answered = error_ && !is_consequence(error_);
  if (has_answered && of.taken + open.size() == acknowledged_.size())
    return;
  // Kafka refuses whole batches, so not all that is open is at fault. These
  // records are sent once more without the others, and are rejected then.
  if (of.what == outcome::kind::rejected)
    of.what = outcome::kind::unavailable;
  of.culprits = std::move(open);
}

} // namespace troupe::rules::connectors
