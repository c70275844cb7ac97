#include "admin/api/http_publisher.hpp"

#include "actors/clients/access/response_topics.hpp"
#include "actors/operations/outside_rewrites.hpp"
#include "actors/routing/origins.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "admin/api/api_audit.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/api/api_request.hpp"
#include "admin/api/tenant_topics.hpp"
#include "admin/operations/audit/audit_log.hpp"
#include "auth/tenant_name.hpp"
#include "base/secrets.hpp"
#include "devices/topics.hpp"
#include "protocol/publish_rules.hpp"
#include "protocol/topic.hpp"
#include "protocol/wire_writer.hpp"

#include <boost/asio/post.hpp>
#include <boost/json.hpp>

#include <array>
#include <cassert>

namespace troupe::admin {

namespace json = boost::json;
using protocol::reason_code;
using protocol::detail::property_id;

namespace {

/// So many messages go to a reactor at once: it has others to serve.
constexpr std::size_t batch_max = 512;
constexpr std::size_t text_max = 0xFFFF; ///< bytes of a text in a packet
constexpr std::size_t result_size = 42;  ///< bytes of `{"id":"…"},`

std::string_view view_of(const json::string& x) { return {x.data(), x.size()}; }

protocol::bytes_view bytes_of(std::string_view x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

bool is_mqtt_text(std::string_view x) {
  return x.size() <= text_max && protocol::is_valid_utf8(x);
}

/// The words of EMQX.
std::string_view name_of(reason_code x) {
  switch (x) {
  case reason_code::no_matching_subscribers:
    return "no_matching_subscribers";
  case reason_code::not_authorized:
    return "not_authorized";
  case reason_code::topic_name_invalid:
    return "topic_name_invalid";
  case reason_code::packet_too_large:
    return "packet_too_large";
  case reason_code::quota_exceeded:
    return "quota_exceeded";
  case reason_code::retain_not_supported:
    return "retain_not_supported";
  case reason_code::qos_not_supported:
    return "qos_not_supported";
  default:
    return "failed_to_dispatch";
  }
}

publish_refusal wrong(std::string&& what) {
  return {reason_code::implementation_specific_error, std::move(what)};
}

/// Properties as MQTT 5 has them on the wire.
/// @returns what is wrong, or nothing.
std::string write_properties(const json::object& from, std::string& to) {
  protocol::byte_buffer out;
  const auto put = [&](property_id id, const auto& value) {
    protocol::detail::size_counter size;
    protocol::detail::put(size, id, std::optional{value});
    auto* const room = out.extend(size.size());
    assert(room != nullptr);
    protocol::detail::wire_writer writer{room};
    protocol::detail::put(writer, id, std::optional{value});
  };
  if (const auto* x = from.if_contains("payload_format_indicator"))
    put(property_id::payload_format_indicator,
        static_cast<std::uint8_t>(x->as_int64()));
  constexpr std::array<std::pair<const char*, property_id>, 2> texts{
    {{"content_type", property_id::content_type},
     {"response_topic", property_id::response_topic}}};
  for (const auto& [name, id] : texts)
    if (const auto* x = from.if_contains(name)) {
      const auto text = view_of(x->as_string());
      if (!is_mqtt_text(text)
          || (id == property_id::response_topic
              && !protocol::is_valid_topic_name(text)))
        return std::string{"properties."} + name
               + (id == property_id::response_topic
                    ? " has to be a topic name"
                    : " has to have at most 65535 bytes, and no U+0000");
      put(id, text);
    }
  if (const auto* x = from.if_contains("correlation_data")) {
    const auto text = view_of(x->as_string());
    if (text.size() > text_max)
      return "properties.correlation_data has to have at most 65535 bytes";
    put(property_id::correlation_data, bytes_of(text));
  }
  if (const auto* x = from.if_contains("user_properties"))
    for (const auto& one : x->as_object()) {
      const std::string_view name{one.key().data(), one.key().size()};
      const auto value = view_of(one.value().as_string());
      if (!is_mqtt_text(name) || !is_mqtt_text(value))
        return "properties.user_properties has to have names and values of at "
               "most 65535 bytes, and no U+0000";
      protocol::append_user_property(out, name, value);
    }
  const auto all = out.view();
  to.assign(reinterpret_cast<const char*>(all.data()), all.size());
  return {};
}

/// A request cannot wait as a socket does, so it is refused while the tenant is
/// over its rates.
std::optional<api_result>
charge_tenant(actors::tenant_state* tenant,
              const std::vector<http_publication>& messages,
              std::chrono::steady_clock::time_point now) {
  using actors::tenant_counter;
  if (tenant == nullptr)
    return api_result::failure(403, "FORBIDDEN", "the tenant has been deleted");
  std::uint64_t payload_bytes = 0;
  std::uint64_t other_bytes = 0;
  for (const auto& x : messages) {
    payload_bytes += x.message->payload().size();
    other_bytes += x.message->topic().size() + x.message->properties().size();
  }
  const auto ready =
    tenant->charge_if_ready(messages.size(), payload_bytes + other_bytes, now);
  if (ready <= now) {
    tenant->count(0, tenant_counter::messages_received, messages.size());
    tenant->count(0, tenant_counter::bytes_received, payload_bytes);
    return std::nullopt;
  }
  tenant->count(0, tenant_counter::rate_limited);
  const auto seconds = std::to_string(
    std::chrono::ceil<std::chrono::seconds>(ready - now).count());
  auto refusal = api_result::failure(
    429, "TOO_MANY_REQUESTS",
    "the tenant has exceeded its rate of messages or bytes; try again in "
      + seconds + " s");
  refusal.headers.emplace_back("Retry-After", seconds);
  return refusal;
}

/// A message for a device names the tenant, so that it reaches no other one if
/// the device's name passes on.
protocol::message_ptr as_message_of(const std::string& tenant,
                                    const protocol::message_ptr& published,
                                    actors::shared_state& node,
                                    std::chrono::steady_clock::time_point now) {
  auto message = actors::mount_response_topic(tenant, published);
  if (!message->topic().starts_with(devices::things_prefix))
    return message;
  auto from = actors::new_origin(node, now);
  from.client_id = actors::http_publisher_id;
  from.device_tenant = tenant;
  return protocol::with_origin(*message, from);
}

/// A bulk request with many topics gets several entries in the audit log.
std::vector<std::string>
audited_topics(const std::vector<http_publication>& messages) {
  constexpr std::size_t entry_bytes = 8'192;
  constexpr std::size_t topic_bytes = 512;
  std::vector<std::string> entries;
  std::string_view previous;
  for (const auto& one : messages) {
    const std::string_view topic = one.message->topic();
    if (std::exchange(previous, topic) == topic)
      continue;
    if (entries.empty() || entries.back().size() >= entry_bytes)
      entries.emplace_back();
    entries.back().append(topic.substr(0, topic_bytes)).push_back('\0');
  }
  return entries;
}

bool has_receipt(const actors::tracking_ptr& tracking) {
  return tracking != nullptr && !tracking->client_id.empty();
}

/// Gives the message its `tracking`, if the request asks for any.
base::result<void> add_tracking(const actors::shared_state& node,
                                const json::object& fields,
                                actors::tracking_request wanted,
                                http_publication& to) {
  if (const auto* client_id = fields.if_contains("receipt_for"))
    wanted.receipt_for = view_of(client_id->as_string());
  if (wanted.is_empty())
    return {};
  auto made =
    actors::make_tracking(node, wanted, *to.message, to.delay_seconds);
  if (!made)
    return made.error();
  to.tracking = std::move(*made);
  return {};
}

/// @param room  gets the topic.
[[gnu::noinline]] std::optional<publish_refusal>
rewrite_http_topic(const actors::topic_rewrites& rules,
                   const actors::shared_state& node, std::string_view prefix,
                   std::string_view& topic, std::string& room) {
  auto made = actors::rewrite_outside(
    rules, node, {.tenant = prefix.substr(0, prefix.find('/'))}, topic);
  if (!made)
    return publish_refusal{reason_code::topic_name_invalid,
                           made.error().message};
  topic = room = std::move(*made);
  return std::nullopt;
}

} // namespace

std::variant<http_publication, publish_refusal>
read_publication(const json::object& from, const actors::mqtt_options& limits,
                 const actors::shared_state& node,
                 std::string_view topic_prefix,
                 std::span<const std::string> own_devices) {
  protocol::publish_packet in;
  std::string decoded;
  bool is_encoded = false;
  std::string properties;
  protocol::message_options made;
  for (const auto& one : from) {
    const std::string_view name{one.key().data(), one.key().size()};
    const auto& value = one.value();
    if (name == "topic") {
      in.topic = view_of(value.get_string());
    } else if (name == "payload") {
      in.payload = bytes_of(view_of(value.get_string()));
    } else if (name == "qos") {
      in.qos = static_cast<protocol::qos>(value.get_int64());
    } else if (name == "retain") {
      in.retain = value.get_bool();
    } else if ((name == "payload_encoding" || name == "encoding")
               && value.get_string() == "base64") {
      auto bytes = base::from_base64(view_of(from.at("payload").get_string()),
                                     base::base64::padded);
      if (!bytes)
        return wrong("the payload is not valid Base64, although "
                     "payload_encoding is base64");
      decoded = std::move(*bytes);
      is_encoded = true;
    } else if (name == "properties") {
      const auto& all = value.get_object();
      if (auto no = write_properties(all, properties); !no.empty())
        return wrong(std::move(no));
      if (const auto* x = all.if_contains("message_expiry_interval"))
        in.message_expiry_interval = static_cast<std::uint32_t>(x->get_int64());
    }
  }
  if (is_encoded)
    in.payload = bytes_of(decoded);
  if (!protocol::is_valid_topic_name(in.topic))
    return publish_refusal{reason_code::topic_name_invalid,
                           "topic_name_invalid"};
  std::string rewritten;
  if (limits.rewrites)
    if (auto refusal = rewrite_http_topic(*limits.rewrites, node, topic_prefix,
                                          in.topic, rewritten))
      return std::move(*refusal);
  const auto answer =
    protocol::check_publish(in,
                            {limits.max_qos_allowed, limits.retain_available,
                             limits.delayed_enable, limits.max_topic_levels},
                            true);
  if (answer.what != protocol::publish_answer::way::direct)
    return publish_refusal{answer.reason, std::string{name_of(answer.reason)}};
  if (in.topic.size() + in.payload.size() + properties.size()
      > limits.max_packet_size)
    return publish_refusal{reason_code::quota_exceeded, "packet_too_large"};
  std::string mounted;
  made.topic = answer.topic;
  if (!topic_prefix.empty()
      && !is_own_device_topic(own_devices, answer.topic)) {
    mounted =
      actors::topic_mount{std::string{topic_prefix}}.prepend(answer.topic);
    made.topic = mounted;
  }
  if (made.topic.size() > text_max)
    return publish_refusal{reason_code::topic_name_invalid,
                           "topic_name_invalid"};
  made.payload = in.payload;
  made.properties = {bytes_of(properties)};
  made.qos = in.qos;
  made.retain = in.retain;
  made.message_expiry_interval = protocol::expiry_of(
    in.message_expiry_interval, limits.message_expiry_interval);
  made.received_part = answer.delay_seconds == 0 ? 1 : 0;
  node.stamp(made, std::chrono::steady_clock::now());
  return http_publication{protocol::message::make(made), answer.delay_seconds};
}

http_publisher::http_publisher(boost::asio::io_context& io, actors::node& of,
                               const actors::mqtt_options& limits)
  : node_(of),
    limits_(limits),
    ids_begin_(base::to_hex(base::random_bytes(8))),
    next_(of.shared().reactors.size()),
    messages_(
      of, [this, &io] { boost::asio::post(io, [this] { take_answers(); }); }) {}

void http_publisher::publish(const api_request& asked, audit_log* log,
                             const http_reply& to) {
  const auto& body = asked.body;
  const bool bulk = body.is_array();
  const auto& tenant = asked.who.tenant;
  auto audited = log == nullptr
                   ? audit_event{}
                   : audit_event_of(audit_kind::publish, asked, asked.path);
  const auto refuse = [&](unsigned status, const publish_refusal& why,
                          std::size_t at) {
    json::object no{
      {"code", status == 400 ? "BAD_REQUEST" : "SERVICE_UNAVAILABLE"},
      {"reason_code", static_cast<int>(why.reason)},
      {"message", why.message}};
    if (bulk && status == 400)
      no["index"] = at;
    to(to_http({status, std::move(no)}));
  };
  const auto now = clock::now();
  const auto prefix = auth::tenant_prefix(tenant);
  std::vector<http_publication> all;
  const auto take = [&](const json::value& x) {
    auto read = read_publication(x.get_object(), limits_, node_.shared(),
                                 prefix, asked.own_devices);
    if (const auto* why = std::get_if<publish_refusal>(&read)) {
      refuse(400, *why, all.size());
      return false;
    }
    auto& publication = std::get<http_publication>(read);
    if (const auto tracked =
          add_tracking(node_.shared(), x.get_object(),
                       {tenant, asked.idempotency_key, all.size(), std::nullopt,
                        audited.who},
                       publication);
        !tracked) {
      if (tracked.error().kind == base::error_kind::invalid)
        refuse(400, wrong(std::string{tracked.error().message}), all.size());
      else
        to(to_http(to_api(tracked.error())));
      return false;
    }
    all.push_back(std::move(publication));
    if (auto& message = all.back().message; !tenant.empty())
      message = as_message_of(tenant, message, node_.shared(), now);
    return true;
  };
  if (!bulk) {
    if (!take(body))
      return;
  } else {
    const auto& rows = body.get_array();
    if (rows.empty())
      return refuse(400, wrong("the array is empty: send at least one message"),
                    0);
    all.reserve(rows.size());
    for (const auto& x : rows)
      if (!take(x))
        return;
  }
  const auto made = std::make_shared<request>();
  for (const auto& x : all)
    made->bytes += x.message->memory();
  if (open_bytes_ != 0 && open_bytes_ + made->bytes > open_max)
    return refuse(
      503,
      {reason_code::quota_exceeded,
       "too many messages are waiting to be stored; try again later"},
      0);
  if (!tenant.empty())
    if (auto refusal =
          charge_tenant(node_.shared().tenants.find(tenant).get(), all, now))
      return to(to_http(std::move(*refusal)));
  open_bytes_ += made->bytes;
  made->to = to;
  made->bulk = bulk;
  made->log = log;
  made->audited = std::move(audited);
  made->audited.detail = audit_text(all.front().message->topic());
  if (bulk)
    made->topics = audited_topics(all);
  made->first_id = last_id_ + 1;
  made->said.resize(all.size());
  made->left = all.size();
  made->until = now + patience;
  last_id_ += all.size();
  open_.push_back(made);
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto reactor = messages_.reactor_for(all[i].message->topic());
    auto& batch = next_[reactor];
    if (!batch)
      batch = std::make_shared<sent_batch>();
    if (all[i].tracking != nullptr) {
      made->tracked.resize(all.size());
      made->tracked[i] = all[i].tracking;
    }
    if (asked.who.as == api_caller::kind::person
        || has_receipt(all[i].tracking))
      made->commands.emplace_back(i, audit_text(all[i].message->topic()));
    batch->items.push_back({std::move(all[i].message), all[i].delay_seconds,
                            made->first_id, reason_code::success, false,
                            std::move(all[i].tracking)});
    batch->places.push_back({made, static_cast<std::uint32_t>(i)});
    if (batch->items.size() >= batch_max)
      messages_.send(reactor, std::exchange(batch, nullptr));
  }
}

void http_publisher::flush() {
  for (std::size_t i = 0; i < next_.size(); ++i)
    if (next_[i])
      messages_.send(i, std::exchange(next_[i], nullptr));
  while (!open_.empty() && open_.front()->left == 0)
    open_.pop_front();
  if (!open_.empty() && open_.front()->until <= clock::now())
    give_up();
}

void http_publisher::take_answers() {
  for (const auto& [batch, index] : messages_.fetch()) {
    auto& at = static_cast<sent_batch&>(*batch).places[index];
    auto& x = *at.of;
    if (x.left == 0)
      continue; // given up
    x.said[at.index] = batch->items[index].reason;
    if (auto& refusal = batch->items[index].refusal; !refusal.empty())
      x.refusals[at.index] = std::move(refusal);
    if (--x.left == 0)
      answer(x);
  }
}

void http_publisher::append_id(std::string& to, std::uint64_t number) const {
  base::append_hex(to.append(ids_begin_), number, 16, base::hex_case::upper);
}

unsigned http_publisher::append_result(std::string& to, const request& of,
                                       std::size_t index) const {
  auto said = of.said[index];
  const auto* tracking = of.tracked.empty() ? nullptr : of.tracked[index].get();
  const bool is_repeated = devices::tracking_answer::is_repetition(said);
  if (said == reason_code::success || is_repeated) {
    to += R"({"id":")";
    if (tracking != nullptr)
      to += devices::tracking_answer::id_of(*tracking, said).text();
    else
      append_id(to, of.first_id + index);
    to += is_repeated ? R"(","repeated":true})" : R"("})";
    return 200;
  }
  if (const auto invalid = of.refusals.find(index);
      invalid != of.refusals.end()) {
    to += json::serialize(json::object{{"code", "VALIDATION_FAILED"},
                                       {"reason_code", static_cast<int>(said)},
                                       {"message", invalid->second}});
    return 422;
  }
  unsigned status = static_cast<unsigned>(said) >= 0x80 ? 503U : 202U;
  std::string message{name_of(said)};
  if (auto refusal = actors::tracking_refusal(said)) {
    const bool is_reused = said == devices::tracking_answer::key_reused;
    status = is_reused ? 422U : 503U;
    said = is_reused ? reason_code::implementation_specific_error
                     : reason_code::quota_exceeded;
    message = std::move(refusal->message);
  }
  to += R"({"reason_code":)";
  to += std::to_string(static_cast<unsigned>(said));
  to += R"(,"message":")";
  to += message; // None of these texts needs escaping.
  if (status == 202 && tracking != nullptr && !tracking->client_id.empty())
    to.append(R"(","id":")").append(tracking->id.text());
  to += R"("})";
  return status;
}

