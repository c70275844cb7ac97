#include "admin/operations/messages/messages.hpp"

#include "actors/operations/operations.hpp"
#include "actors/operations/outside_rewrites.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "admin/operations/cluster/sites.hpp"
#include "admin/operations/devices/shadows.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_replies.hpp"
#include "admin/operations/operation_table.hpp"
#include "auth/tenant_name.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

base::error shards_timed_out() {
  return unavailable("the shards have not answered in ten seconds; they may "
                     "still carry out the command");
}

/// Retained messages are read through the shards' logs, which needs a quorum.
base::result<void> check_quorum(actors::node& node) {
  if (node.shared().cut_off.load())
    return unavailable(
      "the cluster has no quorum, so retained messages cannot be read or "
      "changed; try again later or ask another node");
  return {};
}

base::result<void> check_topic(const std::string& topic) {
  if (protocol::is_valid_topic_name(topic))
    return {};
  return invalid(in_quotes(topic)
                 + " is not a valid topic name: it has to have 1 to 65535 "
                   "bytes of UTF-8, without + and #");
}

base::error no_retained_message(const std::string& topic) {
  return not_found(in_quotes(topic) + " has no retained message");
}

/// A cursor is the topic of the last row; see `actors::shard_walk`.
std::string cursor_after(std::string_view topic) {
  return base::to_base64(topic, base::base64::adapted);
}

base::result<std::string> topic_of_cursor(const std::string& cursor) {
  auto topic = base::from_base64(cursor, base::base64::adapted);
  if (topic && (cursor.empty() || protocol::is_valid_topic_name(*topic)))
    return std::move(*topic);
  return invalid(
    "the cursor " + in_quotes(server::shortened(cursor, 64))
    + " is not valid; pass meta.cursor of the previous page unchanged");
}

std::string_view text_of(protocol::bytes_view x) {
  return {reinterpret_cast<const char*>(x.data()), x.size()};
}

/// The names are EMQX's.
json::object message_object(actors::node& node, const protocol::message& x,
                            bool with_payload) {
  const auto now =
    node.shared().message_clock.at(std::chrono::steady_clock::now());
  const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(
    now - x.received_at());
  json::object made{
    {"topic", x.topic()},
    {"qos", static_cast<int>(x.qos())},
    {"payload_size", x.payload().size()},
    {"publish_at", base::print_time(base::wall_ms() - age.count())},
    {"expires_in", x.has_expiry() ? json::value(x.remaining_expiry(now))
                                  : json::value(nullptr)}};
  if (with_payload)
    made["payload"] =
      base::to_base64(text_of(x.payload()), base::base64::padded);
  return made;
}

/// Null if the request has neither a receipt nor an idempotency key.
base::result<actors::tracking_ptr>
tracking_of(actors::node& node, const publish_message& request,
            const actors::operations::publication& what,
            std::string_view sender) {
  const actors::tracking_request wanted{.idempotency_key =
                                          request.idempotency_key,
                                        .receipt_for = request.receipt_for,
                                        .sender = sender};
  if (wanted.is_empty())
    return actors::tracking_ptr{};
  const auto message = protocol::message::make(
    {.topic = what.topic,
     .payload = {reinterpret_cast<const std::uint8_t*>(what.payload.data()),
                 what.payload.size()},
     .qos = what.qos,
     .retain = what.retain});
  return actors::make_tracking(node.shared(), wanted, *message,
                               what.delay_seconds);
}

} // namespace

operation_result list_retained::run(const operation_context& context) const {
  const auto wanted = filter.empty() ? std::string{"#"} : filter;
  if (!protocol::is_valid_topic_filter(wanted))
    return invalid(in_quotes(wanted) + " is not a valid topic filter");
  const auto after = topic_of_cursor(cursor.value_or(""));
  if (!after)
    return after.error();
  if (const auto quorum = check_quorum(context.node); !quorum)
    return quorum.error();
  const auto found =
    actors::operations(context.node).retained(wanted, limit, skip, *after);
  if (found.late)
    return shards_timed_out();
  json::array rows;
  rows.reserve(found.rows.size());
  for (const auto& message : found.rows)
    rows.push_back(message_object(context.node, *message, false));
  json::object meta{{"limit", limit}, {"hasnext", found.more}};
  if (!found.more && after->empty())
    meta["count"] = found.skipped + rows.size();
  if (found.more && cursor && !found.rows.empty())
    meta["cursor"] = cursor_after(found.rows.back()->topic());
  json::object page;
  page["data"] = std::move(rows);
  page["meta"] = std::move(meta);
  return json::value(std::move(page));
}

operation_result show_retained::run(const operation_context& context) const {
  if (const auto valid = check_topic(topic); !valid)
    return valid.error();
  if (const auto quorum = check_quorum(context.node); !quorum)
    return quorum.error();
  const auto found = actors::operations(context.node).retained(topic, 1);
  if (found.late)
    return shards_timed_out();
  if (found.rows.empty())
    return no_retained_message(topic);
  return json::value(message_object(context.node, *found.rows.front(), true));
}

operation_result delete_retained::run(const operation_context& context) const {
  using outcome = actors::operations::outcome;
  if (protocol::has_wildcard(topic))
    return invalid(in_quotes(topic)
                   + " is not a valid topic name, since it has + or #; "
                     "troupe ctl retained clean deletes by a filter");
  if (const auto valid = check_topic(topic); !valid)
    return valid.error();
  if (const auto quorum = check_quorum(context.node); !quorum)
    return quorum.error();
  switch (actors::operations(context.node).remove_retained(topic)) {
  case outcome::none:
    return no_retained_message(topic);
  case outcome::late:
    return shards_timed_out();
  case outcome::done:
    break;
  }
  return json::value{{"topic", topic}, {"deleted", true}};
}

