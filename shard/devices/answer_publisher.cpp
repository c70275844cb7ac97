#include "shard/devices/answer_publisher.hpp"

#include "base/replayed_features.hpp"
#include "devices/requests.hpp"

namespace troupe::shard {

namespace {

/// As `protocol::origin::attributes`, and with the names of a device's login.
std::string origin_attributes_of(const devices::device_settings& settings) {
  std::string text;
  const auto add = [&text](std::string_view name, const std::string& value) {
    if (!value.empty())
      text.append(name).append(1, '\0').append(value).append(1, '\0');
  };
  add("group", settings.group);
  add("kind", settings.kind);
  add("tns", settings.tenant);
  return text;
}

} // namespace

void answer_publisher::want_answers(std::string_view request, row_wants& to) {
  using devices::answer_kind;
  const auto topic = devices::parse_topic(request);
  const auto want = [&](answer_kind kind) {
    filters_.want_matching(devices::answer_topic(topic.device, request, kind),
                           to);
  };
  filters_.want_matching(devices::request_copy_topic(request), to);
  want(answer_kind::accepted);
  want(answer_kind::rejected);
  if (topic.kind == devices::topic_kind::shadow_update) {
    want(answer_kind::delta);
    want(answer_kind::documents);
  }
}

void answer_publisher::want_notifications(std::string_view device,
                                          row_wants& to) {
  for (const auto kind :
       {devices::answer_kind::notify, devices::answer_kind::notify_next})
    filters_.want_matching(devices::answer_topic(device, {}, kind), to);
}

void answer_publisher::publish_request(const protocol::message& request,
                                       time_point now) {
  const auto topic = devices::request_copy_topic(request.topic());
  if (filters_.match(topic).empty())
    return;
  const auto columns =
    R"({"qos":)" + std::to_string(static_cast<int>(request.qos())) + '}';
  auto from = protocol::decode_origin(request.origin());
  from.subject = request.topic();
  from.facts = columns;
  publish_message(topic,
                  {reinterpret_cast<const char*>(request.payload().data()),
                   request.payload().size()},
                  from, now);
}

void answer_publisher::publish(const devices::device& subject,
                               std::string_view request,
                               const std::vector<devices::answer>& answers,
                               time_point now, std::string_view rules) {
  if (answers.empty())
    return;
  const auto attributes = origin_attributes_of(subject.settings);
  protocol::origin from;
  from.client_id = subject.name;
  from.attributes = attributes;
  from.rules = rules;
  from.device_tenant = subject.settings.tenant;
  from.device_gateway = subject.settings.gateway;
  for (const auto& one : answers) {
    if (context_.has(base::features::job_offers))
      from.job_offers = one.offers;
    publish_message(devices::answer_topic(subject.name, request, one.kind),
                    one.payload, from, now);
  }
}

void answer_publisher::want_event(devices::device_event event, row_wants& to) {
  filters_.want_matching(devices::event_topic(event), to);
}

template <class Columns>
void answer_publisher::publish_columns(devices::device_event event,
                                       Columns columns, time_point now) {
  const auto topic = devices::event_topic(event);
  if (filters_.match(topic).empty())
    return;
  const auto name = devices::event_subject(event);
  const std::string facts = columns();
  protocol::origin from;
  from.subject = name;
  from.facts = facts;
  publish_message(topic, {}, from, now);
}

void answer_publisher::publish_event(devices::device_event event,
                                     const devices::device& subject,
                                     time_point now, std::string_view action) {
  publish_columns(
    event, [&] { return devices::event_columns(event, subject, action); }, now);
}

void answer_publisher::publish_event(const devices::receipt& finished,
                                     time_point now) {
  publish_columns(
    devices::device_event::receipt,
    [&] { return devices::event_columns(finished); }, now);
}

void answer_publisher::publish_audit_event(const std::string& entry,
                                           time_point now) {
  publish_columns(devices::device_event::audit, [&] { return entry; }, now);
}

void answer_publisher::publish_message(std::string_view topic,
                                       std::string_view payload,
                                       protocol::origin from, time_point now) {
  // The message's position makes its ID unique, and equal on all replicas.
  constexpr unsigned sequence_bits = 48;
  from.serial = (std::uint64_t{context_.options.shard} << sequence_bits)
                + context_.applied.sequence + 1;
  from.clock_lead_ms = rows_.totals().clock_lead_ms;
  const auto origin = protocol::encode_origin(from);
  protocol::message_options made;
  made.topic = topic;
  made.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()),
                  payload.size()};
  made.qos = protocol::qos::at_least_once;
  made.received_at = now;
  made.origin = origin;
  publisher_.publish_now(protocol::message::make(made), now);
}

} // namespace troupe::shard
