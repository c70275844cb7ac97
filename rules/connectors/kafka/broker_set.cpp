#include "rules/connectors/kafka/broker_set.hpp"

#include <librdkafka/rdkafka.h>
#include <thread>

namespace troupe::rules::connectors::kafka {
namespace {

constexpr api metadata_api{3, 4, "Metadata"};

topic_layout read_partitions(decoder& response, std::int16_t error,
                             const std::map<std::int32_t, endpoint>& brokers) {
  topic_layout layout{error};
  std::map<std::size_t, std::int32_t> leaders;
  for (auto left = response.count(); left > 0; --left) {
    const auto partition = static_cast<std::size_t>(response.skip(2).int32());
    leaders[partition] = response.int32();
    response.skip(4 * response.count()); // all replicas
    response.skip(4 * response.count()); // those in sync
  }
  for (const auto& [partition, leader] : leaders) {
    if (partition != layout.leaders.size())
      throw malformed("list of partitions");
    auto& address = layout.leaders.emplace_back();
    if (brokers.contains(leader))
      address = brokers.at(leader);
  }
  if (error == 0 && leaders.empty())
    layout.error = RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
  return layout;
}

} // namespace

producer_options::producer_options(const boost::json::object& checked)
  : kafka_client_options{checked},
    size_max{
      static_cast<std::size_t>(integer_of(checked, "max_message_bytes"))},
    request_timeout{duration_of(checked, "request_timeout")},
    creates_topics{boolean_of(checked, "allow_auto_topic_creation")} {}

bool retry_pause::wait(const patience& limit) {
  next_ = std::min(next_, limit.slice());
  std::this_thread::sleep_for(next_);
  next_ *= 2;
  return !limit.over();
}

endpoint read_endpoint(decoder& response) {
  auto host = response.text();
  return {std::move(host), static_cast<std::uint16_t>(response.int32())};
}

channel& broker_set::channel_to(const endpoint& broker, const patience& limit) {
  const auto name = broker.text();
  if (const auto open = channels_.find(name);
      open != channels_.end() && !open->second.is_usable())
    channels_.erase(open);
  return channels_.try_emplace(name, broker, options_, limit).first->second;
}

decoder broker_set::ask_any(const api& kind, const encoder& body,
                            const patience& limit) {
  for (auto left = std::ssize(known_);; --left)
    try {
      const auto part = limit.share(std::min<std::ptrdiff_t>(left, 3));
      return channel_to(known_.front(), part).call(kind, body, part);
    } catch (const failure& failed) {
      std::rotate(known_.begin(), known_.begin() + 1, known_.end());
      if (left == 1 || failed.kind != outcome::kind::unavailable)
        throw;
    }
}

void broker_set::look_up(layouts& wanted, const patience& limit) {
  bool is_complete = true;
  for (auto& [topic, layout] : wanted) {
    layout = topics_.find(topic, topic_table::clock::now());
    is_complete = is_complete && layout != nullptr;
  }
  if (!is_complete)
    fetch(wanted, limit);
}

void broker_set::fetch(layouts& wanted, const patience& limit) {
  const auto is_unknown = [](const auto& entry) { return !entry.second; };
  encoder request;
  request.count(std::ranges::count_if(wanted, is_unknown));
  for (const auto& entry : wanted)
    if (is_unknown(entry))
      request.text(entry.first);
  request.int8(options_.creates_topics ? 1 : 0);
  auto response = ask_any(metadata_api, request, limit);

  std::map<std::int32_t, endpoint> brokers;
  known_.resize(1);
  const auto remember = [&](const endpoint& broker) {
    if (std::ranges::count(known_, broker) == 0)
      known_.push_back(broker);
  };
  for (auto left = response.skip(4).count(); left > 0; --left) {
    auto& broker = brokers[response.int32()];
    broker = read_endpoint(response);
    remember(broker);
    response.text(); // its rack
  }
  std::ranges::for_each(options_.bootstrap, remember);
  response.text(); // the cluster's ID, which the controller's follows
  for (auto left = response.skip(4).count(); left > 0; --left) {
    const auto error = response.int16();
    const auto topic = response.text();
    wanted[topic] =
      topics_.update(topic, read_partitions(response.skip(1), error, brokers),
                     topic_table::clock::now());
  }
  if (std::ranges::any_of(wanted, is_unknown))
    throw malformed("list of topics");
}

void broker_set::demand_topic(const std::string& topic, const patience& limit) {
  layouts wanted{{topic, nullptr}};
  look_up(wanted, limit);
  if (const auto error = wanted.at(topic)->error)
    throw refusal{error, "topic " + cited(topic)};
}

} // namespace troupe::rules::connectors::kafka
