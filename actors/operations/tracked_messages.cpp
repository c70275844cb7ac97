#include "actors/operations/tracked_messages.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/origins.hpp"
#include "actors/shards/shared_state.hpp"
#include "base/secrets.hpp"
#include "protocol/hash.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <string>

namespace troupe::actors {

namespace {
namespace tracked {

base::error invalid(std::string message) {
  return {base::error_kind::invalid, std::move(message)};
}

base::result<void> check_key(std::string_view key) {
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  if (key.empty() || key.size() > tracking_request::key_bytes_max
      || !std::all_of(key.begin(), key.end(), is_printable))
    return invalid("the idempotency key has to have 1 to 255 printable ASCII "
                   "characters; use a UUID, for example");
  return {};
}

base::result<void> check_receipt(std::string_view client_id,
                                 const protocol::message& message,
                                 std::uint32_t delay_seconds) {
  if (client_id.empty()
      || client_id.size() > tracking_request::client_id_bytes_max
      || !protocol::is_valid_utf8(client_id))
    return invalid("a receipt has to name a client ID of 1 to 256 bytes, "
                   "without U+0000");
  if (message.qos() == protocol::qos::at_most_once)
    return invalid("a receipt needs QoS 1 or 2, because clients do not "
                   "acknowledge messages at QoS 0");
  if (delay_seconds != 0)
    return invalid("a $delayed message cannot have a receipt; publish it when "
                   "it is due");
  if (message.topic().size() > tracking_request::topic_bytes_max)
    return invalid("the topic of a message with a receipt may have at most "
                   "1024 bytes, and has "
                   + std::to_string(message.topic().size()));
  return {};
}

/// Without a key, no two calls get the same ID, and nobody can guess one.
std::string unique_text() {
  static const auto secret = base::random_bytes(16);
  static std::atomic<std::uint64_t> calls{0};
  return secret + std::to_string(calls.fetch_add(1, std::memory_order_relaxed));
}

/// All nodes and all later versions must compute the same ID for a key.
devices::receipt_id id_of(const tracking_request& wanted,
                          std::string_view topic, std::uint16_t shard) {
  std::string text;
  if (const auto& key = wanted.idempotency_key) {
    const auto index = std::to_string(wanted.index);
    for (const auto part :
         {wanted.tenant, *key, std::string_view{index}, topic})
      text.append(part).append(1, '\0');
  } else {
    text = unique_text();
  }
  const auto digest = base::sha256(text);
  devices::receipt_id id{shard, 0};
  for (std::size_t i = 2; i < 8; ++i)
    id.high = id.high << 8U | digest[i];
  for (std::size_t i = 8; i < 16; ++i)
    id.low = id.low << 8U | digest[i];
  return id;
}

/// The expiry does not count, because a repetition may have less time left.
/// The result is never 0, which tells the shard that there is no key.
std::uint64_t fingerprint_of(const protocol::message& message,
                             std::uint32_t delay_seconds,
                             std::string_view client_id) {
  auto hash = protocol::hash64(
    client_id, std::uint64_t{delay_seconds} << 8U
                 | static_cast<std::uint64_t>(message.qos()) << 1U
                 | (message.retain() ? 1U : 0U));
  for (const auto bytes : {message.properties(), message.payload()})
    hash = protocol::hash64(
      {reinterpret_cast<const char*>(bytes.data()), bytes.size()}, hash);
  return hash | 1U;
}

} // namespace tracked
} // namespace

base::result<tracking_ptr> make_tracking(const shared_state& node,
                                         const tracking_request& wanted,
                                         const protocol::message& message,
                                         std::uint32_t delay_seconds) {
  base::result<void> checked;
  if (wanted.idempotency_key)
    checked = tracked::check_key(*wanted.idempotency_key);
  if (checked && wanted.receipt_for)
    checked =
      tracked::check_receipt(*wanted.receipt_for, message, delay_seconds);
  if (!checked)
    return checked.error();

  const auto& limits = node.options.device_limits;
  const std::uint64_t shards = node.shard_count();
  devices::tracking made;
  made.id = tracked::id_of(wanted, message.topic(),
                           node.shard_of_topic(message.topic()));
  made.tenant = wanted.tenant;
  made.client_id = wanted.receipt_for.value_or(std::string_view{});
  if (wanted.receipt_for)
    made.sender = wanted.sender;
  if (wanted.idempotency_key)
    made.fingerprint =
      tracked::fingerprint_of(message, delay_seconds, made.client_id);
  made.retention_s = static_cast<std::uint32_t>(
    std::chrono::ceil<std::chrono::seconds>(limits.receipt_retention).count());
  made.max_age_s =
    static_cast<std::uint32_t>(node.options.mqtt.stored_age_max.count());
  made.rows_max = (limits.receipts_max + shards - 1) / shards;
  made.clock_lead_ms =
    new_origin(node, std::chrono::steady_clock::now()).clock_lead_ms;
  return std::make_shared<const devices::tracking>(std::move(made));
}

std::optional<base::error> tracking_refusal(protocol::reason_code answer) {
  if (answer == devices::tracking_answer::key_reused)
    return base::error{base::error_kind::conflict,
                       "the idempotency key was used for another message to "
                       "this topic; give each message a key of its own"};
  if (answer == devices::tracking_answer::tenant_full)
    return base::error{
      base::error_kind::exhausted,
      "the topic's shard has its part of devices.max_receipts; raise that "
      "limit, or shorten devices.receipt_retention"};
  if (answer == devices::tracking_answer::client_full)
    return base::error{
      base::error_kind::exhausted,
      "1000 receipts are waiting for this client; try again when it has "
      "received its messages, or when they have expired"};
  return std::nullopt;
}

} // namespace troupe::actors
