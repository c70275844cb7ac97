#pragma once
// A handle of librdkafka, with waits that end and reasons for its failures.

#include "rules/connectors/kafka/client_options.hpp"

#include <future>
#include <librdkafka/rdkafka.h>

namespace troupe::rules::connectors {

/// Whether an error blames a record, the configuration, or neither.
outcome::kind kind_of_kafka_error(rd_kafka_resp_err_t error);

/// The basis of a consumer. One thread at a time. After a call has
/// thrown `failure`, the client has to be destroyed.
class kafka_client {
public:
  /// @param more  properties beside those of the options.
  /// @throws failure
  kafka_client(rd_kafka_type_t type, const kafka_client_options& options,
               kafka_properties more);
  kafka_client(const kafka_client&) = delete;
  kafka_client& operator=(const kafka_client&) = delete;
  /// Waits for the library's threads for at most three seconds after `close`.
  ~kafka_client();

  rd_kafka_t* handle() const { return handle_; }
  /// Lets another thread destroy the handle. No other call may follow.
  void close();

  /// The client owns the topic. Null if `add_topic` was not called for it.
  rd_kafka_topic_t* find_topic(std::string_view name) const;
  /// @param conf  is taken over; null gives the defaults.
  rd_kafka_topic_t* add_topic(const std::string& name,
                              rd_kafka_topic_conf_t* conf = nullptr);

  /// Returns when the cluster has answered, and has the topic unless it is
  /// null.
  void ask_for_metadata(rd_kafka_topic_t* of, const patience& limit);
  /// Runs a call that cannot be interrupted on another thread, and waits for
  /// it. The call gets the milliseconds that are left. It may outlive the wait,
  /// so it must own all that it uses, except the handle and its topics.
  /// @throws failure  also that of `call`.
  void await(std::function<void(int)> call, const patience& limit);
  /// The beginning of `await`. Requires that the last call has finished.
  void start(std::function<void(int)> call, const patience& limit);
  /// Waits so long for that call, and otherwise polls.
  /// @throws failure  that of the call.
  bool has_finished(std::chrono::milliseconds wait);

  /// Takes up the errors that the library has queued.
  void poll(int timeout_ms = 0) { rd_kafka_poll(handle_, timeout_ms); }
  /// The last error with a broker since `forget_trouble`; mostly empty.
  std::string trouble() const;
  void forget_trouble();
  /// @throws failure  the credentials or certificates were refused.
  void demand_login() const;
  /// @throws failure  likewise, or the time is over.
  void demand_hope(const patience& limit) const;

private:
  /// What the library's callbacks use. It lives as long as the handle.
  struct callbacks;

  std::shared_ptr<callbacks> callbacks_;
  rd_kafka_t* handle_ = nullptr;
  std::map<std::string, rd_kafka_topic_t*, std::less<>> topics_;
  std::future<void> call_;   ///< valid while `await` has not seen its end
  std::future<void> closed_; ///< valid after `close`
  std::chrono::steady_clock::time_point closed_by_{};
  bool is_slow_ = false; ///< the cluster has needed over a second for metadata
};

} // namespace troupe::rules::connectors
