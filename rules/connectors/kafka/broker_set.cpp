#include "rules/connectors/kafka/broker_set.hpp"

#include <librdkafka/rdkafka.h>
#include <set>
#include <thread>

namespace troupe::rules::connectors::kafka {
namespace {

constexpr api metadata_api{3, 4, "Metadata"};

bool lacks_layout(const broker_set::layouts::value_type& entry) {
  return !entry.second;
}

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
      if (left == 1 || limit.over()
          || failed.kind != outcome::kind::unavailable)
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
  encoder request;
  request.count(std::ranges::count_if(wanted, lacks_layout));
  for (const auto& entry : wanted)
    if (lacks_layout(entry))
      request.text(entry.first);
  request.int8(options_.creates_topics ? 1 : 0);
  auto response = ask_any(metadata_api, request, limit);
  try {
    take_metadata(response, wanted);
  } catch (const failure&) { // The next request goes to another broker.
    std::rotate(known_.begin(), known_.begin() + 1, known_.end());
    throw;
  }
}

void broker_set::take_metadata(decoder& response, layouts& wanted) {
  std::map<std::int32_t, endpoint> brokers;
  for (auto left = response.skip(4).count(); left > 0; --left) {
    auto& broker = brokers[response.int32()];
    broker = read_endpoint(response);
    response.text(); // its rack
  }
  response.text(); // the cluster's ID, which the controller's follows
  for (auto left = response.skip(4).count(); left > 0; --left) {
    const auto error = response.int16();
    const auto topic = response.text();
    auto shown = read_partitions(response.skip(1), error, brokers);
    if (wanted.contains(topic))
      wanted[topic] =
        topics_.update(topic, std::move(shown), topic_table::clock::now());
  }
  if (std::ranges::any_of(wanted, lacks_layout))
    throw malformed("list of topics");
  remember(brokers);
}

void broker_set::remember(const std::map<std::int32_t, endpoint>& brokers) {
  known_.resize(1); // This one has just answered.
  std::set<std::string> names{known_.front().text()};
  const auto add = [&](const endpoint& broker) {
    if (names.insert(broker.text()).second)
      known_.push_back(broker);
  };
  for (const auto& entry : brokers)
    add(entry.second);
  std::ranges::for_each(options_.bootstrap, add);
  std::erase_if(
    channels_, [&](const auto& entry) { return !names.contains(entry.first); });
}

void broker_set::demand_topic(const std::string& topic, const patience& limit) {
  layouts wanted{{topic, nullptr}};
  look_up(wanted, limit);
  if (const auto error = wanted.at(topic)->error)
    throw refusal{error, "topic " + cited(topic)};
}

} // namespace troupe::rules::connectors::kafka
