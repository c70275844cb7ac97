#include "actors/operations/operations.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/reactor_calls.hpp"
#include "admin/move/preparation.hpp"
#include "admin/operations/cluster/sites.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "base/features/moves.hpp"
#include "protocol/topic.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"
#include "server/move/link_options.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

/// Is stored as the publisher of a copy, which tells it from a message that was
/// published here.
constexpr std::uint64_t copy_publisher = 0x636F'7079'0000'0000;

/// Reads the retained messages of some topics from the other broker, and stores
/// them. Its methods throw `net::drivers::failure`.
class retained_copier {
public:
  retained_copier(actors::shared_state& node, const server::link_options& link,
                  std::stop_token stop)
    : node_{node},
      link_{link},
      stop_{std::move(stop)},
      client_{link.mqtt,
              link.mqtt.clientid_prefix + '-'
                + rules::connectors::unique_name(),
              {},
              stop_} {}

  /// @returns the topics of each outcome.
  json::object copy(const std::set<std::string>& topics) {
    awaited_ = topics;
    read_awaited();
    // A delay of the other broker must not delete a copy, so it is asked again.
    if (!awaited_.empty())
      read_awaited();
    for (const auto& topic : awaited_)
      hold({.topic = topic});
    store();
    return std::move(outcomes_);
  }

private:
  static constexpr std::size_t held_bytes_max = std::size_t{16} << 20;

  void read_awaited() {
    // Nothing marks the end of retained messages, because EMQX sends them from
    // a pool. A late one counts as absent, and the operator sees its topic.
    constexpr std::chrono::seconds silence{1};
    subscribe(std::set{awaited_});
    for (net::drivers::patience limit{silence, stop_};
         !awaited_.empty() && !limit.over();) {
      const auto before = awaited_.size();
      client_.read(limit);
      while (const auto packet = client_.next())
        take(*packet);
      client_.flush(stop_);
      if (awaited_.size() != before)
        limit = {silence, stop_};
    }
    if (stop_.stop_requested())
      throw net::drivers::unavailable("this node is stopping");
  }

  void subscribe(const std::set<std::string>& topics) {
    std::vector<protocol::subscription_request> requests;
    requests.reserve(topics.size());
    for (const auto& topic : topics)
      requests.push_back({topic,
                          {.maximum_qos = protocol::qos::exactly_once,
                           .retain_as_published = true}});
    encode_subscribe(client_.out(),
                     {.packet_identifier = 1, .filters = requests},
                     link_.mqtt.version);
    client_.flush(stop_);
    const net::drivers::patience limit{link_.mqtt.request_timeout, stop_};
    auto packet = client_.await(limit);
    for (; packet.type() != protocol::packet_type::suback;
         packet = client_.await(limit))
      take(packet);
    std::vector<protocol::reason_code> room(topics.size());
    const auto answer = rules::connectors::well_formed(
      decode_suback(packet, link_.mqtt.version, room));
    for (std::size_t i = 0; i < answer.reasons.size(); ++i)
      rules::connectors::demand_success(answer.reasons[i],
                                        "the subscription to "
                                          + in_quotes(requests[i].filter));
    while (const auto more = client_.next())
      take(*more);
    client_.flush(stop_);
  }

  void take(const protocol::frame& packet) {
    using protocol::packet_type;
    using rules::connectors::well_formed;
    if (packet.type() == packet_type::pubrel)
      return client_.acknowledge(
        packet_type::pubcomp,
        well_formed(decode_ack(packet, link_.mqtt.version)).packet_identifier);
    if (packet.type() != packet_type::publish)
      throw rules::connectors::out_of_turn(packet);
    const auto in =
      well_formed(decode_publish_from_server(packet, link_.mqtt.version, {}));
    if (in.qos != protocol::qos::at_most_once)
      client_.acknowledge(in.qos == protocol::qos::at_least_once
                            ? packet_type::puback
                            : packet_type::pubrec,
                          in.packet_identifier);
    const std::string topic{in.topic};
    if (!in.retain || (awaited_.erase(topic) == 0 && !held_.contains(topic)))
      return;
    hold({.topic = in.topic,
          .payload = in.payload,
          .properties = in.properties,
          .qos = in.qos,
          .message_expiry_interval = in.message_expiry_interval});
  }