std::string delete_retained::log_text() const { return log_word(topic); }

operation_result clean_retained::run(const operation_context& context) const {
  constexpr std::size_t page_size = 256; // Each page is one entry.
  constexpr std::chrono::steady_clock::duration pause_max =
    std::chrono::milliseconds{100};
  const auto prefix = auth::tenant_prefix(tenant);
  const auto mounted = prefix + filter;
  if (filter.empty() || !protocol::is_valid_topic_filter(mounted))
    return invalid(in_quotes(filter) + " is not a valid topic filter");
  if (const auto quorum = check_quorum(context.node); !quorum)
    return quorum.error();
  auto& node = context.node.shared();
  std::size_t deleted = 0;
  std::string after;
  for (bool more = true; more;) {
    const auto page =
      actors::operations(context.node).retained(mounted, page_size, 0, after);
    actors::commands_by_shard removals;
    std::size_t count = 0;
    for (const auto& message : page.rows) {
      after = message->topic();
      if (after.size() < prefix.size()) // `NAME` is the head office's topic.
        continue;
      removals[node.shard_of_topic(after)].emplace_back(
        shard::remove_retained_command{after});
      ++count;
    }
    const auto began = std::chrono::steady_clock::now();
    if (page.late
        || (count != 0
            && !actors::apply_and_wait(context.node, std::move(removals))))
      return unavailable("the shards have not answered in time, so some "
                         "messages may not have been deleted");
    deleted += count;
    more = page.more;
    if (more) // The shard gets as much time for its other work.
      std::this_thread::sleep_for(
        std::min(std::chrono::steady_clock::now() - began, pause_max));
  }
  return json::value{{"filter", filter}, {"deleted", deleted}};
}

std::string clean_retained::log_text() const { return log_word(filter); }

operation_result publish_message::run(const operation_context& context) const {
  if (const auto valid = check_topic(topic); !valid)
    return valid.error();
  if (const auto served = check_site_is_active(context.node); !served)
    return served.error();
  actors::operations::publication what;
  what.topic = topic;
  if (const auto rules = context.node.rewrites()) {
    auto made =
      actors::rewrite_outside(*rules, context.node.shared(), {}, topic);
    if (!made)
      return made.error();
    what.topic = std::move(*made);
  }
  if (what.topic.starts_with("$delayed/")) {
    const auto delayed = protocol::parse_delayed_topic(what.topic);
    if (!delayed || !delayed.value())
      return invalid(
        in_quotes(topic)
        + ": a delayed topic has to have the form $delayed/SECONDS/TOPIC");
    what.delay_seconds = delayed.value()->delay_seconds;
    what.topic = std::string{delayed.value()->topic};
  }
  if (what.topic.starts_with("$SYS/"))
    return invalid("topics below $SYS/ are for the broker's own messages");
  if (const auto usable = check_no_device_topic(context.node, {topic}); !usable)
    return usable.error();
  if (qos > 2)
    return invalid("the QoS has to be 0, 1 or 2");
  auto bytes = base::from_base64(payload, base::base64::padded);
  if (!bytes)
    return invalid("the payload is not valid Base64");
  what.payload = std::move(*bytes);
  what.qos = static_cast<protocol::qos>(qos);
  what.retain = retain;
  auto tracking = tracking_of(context.node, *this, what, context.caller);
  if (!tracking)
    return tracking.error();
  what.tracking = std::move(*tracking);
  const auto done = actors::operations(context.node).publish(what);
  if (auto refusal = actors::tracking_refusal(done.reason))
    return std::move(*refusal);
  if (done.late)
    return unavailable(
      "the message was not accepted in ten seconds; it may still "
      "be, so publishing it again may duplicate it unless both calls have the "
      "same idempotency key");
  if (done.reason == protocol::reason_code::packet_too_large)
    return invalid("the payload has " + std::to_string(what.payload.size())
                   + " bytes, but mqtt.max_packet_size is "
                   + std::to_string(done.payload_max));
  if (!done.refusal.empty())
    return invalid(done.refusal);
  if (done.reason == protocol::reason_code::server_unavailable)
    return base::error{
      base::error_kind::unavailable,
      "a hook server has failed; see troupe ctl backends list"};
  if (done.reason == protocol::reason_code::quota_exceeded)
    return base::error{base::error_kind::exhausted,
                       "the message was refused: the disk is full, or "
                       "there are too many delayed messages"};
  if (static_cast<unsigned>(done.reason) >= 0x80)
    return conflict("the message was refused with Reason Code "
                    + std::to_string(static_cast<int>(done.reason)));
  json::object reply{
    {"topic", what.topic},
    {"matched", done.reason != protocol::reason_code::no_matching_subscribers},
    {"matching_filters", done.filters},
    {"committed", done.committed}};
  if (receipt_for)
    reply["id"] =
      devices::tracking_answer::id_of(*what.tracking, done.reason).text();
  if (devices::tracking_answer::is_repetition(done.reason))
    reply["repeated"] = true;
  return json::value(std::move(reply));
}

operation_list message_operations() {
  return entries_of<list_retained, show_retained, delete_retained,
                    clean_retained, publish_message>;
}

} // namespace troupe::admin::ops
