// Subscriptions to `$stream/NAME`. A message is the session's own once it has
// been sent, like a retained one, so a cursor never waits for a PUBACK.

#include "actors/clients/client_link.hpp"
#include "actors/clients/session.hpp"
#include "actors/streams/stream_catalog.hpp"
#include "actors/streams/stream_subscription.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// Each may have a page of every shard in memory.
constexpr std::size_t streams_per_session = 16;

stream_merger merger_for(const client_link& client, std::string_view filter,
                         stream_cursor&& cursor) {
  std::string room;
  shard::stream_selection selection;
  selection.stream = cursor.stream;
  selection.filter = client.mount().add(filter, room);
  return {std::move(selection), std::move(cursor)};
}

} // namespace

stream_subscription* session::find_stream(std::string_view filter) const {
  if (extras_)
    for (const auto& one : extras_->streams)
      if (one->granted().filter == filter)
        return one.get();
  return nullptr;
}

std::vector<subscription_info> session::describe_subscriptions() const {
  auto all = subscriptions_.describe(here());
  if (extras_)
    for (const auto& one : extras_->streams) {
      const auto& granted = one->granted();
      all.push_back({{}, granted.filter, granted.options, granted.identifier});
    }
  return all;
}

// ---- SUBSCRIBE and UNSUBSCRIBE ----------------------------------------------

protocol::reason_code session::subscribe_stream(
  std::string_view as_sent, shard::subscription_record granted,
  protocol::user_properties_view properties, pending_request& request) {
  using protocol::reason_code;
  const auto decline = [&](reason_code reason, std::string_view why) {
    here().log({.level = log_level::info,
                .cause = "stream.refused",
                .text = why,
                .client = client_id_,
                .topic = as_sent});
    return reason;
  };
  const auto named = parse_stream_filter(as_sent);
  const auto* catalog = here().streams();
  const auto* stream =
    named && catalog != nullptr
      ? catalog->find(connection_->tenant_name(), named->name)
      : nullptr;
  if (stream == nullptr)
    return decline(reason_code::topic_filter_invalid,
                   "the filter names no stream; write $stream/NAME or "
                   "$stream/NAME/FILTER with the name of an existing stream");
  std::optional<std::uint64_t> offset;
  bool has_offset = false;
  protocol::for_each_user_property(
    properties, [&](std::string_view key, std::string_view value) {
      if (key == "stream-offset" && !std::exchange(has_offset, true))
        offset = parse_stream_offset(value);
    });
  if (has_offset && !offset)
    return decline(reason_code::implementation_specific_error,
                   "the user property stream-offset has to be earliest, latest "
                   "or a Unix time in microseconds, which has 16 digits; "
                   "append 000000 to seconds, or 000 to milliseconds");
  // After a crash, the messages since the last checkpoint come again.
  auto& options = granted.options;
  options.maximum_qos =
    std::min(options.maximum_qos, protocol::qos::at_least_once);
  const auto accepted = static_cast<reason_code>(options.maximum_qos);
  auto* const before = find_stream(granted.filter);
  // Clients repeat their SUBSCRIBE after each reconnect.
  if (before != nullptr && before->is_reading()
      && before->cursor().stream == stream->id
      && (!offset || *offset == before->cursor().start)) {
    before->change(options, granted.identifier);
    if (durable_) {
      checkpoint(); // The cursor must not precede the messages in flight.
      keep_subscription(before->take_record(), true, false, request);
    }
    return accepted;
  }
  if (before == nullptr && more().streams.size() >= streams_per_session)
    return decline(reason_code::quota_exceeded,
                   "a session can have at most 16 subscriptions to streams");
  // It may also replace a plain subscription from before there were streams.
  protocol::subscription_filter replaced;
  replaced.filter = granted.filter;
  remove(replaced, request);
  stream_cursor cursor{stream->id, offset.value_or(stream_latest), false,
                       std::vector<std::uint64_t>(here().dials().shards),
                       latest_stream_rollback(here().shared())};
  const auto reader = std::make_shared<stream_subscription>(
    here(), self_, std::move(granted),
    merger_for(*connection_, named->filter, std::move(cursor)));
  more().streams.push_back(reader);
  ++request.waiting;
  reader->open(request.token,
               [on = &here(), self = self_, reader, token = request.token,
                place = request.reasons.size()](reason_code why) {
                 if (auto* its = on->clients().session_of(self))
                   on->clients().guarded(self, [&] {
                     its->stream_opened(*reader, token, place, why);
                   });
               });
  return accepted;
}

