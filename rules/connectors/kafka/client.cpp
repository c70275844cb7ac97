#include "rules/connectors/kafka/client.hpp"

#include "protocol/safe_text.hpp"
#include "rules/connectors/kafka/kerberos_login.hpp"

#include <cerrno>
#include <mutex>
#include <sys/socket.h>
#include <thread>
#include <utility>

namespace troupe::rules::connectors {
namespace {

using namespace std::chrono_literals;

/// The library also reports a broken handshake as an authentication error.
bool is_refused_password(std::string_view reason) {
  return reason.contains("SASL authentication error");
}

/// Says what to install if a login has failed for lack of it.
std::string with_advice(const std::string& reason, std::string_view mechanism) {
  if (reason.contains("No worthy mechs"))
    return "libsasl2 has no module for Kerberos. Install the package "
           "libsasl2-modules-gssapi-mit, and restart the broker";
  // Before 2.6.1 librdkafka repeats the client's nonce in the last message of
  // SCRAM. Kafka 4 refuses that as it does a wrong password.
  constexpr int first_correct_version = 0x02060100;
  if (!mechanism.starts_with("SCRAM") || !is_refused_password(reason)
      || rd_kafka_version() >= first_correct_version)
    return reason;
  return protocol::shortened(reason, 200)
         + "; if the password is right: librdkafka " + rd_kafka_version_str()
         + " sends the SCRAM nonce twice, which Kafka 4 refuses. Install "
           "librdkafka 2.6.1 or later, as Troupe's packages have, or use the "
           "mechanism plain over TLS";
}

struct metadata_answer {
  rd_kafka_resp_err_t of_request = RD_KAFKA_RESP_ERR_NO_ERROR;
  rd_kafka_resp_err_t of_topic = RD_KAFKA_RESP_ERR_NO_ERROR;
};

/// Blocks, and cannot be interrupted.
metadata_answer fetch_metadata(rd_kafka_t* handle, rd_kafka_topic_t* of,
                               int timeout_ms) {
  const struct rd_kafka_metadata* metadata = nullptr;
  metadata_answer answer{
    rd_kafka_metadata(handle, 0, of, &metadata, timeout_ms)};
  if (answer.of_request)
    return answer;
  if (of != nullptr && metadata->topic_cnt > 0)
    answer.of_topic = metadata->topics->err;
  rd_kafka_metadata_destroy(metadata);
  return answer;
}

} // namespace

outcome::kind kind_of_kafka_error(rd_kafka_resp_err_t error) {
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
  case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
  case RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED:
  case RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
  case RD_KAFKA_RESP_ERR_INVALID_TRANSACTION_TIMEOUT:
    return outcome::kind::misconfigured;
  default:
    return outcome::kind::unavailable;
  }
}

struct kafka_client::callbacks {
  static void on_error(rd_kafka_t*, int error, const char* reason,
                       void* opaque) {
    auto& self = *static_cast<callbacks*>(opaque);
    const std::lock_guard lock(self.mutex);
    if (self.refusal
        || (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN
            && !self.trouble.empty()))
      return;
    self.trouble = with_advice(reason, self.mechanism);
    if (error == RD_KAFKA_RESP_ERR__AUTHENTICATION
        && is_refused_password(reason))
      self.refusal = std::make_exception_ptr(refused_login{self.trouble});
    else if (error == RD_KAFKA_RESP_ERR__AUTHENTICATION
             || (error == RD_KAFKA_RESP_ERR__SSL
                 && std::string_view{reason}.contains("certificate")))
      self.refusal = std::make_exception_ptr(misconfigured(self.trouble));
  }

  /// Runs before each login, on the library's thread that will make it.
  static int open_socket(int domain, int type, int protocol_number,
                         void* opaque) {
    auto& self = *static_cast<callbacks*>(opaque);
    if (self.has_ticket())
      return ::socket(domain, type | SOCK_CLOEXEC, protocol_number);
    errno = EACCES;
    return -1;
  }

  bool has_ticket() {
    if (const std::lock_guard lock(mutex); refusal)
      return false; // The KDC would count each further refusal.
    try {
      kerberos->use_on_this_thread();
      return true;
    } catch (const std::exception& failed) {
      const std::lock_guard lock(mutex);
      trouble = failed.what();
      refusal = std::current_exception();
      return false;
    }
  }

  std::shared_ptr<const kerberos_login> kerberos;
  std::string mechanism;
  std::mutex mutex; ///< guards all below
  std::string trouble;
  std::exception_ptr refusal; ///< of the credentials or certificates
};

