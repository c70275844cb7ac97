#include "server/move/link_barrier.hpp"

#include "rules/sinks/drain_check.hpp"
#include "rules/sinks/rule_service.hpp"

namespace troupe::server {

using namespace std::chrono_literals;
using net::drivers::patience;

base::result<void> link_barrier::wait(std::chrono::milliseconds timeout,
                                      const std::stop_token& stop,
                                      link_direction way) {
  const patience limit{timeout, stop};
  if (way != link_direction::inbound)
    if (auto sent = await_action(limit);
        !sent || way == link_direction::outbound)
      return sent;
  return await_source(limit);
}

base::result<void> link_barrier::await_action(const patience& limit) {
  const auto rule = rules_.catalog().find(rules::sinks::subject::rule,
                                          std::string{link_rule_id});
  if (!rule || !rule->enabled())
    return base::error{base::error_kind::unavailable,
                       "the link of [move] is not in force; see troupe ctl "
                       "alarms"};
  rules::sinks::drain_check waiting{*rule, {}, rules_.port()};
  for (auto pause = 1ms; !waiting.is_drained(rules_.port(), limit.stop);
       pause = std::min(2 * pause, 50ms))
    if (limit.over() || !base::sleep_for(pause, limit.stop))
      return base::error{base::error_kind::unavailable,
                         "messages still wait for the other broker; see the "
                         "action "
                           + std::string{link_id} + " in troupe ctl rules"};
  return {};
}

base::result<void> link_barrier::await_source(const patience& limit) {
  const auto token = rules::connectors::unique_name();
  for (auto pause = 100ms;; pause = std::min(2 * pause, 1'000ms)) {
    const auto tried = net::drivers::attempt([&] { probe(token, limit); });
    if (tried.what == net::drivers::outcome::kind::done)
      return {};
    client_.reset();
    if (limit.over() || !base::sleep_for(pause, limit.stop))
      return base::error{base::error_kind::unavailable,
                         "messages may still wait at the other broker: "
                           + tried.reason};
  }
}

void link_barrier::probe(const std::string& token, const patience& limit) {
  using namespace rules::connectors;
  using protocol::packet_type;
  const auto version = link_->mqtt.version;
  if (!client_) {
    const auto name = unique_name();
    client_.emplace(link_->mqtt, link_->mqtt.clientid_prefix + '-' + name, 0s,
                    limit.stop);
    response_topic_ = link_->probe_topic() + '/' + name;
    protocol::subscription_request request{response_topic_, {}};
    encode_subscribe(client_->out(),
                     {.packet_identifier = 1, .filters = {&request, 1}},
                     version);
  }
  // The other broker may drop a probe, so more follow, but few enough not to
  // fill its queue. The answer to any of them will do.
  const auto topic = link_->probe_topic();
  const auto payload = response_topic_ + ' ' + token;
  for (auto pause = 1s;; pause = std::min(2 * pause, 16s)) {
    encode_publish(client_->out(),
                   {.topic = topic,
                    .payload = bytes_in(payload),
                    .packet_identifier = 2,
                    .qos = protocol::qos::at_least_once},
                   version);
    client_->flush(limit.stop);
    patience one{pause, limit.stop};
    one.deadline = std::min(one.deadline, limit.deadline);
    while (client_->read(one))
      while (const auto packet = client_->next()) {
        if (packet->type() == packet_type::puback)
          demand_success(well_formed(decode_ack(*packet, version)).reason,
                         "a probe on " + topic);
        else if (rules::connectors::text_in(packet->body).ends_with(token))
          return;
      }
    if (limit.over())
      throw unavailable("the source " + std::string{link_id}
                        + " has not answered a probe on " + topic
                        + "; see troupe ctl rules");
  }
}

} // namespace troupe::server
