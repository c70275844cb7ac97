#include "shard/audit/audit_store.hpp"

#include "protocol/hash.hpp"
#include "protocol/origin.hpp"
#include "shard/audit/audit_format.hpp"
#include "shard/streams/stream_codec.hpp"

#include <algorithm>
#include <map>

namespace troupe::shard {

namespace {

/// Lists an entry under its caller and under each of its devices.
void index_audit_entry(std::string_view segment, const stream_message& entry,
                       row_writer& to) {
  const auto add = [&](segment_part index, std::string_view name) {
    to.stream(
      stream_index_key(segment, index,
                       std::string{name} + audit_separator + entry.topic,
                       entry.position),
      std::string{});
  };
  add(segment_part::by_topic, audit_summary::parse(entry.topic).who);
  for (std::string_view rest = entry.publisher; !rest.empty();)
    add(segment_part::by_publisher, take_audit_field(rest));
}

stream_definition audit_stream(const std::string& tenant,
                               const std::string& sort,
                               const audit_limits& limits, bool has_disk) {
  constexpr std::uint64_t in_memory_max = std::uint64_t{8} << 20;
  const auto bytes = is_administrative(sort) ? limits.administrative_bytes
                                             : limits.frequent_bytes;
  // The streams of users have odd IDs.
  return {(protocol::hash64(audit_chain_name(tenant, sort)) << 2U) | 2U,
          std::string{audit_stream_prefix} + sort,
          tenant,
          "#",
          limits.retention_ms,
          has_disk ? bytes : std::min(bytes, in_memory_max)};
}

message_ptr audit_message(const audit_item& item, const std::string& line,
                          time_point now) {
  const auto origin = protocol::encode_origin({.client_id = item.devices});
  protocol::message_options made;
  made.topic = item.summary;
  made.payload = {reinterpret_cast<const std::uint8_t*>(line.data()),
                  line.size()};
  made.qos = protocol::qos::at_least_once;
  made.received_at = now;
  made.origin = origin;
  return protocol::message::make(made);
}

} // namespace

audit_store::audit_store(shard_context& context, const shared_records& records)
  : context_(context),
    records_(records),
    streams_(context, &index_audit_entry) {}

std::string audit_store::record_text(std::string_view key) const {
  const auto* found = records_.find(key);
  return found != nullptr ? found->value : std::string{};
}

audit_store::appended audit_store::append(const std::vector<audit_item>& batch,
                                          time_point now) {
  const auto limits = audit_limits::parse(record_text(audit_limits_key));
  const auto now_ms = context_.options.times.to_stored(now);
  std::map<std::string, audit_mark> marks;
  appended done;
  for (const auto& item : batch) {
    const auto key = std::string{audit_mark_prefix} + item.writer;
    auto& mark = marks.try_emplace(key, record_text(key)).first->second;
    if (mark.covers(item))
      continue;
    mark.add(item);
    auto& stream = streams_.define_one(
      audit_stream(item.tenant, item.sort, limits, context_.options.has_disk),
      now_ms);
    audit_seal seal{++stream.row.sequence, stream.row.hash};
    done.lines.push_back(seal_audit_line(
      item.line, audit_chain_name(item.tenant, item.sort), seal));
    stream.row.hash = std::move(seal.hash);
    streams_.append_to(stream, audit_message(item, done.lines.back(), now),
                       now_ms);
    auto& segment = stream.row.segments.back();
    segment.newest_ms = std::max(segment.newest_ms, item.at_ms);
    if (segment.messages == 1 || item.at_ms < segment.oldest_ms)
      segment.oldest_ms = item.at_ms;
  }
  for (const auto& [key, mark] : marks)
    done.marks.push_back({key, mark.text(), put_record_command::any});
  next_due_ = streams_.next_due();
  return done;
}

void audit_store::apply_limits(time_point now) {
  const auto limits = audit_limits::parse(record_text(audit_limits_key));
  for (const auto& chain : chains())
    streams_.define_one(
      audit_stream(chain.tenant, chain.sort, limits, context_.options.has_disk),
      context_.options.times.to_stored(now));
  next_due_ = streams_.next_due();
}

void audit_store::expire(time_point now) {
  streams_.expire(now);
  next_due_ = streams_.next_due();
}

std::vector<audit_chain> audit_store::chains() const {
  std::vector<audit_chain> found;
  for (const auto& stream : streams_.states()) {
    const auto& row = stream.row;
    audit_chain chain{.stream = row.definition.id,
                      .sort =
                        row.definition.name.substr(audit_stream_prefix.size()),
                      .tenant = row.definition.tenant,
                      .bytes = stream.bytes,
                      .max_bytes = row.definition.max_bytes,
                      .floor = row.floor,
                      .last = row.last,
                      .sequence = row.sequence,
                      .hash = row.hash};
    for (const auto& segment : row.segments) {
      if (chain.entries == 0 || segment.oldest_ms < chain.oldest_ms)
        chain.oldest_ms = segment.oldest_ms;
      chain.entries += segment.messages;
    }
    found.push_back(std::move(chain));
  }
  return found;
}

void audit_store::load(stream_row&& row) {
  streams_.load(std::move(row));
  next_due_ = streams_.next_due();
}

} // namespace troupe::shard
