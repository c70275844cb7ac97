#include "shard/split/row_division.hpp"

#include "shard/devices/device_codec.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/rules.hpp"
#include "shard/split/device_division.hpp"
#include "shard/state/retained_scan.hpp"
#include "shard/streams/stream_codec.hpp"
#include "storage/keys.hpp"
#include "storage/row_files.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <algorithm>
#include <cassert>
#include <deque>
#include <utility>

namespace troupe::shard {

namespace {

/// Rows are decoded and encoded with the same base, so any base will do.
constexpr time_base division_times{time_point{}, 0};

/// Reads the family `applied` of shard 0, without devices and segments.
struct undivided_rows final : row_target {
  explicit undivided_rows(const row_source& from) {
    load_family(from, row_family::applied, 0, division_times, *this);
    if (!split.is_done() || applied.sequence + 1 != split.sequence)
      throw record_error{"the rows are not those of the cut of a split"};
  }
  void load(const applied_row& row) override { applied = row; }
  void load_record(std::string&& key, shared_record&& row) override {
    if (key != split_record::key)
      return;
    split = split_record::parse(row.value).value_or(split_record{});
    record = std::move(row);
  }
  void load_stream(stream_row&& row) override {
    if (!row.is_audit_chain())
      streams.push_back({std::move(row.definition), 0, split.position});
  }

  applied_row applied;
  shared_record record;
  split_record split;
  std::vector<stream_row> streams; ///< as a new shard has them
};

/// Gets each decoded row, and passes it on under the keys of its shards.
class row_division final : private row_target {
public:
  row_division(const row_source& from, const row_sink& to)
    : in_(from, 0, division_times),
      to_(to),
      parent_(from),
      shards_(parent_.split.shards),
      keys_(parent_.split.topic_keys),
      devices_(in_, parent_.split, to) {}

  divided_counts run(const std::optional<log_members>& members) {
    for (std::uint16_t shard = 0; shard < shards_; ++shard)
      counts_.push_back(first_counts(shard, members.has_value()));
    for (std::size_t i = 0; i < row_family_names.size(); ++i)
      divide(static_cast<row_family>(i));
    for (std::uint16_t shard = 0; shard < shards_; ++shard)
      begin_shard(shard, members);
    auto totals = devices_.run();
    for (std::uint16_t shard = 1; shard < shards_; ++shard)
      for (const auto& stream : parent_.streams)
        to_(row_family::applied, stream_key(shard, stream.definition.id),
            encode_stream_part(stream));
    return {std::move(counts_.front()), std::move(totals)};
  }

private:
  /// The shards of a filter that is not in all.
  struct filter_places {
    std::uint16_t own = 0;
    std::uint16_t answering = 0; ///< `own` if there is no other
  };

  applied_row first_counts(std::uint16_t shard, bool in_cluster) const {
    auto row = parent_.applied;
    row.sequence = parent_.split.sequence;
    row.sessions = row.offline = row.retained = row.delayed = 0;
    row.tenant_sessions.clear();
    row.tenant_usage.clear();
    auto former = row.former.all();
    std::erase_if(former, [&](const former_owners::one& owner) {
      return shard_of_hash(owner.client, shards_) != shard;
    });
    row.former = former_owners{std::move(former)};
    if (shard == 0)
      return row;
    row.index = in_cluster ? split_record::first_index : 0;
    row.backlog = row.backlog_bytes = row.shared = 0;
    row.forwarded.clear();
    row.applied_from.clear();
    for (auto& node : row.proposers) // A node without an entry does not run.
      node = {node.life, std::min<std::uint64_t>(node.number, 1), node.ending,
              0, node.slow};
    return row;
  }

  void begin_shard(std::uint16_t shard,
                   const std::optional<log_members>& members) {
    constexpr auto family = row_family::applied;
    to_(family, applied_key(shard), encode_row(counts_[shard], division_times));
    if (shard == 0)
      return;
    if (members)
      to_(family, start_key(shard),
          encode_log_start({split_record::first_index, 1, *members}));
    to_(family, record_key(shard, split_record::key),
        encode_row(parent_.record));
  }

