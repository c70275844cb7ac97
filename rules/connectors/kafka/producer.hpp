#pragma once
// An idempotent producer of librdkafka, with calls that block.

#include "net/drivers/waiting.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/kafka/kafka_action.hpp"

#include <future>
#include <librdkafka/rdkafka.h>
#include <map>

namespace troupe::rules::connectors {

/// Calls throw `failure`, after which it has to be destroyed. That drops what
/// it has queued, so a batch that is sent again neither meets copies of itself
/// nor is overtaken by its own rest.
///
/// It is not shared among connections: Kafka refuses whole batches, and the
/// records of one sink would be rejected for the fault of another's.
class producer {
public:
  using properties = std::map<std::string, std::string>;

  /// @param given  address, credentials and TLS, by librdkafka's names.
  explicit producer(properties given);
  producer(const producer&) = delete;
  producer& operator=(const producer&) = delete;
  ~producer();

  /// Whether the cluster answers.
  void check(const patience& limit);
  /// Whether it has the topic of an action that names one.
  void check(const kafka_action& of, const patience& limit);
  void send(const kafka_action& of, std::string_view sink,
            std::span<const record> what, const patience& limit);

  /// Tells which records of a failed `send` are acknowledged all the same, so
  /// that healthy partitions do not get them again.
  void describe_progress(outcome& of) const;
  std::size_t topic_count() const { return topics_.size(); }

private:
  static void on_report(rd_kafka_t*, const rd_kafka_message_t* report,
                        void* self);
  static void on_error(rd_kafka_t*, int error, const char* reason, void* self);

  /// Asks for it when it is first used.
  rd_kafka_topic_t* topic(const std::string& name, const kafka_action& of,
                          const patience& limit);
  struct metadata_answer {
    rd_kafka_resp_err_t of_request;
    rd_kafka_resp_err_t of_topic;
  };
  /// Blocks, and cannot be interrupted.
  static metadata_answer fetch_metadata(rd_kafka_t* handle,
                                        rd_kafka_topic_t* of, int timeout_ms);
  /// Lets another thread block for all the time that is left.
  metadata_answer fetch_slow_metadata(rd_kafka_topic_t* of,
                                      const patience& limit);
  /// @param of  null: of the cluster.
  void ask_for_metadata(rd_kafka_topic_t* of, const patience& limit);
  /// @throws failure  there is no use in waiting longer.
  void demand_hope(const patience& limit) const;

  rd_kafka_t* handle_ = nullptr;
  std::map<std::string, rd_kafka_topic_t*> topics_;
  /// Of the records that `send` has handed to the library; otherwise empty.
  std::vector<bool> acknowledged_;
  /// Valid while another thread is using `handle_` and a topic.
  std::future<metadata_answer> slow_metadata_;
  bool is_slow_ = false; ///< the cluster has needed over a second for metadata
  bool uses_scram_ = false;
  /// Why the first of them failed.
  rd_kafka_resp_err_t error_ = RD_KAFKA_RESP_ERR_NO_ERROR;
  std::string trouble_;  ///< with a broker, the last since all went well
  bool refused_ = false; ///< that trouble is with credentials or certificates
};

} // namespace troupe::rules::connectors
