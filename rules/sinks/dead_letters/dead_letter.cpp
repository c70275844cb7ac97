#include "rules/sinks/dead_letters/dead_letter.hpp"

#include "actors/clients/groups/poison_watch.hpp"
#include "actors/rules/rule_taps.hpp"
#include "base/secrets.hpp"
#include "protocol/hash.hpp"
#include "protocol/origin.hpp"
#include "protocol/safe_text.hpp"
#include "rules/connectors/connector.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::rules::sinks {

namespace {

constexpr std::size_t reason_bytes_max = 1'000;
/// Clients choose share names, which may be longer than the key of a record.
constexpr std::size_t queue_name_max = 200;

} // namespace

std::string dead_letter::queue() const {
  if (kind == dead_letter_kind::session)
    return std::string{session_letter_queue};
  const std::string prefix{is_held ? held_queue_prefix
                           : kind == dead_letter_kind::source ? "source:"
                           : kind == dead_letter_kind::group  ? "group:"
                           : is_sql_failure                   ? sql_queue_prefix
                                                              : ""};
  if (name.size() <= queue_name_max)
    return prefix + name;
  return prefix + std::to_string(protocol::hash64(name));
}

protocol::message_ptr
dead_letter::replayed_message(protocol::time_point now) const {
  auto parts = message->parts();
  parts.received_at = now;
  parts.retain = false; // a newer retained message may exist by now
  auto from = protocol::decode_origin(message->origin());
  from.rules = actors::replay_mark;
  const auto mark = protocol::encode_origin(from);
  // The receipt is final, and must not withdraw the replayed message.
  if (kind != dead_letter_kind::source
      && (actors::is_odd_topic(parts.topic)
          || protocol::has_receipt_mark(*message)))
    parts.origin = mark;
  return protocol::message::make(parts);
}

protocol::message_ptr encode_dead_letter(const dead_letter& letter,
                                         std::string_view topic,
                                         protocol::time_point now) {
  const auto& original = *letter.message;
  const auto facts = boost::json::serialize(boost::json::object{
    {"kind", static_cast<int>(letter.kind)},
    {"name", letter.name},
    {"reason",
     protocol::printable(protocol::shortened(letter.reason, reason_bytes_max))},
    {"filter", letter.filter},
    {"rule", letter.rule},
    {"sink", letter.sink},
    {"first_item", letter.first_item},
    {"last_item", letter.last_item},
    {"key", letter.key},
    {"received_ms", letter.received_ms},
    {"failed_ms", letter.failed_ms},
    {"qos", static_cast<int>(original.qos())},
    {"retain", original.retain()},
    {"origin", base::to_base64(original.origin(), base::base64::padded)}});
  return actors::copy_for_rule(
    topic, &original, {.subject = original.topic(), .facts = facts}, now);
}

dead_letter decode_dead_letter(const protocol::message& stored,
                               std::uint64_t id) {
  using connectors::integer_of;
  using connectors::text_of;
  const auto envelope = protocol::decode_origin(stored.origin());
  const auto facts = connectors::parse_object(envelope.facts);
  const auto origin =
    base::from_base64(text_of(facts, "origin"), base::base64::padded)
      .value_or("");
  auto parts = stored.parts();
  parts.topic = envelope.subject;
  parts.qos = static_cast<protocol::qos>(integer_of(facts, "qos"));
  parts.retain = connectors::boolean_of(facts, "retain");
  parts.origin = origin;
  return {
    .kind = static_cast<dead_letter_kind>(integer_of(facts, "kind")),
    .name = text_of(facts, "name"),
    .reason = text_of(facts, "reason"),
    .message = protocol::message::make(parts),
    .filter = text_of(facts, "filter"),
    .rule = text_of(facts, "rule"),
    .sink = text_of(facts, "sink"),
    .first_item = static_cast<std::uint32_t>(integer_of(facts, "first_item")),
    .last_item = static_cast<std::uint32_t>(integer_of(facts, "last_item")),
    .key = text_of(facts, "key"),
    .received_ms = integer_of(facts, "received_ms"),
    .failed_ms = integer_of(facts, "failed_ms"),
    .id = id};
}

} // namespace troupe::rules::sinks
