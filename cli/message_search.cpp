#include "cli/message_search.hpp"

#include "admin/operations/audit/audit_entry.hpp"
#include "cli/data_check.hpp"
#include "cli/data_salvage.hpp"
#include "devices/row_keys.hpp"
#include "protocol/origin.hpp"
#include "shard/audit/audit_format.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/log_codec.hpp"
#include "shard/state/row_codec.hpp"
#include "shard/streams/clock_history.hpp"
#include "shard/streams/stream_codec.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <span>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::cli {

namespace {

protocol::bytes_view as_message_bytes(const std::string& text) noexcept {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

class shard_message_search final : private shard::row_target {
public:
  shard_message_search(const databases& in, std::uint16_t number,
                       const message_search& search)
    : in_(in),
      number_(number),
      search_(search),
      lag_ms_(search.clock_lag_ms) {}

  void run() {
    using shard::row_family;
    read_row(shard::applied_key(number_), number_);
    if (search_.on_audit_entry) {
      read_rows(row_family::applied, shard::stream_keys(number_));
      read_rows(row_family::applied,
                shard::record_key(number_, admin::audit_records));
      return read_log();
    }
    read_row(shard::record_key(0, shard::clock_history::record_key), 0);
    read_row(shard::device_row_key(number_,
                                   devices::row_key(devices::row_kind::totals)),
             number_);
    for (const auto family :
         {row_family::backlog, row_family::message, row_family::retained,
          row_family::timer, row_family::session})
      read_rows(family, storage::key_of(number_));
    read_rows(row_family::applied, shard::stream_keys(number_));
    read_log();
  }

private:
  static constexpr auto applied_family =
    static_cast<std::uint8_t>(shard::row_family::applied);

  /// One damaged record must not keep the operator from the others.
  template <class F>
  void skip_if_damaged(F&& decode) {
    try {
      decode();
    } catch (const shard::record_error& failure) {
      search_.on_damage("shard " + std::to_string(number_) + ": "
                        + failure.what());
    }
  }

  void decode_row(shard::row_family family, std::string_view key,
                  std::string_view value, std::uint16_t of_shard) {
    shard::row_target& target = *this;
    skip_if_damaged(
      [&] { shard::load_row(family, key, value, of_shard, times_, target); });
  }

  void read_row(const std::string& key, std::uint16_t of_shard) {
    if (const auto value = in_.state.get(applied_family, key))
      decode_row(shard::row_family::applied, key, *value, of_shard);
  }

  void scan(std::uint8_t family, const std::string& prefix,
            const storage::state_store::row_reader& read) const {
    for (const auto& gap :
         storage::scan_readable(in_.state, family, prefix, read))
      search_.on_damage(describe_loss(family, gap) + " cannot be read");
  }

  void read_rows(shard::row_family family, const std::string& prefix) {
    scan(static_cast<std::uint8_t>(family), prefix,
         [&](std::string_view key, std::string_view value) {
           decode_row(family, key, value, number_);
           return true;
         });
  }

