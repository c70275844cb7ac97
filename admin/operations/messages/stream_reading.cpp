// Reads one page of a stream's messages from all its shards.

#include "actors/node.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/streams/stream_budget.hpp"
#include "actors/streams/stream_catalog.hpp"
#include "actors/streams/stream_merger.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/messages/streams.hpp"
#include "admin/operations/time_range.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "protocol/codec.hpp"
#include "protocol/topic.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace {
namespace stream_reading {

/// A call ends once the shards have examined this much for it.
constexpr std::uint64_t examined_bytes_max = std::uint64_t{16} << 20;
constexpr std::size_t rows_max = 10'000;

base::result<actors::stream_merger>
make_merger(const read_stream& request, const shard::stream_definition& stream,
            const actors::shared_state& node,
            const actors::stream_clock& times) {
  const auto shards = node.shard_count();
  shard::stream_selection wanted{stream.id, stream.filter, request.client_id};
  if (!request.topic.empty()) {
    auto filter = mounted_stream_filter(stream.tenant, request.topic, "topic");
    if (!filter)
      return filter.error();
    wanted.filter = std::move(*filter);
  }
  actors::stream_cursor cursor{stream.id, actors::stream_earliest, false,
                               std::vector<std::uint64_t>(shards),
                               actors::latest_stream_rollback(node)};
  const auto range = read_time_range(request.from, request.to, base::wall_ms());
  if (!range)
    return range.error();
  if (const auto from = range->from_us)
    cursor.positions.assign(
      shards, times.position_before(static_cast<std::uint64_t>(*from)));
  if (const auto to = range->to_us)
    wanted.up_to = times.position_before(static_cast<std::uint64_t>(*to));
  if (!request.cursor.empty()) {
    auto given = actors::decode_stream_cursor(request.cursor, shards,
                                              node.layout.sequence() != 0);
    if (!given)
      return invalid("the cursor is damaged; pass meta.cursor of the last "
                     "response unchanged");
    if (given->stream != stream.id)
      return invalid("the cursor belongs to another stream, or to a deleted "
                     "one of this name; begin again without it");
    actors::follow_stream_rollbacks(node, *given);
    cursor.positions = std::move(given->positions);
  }
  return actors::make_stream_merger(node, std::move(wanted), std::move(cursor));
}

/// Asks the shards whose page is used up.
/// @returns the bytes that they have examined.
base::result<std::uint64_t> fetch(actors::shared_state& node,
                                  actors::stream_merger& messages,
                                  std::size_t missing_rows) {
  const auto requests = messages.take_requests(false);
  // Mostly, each shard has its part of the rows.
  const auto limit = static_cast<std::uint32_t>(
    missing_rows / std::max<std::size_t>(requests.size(), 1) + 16);
  const auto max_bytes = node.stream_memory->page_bytes();
  std::vector<std::pair<std::uint16_t, shard::stream_read_query>> queries;
  queries.reserve(requests.size());
  for (const auto& one : requests)
    queries.emplace_back(one.shard,
                         shard::stream_read_query{messages.selection(),
                                                  one.after, limit, max_bytes});
  auto pages =
    actors::shard_queries{node, {actors::freshness::current_or_isolated}}
      .ask_each(std::move(queries));
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < pages.size(); ++i) {
    if (!pages[i])
      return pages[i].error();
    if (!pages[i]->exists)
      return unavailable("the stream is just being created or deleted; try "
                         "again");
    bytes += pages[i]->examined_bytes;
    messages.add(requests[i].shard, std::move(*pages[i]));
  }
  return bytes;
}

boost::json::object message_row(const shard::stream_message& message,
                                const std::string& tenant,
                                const actors::stream_clock& times) {
  const auto time = times.time_of(message.position);
  const bool is_text = protocol::is_valid_utf8(message.payload);
  boost::json::object row;
  row["at"] = actors::utc_of(static_cast<std::int64_t>(time / 1'000));
  row["ts"] = time;
  row["topic"] = std::string{unmounted_stream_topic(tenant, message.topic)};
  row["clientid"] = message.publisher;
  row["qos"] = static_cast<int>(message.qos);
  row["payload"] = is_text
                     ? message.payload
                     : base::to_base64(message.payload, base::base64::padded);
  row["payload_encoding"] = is_text ? "plain" : "base64";
  boost::json::object properties;
  protocol::for_each_user_property(
    {reinterpret_cast<const std::uint8_t*>(message.properties.data()),
     message.properties.size()},
    [&](std::string_view key, std::string_view value) {
      properties[std::string{key}] = std::string{value};
    });
  if (!properties.empty())
    row["user_properties"] = std::move(properties);
  return row;
}

} // namespace stream_reading
} // namespace

operation_result read_stream::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto stream = require_stream(node, tenant, name);
  if (!stream)
    return stream.error();
  const actors::stream_clock times{node};
  auto messages = stream_reading::make_merger(*this, *stream, node, times);
  if (!messages)
    return messages.error();
  const auto most = std::clamp<std::size_t>(limit, 1, stream_reading::rows_max);
  boost::json::array rows;
  std::uint64_t examined = 0;
  // Few threads run such calls, so a call shrinks instead of waiting for room.
  const auto row_bytes_max = node.stream_memory->response_bytes();
  actors::stream_charge charge{
    std::make_shared<actors::stream_account>(node.stream_memory)};
  std::size_t row_bytes = 0;
  const auto has_room = [&] {
    return rows.size() < most && row_bytes < row_bytes_max;
  };
  while (has_room() && examined < stream_reading::examined_bytes_max
         && !messages->is_exhausted()) {
    const auto bytes =
      stream_reading::fetch(node, *messages, most - rows.size());
    if (!bytes)
      return bytes.error();
    examined += *bytes;
    charge.set(row_bytes + messages->bytes());
    while (has_room() && messages->peek_in_order() != nullptr) {
      const auto message = messages->pop();
      row_bytes += message.memory();
      rows.emplace_back(stream_reading::message_row(message, tenant, times));
    }
  }
  boost::json::object reply;
  reply["data"] = std::move(rows);
  auto& meta = reply["meta"].emplace_object();
  meta["cursor"] = actors::encode_stream_cursor(messages->cursor());
  meta["hasnext"] = !messages->is_exhausted();
  meta["gap"] = messages->cursor().has_gap;
  return boost::json::value(std::move(reply));
}

} // namespace troupe::admin::ops
