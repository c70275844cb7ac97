// librdkafka's mock cluster, with one broker or as many as its argument says.
// Prints their addresses, then answers each line of its input with some lines
// and `ok`:
//
//   create TOPIC       with four partitions
//   read TOPIC         what is new: partition, time, key, value, headers; in
//   hex count TOPIC        of all messages, also those that it no longer keeps
//   error TOPIC CODE   in metadata; 0: none
//   refuse CODE COUNT  for the next requests to produce; COUNT 0: no longer
//   lead TOPIC BROKER  that broker leads partition 0, and broker 1 the others
//   down BROKER, up BROKER
//   delay BROKER MS    for each of its answers
#include <array>
#include <iostream>
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>
#include <map>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <span>
#include <sstream>
#include <vector>

namespace {

/// Kafka answers without Nagle's algorithm. The mock does not, and the second
/// answer of each batch waits 40 ms. Connections inherit this of the listener.
void answer_at_once() {
  const int on = 1;
  for (int fd = 3; fd < 64; ++fd) // the library does not tell which it is
    ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

constexpr int partitions = 4;
constexpr int patience_ms = 60'000;
constexpr std::int16_t produce_request = 0;

void demand(rd_kafka_resp_err_t error) {
  if (error)
    throw std::runtime_error{rd_kafka_err2str(error)};
}

rd_kafka_t* make_client(rd_kafka_type_t type, const char* servers) {
  auto* conf = rd_kafka_conf_new();
  rd_kafka_conf_set_log_cb(conf, nullptr);
  rd_kafka_conf_set(conf, "bootstrap.servers", servers, nullptr, 0);
  rd_kafka_conf_set(conf, "fetch.wait.max.ms", "10", nullptr, 0);
  char reason[256];
  auto* made = rd_kafka_new(type, conf, reason, sizeof reason);
  if (made == nullptr)
    throw std::runtime_error{reason};
  return made;
}

void print_hex(const void* bytes, std::size_t size) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::cout << ',';
  for (const auto byte :
       std::span{static_cast<const unsigned char*>(bytes), size})
    std::cout << digits[byte >> 4] << digits[byte & 15];
}

void print(const rd_kafka_message_t& message) {
  std::cout << message.partition << ','
            << rd_kafka_message_timestamp(&message, nullptr);
  print_hex(message.key, message.key_len);
  print_hex(message.payload, message.len);
  rd_kafka_headers_t* headers = nullptr;
  rd_kafka_message_headers(&message, &headers);
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  for (std::size_t i = 0;
       headers != nullptr
       && !rd_kafka_header_get_all(headers, i, &name, &value, &size);
       ++i) {
    print_hex(name, std::string_view{name}.size());
    print_hex(value, size);
  }
  std::cout << '\n';
}

/// Lives for one command, so that no fault of before is on its mind.
class reader {
public:
  reader(const char* servers, const std::string& topic)
    : client_{make_client(RD_KAFKA_CONSUMER, servers)},
      topic_{rd_kafka_topic_new(client_, topic.c_str(), nullptr)} {}
  reader(const reader&) = delete;
  reader& operator=(const reader&) = delete;
  ~reader() {
    rd_kafka_topic_destroy(topic_);
    rd_kafka_destroy(client_);
  }

  std::int64_t count() const {
    std::int64_t sum = 0;
    for (int partition = 0; partition < partitions; ++partition)
      sum += end_of(partition);
    return sum;
  }

  void print_from(std::array<std::int64_t, partitions>& offsets) const {
    for (int partition = 0; partition < partitions; ++partition)
      rd_kafka_consume_start(topic_, partition, offsets.at(partition));
    for (int partition = 0; partition < partitions; ++partition) {
      auto& offset = offsets.at(partition);
      for (const auto end = end_of(partition); offset < end; ++offset) {
        auto* message = rd_kafka_consume(topic_, partition, patience_ms);
        if (message == nullptr || message->err)
          throw std::runtime_error{"a message cannot be read"};
        print(*message);
        rd_kafka_message_destroy(message);
      }
      rd_kafka_consume_stop(topic_, partition);
    }
  }

private:
  std::int64_t end_of(int partition) const {
    std::int64_t begin = 0;
    std::int64_t end = 0;
    demand(
      rd_kafka_query_watermark_offsets(client_, rd_kafka_topic_name(topic_),
                                       partition, &begin, &end, patience_ms));
    return end;
  }

  rd_kafka_t* client_;
  rd_kafka_topic_t* topic_;
};

void refuse(rd_kafka_mock_cluster_t* cluster, int code, std::size_t count) {
  rd_kafka_mock_clear_request_errors(cluster, produce_request);
  const std::vector errors(count, static_cast<rd_kafka_resp_err_t>(code));
  rd_kafka_mock_push_request_errors_array(cluster, produce_request, count,
                                          errors.data());
}

void set_leaders(rd_kafka_mock_cluster_t* cluster, const std::string& topic,
                 int of_first) {
  for (int partition = 0; partition < partitions; ++partition)
    demand(rd_kafka_mock_partition_set_leader(cluster, topic.c_str(), partition,
                                              partition == 0 ? of_first : 1));
}

void obey(rd_kafka_mock_cluster_t* cluster, const std::string& line) {
  static std::map<std::string, std::array<std::int64_t, partitions>> offsets;
  const auto* servers = rd_kafka_mock_cluster_bootstraps(cluster);
  std::string command;
  std::string word;
  int number = 0;
  std::istringstream{line} >> command >> word >> number;
  if (command == "create")
    demand(rd_kafka_mock_topic_create(cluster, word.c_str(), partitions, 1));
  else if (command == "read")
    reader{servers, word}.print_from(offsets[word]);
  else if (command == "count")
    std::cout << reader{servers, word}.count() << '\n';
  else if (command == "error")
    rd_kafka_mock_topic_set_error(cluster, word.c_str(),
                                  static_cast<rd_kafka_resp_err_t>(number));
  else if (command == "refuse")
    refuse(cluster, std::stoi(word), number);
  else if (command == "lead")
    set_leaders(cluster, word, number);
  else if (command == "down")
    demand(rd_kafka_mock_broker_set_down(cluster, std::stoi(word)));
  else if (command == "up")
    demand(rd_kafka_mock_broker_set_up(cluster, std::stoi(word)));
  else if (command == "delay")
    demand(rd_kafka_mock_broker_set_rtt(cluster, std::stoi(word), number));
  else
    throw std::runtime_error{"no such command: " + line};
}

} // namespace

int main(int count, char** arguments) {
  std::ios::sync_with_stdio(false);
  auto* owner = make_client(RD_KAFKA_PRODUCER, "");
  auto* cluster =
    rd_kafka_mock_cluster_new(owner, count > 1 ? std::stoi(arguments[1]) : 1);
  answer_at_once();
  std::cout << rd_kafka_mock_cluster_bootstraps(cluster) << std::endl;
  for (std::string line; std::getline(std::cin, line);) {
    obey(cluster, line);
    std::cout << "ok" << std::endl;
  }
  rd_kafka_mock_cluster_destroy(cluster);
  rd_kafka_destroy(owner);
}
