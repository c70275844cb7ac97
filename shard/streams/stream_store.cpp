#include "shard/streams/stream_store.hpp"

#include "protocol/origin.hpp"
#include "shard/shares.hpp"
#include "shard/streams/stream_codec.hpp"

#include <algorithm>

namespace troupe::shard {

namespace {

// These numbers decide which rows a replica keeps, so a change of any of them
// needs a cluster version.

/// A segment ends at this fraction of its stream's retention or limit.
constexpr unsigned segments_per_limit = 64;
/// Each segment costs a range deletion, which slows reads down for a while.
constexpr std::int64_t segment_span_min_ms = 60'000;
/// Without a limit, it ends at this fraction of the stream, or at this size.
constexpr unsigned segments_per_size = 32;
constexpr std::uint64_t segment_bytes_min = std::uint64_t{1} << 20;
/// The keys and headers of a message's three rows.
constexpr std::size_t stream_row_overhead = 160;

constexpr unsigned positions_per_ms = 1'000;

std::int64_t ms_of_position(std::uint64_t position) noexcept {
  return static_cast<std::int64_t>(position / positions_per_ms);
}

/// When the oldest segment expires, in stored time. There must be one.
std::int64_t segment_expiry_ms(const stream_row& row) {
  return ms_of_position(row.segments.front().last) + 1
         + row.definition.retention_ms;
}

std::string stream_text(protocol::bytes_view bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

void index_stream_message(std::string_view segment,
                          const stream_message& message, row_writer& to) {
  to.stream(stream_index_key(segment, segment_part::by_topic, message.topic,
                             message.position),
            std::string{});
  if (!message.publisher.empty())
    to.stream(stream_index_key(segment, segment_part::by_publisher,
                               message.publisher, message.position),
              std::string{});
}

} // namespace

stream_store::stream_store(shard_context& context)
  : stream_store(context, &index_stream_message) {}

stream_message to_stream_message(const stream_state::entry& entry) {
  const auto& message = *entry.message;
  return {entry.position,
          message.qos(),
          std::string{message.topic()},
          stream_text(message.payload()),
          stream_text(message.properties()),
          std::string{protocol::decode_origin(message.origin()).client_id}};
}

// ---- commands ---------------------------------------------------------------

void stream_store::define(const std::optional<std::string>& record,
                          time_point now) {
  auto definitions =
    record ? decode_stream_list(*record) : std::vector<stream_definition>{};
  auto before = std::exchange(streams_, {});
  streams_.reserve(definitions.size());
  filters_ = {};
  for (auto& definition : definitions) {
    filters_.add(definition.filter,
                 static_cast<std::uint32_t>(streams_.size()));
    auto& stream = streams_.emplace_back();
    for (auto& old : before)
      if (old.row.definition.id == definition.id)
        std::swap(stream, old);
    if (stream.row.definition == definition)
      continue;
    stream.row.definition = std::move(definition);
    mark_changed(stream);
    trim(stream, context_.options.times.to_stored(now));
  }
  for (const auto& old : before)
    if (old.row.definition.id != 0 && context_.options.has_disk) {
      deleted_.push_back(old.row.definition.id);
      ++changes_;
    }
}

stream_state& stream_store::define_one(stream_definition&& definition,
                                       std::int64_t now_ms) {
  const auto found =
    std::find_if(streams_.begin(), streams_.end(), [&](const auto& one) {
      return one.row.definition.id == definition.id;
    });
  auto& stream = found != streams_.end() ? *found : streams_.emplace_back();
  if (stream.row.definition != definition) {
    stream.row.definition = std::move(definition);
    mark_changed(stream);
    trim(stream, now_ms);
  }
  return stream;
}

bool stream_store::matches(std::string_view topic) {
  if (streams_.empty())
    return false;
  matched_.clear();
  filters_.match(topic, matched_);
  // A tenant's filter `NAME/#` also matches `NAME` and `NAME/`.
  std::erase_if(matched_, [&](std::uint32_t place) {
    const auto& tenant = streams_[place].row.definition.tenant;
    return !tenant.empty() && topic.size() <= tenant.size() + 1;
  });
  return !matched_.empty();
}

bool stream_store::append(const message_ptr& message, time_point now) {
  if (message->qos() == protocol::qos::at_most_once
      || !matches(message->topic()))
    return false;
  const auto now_ms = context_.options.times.to_stored(now);
  for (const auto place : matched_)
    append_to(streams_[place], message, now_ms);
  return true;
}

bool stream_store::has_common_limit(const stream_row& row) const noexcept {
  return context_.split && context_.split->has_common_limit(row.definition.id);
}

bool stream_store::needs_segment(const stream_state& stream) const noexcept {
  const auto& row = stream.row;
  if (row.segments.empty())
    return true;
  const auto& segment = row.segments.back();
  const auto& limits = row.definition;
  auto bytes_max = limits.max_bytes / segments_per_limit;
  if (has_common_limit(row)) {
    // Messages from before the split have to go before any later one.
    if (segment.first <= context_.split->position)
      return true;
    bytes_max = node_share(bytes_max, context_.split->shards);
  }
  if (!limits.has_limit() && !row.is_audit_chain())
    bytes_max = std::max(segment_bytes_min, stream.bytes / segments_per_size);
  const auto span_ms =
    std::max(limits.retention_ms / segments_per_limit,
             std::min(limits.retention_ms, segment_span_min_ms));
  return segment.bytes >= bytes_max
         || ms_of_position(row.last - segment.first) >= span_ms;
}

void stream_store::append_to(stream_state& stream, const message_ptr& message,
                             std::int64_t now_ms) {
  auto& row = stream.row;
  // Readers begin behind position 1, so that 0 can mean "the earliest".
  const auto earliest =
    static_cast<std::uint64_t>(std::max<std::int64_t>(now_ms, 1))
    * positions_per_ms;
  row.last = std::max(row.last + 1, earliest);
  if (needs_segment(stream))
    row.segments.emplace_back().first = row.last;
  const auto publisher = protocol::decode_origin(message->origin()).client_id;
  const auto bytes = bytes_of(*message) + message->topic().size()
                     + 2 * publisher.size() + stream_row_overhead;
  auto& segment = row.segments.back();
  segment.last = row.last;
  ++segment.messages;
  segment.bytes += bytes;
  stream.bytes += bytes;
  stream.tail.push_back({row.last, segment.first, message});
  mark_changed(stream);
  trim(stream, now_ms);
}

void stream_store::trim(stream_state& stream, std::int64_t now_ms,
                        std::uint64_t floor) {
  auto& row = stream.row;
  // Before cluster version 12, a split divides the limit, but leaves all
  // earlier messages in shard 0.
  const auto parts = [&row, &split = context_.split] {
    return split && !split->is_lossless()
               && row.segments.front().first <= split->position
               && !row.is_audit_chain()
             ? split->shards
             : 1U;
  };
  while (!row.segments.empty()
         && (segment_expiry_ms(row) <= now_ms
             || row.segments.front().last <= floor
             || (stream.bytes > row.definition.max_bytes
                 && stream.bytes / parts() > row.definition.max_bytes
                 && row.segments.size() > 1))) {
    row.floor = row.segments.front().last;
    stream.bytes -= row.segments.front().bytes;
    row.segments.erase(row.segments.begin());
    mark_changed(stream);
  }
  while (!stream.tail.empty() && stream.tail.front().position <= row.floor)
    stream.tail.pop_front();
}

void stream_store::expire(time_point now) {
  for (auto& stream : streams_)
    trim(stream, context_.options.times.to_stored(now));
}

void stream_store::raise_floor(const stream_floor& floor, time_point now) {
  for (auto& stream : streams_)
    if (stream.row.definition.id == floor.stream)
      trim(stream, context_.options.times.to_stored(now), floor.position);
}

time_point stream_store::next_due() const {
  auto due_ms = time_base::stored_never;
  for (const auto& stream : streams_)
    if (!stream.row.segments.empty())
      due_ms = std::min(due_ms, segment_expiry_ms(stream.row));
  return context_.options.times.from_stored(due_ms);
}

std::uint64_t stream_store::last_position(time_point now) const {
  auto last = static_cast<std::uint64_t>(std::max<std::int64_t>(
                context_.options.times.to_stored(now), 1))
              * positions_per_ms;
  for (const auto& stream : streams_)
    last = std::max(last, stream.row.last);
  return last;
}

// ---- queries ----------------------------------------------------------------

const stream_state* stream_store::find(std::uint64_t id) const noexcept {
  for (const auto& stream : streams_)
    if (stream.row.definition.id == id)
      return &stream;
  return nullptr;
}

stream_usages stream_store::usage(const stream_usage_query& query) const {
  const auto& wanted = query.streams;
  stream_usages found;
  for (const auto& stream : streams_) {
    const auto& row = stream.row;
    if (!wanted.empty()
        && !std::binary_search(wanted.begin(), wanted.end(), row.definition.id))
      continue;
    stream_segment total{row.segments.empty() ? 0 : row.segments.front().first,
                         row.last, 0, stream.bytes};
    for (const auto& segment : row.segments)
      total.messages += segment.messages;
    found.rows.push_back({row.definition.id, total});
    if (query.with_segments)
      found.rows.back().segments = row.segments;
  }
  return found;
}

// ---- rows -------------------------------------------------------------------

void stream_store::mark_changed(stream_state& stream) noexcept {
  stream.is_changed = true;
  changes_ += context_.options.has_disk ? 1 : 0;
}

void stream_store::load(stream_row&& row) {
  filters_.add(row.definition.filter,
               static_cast<std::uint32_t>(streams_.size()));
  auto& stream = streams_.emplace_back();
  for (const auto& segment : row.segments)
    stream.bytes += segment.bytes;
  stream.evicted = stream.written_last = row.last;
  stream.written_floor = row.floor;
  stream.row = std::move(row);
}

void stream_store::write(stream_state& stream, row_writer& to) const {
  const auto shard = context_.options.shard;
  const auto& row = stream.row;
  const auto id = row.definition.id;
  if (stream.written_floor < std::min(row.floor, stream.written_last))
    to.erase_stream_rows(segment_key(shard, id, stream.written_floor + 1),
                         segment_key(shard, id, row.floor + 1));
  to.stream(stream_key(shard, id), encode_stream_part(row));
  const auto unwritten = std::partition_point(
    stream.tail.begin(), stream.tail.end(), [&](const stream_state::entry& x) {
      return x.position <= stream.written_last;
    });
  for (auto at = unwritten; at != stream.tail.end(); ++at) {
    const auto message = to_stream_message(*at);
    const auto segment = segment_key(shard, id, at->segment);
    to.stream(stream_message_key(segment, message.position),
              encode_stream_part(message));
    add_to_indexes_(segment, message, to);
  }
  stream.written_floor = row.floor;
  stream.written_last = row.last;
}

void stream_store::take_changes(std::uint64_t index, row_writer& to) {
  if (std::exchange(changes_, 0) == 0)
    return;
  const auto shard = context_.options.shard;
  for (const auto id : std::exchange(deleted_, {})) {
    to.stream(stream_key(shard, id), std::nullopt);
    to.erase_stream_rows(segment_key(shard, id, 0),
                         segment_key(shard, id, ~std::uint64_t{0}));
  }
  for (auto& stream : streams_)
    if (std::exchange(stream.is_changed, false)) {
      write(stream, to);
      stream.taken.emplace_back(index, stream.row.last);
    }
}

void stream_store::evict(std::uint64_t stored) {
  for (auto& stream : streams_) {
    for (; !stream.taken.empty() && stream.taken.front().first <= stored;
         stream.taken.pop_front())
      stream.evicted = stream.taken.front().second;
    while (!stream.tail.empty()
           && stream.tail.front().position <= stream.evicted)
      stream.tail.pop_front();
  }
}

std::size_t stream_store::resident_count() const noexcept {
  std::size_t count = 0;
  for (const auto& stream : streams_)
    count += stream.tail.size();
  return count;
}

} // namespace troupe::shard
