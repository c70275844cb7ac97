#include "actors/hooks/hooked_message.hpp"

#include "actors/routing/origins.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "devices/renewal.hpp"
#include "devices/topics.hpp"
#include "protocol/hash.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"

#include <cassert>
#include <utility>

namespace troupe::actors {

using auth::hooks::hook_reply;

namespace {

/// The rights to these topics were decided before the hook was called.
bool is_reserved_for_broker(std::string_view topic) {
  return topic.starts_with("$SYS/") || topic.starts_with("$delayed/")
         || topic.starts_with(reply_topics)
         || topic.starts_with(devices::renewal_topic)
         || topic.starts_with(devices::things_prefix);
}

std::string_view tenant_owning(const tenant_table& tenants,
                               std::string_view topic) {
  const auto level = topic.substr(0, topic.find('/'));
  return topic.size() > level.size() + 1 && tenants.find(level)
           ? level
           : std::string_view{};
}

} // namespace

hooked_message::hooked_message(routing_reactor& on,
                               protocol::message_ptr original,
                               const limits& allowed)
  : on_(on),
    table_(on.access().hooks),
    original_(original),
    mount_size_(allowed.mount_size),
    levels_max_(allowed.mqtt.max_topic_levels),
    is_pinned_(allowed.is_pinned) {
  assert(table_ != nullptr);
  request.point = hook_point::message_publish;
  request.payload_bytes_max = std::max<std::size_t>(
    allowed.mqtt.max_packet_size, original->payload().size());
  set_hook_message(on, std::move(original), request);
}

void hooked_message::start(std::function<void(hooked_message&)> then) {
  then_ = std::move(then);
  ask_next_server();
}

void hooked_message::restart() {
  table_ = on_.access().hooks;
  next_server_ = 0;
  request.message = original_;
  request.qos = original_->qos();
  ask_next_server();
}

void hooked_message::ask_next_server() {
  while (table_ && next_server_ < table_->servers.size()) {
    const auto& entry = table_->servers[next_server_++];
    if (entry.hooks.wants(request)
        && (entry.checks_wills || !request.is_will)) {
      // The call may end, and release the table, before `submit` returns.
      const auto keep = table_;
      return entry.server->submit(shared_from_this());
    }
  }
  end(outcome::accepted);
}

std::string_view
hooked_message::why_not_moved_to(std::string_view topic) const {
  const auto before = message().topic();
  const auto& tenants = on_.shared().tenants;
  if (topic.size() <= mount_size_
      || !topic.starts_with(before.substr(0, mount_size_))
      || tenant_owning(tenants, topic) != tenant_owning(tenants, before))
    return "that would change its tenant or mountpoint";
  const auto unmounted = topic.substr(mount_size_);
  if (is_reserved_for_broker(unmounted)
      || is_reserved_for_broker(unmounted_topic()))
    return "one of the two topics is reserved";
  if (is_pinned_)
    return "it is a request, or has a receipt or an idempotency key";
  if (protocol::level_count(unmounted) > levels_max_)
    return "that exceeds mqtt.max_topic_levels";
  if (protocol::has_disallowed_code_point(topic))
    return "that has a control character";
  if (topic.size() + sizeof "$delayed/4294967/" > mounted_topic_max)
    return "that is too long";
  return {};
}

std::string hooked_message::objection(const hook_reply& reply) const {
  if (!reply.is_allowed)
    return {};
  if (reply.payload.size() > request.payload_bytes_max)
    return "the changed payload exceeds max_packet_size";
  if (reply.topic == message().topic())
    return {};
  const auto why = why_not_moved_to(reply.topic);
  return why.empty() ? std::string{}
                     : "the message cannot be moved to "
                         + protocol::shortened(reply.topic, 100) + ", because "
                         + std::string{why};
}

void hooked_message::finish(const hook_reply& reply) {
  if (reply.what == hook_reply::kind::ignore)
    return ask_next_server();
  if (reply.is_replaced)
    return on_.post([self = shared_from_this()] { self->restart(); });
  const auto& server = table_->servers[next_server_ - 1];
  const auto& name = server.name;
  if (!reply.has_value()) {
    is_undecided_ = reply.is_outage || reply.what == hook_reply::kind::busy;
    cause_ =
      "the hook server " + name + " has failed: " + std::string{reply.error};
    return end(outcome::failed);
  }
  if (!reply.is_allowed) {
    cause_ = "the hook server " + name + " has refused the message";
    is_too_large_ = !reply.error.empty();
    if (is_too_large_)
      cause_.append(", because ").append(reply.error);
    return end(outcome::refused);
  }
  auto parts = message().parts();
  parts.topic = reply.topic;
  parts.payload = {reinterpret_cast<const std::uint8_t*>(reply.payload.data()),
                   reply.payload.size()};
  // Many servers leave the QoS out, and no durable receiver keeps QoS 0.
  if (!is_pinned_ && (server.may_lower_qos || reply.qos > request.qos))
    parts.qos = request.qos = reply.qos;
  request.message = protocol::message::make(parts);
  if (reply.what == hook_reply::kind::stop)
    end(outcome::accepted);
  else
    ask_next_server();
}

void hooked_message::end(outcome with) {
  result_ = with;
  table_.reset();
  on_.post([self = shared_from_this()] {
    if (self->result_ != outcome::accepted && !self->is_withdrawn.load())
      self->on_.log(
        {.level = self->has_failed() || self->is_too_large_ ? log_level::warning
                                                            : log_level::info,
         .cause = self->has_failed() ? "hook.failed" : "hook.refused",
         .text = self->cause_,
         .client = self->request.client.client_id,
         .topic = self->message().topic()});
    std::exchange(self->then_, nullptr)(*self);
  });
}

void set_hook_message(routing_reactor& on, protocol::message_ptr message,
                      hook_request& into) {
  const auto from = protocol::decode_origin(message->origin());
  into.received_ms =
    shard_ms(on.shared(), message->received_at()) + from.clock_lead_ms;
  // A message gets its final time after the hook, but has to keep its ID.
  into.message_id = message_id(
    *message, from,
    from.serial != 0 ? static_cast<std::int64_t>(protocol::hash64(from.node))
                     : into.received_ms);
  into.qos = message->qos();
  into.message = std::move(message);
}

void notify_unwanted(routing_reactor& on, const protocol::message& message) {
  // What the node itself publishes has no origin, and nobody misses it.
  if (!on.hooks_want(hook_point::message_dropped)
      || !on.access().hooks->wants(hook_point::message_dropped, message.topic())
      || protocol::decode_origin(message.origin()).client_id.empty())
    return;
  hook_request request{.point = hook_point::message_dropped,
                       .text = "no_subscribers"};
  set_hook_message(on, protocol::message_ptr::share(message).kept(), request);
  on.access().hooks->notify(std::move(request));
}

} // namespace troupe::actors