kafka_client::kafka_client(rd_kafka_type_t type,
                           const kafka_client_options& options,
                           kafka_properties more)
  : callbacks_{std::make_shared<callbacks>()} {
  more.insert(options.properties.begin(), options.properties.end());
  if (const auto found = more.find("sasl.mechanisms"); found != more.end())
    callbacks_->mechanism = found->second;
  callbacks_->kerberos = options.kerberos;
  auto* conf = rd_kafka_conf_new();
  rd_kafka_conf_set_opaque(conf, callbacks_.get());
  rd_kafka_conf_set_error_cb(conf, callbacks::on_error);
  rd_kafka_conf_set_log_cb(conf, nullptr);
  if (callbacks_->kerberos)
    rd_kafka_conf_set_socket_cb(conf, callbacks::open_socket);
  char reason[512] = {};
  const auto set = [&](const auto& property) {
    return rd_kafka_conf_set(conf, property.first.c_str(),
                             property.second.c_str(), reason, sizeof reason)
           == RD_KAFKA_CONF_OK;
  };
  if (std::all_of(more.begin(), more.end(), set))
    handle_ = rd_kafka_new(type, conf, reason, sizeof reason);
  if (handle_ == nullptr) {
    rd_kafka_conf_destroy(conf);
    throw misconfigured(std::string{"librdkafka "} + rd_kafka_version_str()
                        + ": " + reason);
  }
}

kafka_client::~kafka_client() {
  close();
  closed_.wait_until(closed_by_);
}

void kafka_client::close() {
  if (handle_ == nullptr)
    return;
  closed_by_ =
    std::chrono::steady_clock::now() + (call_.valid() ? 100ms : 3'000ms);
  // It waits for its threads, and one of them may wait for a silent resolver.
  const auto end = std::make_shared<std::packaged_task<void()>>(
    [ended = std::exchange(handle_, nullptr), topics = std::move(topics_),
     call = std::move(call_), used = callbacks_] {
      if (call.valid())
        call.wait();
      for (const auto& one : topics)
        rd_kafka_topic_destroy(one.second);
      rd_kafka_destroy(ended);
    });
  closed_ = end->get_future();
  try {
    std::thread{[end] { (*end)(); }}.detach();
  } catch (const std::system_error&) {
    (*end)();
  }
}

rd_kafka_topic_t* kafka_client::find_topic(std::string_view name) const {
  const auto known = topics_.find(name);
  return known == topics_.end() ? nullptr : known->second;
}

rd_kafka_topic_t* kafka_client::add_topic(const std::string& name,
                                          rd_kafka_topic_conf_t* conf) {
  auto* made = rd_kafka_topic_new(handle_, name.c_str(), conf);
  if (made == nullptr)
    throw misconfigured("topic " + cited(name) + ": "
                        + rd_kafka_err2str(rd_kafka_last_error()));
  if (!topics_.emplace(name, made).second)
    rd_kafka_topic_destroy(made); // The library counts references.
  return made;
}

void kafka_client::ask_for_metadata(rd_kafka_topic_t* of,
                                    const patience& limit) {
  // An answer that comes after the end of its call is lost. Short calls do
  // until a broker that is connected has let one of them time out.
  const auto fetch = [&] {
    if (!is_slow_)
      return fetch_metadata(handle_, of, 1'000);
    const auto late = std::make_shared<metadata_answer>();
    await([late, client = handle_,
           of](int left_ms) { *late = fetch_metadata(client, of, left_ms); },
          limit);
    return *late;
  };
  auto answer = fetch();
  for (; answer.of_request; answer = fetch()) {
    is_slow_ = is_slow_ || answer.of_request == RD_KAFKA_RESP_ERR__TIMED_OUT;
    poll(10);
    demand_hope(limit);
  }
  poll();
  forget_trouble();
  if (const auto error = answer.of_topic)
    throw failure{kind_of_kafka_error(error),
                  "topic " + cited(rd_kafka_topic_name(of)) + ": "
                    + rd_kafka_err2str(error)};
}

void kafka_client::start(std::function<void(int)> call, const patience& limit) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(
    limit.deadline - std::chrono::steady_clock::now());
  call_ = std::async(std::launch::async, std::move(call),
                     static_cast<int>(std::max(left, 1ms).count()));
}

bool kafka_client::has_finished(std::chrono::milliseconds wait) {
  if (call_.valid() && call_.wait_for(wait) == std::future_status::ready)
    call_.get();
  else
    poll();
  return !call_.valid();
}

void kafka_client::await(std::function<void(int)> call, const patience& limit) {
  start(std::move(call), limit);
  while (!has_finished(limit.slice()))
    demand_hope(limit);
}

std::string kafka_client::trouble() const {
  const std::lock_guard lock(callbacks_->mutex);
  return callbacks_->trouble;
}

void kafka_client::forget_trouble() {
  const std::lock_guard lock(callbacks_->mutex);
  callbacks_->trouble.clear();
  callbacks_->refusal = nullptr;
}

void kafka_client::demand_login() const {
  const std::lock_guard lock(callbacks_->mutex);
  if (callbacks_->refusal)
    std::rethrow_exception(callbacks_->refusal);
}

void kafka_client::demand_hope(const patience& limit) const {
  demand_login();
  if (limit.over())
    throw unavailable("Kafka does not acknowledge in time: " + trouble());
}

} // namespace troupe::rules::connectors