void session::stream_opened(stream_subscription& reader, std::uint32_t token,
                            std::size_t place, protocol::reason_code why) {
  auto* const request = more().requests.find(token);
  if (request == nullptr)
    return;
  // A later packet may have removed or replaced the subscription.
  const bool is_current = find_stream(reader.granted().filter) == &reader;
  if (is_current && why != protocol::reason_code::success) {
    request->reasons.at(place) = why;
    remove_stream(reader.granted().filter, *request);
  } else if (is_current && durable_) {
    keep_subscription(reader.take_record(), true, false, *request);
  }
  part_of_request_done(token);
}

void session::begin_streams(std::uint32_t token) {
  for (const auto& one : extras_->streams)
    one->answered(token);
}

bool session::remove_stream(std::string_view filter, pending_request& request) {
  const auto* const found = find_stream(filter);
  if (found == nullptr)
    return false;
  if (durable_)
    keep_subscription({{}, std::string{filter}, {}, 0, false}, false, false,
                      request);
  std::erase_if(extras_->streams,
                [found](const auto& one) { return one.get() == found; });
  return true;
}

// ---- durable sessions -------------------------------------------------------

void session::restore_stream(const shard::subscription_record& stored) {
  const auto named =
    parse_stream_filter(connection_->mount().remove(stored.filter));
  auto cursor =
    decode_stream_cursor(*stored.stream_cursor, here().dials().shards);
  if (!named || !cursor)
    return; // The session had another mountpoint.
  follow_stream_rollbacks(here().shared(), *cursor);
  auto granted = stored;
  granted.stream_cursor = nullptr;
  more().streams.push_back(std::make_shared<stream_subscription>(
    here(), self_, std::move(granted),
    merger_for(*connection_, named->filter, std::move(*cursor))));
}

bool session::has_stream_progress() const noexcept {
  return extras_
         && std::any_of(extras_->streams.begin(), extras_->streams.end(),
                        [](const auto& one) { return one->has_progress(); });
}

void session::save_stream_cursors() {
  for (const auto& one : extras_->streams)
    if (one->has_progress()) {
      shard::subscribe_command command;
      command.client_id = client_id_;
      command.epoch = epoch_;
      command.subscription = one->take_record();
      here().outboxes().to_shard(here().shard_of(client_id_),
                                 std::move(command));
    }
}

// ---- deliveries -------------------------------------------------------------

void session::stream_changed(const stream_subscription& reader) {
  if (!reader.is_deleted())
    return pump();
  if (find_stream(reader.granted().filter) != &reader)
    return;
  pending_request request;
  request.token = next_token_++;
  remove_stream(reader.granted().filter, request);
  if (request.waiting != 0)
    more().requests.add(std::move(request));
  // MQTT has no other way to tell a client that a subscription has ended.
  here().clients().send(self_,
                        kick{protocol::reason_code::administrative_action,
                             false, "a stream that it reads was deleted"});
}

bool session::deliver_from_stream(stream_subscription& reader) {
  using protocol::qos;
  const auto* const next = reader.peek();
  const auto& granted = reader.granted();
  const auto level = granted.options.maximum_qos;
  // Under overload, a blocked socket would make the whole replay be shed.
  if (next == nullptr || awaits_acl_ || rules_.has_unsent() || !may_start()
      || (level == qos::at_most_once ? connection_->blocked()
                                     : !rules_.may_send()))
    return false;
  if (granted.options.no_local && next->publisher == client_id_) {
    reader.pop(false);
    return true;
  }
  protocol::outbound x;
  x.message = reader.make_message();
  x.qos = level;
  x.subscription_identifier = granted.identifier;
  const auto allowed = still_allowed(x);
  if (allowed == auth::decision::later)
    return false;
  reader.pop(allowed == auth::decision::allow);
  count(here().numbers().routed);
  if (allowed == auth::decision::allow) {
    count(here().numbers().stream_delivered);
    send_or_queue(std::move(x));
  } else { // The stream still has it, so it is not reported as discarded.
    count_drop(here().numbers(), protocol::drop_reason::not_allowed);
  }
  return true;
}

void session::deliver_streams() {
  // Sending may write to the socket, which calls `pump` again.
  if (std::exchange(extras_->delivers_streams, true))
    return;
  auto& readers = extras_->streams;
  // Each subscription takes its turn, also with room for only one message.
  for (std::size_t idle = 0; idle < readers.size();) {
    idle = deliver_from_stream(*readers.front()) ? 0 : idle + 1;
    std::rotate(readers.begin(), readers.begin() + 1, readers.end());
  }
  extras_->delivers_streams = false;
  for (const auto& one : readers)
    one->fetch();
  if (durable_ && has_stream_progress())
    checkpoint_soon();
}

} // namespace troupe::actors
