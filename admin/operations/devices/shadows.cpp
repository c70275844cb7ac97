#include "admin/operations/devices/shadows.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/shadow_values.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::admin::ops {

namespace {
namespace shadow_requests {

namespace json = boost::json;

struct answer {
  std::uint16_t code = 200;
  std::string document{};
  json::object audited{}; ///< of an accepted change
};

base::result<void> check_name(const std::string& name) {
  if (!name.empty() && !devices::is_identifier(name))
    return invalid("the shadow name " + in_quotes(server::shortened(name, 80))
                   + " is not valid: use 1 to 64 letters, digits and the "
                     "characters : _ -");
  return {};
}

/// Answers on this node, without a change.
answer read(actors::shared_state& node, devices::device_topic topic,
            bool device_exists, const devices::shadow* current) {
  devices::shadow_request request;
  request.topic = topic;
  request.now_s = node.options.world.wall_ms() / 1'000;
  request.device_exists = device_exists;
  request.current = current;
  auto result = devices::handle_shadow_request(request);
  return {result.code, std::move(result.answers.front().payload)};
}

answer thing_not_found(actors::shared_state& node) {
  return read(node, {devices::topic_kind::shadow_get}, false, nullptr);
}

base::result<answer> change(actors::shared_state& node,
                            const devices::device_topic& topic,
                            const std::string& tenant, std::string payload) {
  if (!devices::is_device_name(topic.device))
    return thing_not_found(node);
  // The shard refuses it unread, so the log need not hold more than that.
  if (payload.size() > devices::shadow_request_bytes_max)
    payload.resize(devices::shadow_request_bytes_max + 1);
  devices::call_shadow call;
  call.topic = devices::shadow_topic(topic.device, topic.subject, topic.kind);
  call.payload = std::move(payload);
  call.tenant = tenant;
  // A rate of their own lets operators reach a device that exceeds its limit.
  call.throttled = !node.devices->limiter.admit(
    tenant + '/' + std::string{topic.device}, std::chrono::steady_clock::now());
  if (call.throttled)
    node.devices->count(devices::counter::requests_throttled);
  const actors::device_store store(node);
  // The two versions in the audit log show if another change came in between.
  const auto earlier =
    store.find_shadows({std::string{topic.device}}, topic.subject);
  if (!earlier)
    return earlier.error();
  auto reply = store.apply(store.shard_of(topic.device), {std::move(call)});
  if (!reply)
    return reply.error();
  answer result{reply->code, std::move(reply->document)};
  if (result.code != 200)
    return result;
  const auto& old = earlier->front();
  result.audited = shadow_change_values(old ? &*old : nullptr, result.document);
  if (!topic.subject.empty()) // An entry's path has no query.
    result.audited.at("after").as_object()["name"] = topic.subject;
  return result;
}

base::error error_of(const answer& refusal) {
  const auto document = json::parse(refusal.document).as_object();
  auto message = server::text_in(document, "message");
  if (const auto detail = server::text_in(document, "detail"); !detail.empty())
    message += ": " + detail;
  using kind = base::error_kind;
  return {refusal.code == 404   ? kind::not_found
          : refusal.code == 409 ? kind::conflict
          : refusal.code == 429 ? kind::exhausted
                                : kind::invalid,
          std::move(message)};
}

operation_result reply_of(const base::result<answer>& result,
                          bool replies_with_refusal) {
  if (!result)
    return result.error();
  if (result->code != 200 && !replies_with_refusal)
    return error_of(*result);
  json::object reply{{"code", result->code}, {"document", result->document}};
  if (!result->audited.empty())
    reply[audited_member] = result->audited;
  return json::value(std::move(reply));
}

std::string log_names(const std::string& device, const std::string& name) {
  return name.empty() ? log_word(device)
                      : log_word(device) + ' ' + log_word(name);
}

devices::device_topic parse_published(std::string_view topic) {
  if (const auto delayed = protocol::parse_delayed_topic(topic);
      delayed && delayed.value())
    topic = delayed.value()->topic;
  return devices::parse_topic(topic);
}

} // namespace shadow_requests
} // namespace

operation_result show_shadow::run(const operation_context& context) const {
  auto& node = context.node.shared();
  if (const auto valid = shadow_requests::check_name(name); !valid)
    return valid.error();
  const auto found = require_device(node, device, tenant);
  if (!found && found.error().kind != base::error_kind::not_found)
    return found.error();
  if (!found)
    return shadow_requests::reply_of(shadow_requests::thing_not_found(node),
                                     replies_with_refusal);
  const auto shadows = actors::device_store(node).find_shadows({device}, name);
  if (!shadows)
    return shadows.error();
  const auto& current = shadows->front();
  return shadow_requests::reply_of(
    shadow_requests::read(node, {devices::topic_kind::shadow_get, device, name},
                          true, current ? &*current : nullptr),
    replies_with_refusal);
}

operation_result update_shadow::run(const operation_context& context) const {
  auto& node = context.node.shared();
  if (const auto valid = shadow_requests::check_name(name); !valid)
    return valid.error();
  return shadow_requests::reply_of(
    shadow_requests::change(node,
                            {devices::topic_kind::shadow_update, device, name},
                            tenant, request),
    replies_with_refusal);
}

std::string update_shadow::log_text() const {
  return shadow_requests::log_names(device, name);
}

operation_result delete_shadow::run(const operation_context& context) const {
  auto& node = context.node.shared();
  if (const auto valid = shadow_requests::check_name(name); !valid)
    return valid.error();
  return shadow_requests::reply_of(
    shadow_requests::change(
      node, {devices::topic_kind::shadow_delete, device, name}, tenant,
      version ? R"({"version":)" + std::to_string(*version) + '}'
              : std::string{}),
    replies_with_refusal);
}

std::string delete_shadow::log_text() const {
  return shadow_requests::log_names(device, name);
}

operation_result list_shadows::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto found = require_device(node, device, tenant);
  if (!found)
    return found.error();
  std::vector<std::string> names;
  for (const auto& entry : found->shadows)
    if (!entry.name.empty() && entry.deleted_version == 0)
      names.push_back(entry.name);
  std::sort(names.begin(), names.end());
  boost::json::object reply;
  reply["data"] = field_codec::encode(names);
  return boost::json::value(std::move(reply));
}

bool may_be_device_topic(actors::node& node, std::string_view topic) {
  if (!topic.starts_with('$') || !node.shared().has_devices.load())
    return false;
  const auto kind = shadow_requests::parse_published(topic).kind;
  return kind != devices::topic_kind::none
         && kind != devices::topic_kind::ordinary;
}

base::result<void>
check_no_device_topic(actors::node& node,
                      const std::vector<std::string>& topics) {
  std::vector<std::string> names;
  for (const auto& topic : topics)
    if (may_be_device_topic(node, topic))
      names.emplace_back(shadow_requests::parse_published(topic).device);
  if (names.empty())
    return {};
  const auto found = actors::device_store(node.shared()).find_all(names);
  if (!found)
    return found.error();
  for (const auto& device : *found)
    if (device)
      return invalid("the topics below $aws/things/" + device->name
                     + "/shadow/ and /jobs/ are reserved, because that device "
                       "is registered; use the routes /devices/"
                     + device->name + "/shadow and /jobs");
  return {};
}

operation_list shadow_operations() {
  return entries_of<show_shadow, update_shadow, delete_shadow, list_shadows>;
}

} // namespace troupe::admin::ops
