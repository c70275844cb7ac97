#include "shard/state/checksum_scan.hpp"

#include "base/replayed_features.hpp"
#include "protocol/hash.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/sink_names.hpp"
#include "shard/state.capnp.h"
#include "shard/state/retained_index.hpp"
#include "shard/streams/stream_codec.hpp"
#include "shard/wire_records.hpp"
#include "storage/keys.hpp"

#include <capnp/any.h>

#include <algorithm>

namespace troupe::shard {

namespace {

/// Rows are decoded and encoded with the same base, so any base will do.
constexpr time_base checksum_times{time_point{}, 0};

std::string canonical_bytes(capnp::AnyStruct::Reader root) {
  const auto canonical = root.canonicalize();
  const auto bytes = canonical.asBytes();
  return {reinterpret_cast<const char*>(bytes.begin()), bytes.size()};
}

/// Unlike `read_record`, this lets `use` traverse the value several times.
template <class Root, class Use>
std::string traverse_value(std::string_view value, Use use) {
  const aligned_bytes bytes{bytes_of(value)};
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = 4 * bytes.view().size();
  try {
    capnp::FlatArrayMessageReader reader{bytes.view(), limits};
    return use(reader.getRoot<Root>());
  } catch (const kj::Exception& e) {
    throw record_error{std::string{"a row is damaged: "}
                       + e.getDescription().cStr()};
  }
}

std::string canonical_value(std::string_view value) {
  return value.empty()
           ? std::string{}
           : traverse_value<capnp::AnyStruct>(value, canonical_bytes);
}

/// The counts of stored messages include those that wait to be swept.
std::string canonical_applied_row(std::string_view value) {
  return traverse_value<wire::AppliedRow>(
    value, [](wire::AppliedRow::Reader stored) {
      capnp::MallocMessageBuilder copy;
      copy.setRoot(stored);
      auto row = copy.getRoot<wire::AppliedRow>();
      row.setBacklog(0);
      row.setBacklogBytes(0);
      row.setShared(0);
      return canonical_bytes(copy.getRoot<capnp::AnyStruct>().asReader());
    });
}

std::string canonical_group_row(std::string_view value) {
  return traverse_value<wire::GroupRow>(
    value, [](wire::GroupRow::Reader stored) {
      capnp::MallocMessageBuilder copy;
      copy.setRoot(stored);
      copy.getRoot<wire::GroupRow>().setUnfinished(-1);
      return canonical_bytes(copy.getRoot<capnp::AnyStruct>().asReader());
    });
}

} // namespace

bool checksum_scan::unfinished::contains(std::uint64_t sequence) const {
  if (!group)
    return sequence > floor && sequence > slowest_holder;
  // Only some replicas have written the finished messages that are unlisted.
  const bool may_be_unlisted =
    group->nodes && group->nodes->queue
    && sequence <= group->nodes->queue->unlisted_up_to;
  return !may_be_unlisted && !group->is_finished(sequence);
}

checksum_scan::checksum_scan(const row_source& rows, std::uint16_t shard)
  : shard_(shard) {
  for (std::size_t i = 0; i < cursors_.size(); ++i)
    cursors_[i] =
      rows.open_uncached(static_cast<row_family>(i), storage::key_of(shard));
}

bool checksum_scan::step(std::size_t bytes) {
  // The rows that tell which messages are unfinished must be read first.
  static_assert(row_family::filter < row_family::holder
                && row_family::holder < row_family::group
                && row_family::group < row_family::backlog);
  bytes_read_ = 0;
  for (; family_ < cursors_.size(); ++family_, is_positioned_ = false) {
    auto& rows = *cursors_[family_];
    if (!std::exchange(is_positioned_, true))
      rows.seek(storage::key_of(shard_));
    for (; rows.valid(); rows.next()) {
      if (bytes_read_ >= bytes)
        return false;
      bytes_read_ += rows.key().size() + rows.value().size();
      add_row(rows.key(), rows.value());
    }
  }
  return true;
}

void checksum_scan::add(std::string_view bytes) {
  auto& checksum = result_[row_family_names[family_]];
  checksum = protocol::hash64(bytes, checksum);
}

void checksum_scan::add_row(std::string_view key, std::string_view value) {
  const auto family = static_cast<row_family>(family_);
  if (family == row_family::message)
    return; // It counts with the pages that refer to it, but must be readable.
  const bool is_applied = family == row_family::applied;
  if (is_applied && key == start_key(shard_))
    return; // It describes this replica's log.
  if (family == row_family::retained
      && is_retained_index_key(key.substr(sizeof shard_)))
    return; // Each replica builds the index at its own pace.
  const bool is_stream = is_applied
                         && (key.starts_with(stream_keys(shard_))
                             || key.starts_with(segment_keys(shard_)));
  if (is_stream
      || (is_applied && key.starts_with(device_row_key(shard_, {})))) {
    auto& checksum = result_[is_stream ? "stream" : "device"];
    checksum =
      protocol::hash64(canonical_value(value), protocol::hash64(key, checksum));
    return;
  }
  const bool is_applied_row = is_applied && key == applied_key(shard_);
  if (is_applied_row
      || (family >= row_family::filter && family <= row_family::backlog))
    load_row(family, key, value, shard_, checksum_times, *this);
  if (family == row_family::backlog
      || (family == row_family::holder
          && key == holder_key(shard_, cursor_client_, 0)))
    return; // `load_page` and `load_holder` add what these rows mean.
  add(key);
  add(is_applied_row                ? canonical_applied_row(value)
      : family == row_family::group ? canonical_group_row(value)
                                    : canonical_value(value));
}

void checksum_scan::load(const applied_row& x) {
  if (x.version >= base::features::expiry_sweeps.since)
    expired_by_ = x.now;
}

void checksum_scan::load_filter(filter_name&&, const filter_row& x) {
  auto& pages = cursor_of(row_family::backlog);
  const auto prefix = storage::key_of(shard_, x.id);
  pages.seek(prefix);
  if (pages.valid() && pages.key().starts_with(prefix))
    filters_[x.id].floor = x.floor;
}

void checksum_scan::load_holder_cursor(const std::string& client_id,
                                       std::uint64_t sequence) {
  cursor_client_ = client_id;
  cursor_sequence_ = sequence;
}

/// A cursor before `start` has no effect, and whether it is kept depends on a
/// flush between the end of one subscription and the next one.
void checksum_scan::load_holder(const std::string& client_id,
                                std::uint32_t filter, const holder_row& x) {
  const auto position =
    client_id == cursor_client_ ? std::max(x.start, cursor_sequence_) : x.start;
  add(storage::key_of(position));
  const auto at = filters_.find(filter);
  if (at == filters_.end())
    return;
  at->second.slowest_holder = std::min(at->second.slowest_holder, position);
  if (is_sink_holder(client_id))
    at->second.slowest_sink = std::min(at->second.slowest_sink, position);
}

void checksum_scan::load_group(std::uint32_t filter, group_row&& x) {
  if (const auto at = filters_.find(filter); at != filters_.end())
    at->second.group = std::move(x);
}

void checksum_scan::load_page(std::uint32_t filter, std::uint64_t,
                              page_row&& x) {
  const auto at = filters_.find(filter);
  if (at == filters_.end())
    return;
  for (const auto& entry : x.entries) {
    if (!at->second.contains(entry.sequence))
      continue;
    const auto message =
      entry.message ? entry.message : read_shared_message(entry.sequence);
    if (expired_by_ && message->expired(*expired_by_)
        && entry.sequence <= at->second.slowest_sink)
      continue;
    add(storage::key_of(filter, entry.sequence));
    // The row of a timer consists of a message and nothing else.
    add(canonical_value(encode_timer(message, checksum_times)));
  }
}

message_ptr checksum_scan::read_shared_message(std::uint64_t sequence) {
  struct message_target final : row_target {
    message_ptr message;
    void load_message(std::uint64_t, message_row&& x) override {
      message = std::move(x.message);
    }
  } found;
  auto& rows = cursor_of(row_family::message);
  const auto key = message_key(shard_, sequence);
  rows.seek(key);
  if (!rows.valid() || rows.key() != key)
    throw record_error{"the stored message " + std::to_string(sequence)
                       + " is missing"};
  bytes_read_ += rows.value().size();
  load_row(row_family::message, key, rows.value(), shard_, checksum_times,
           found);
  return found.message;
}

} // namespace troupe::shard
