#include "cluster/members/repair.hpp"

#include "base/replayed_features.hpp"
#include "base/whole_file.hpp"
#include "cluster/raft/older_entries.hpp"
#include "shard/flat_record.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/rules.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/log_salvage.hpp"
#include "storage/state_store.hpp"

#include <algorithm>
#include <cassert>
#include <cerrno>
#include <fcntl.h>
#include <limits>
#include <unistd.h>
#include <utility>

namespace troupe::cluster::members {

namespace {

using storage::log_slot;
/// The term and the index of an entry, which order logs as elections do.
using entry_place = std::pair<std::uint64_t, shard::log_index>;

/// Of all shards together, for a peer that is behind.
constexpr std::size_t spare_bytes_max = std::size_t{128} << 20;

std::span<const std::uint8_t> salvaged_bytes(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

/// Where the rows of one shard are in its log.
struct state_position final : shard::row_target {
  shard::log_index applied = 0;
  std::optional<shard::log_start> installed; ///< its last snapshot
  void load(const shard::applied_row& x) override { applied = x.index; }
};
using state_positions = std::map<std::uint16_t, state_position>;

/// Returns nothing if the state is damaged.
std::optional<state_positions> read_state(const repair_options& from) try {
  storage::state_store_options options;
  options.directory = from.directory / "state.db";
  options.families.assign(shard::row_family_names.begin(),
                          shard::row_family_names.end());
  options.env = from.env;
  const storage::state_store state{options};
  if (from.verifies_state)
    state.verify();
  constexpr auto family = static_cast<std::uint8_t>(shard::row_family::applied);
  state_positions all;
  for (std::uint16_t i = 0; i < from.shards; ++i) {
    auto& position = all[i];
    if (const auto row = state.get(family, shard::applied_key(i)))
      load_row(shard::row_family::applied, shard::applied_key(i), *row, i,
               shard::time_base{shard::time_point{}, 0}, position);
    if (const auto row = state.get(family, shard::start_key(i)))
      position.installed = shard::decode_log_start(salvaged_bytes(*row));
  }
  return all;
} catch (const storage::damage_error&) {
  return std::nullopt;
}

/// What is left of one replica.
class damaged_replica {
public:
  damaged_replica(storage::salvaged_log&& log, const state_position& state)
    : log_(std::move(log)) {
    if (const auto* bytes = slot(log_slot::hard))
      hard_ = shard::decode_hard_state(salvaged_bytes(*bytes));
    if (const auto* bytes = slot(log_slot::beginning))
      start_ = shard::decode_log_start(salvaged_bytes(*bytes));
    auto& entries = log_.entries;
    entries.erase(entries.begin(), entries.upper_bound(start_.index));
    last_ = entries.empty() ? start_.index : entries.rbegin()->first;
    end_ = std::max<entry_place>({*term_at(last_), last_},
                                 {start_.term, start_.index});
    if (const auto& x = state.installed; x && x->index > start_.index) {
      const bool goes_on = term_at(x->index) == x->term;
      entries.erase(entries.begin(),
                    goes_on ? entries.upper_bound(x->index) : entries.end());
      start_ = *x;
      end_ = std::max(end_, {x->term, x->index});
    }
    applied_ =
      std::max(state.applied, state.installed ? state.installed->index : 0);
    if (const auto* bytes = slot(log_slot::lost)) { // an unfinished repair
      auto in = salvaged_bytes(*bytes);
      const auto index = shard::take_number<std::uint64_t>(in);
      earlier_end_ = {shard::take_number<std::uint64_t>(in), index};
    }
  }

  /// Such a state proves that the log went further than anything says.
  bool has_state_beyond_log() const {
    return !slot(log_slot::erasing) && applied_ > std::max(last_, start_.index);
  }

  /// Returns where a log for the state begins, if this one leads there.
  std::optional<shard::log_start> place_of_state() const {
    if (slot(log_slot::erasing))
      return shard::log_start{};
    if (applied_ < start_.index
        || (applied_ != 0 && start_.members.voters.empty()))
      return std::nullopt;
    auto at = start_;
    while (at.index < applied_) {
      const auto found = log_.entries.find(++at.index);
      if (found == log_.entries.end())
        return std::nullopt;
      const auto x =
        shard::decode_raft_entry(salvaged_bytes(found->second.bytes));
      at.term = x.term;
      if (x.type == shard::entry_type::members) // A head has all its bytes.
        shard::change_members(at.members, shard::decode_member_change(x.bytes));
    }
    return at;
  }

  /// Returns what the replica will lack, or an empty text.
  /// @param state  nothing if the state is set aside.
  std::string lacks(const std::optional<shard::log_start>& state) const {
    const auto reached = end_behind(state);
    const auto end = std::max(end_, earlier_end_);
    if (reached >= end)
      return {};
    return (reached.second == 0
              ? "its state up to entry "
              : "the entries from " + std::to_string(reached.second + 1)
                  + " to ")
           + std::to_string(end.second);
  }

  void write(storage::log_store& to, std::uint16_t number,
             const std::optional<shard::log_start>& state) const {
    if (slot(log_slot::erasing))
      return to.begin_erasing(number);
    const auto reached = end_behind(state);
    const auto end = std::max(end_, earlier_end_);
    if (state && state->index != 0)
      to.restart(number, state->index, shard::encode_log_start(*state));
    for (auto i = state ? state->index + 1 : 1; i <= reached.second; ++i)
      to.append(number, i, log_.entries.at(i).bytes);
    auto hard = hard_;
    hard.commit = std::min(hard.commit, reached.second);
    if (reached < end) {
      // No leader that counts on the lost entries outlasts the next term.
      hard = {std::max(hard.term, end.first) + 1, 0, hard.commit};
      if (shard::holds(shard::rule::repairs_remember_ends))
        to.set_lost(number, encode_loss(end));
    }
    if (hard.term != 0)
      to.set_hard(number, shard::encode_hard_state(hard));
  }

private:
  const std::string* slot(log_slot which) const {
    const auto found = log_.slots.find(which);
    return found == log_.slots.end() ? nullptr : &found->second.bytes;
  }

  std::optional<std::uint64_t> term_at(shard::log_index index) const {
    if (index == start_.index)
      return start_.term;
    const auto found = log_.entries.find(index);
    if (found == log_.entries.end())
      return std::nullopt;
    return shard::decode_raft_entry(salvaged_bytes(found->second.bytes)).term;
  }

  /// The last of the intact entries that follow the state without a gap.
  entry_place end_behind(const std::optional<shard::log_start>& state) const {
    if (!state)
      return {};
    auto index = state->index;
    for (auto at = log_.entries.upper_bound(index);
         at != log_.entries.end() && at->first == index + 1
         && at->second.is_whole;
         ++at)
      ++index;
    return {index == state->index ? state->term : *term_at(index), index};
  }

  /// As `readLoss` in `repair.go` reads it.
  std::string encode_loss(entry_place end) const {
    if (end > end_ && log_.slots.at(log_slot::lost).is_whole)
      return *slot(log_slot::lost);
    std::string bytes;
    for (const auto number : {end.second, end.first, hard_.commit})
      shard::put_number(bytes, number);
    for (const auto& [index, entry] : log_.entries)
      if (entry.is_whole) {
        const auto x = shard::decode_raft_entry(salvaged_bytes(entry.bytes));
        shard::put_number(bytes, index);
        // Only its own leader's entry of the same term can precede it.
        shard::put_number(bytes, term_at(index - 1).value_or(x.term));
        put_entry(bytes, x);
      }
    return bytes;
  }

  storage::salvaged_log log_;
  shard::hard_state hard_;
  shard::log_start start_;
  shard::log_index applied_ = 0;
  shard::log_index last_ = 0;
  entry_place end_;
  entry_place earlier_end_;
};

/// What a directory is to begin with again. Without replicas, all are blank.
struct repair_plan {
  std::map<std::uint16_t, damaged_replica> replicas{};
  /// Of each replica's state. It is empty if the state is set aside.
  std::map<std::uint16_t, shard::log_start> states{};
  std::string missing{};

  std::optional<shard::log_start> state_of(std::uint16_t number) const {
    return states.empty() ? std::nullopt : std::optional{states.at(number)};
  }
};

storage::log_store_options log_in(const repair_options& from,
                                  const char* name) {
  storage::log_store_options options;
  options.directory = from.directory / name;
  options.env = from.env;
  options.boot = from.boot;
  options.how.stepped = true;
  options.uses_segments = from.version >= base::features::log_segments.since;
  options.on_fatal = [](std::string_view what) {
    throw storage::storage_error{std::string{what}};
  };
  return options;
}

repair_plan plan_repair(const repair_options& options) {
  const auto blank = [] {
    return repair_plan{.missing = "every shard lacks all its data, and votes "
                                  "only after its other nodes have a leader"};
  };
  const auto state = read_state(options);
  auto positions = state.value_or(state_positions{});
  auto logs = storage::salvage_logs(
    log_in(options, "log.db"),
    {[&](std::uint16_t number) {
       return state ? positions[number].applied + 1
                    : std::numeric_limits<std::uint64_t>::max();
     },
     spare_bytes_max / options.shards});
  if (!logs)
    return blank();
  for (std::uint16_t i = 0; i < options.shards; ++i)
    logs->try_emplace(i);
  repair_plan plan;
  for (auto& [number, log] : *logs) {
    const auto& replica =
      plan.replicas.try_emplace(number, std::move(log), positions[number])
        .first->second;
    if (replica.has_state_beyond_log())
      return blank();
    if (const auto place = replica.place_of_state(); place && state)
      plan.states[number] = *place;
  }
  if (plan.states.size() != plan.replicas.size())
    plan.states.clear();
  for (const auto& [number, replica] : plan.replicas)
    if (const auto text = replica.lacks(plan.state_of(number)); !text.empty())
      plan.missing += (plan.missing.empty() ? "shard " : ", shard ")
                      + std::to_string(number) + " lacks " + text;
  // After a rollback, an older program would vote by the shortened log.
  if (!plan.missing.empty()
      && options.version < base::features::votes_during_repairs.since)
    return blank();
  return plan;
}

/// Makes the names in the directory and in the folder durable.
void sync_names(const repair_options& options) {
  for (const auto& path : {options.folder, options.directory}) {
    const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool synced = fd >= 0 && ::fsync(fd) == 0;
    const std::error_code why{errno, std::generic_category()};
    if (fd >= 0)
      ::close(fd);
    if (!synced)
      throw std::filesystem::filesystem_error{"cannot sync", path, why};
  }
}

/// Moving the old log is the step from which the rest follows.
void write_new_log(const repair_options& options) {
  namespace fs = std::filesystem;
  fs::create_directory(options.directory / "log.db"); // It may be missing.
  const auto plan = plan_repair(options);
  fs::remove_all(options.directory / "log.new");
  {
    storage::log_store log{log_in(options, "log.new")};
    for (const auto& [number, replica] : plan.replicas)
      replica.write(log, number, plan.state_of(number));
    log.start([](std::span<const storage::appended>) {});
    log.stop();
  }
  fs::remove_all(options.folder);
  fs::create_directory(options.folder);
  if (plan.states.empty()) // The folder will be a whole data directory.
    base::replace_file(
      options.folder / "format",
      base::read_whole_file(options.directory / "format", 1 << 20));
  if (!plan.missing.empty())
    base::replace_file(options.folder / missing_file_name, plan.missing + '\n');
  sync_names(options);
  fs::rename(options.directory / "log.db", options.folder / "log.db");
  sync_names(options);
}

} // namespace

void repair_directory(const repair_options& options) {
  namespace fs = std::filesystem;
  assert(options.shards != 0);
  const auto& directory = options.directory;
  const auto& folder = options.folder;
  if (!fs::exists(folder / "log.db"))
    write_new_log(options);
  if (!fs::exists(directory / "log.new"))
    return;
  if (fs::exists(folder / "format") && fs::exists(directory / "state.db"))
    fs::rename(directory / "state.db", folder / "state.db");
  if (fs::exists(folder / missing_file_name)) // It no longer has that much.
    fs::remove(directory / "RECOVERY_POINT");
  sync_names(options);
  fs::rename(directory / "log.new", directory / "log.db");
  sync_names(options);
}

} // namespace troupe::cluster::members
