// Shadow and job requests on their way to the device's shard, and the check of
// messages below `$aws/things/` on their way to the client.

#include "actors/clients/client_link.hpp"
#include "actors/clients/session.hpp"
#include "actors/devices/device_hub.hpp"
#include "devices/changes.hpp"
#include "devices/job_payload.hpp"
#include "devices/shadow.hpp"
#include "devices/topics.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

protocol::reason_code
session::publish_request(const protocol::publish_packet& in,
                         protocol::publish_answer answer, bool has_rule) {
  auto& node = here().shared();
  protocol::publish_surroundings at;
  at.logs_everything = true; // Every replica computes the answers.
  at.durable_publisher = durable_;
  at.disk_full = node.disk_full.load(std::memory_order_relaxed);
  protocol::choose_way(answer, in, at);
  if (answer.what == protocol::publish_answer::way::refuse)
    return refuse_unstored(in, answer.reason);

  const auto device = devices::parse_topic(answer.topic).device;
  auto sender = std::make_shared<devices::requester>();
  if (connection_->account().device_login != 0)
    sender->device = client_id_;
  sender->tenant = connection_->tenant_name();
  sender->has_rule = has_rule;
  // Only the shard may know whether another device has the right to this one,
  // so that sender has a rate of its own.
  auto& limiter = node.devices->limiter;
  sender->throttled =
    !(sender->device.empty() || sender->device == device
        ? limiter.admit(device, here().now())
        : limiter.admit(client_id_ + '>' + std::string{device}, here().now()));
  if (sender->throttled)
    node.devices->count(devices::counter::requests_throttled);

  protocol::message_options made;
  made.topic = answer.topic;
  // The shard refuses a larger request unread, so the log need not hold it all.
  static_assert(devices::job_payload_bytes_max
                <= devices::shadow_request_bytes_max);
  made.payload = in.payload.first(
    std::min(in.payload.size(), devices::shadow_request_bytes_max + 1));
  made.qos = in.qos;
  made.received_at = here().received_now().at;
  made.publisher = hash_;
  auto message = protocol::message::make(made);
  const auto shard = here().shard_of(device);
  if (here().tracing())
    trace_accepted(*message, in, shard, true, match_result{});
  hand_to_shard(in, answer, shard, std::move(message), std::move(sender));
  return protocol::reason_code::success;
}

bool session::passes_device_check(protocol::outbound& x, bool had_room) {
  const auto answer = connection_->may_receive(*x.message, x.qos);
  if (answer == auth::decision::deny) {
    lose(x, protocol::drop_reason::not_allowed);
    return false;
  }
  if (answer != auth::decision::later)
    return true;
  // `pump` checks the message again when the answer has come.
  awaits_acl_ = true;
  checks_queue_ = true;
  put_in_queue(std::move(x), had_room);
  return false;
}

} // namespace troupe::actors