  // These switches have no default, so a new kind of row does not compile until
  // it is here.
  void divide(row_family family) {
    static_assert(row_family::filter < row_family::holder
                  && row_family::filter < row_family::group);
    switch (family) {
    case row_family::applied: // It has the counts, so it comes last.
    case row_family::backlog: // Positions refer to these, so they stay.
    case row_family::message:
    case row_family::inbound:
    case row_family::outbox: // It has only Wills that wait for hooks.
      return;
    case row_family::session:
    case row_family::owned:
    case row_family::filter:
    case row_family::holder:
    case row_family::group:
    case row_family::retained:
    case row_family::timer:
    case row_family::exclusive:
      break;
    }
    family_ = family;
    const auto prefix = applied_key(0);
    in_.scan(family, prefix, prefix,
             [this](std::string_view key, std::string_view value) {
               key_ = key;
               value_ = value;
               in_.decode(family_, key, value, *this);
               return true;
             });
    if (family == row_family::timer)
      pass_time(never);
  }

  /// Adds the timers of the copied idempotency keys in their place.
  void pass_time(time_point due) {
    if (due > devices_.keys_due() && !std::exchange(has_key_timers_, true))
      devices_.add_key_timers();
  }

  std::uint16_t shard_of_timer(const timer_row& row) const {
    const std::string_view subject = row.first.of;
    switch (row.first.kind) {
    case timer_kind::delayed:
      return shard_of_topic(row.second->topic(), shards_, keys_);
    case timer_kind::retained:
      return shard_of_topic(retained_topic(row.first.of), shards_, keys_);
    case timer_kind::will:
    case timer_kind::session:
    case timer_kind::claim:
    case timer_kind::missing:
    case timer_kind::execution:
      return shard_of(subject.substr(0, subject.find('\0')), shards_);
    case timer_kind::receipt:
      break;
    }
    return 0;
  }

  /// Passes the current row on.
  void add(std::uint16_t shard) {
    key_[0] = static_cast<char>(shard >> 8U);
    key_[1] = static_cast<char>(shard);
    to_(family_, key_, value_);
  }

  /// Passes it on to the new shards that have the filter.
  void add_copies(std::uint32_t filter) {
    const auto at = places_.find(filter);
    if (at == places_.end()) {
      for (std::uint16_t shard = 1; shard < shards_; ++shard)
        add(shard);
      return;
    }
    if (at->second.own != 0)
      add(at->second.own);
    if (at->second.answering != 0 && at->second.answering != at->second.own)
      add(at->second.answering);
  }

  void load_session(const std::string& client_id, session_row&& row) override {
    const auto shard = shard_of(client_id, shards_);
    auto& counts = counts_[shard];
    ++counts.sessions;
    counts.offline += row.owned ? 0 : 1;
    if (row.user && !row.user->tenant.empty())
      ++counts.tenant_sessions[row.user->tenant];
    auto& record = *row.record;
    const bool leaves = std::any_of(
      record.subscriptions.begin(), record.subscriptions.end(),
      [this](const auto& one) { return leaves_shard_0(one, shards_, keys_); });
    if (!leaves && record.retained.empty())
      return add(shard);
    if (leaves)
      record.former_backlogs = {{0, parent_.split.sequence}};
    if (leaves && !holds(rule::splits_keep_backlogs))
      record.cursors = record.former_backlogs;
    for (auto& read : record.retained)
      spread(read);
    const auto changed = encode_row(row, division_times);
    value_ = changed;
    add(shard);
  }

  /// The keys of retained messages have the same order in each shard.
  void spread(retained_cursor& read) const {
    if (read.later != 0 && read.later != shard_position::none)
      read.later = shards_;
    if (read.parts.empty())
      return;
    const auto after = std::exchange(read.parts, {}).front().after;
    for_each_shard_of(read.filter, shards_, keys_, [&](std::uint16_t shard) {
      read.parts.push_back({shard, after});
    });
  }

  void load_owned(const std::string& key) override {
    add(shard_of(client_id_of_owner_key(key), shards_));
  }

  void load_filter(filter_name&& name, const filter_row& row) override {
    if (const auto own = only_shard_of(name.filter, shards_, keys_))
      places_[row.id] = {
        *own, answering_shard_of(name.filter, shards_).value_or(*own)};
    add_copies(row.id);
  }

  // A cursor is not copied, since all messages of a new shard are behind it.
  void load_holder(const std::string& /*client_id*/, std::uint32_t filter,
                   const holder_row& /*row*/) override {
    add_copies(filter);
  }