  /// A message without a payload deletes an earlier copy.
  void hold(protocol::message_options made) {
    const std::string topic{made.topic};
    if (made.payload.empty() && !replaces_) {
      held_.erase(topic);
      outcomes_[topic] = "absent";
      return;
    }
    made.retain = true;
    node_.stamp(made, std::chrono::steady_clock::now());
    made.publisher = copy_publisher;
    held_bytes_ += (held_[topic] = protocol::message::make(made))->memory();
    if (held_bytes_ > held_bytes_max)
      store();
  }

  void store() {
    std::vector<actors::shard_request> requests;
    requests.reserve(held_.size());
    for (const auto& one : held_)
      requests.push_back({0, [message = one.second](actors::routing_reactor& on,
                                                    shard::client_ref who) {
                            on.outboxes().to_shard(
                              on.shard_of_topic(message->topic()),
                              shard::publish_command{.message = message,
                                                     .publisher = who,
                                                     .is_seed = true});
                          }});
    const auto answers = actors::send_requests(
      node_, std::move(requests),
      actors::wait_limit::or_shutdown(actors::operations::patience));
    auto answer = answers.begin();
    for (const auto& one : held_) {
      using protocol::reason_code;
      const auto* acked =
        *answer ? std::get_if<actors::publish_acked>(&**answer) : nullptr;
      if (acked == nullptr)
        throw net::drivers::unavailable("the shards have not answered in time");
      const bool deletes = one.second->payload().empty();
      if (acked->reason == reason_code::no_matching_subscribers)
        outcomes_[one.first] = deletes ? "absent" : "kept";
      else
        outcomes_[one.first] = acked->reason != reason_code::success ? "refused"
                               : deletes                             ? "deleted"
                               : is_linked(one.first) ? "copied"
                                                      : "not_linked";
      ++answer;
    }
    held_.clear();
    held_bytes_ = 0;
  }

  bool is_linked(const std::string& topic) const {
    return std::ranges::any_of(link_.topics, [&](const auto& filter) {
      return protocol::matches(filter, topic);
    });
  }

  actors::shared_state& node_;
  const server::link_options& link_;
  std::stop_token stop_;
  const bool replaces_ =
    actors::has_feature(node_, base::features::replaced_seeds);
  rules::connectors::mqtt_client client_;
  std::set<std::string> awaited_;
  std::map<std::string, protocol::message_ptr> held_; ///< read, but not stored
  std::size_t held_bytes_ = 0;
  json::object outcomes_;
};

operation_result list_copies(actors::node& node, const std::string& after) {
  constexpr std::size_t page_size = 2'000;
  const auto page = actors::operations{node}.retained("#", page_size, 0, after);
  if (page.late)
    return unavailable("the shards have not answered in time");
  json::object reply;
  auto& topics = reply["copies"].emplace_array();
  for (const auto& one : page.rows)
    if (one->publisher() == copy_publisher)
      topics.emplace_back(one->topic());
  if (page.more)
    reply["after"] = page.rows.back()->topic();
  return json::value(std::move(reply));
}

} // namespace

operation_result copy_retained::run(const operation_context& context) const {
  if (copies_after)
    return list_copies(context.node, *copies_after);
  std::set<std::string> topics;
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line); topics.insert(line))
    if (!protocol::is_valid_topic_name(line) || topics.size() == topics_max)
      return invalid("a request has to have at most "
                     + std::to_string(topics_max) + " valid topic names");
  const auto basis =
    context.services.runner->on_control([](server::broker& broker) {
      return std::pair{server::link_options_of(broker.settings().move),
                       broker.rules().stopping()};
    });
  if (!basis.first)
    return conflict("no move is configured; set move.server");
  auto& node = context.node.shared();
  if (const auto active = check_site_is_active(context.node); !active)
    return active.error();
  if (node.disk_full.load())
    return base::error{base::error_kind::exhausted, "the disk is full"};
  json::object reply;
  auto& outcomes = reply["topics"].emplace_object();
  const auto tried = net::drivers::attempt([&] {
    if (!topics.empty())
      outcomes = retained_copier{node, *basis.first, basis.second}.copy(topics);
  });
  if (tried.what != net::drivers::outcome::kind::done)
    return unavailable("the copy is incomplete, and can be repeated: "
                       + tried.reason);
  json::object counts;
  for (const auto& one : outcomes) {
    auto& count = counts[one.value().get_string()];
    count = count.is_null() ? 1 : count.get_int64() + 1;
  }
  reply[audited_member] = {{"after", std::move(counts)}};
  return json::value(std::move(reply));
}

} // namespace troupe::admin::ops