void http_publisher::answer(request& x) {
  open_bytes_ -= x.bytes;
  // The higher status is the worse one.
  unsigned status = 200;
  std::string body = x.bulk ? "[" : "";
  body.reserve(x.said.size() * result_size + 1);
  for (std::size_t i = 0; i < x.said.size(); ++i) {
    if (i != 0)
      body += ',';
    status = std::max(status, append_result(body, x, i));
  }
  if (x.bulk)
    body += ']';
  record(x, status, false);
  x.to({status, "application/json", std::move(body)});
}

void http_publisher::record(request& x, unsigned status,
                            bool is_given_up) const {
  if (x.log == nullptr)
    return;
  std::size_t recorded = 0;
  for (auto& [index, topic] : x.commands) {
    std::string unused;
    const auto own = is_given_up ? status : append_result(unused, x, index);
    // A caller that repeats what is not published must not use up the quota.
    if (!is_given_up
        && (own >= 400
            || devices::tracking_answer::is_repetition(x.said[index])))
      continue;
    auto event = x.audited;
    event.kind = audit_kind::command;
    event.status = own;
    event.detail = std::move(topic);
    if (!x.tracked.empty() && has_receipt(x.tracked[index])) {
      event.device = x.tracked[index]->client_id;
      event.receipt = x.tracked[index]->id.text();
    }
    x.log->note(std::move(event));
    ++recorded;
  }
  if (recorded == x.said.size())
    return;
  x.audited.status = status;
  if (x.topics.empty())
    return x.log->note(std::move(x.audited));
  for (auto& topics : x.topics) {
    auto event = x.audited;
    event.detail = audit_text(topics.substr(0, topics.find('\0')));
    event.topics = std::move(topics);
    x.log->note(std::move(event));
  }
}

void http_publisher::give_up() {
  const auto now = clock::now();
  while (!open_.empty()
         && (open_.front()->left == 0 || open_.front()->until <= now)) {
    auto& x = *open_.front();
    if (x.left != 0) {
      x.left = 0;
      open_bytes_ -= x.bytes;
      record(x, 503, true);
      x.to(to_http(api_result::failure(
        503, "SERVICE_UNAVAILABLE",
        "the message was not stored within ten seconds; it may still be "
        "stored, so publishing it again may duplicate it unless both requests "
        "have the same Idempotency-Key")));
    }
    open_.pop_front();
  }
}

} // namespace troupe::admin