  void load_group(std::uint32_t filter, group_row&& row) override {
    const auto last = parent_.split.sequence;
    group_row copy{last, {}, {}, row.declared};
    if (row.nodes)
      copy.nodes = group_nodes_row{
        std::move(row.nodes->members), {}, last, last, 0, 0, row.nodes->choice};
    copy.grace_s = row.grace_s;
    copy.kept_until_ms = row.kept_until_ms;
    copy.unfinished = 0;
    copy.is_gated = row.is_gated;
    copy.gates_keys = row.gates_keys;
    const auto changed = encode_row(copy);
    value_ = changed;
    add_copies(filter);
  }

  void load_retained(retained_row&& row) override {
    const auto& message = *row.message;
    const auto shard = shard_of_topic(message.topic(), shards_, keys_);
    ++counts_[shard].retained;
    if (auto* usage =
          usage_of(shard, message, &tenant_usage::first_sequence, row.sequence))
      ++usage->retained;
    add(shard);
  }

  void load_timer(timer_row&& row) override {
    pass_time(row.first.due);
    const auto shard = shard_of_timer(row);
    add(shard);
    if (row.first.kind != timer_kind::delayed)
      return;
    ++counts_[shard].delayed;
    if (auto* usage = usage_of(shard, *row.second, &tenant_usage::first_delayed,
                               storage::get<std::uint64_t>(row.first.of))) {
      ++usage->delayed;
      usage->retained += asks_to_be_retained(*row.second) ? 1U : 0U;
    }
  }

  /// Adds the message's bytes to its tenant, and returns null if the parent has
  /// not counted it.
  tenant_usage* usage_of(std::uint16_t shard, const protocol::message& message,
                         std::uint64_t tenant_usage::*first,
                         std::uint64_t number) {
    const auto& all = parent_.applied.tenant_usage;
    const auto at = all.find(tenant_level(message.topic()));
    if (at == all.end() || number < at->second.*first)
      return nullptr;
    auto& usage = counts_[shard].tenant_usage[at->first];
    usage.first_sequence = at->second.first_sequence;
    usage.first_delayed = at->second.first_delayed;
    usage.bytes += bytes_of(message);
    return &usage;
  }

  void load_exclusive(const std::string& client_id,
                      const std::string& filter) override {
    add(exclusive_table::shard_of_row(client_id + '\0' + filter, shards_));
  }

  shard_reader in_;
  const row_sink& to_;
  const undivided_rows parent_;
  std::uint16_t shards_;
  protocol::topic_keys keys_;
  device_division devices_;
  bool has_key_timers_ = false;
  std::vector<applied_row> counts_; ///< by shard
  boost::unordered_flat_map<std::uint32_t, filter_places>
    places_; ///< by number
  // The current row:
  row_family family_ = row_family::applied;
  std::string key_;
  std::string_view value_;
};

} // namespace

std::string divided_prefix(row_family family) {
  if (family == row_family::applied)
    return device_row_key(0, {});
  const bool moves =
    family == row_family::session || family == row_family::owned
    || family == row_family::retained || family == row_family::timer
    || family == row_family::exclusive;
  return moves ? applied_key(0) : std::string{};
}

divided_counts divide_rows(const row_source& from,
                           const std::optional<log_members>& members,
                           const row_sink& to) {
  return row_division{from, to}.run(members);
}

std::vector<storage::row>
divide_into_files(const storage::state_store& state, rocksdb::Env* env,
                  const std::filesystem::path& directory,
                  const std::optional<log_members>& members,
                  divided_counts& counts) {
  std::vector<std::string> erased;
  erased.reserve(row_family_names.size());
  for (std::size_t i = 0; i < row_family_names.size(); ++i)
    erased.push_back(divided_prefix(static_cast<row_family>(i)));
  std::deque<storage::row_files> files;
  files.emplace_back(directory / "0", erased, env);
  erased.assign(erased.size(), {}); // A new shard has no rows yet.
  counts = divide_rows(
    stored_rows{state}, members,
    [&](row_family family, std::string_view key, std::string_view value) {
      const auto shard = storage::get<std::uint16_t>(key);
      while (files.size() <= shard)
        files.emplace_back(directory / std::to_string(files.size()), erased,
                           env);
      files[shard].add(static_cast<std::uint8_t>(family), key, value);
    });
  std::vector<storage::row> all;
  all.reserve(files.size());
  for (auto& one : files)
    all.push_back(one.finish().front());
  return all;
}

} // namespace troupe::shard