  /// Data of older versions has only its latest lag.
  std::int64_t wall_ms_of(std::int64_t stored_ms) const {
    if (!history_ || stored_ms < 0)
      return stored_ms + lag_ms_;
    return ms_at(
      history_->time_of(static_cast<std::uint64_t>(stored_ms) * 1'000));
  }

  /// @param found  has `due_ms` in the shard's time.
  void pass_on(const protocol::message& message, found_message found) const {
    const auto own_lag_ms =
      protocol::decode_origin(message.origin()).clock_lead_ms;
    const auto stored_ms = times_.to_stored(message.received_at());
    found.received_ms =
      own_lag_ms != 0 ? stored_ms + own_lag_ms : wall_ms_of(stored_ms);
    if (search_.since_ms && found.received_ms < *search_.since_ms)
      return;
    if (found.due_ms)
      found.due_ms = wall_ms_of(*found.due_ms);
    found.shard = number_;
    found.message = &message;
    search_.on_message(found);
  }

  // ---- rows -----------------------------------------------------------------

  void load(const shard::applied_row& row) override { applied_ = row; }

  void load_record(std::string&& key, shard::shared_record&& record) override {
    if (key == shard::clock_history::record_key)
      history_.emplace(record.value);
    else
      search_.on_audit_entry(record.value);
  }

  void load_device_row(std::string_view /*key*/,
                       std::string_view totals) override {
    lag_ms_ = std::max(
      lag_ms_,
      shard::decode_device_row<devices::device_totals>(totals).clock_lead_ms);
  }

  void load_page(std::uint32_t /*filter*/, std::uint64_t /*last*/,
                 shard::page_row&& page) override {
    for (const auto& entry : page.entries)
      if (entry.message) // Otherwise several filters share its own row.
        pass_on(*entry.message,
                {.source = "backlog", .sequence = entry.sequence});
  }

  void load_message(std::uint64_t sequence, shard::message_row&& row) override {
    pass_on(*row.message, {.source = "backlog", .sequence = sequence});
  }

  void load_retained(shard::retained_row&& row) override {
    pass_on(*row.message, {.source = "retained", .sequence = row.sequence});
  }

  void load_timer(shard::timer_row&& row) override {
    if (row.second)
      pass_on(*row.second,
              {.source = "delayed", .due_ms = times_.to_stored(row.first.due)});
  }

  void load_session(const std::string& client_id,
                    shard::session_row&& row) override {
    for (const auto& kept : row.record->kept)
      if (kept.what.message && !kept.released) // The client has the others.
        pass_on(*kept.what.message, {.source = "session", .owner = client_id});
  }

  // ---- streams --------------------------------------------------------------

  static std::int64_t ms_at(std::uint64_t position) noexcept {
    return static_cast<std::int64_t>(position / 1'000);
  }

  void load_stream(shard::stream_row&& row) override {
    if (row.is_audit_chain() != static_cast<bool>(search_.on_audit_entry))
      return;
    const auto& stream = row.definition;
    const auto name =
      stream.tenant.empty() ? stream.name : stream.tenant + '/' + stream.name;
    for (const auto& segment : row.segments) {
      const auto newest_ms = row.is_audit_chain()
                               ? segment.newest_ms
                               : wall_ms_of(ms_at(segment.last));
      if (search_.since_ms && newest_ms < *search_.since_ms)
        continue;
      auto prefix = shard::segment_key(number_, stream.id, segment.first);
      prefix.push_back(static_cast<char>(shard::segment_part::messages));
      scan(applied_family, prefix,
           [&](std::string_view /*key*/, std::string_view value) {
             skip_if_damaged([&] { read_streamed(name, value); });
             return true;
           });
    }
  }

  void read_streamed(const std::string& stream, std::string_view value) const {
    const auto stored = shard::decode_stream_message(value);
    if (search_.on_audit_entry)
      return search_.on_audit_entry(stored.payload);
    const auto origin =
      protocol::encode_origin({.client_id = stored.publisher});
    protocol::message_options parts;
    parts.topic = stored.topic;
    parts.payload = as_message_bytes(stored.payload);
    parts.properties[0] = as_message_bytes(stored.properties);
    parts.qos = stored.qos;
    parts.received_at = times_.from_stored(ms_at(stored.position));
    parts.origin = origin;
    const auto message = protocol::message::make(parts);
    pass_on(*message, {.source = "stream", .owner = stream});
  }

  // ---- the log --------------------------------------------------------------

  void read_log() {
    const auto hard = in_.log.hard(number_);
    const bool is_raft =
      hard.has_value() || in_.log.beginning(number_).has_value();
    std::uint64_t commit = 0;
    if (hard)
      skip_if_damaged([&] {
        commit = shard::decode_hard_state(as_message_bytes(*hard)).commit;
      });
    in_.log.read(
      number_, std::max(applied_.index + 1, in_.log.first_index(number_)),
      [&](std::uint64_t index, std::span<const std::uint8_t> bytes) {
        // A single node applies its whole log when it starts.
        const bool is_committed = !is_raft || index <= commit;
        skip_if_damaged([&] { read_entry(bytes, is_raft, is_committed); });
        return true;
      });
  }

  void read_entry(std::span<const std::uint8_t> bytes, bool is_raft,
                  bool is_committed) {
    if (is_raft) {
      const auto logged = shard::decode_raft_entry(bytes);
      if (logged.type != shard::entry_type::commands || logged.bytes.empty())
        return;
      bytes = logged.bytes;
    }
    const auto entry = shard::decode_entry(bytes, times_);
    if (is_repeated(entry))
      return;
    for (const auto& command : entry.commands) {
      if (const auto* put = std::get_if<shard::put_record_command>(&command);
          search_.on_audit_entry && put != nullptr && put->value)
        read_audit_write(put->key, *put->value);
      const auto* publish = std::get_if<shard::publish_command>(&command);
      if (publish == nullptr || search_.on_audit_entry)
        continue;
      found_message found{.source = "log", .is_committed = is_committed};
      if (publish->delay_seconds != 0)
        found.due_ms = times_.to_stored(
          entry.at + std::chrono::seconds{publish->delay_seconds});
      pass_on(*publish->message, found);
    }
  }

  void read_audit_write(std::string_view key, std::string_view value) const {
    if (key.starts_with(admin::audit_records))
      search_.on_audit_entry(value);
    else if (key == shard::audit_batch_key)
      for (const auto& item : shard::decode_audit_batch(value))
        search_.on_audit_entry(item.line);
  }

  /// An entry is logged twice if its node has proposed it to two leaders.
  bool is_repeated(const shard::log_entry& entry) {
    if (entry.from == shard::node_life::alone)
      return false;
    const auto& known = applied_.proposers;
    return std::any_of(known.begin(), known.end(),
                       [&entry](const auto& node) {
                         return node.life == entry.from
                                && entry.number <= node.number;
                       })
           || !seen_entries_.emplace(entry.from, entry.number).second;
  }

  const databases& in_;
  std::uint16_t number_;
  const message_search& search_;
  std::int64_t lag_ms_;
  std::optional<shard::clock_history> history_;
  shard::time_base times_{shard::time_point{}, 0};
  shard::applied_row applied_;
  std::set<std::pair<shard::node_life, std::uint64_t>> seen_entries_;
};

} // namespace

void find_messages(const databases& in, const message_search& search) {
  for (std::uint32_t i = 0; i < in.format.shards; ++i)
    if (const auto number = static_cast<std::uint16_t>(i);
        !in.log.is_erasing(number))
      shard_message_search{in, number, search}.run();
}

} // namespace troupe::cli
