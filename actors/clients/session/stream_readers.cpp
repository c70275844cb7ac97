#include "actors/clients/session/stream_readers.hpp"

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/session/stream_subscription.hpp"
#include "actors/streams/stream_catalog.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// Each may ask every shard for a page at once.
constexpr std::size_t streams_per_session = 16;

stream_merger merger_for(const session_view& owner, std::string_view filter,
                         stream_cursor&& cursor) {
  std::string room;
  shard::stream_selection selection;
  selection.stream = cursor.stream;
  selection.filter = owner.client.mount().add(filter, room);
  return make_stream_merger(owner.on.shared(), std::move(selection),
                            std::move(cursor));
}

} // namespace

stream_subscription* stream_readers::find(std::string_view filter) const {
  for (const auto& one : readers_)
    if (one->granted().filter == filter)
      return one.get();
  return nullptr;
}

void stream_readers::describe(std::vector<subscription_info>& all) const {
  for (const auto& one : readers_) {
    const auto& granted = one->granted();
    all.push_back({{}, granted.filter, granted.options, granted.identifier});
  }
}

// ---- SUBSCRIBE and UNSUBSCRIBE ----------------------------------------------

stream_readers::admission
stream_readers::admit(const session_view& owner, std::string_view as_sent,
                      shard::subscription_record granted,
                      protocol::user_properties_view properties) {
  using protocol::reason_code;
  const auto decline = [&](reason_code reason, std::string_view why) {
    owner.on.log({.level = log_level::info,
                  .cause = "stream.refused",
                  .text = why,
                  .client = owner.client_id,
                  .topic = as_sent});
    return admission{reason};
  };
  const auto named = parse_stream_filter(as_sent);
  const auto* catalog = owner.on.streams();
  const auto* stream =
    named && catalog != nullptr
      ? catalog->find(owner.client.tenant_name(), named->name)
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
  auto* const before = find(granted.filter);
  // Clients repeat their SUBSCRIBE after each reconnect.
  if (before != nullptr && before->is_reading()
      && before->cursor().stream == stream->id
      && (!offset || *offset == before->cursor().start)) {
    before->change(options, granted.identifier);
    return {accepted, before};
  }
  if (before == nullptr && readers_.size() >= streams_per_session)
    return decline(reason_code::quota_exceeded,
                   "a session can have at most 16 subscriptions to streams");
  stream_cursor cursor{stream->id, offset.value_or(stream_latest), false,
                       std::vector<std::uint64_t>(owner.on.dials().shards),
                       latest_stream_rollback(owner.on.shared())};
  return {accepted, nullptr,
          std::make_shared<stream_subscription>(
            owner.on, owner.self, std::move(granted),
            merger_for(owner, named->filter, std::move(cursor)))};
}

void stream_readers::erase(std::string_view filter) {
  const auto* const found = find(filter); // It may own the text of `filter`.
  std::erase_if(readers_,
                [found](const auto& one) { return one.get() == found; });
}

void stream_readers::begin(std::uint32_t token) {
  for (const auto& one : readers_)
    one->answered(token);
}

void stream_readers::follow_split() {
  for (const auto& one : readers_)
    one->follow_split();
}

// ---- durable sessions -------------------------------------------------------

void stream_readers::restore(const session_view& owner,
                             const shard::subscription_record& stored) {
  const auto named =
    parse_stream_filter(owner.client.mount().remove(stored.filter));
  auto cursor =
    decode_stream_cursor(*stored.stream_cursor, owner.on.dials().shards,
                         owner.on.shared().layout.sequence() != 0);
  if (!named || !cursor)
    return; // The session had another mountpoint.
  follow_stream_rollbacks(owner.on.shared(), *cursor);
  auto granted = stored;
  granted.stream_cursor = nullptr;
  readers_.push_back(std::make_shared<stream_subscription>(
    owner.on, owner.self, std::move(granted),
    merger_for(owner, named->filter, std::move(*cursor))));
}

bool stream_readers::has_progress() const noexcept {
  return std::any_of(readers_.begin(), readers_.end(),
                     [](const auto& one) { return one->has_progress(); });
}

void stream_readers::save_cursors(const session_view& owner) {
  for (const auto& one : readers_)
    if (one->has_progress()) {
      shard::subscribe_command command;
      command.client_id = owner.client_id;
      command.epoch = owner.epoch;
      command.subscription = one->take_record();
      owner.on.outboxes().to_shard(owner.on.shard_of(owner.client_id),
                                   std::move(command));
    }
}

// ---- deliveries -------------------------------------------------------------

void stream_readers::deliver(
  const std::function<bool(stream_subscription&)>& send_next) {
  // Each subscription takes its turn, also with room for only one message.
  for (std::size_t idle = 0; idle < readers_.size();) {
    idle = send_next(*readers_.front()) ? 0 : idle + 1;
    std::rotate(readers_.begin(), readers_.begin() + 1, readers_.end());
  }
  for (const auto& one : readers_)
    one->fetch();
}

} // namespace troupe::actors
