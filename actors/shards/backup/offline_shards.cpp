#include "actors/shards/backup/offline_shards.hpp"

#include "devices/changes.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/log_codec.hpp"
#include "shard/split/row_division.hpp"
#include "shard/state/no_effects.hpp"
#include "storage/error.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace troupe::actors {

namespace {

environment offline_environment(environment world) {
  // It is never called, but it marks the log's entries as those of a member.
  world.make_log = [](log_parts&&) { return nullptr; };
  // The databases get no threads, so a write is done when `step` returns.
  world.drive = [] { return false; };
  return world;
}

/// False only for commands that neither subscribe nor publish.
bool may_need_filters(const shard::command& command) {
  if (const auto* device = std::get_if<shard::device_command>(&command))
    return !std::holds_alternative<devices::put_job>(device->change->what);
  return !std::holds_alternative<shard::put_record_command>(command)
         && !std::holds_alternative<shard::forwarded_command>(command);
}

} // namespace

/// The state machine of one shard, on the rows of the disk.
class offline_shards::loaded_shard {
public:
  loaded_shard(offline_shards& all, std::uint16_t number, bool with_filters)
    : all_(all),
      number_(number),
      rows_(all.disk_.state()),
      state_(options(), effects_) {
    shard::load_shard(rows_, number_, all_.disk_.times(), state_, with_filters);
  }

  shard::shard_state_machine& state() noexcept { return state_; }

  void apply(shard::command& command, shard::time_point now) {
    while (true) {
      shard::row_wants wants;
      state_.want(command, now, wants);
      if (wants.empty())
        break;
      state_.answer(
        shard::find(rows_, number_, all_.disk_.times(), std::move(wants)), now);
    }
    state_.apply(command, now);
  }

  void apply(std::vector<shard::command>& commands, shard::time_point now) {
    for (auto& command : commands)
      apply(command, now);
  }

  /// Makes the split whose cut the last entry has made, if any.
  void end_entry(shard::log_index index) {
    state_.end_entry();
    if (!state_.awaits_division())
      return;
    store(index);
    auto& disk = all_.disk_;
    shard::divided_counts counts;
    // A recovery gives the logs their members.
    const auto members =
      all_.in_cluster_ ? std::optional{shard::log_members{}} : std::nullopt;
    all_.write(number_, shard::divide_into_files(disk.state(), disk.env(),
                                                 disk.options().directory
                                                   / "state.new" / "split",
                                                 members, counts));
    state_.finish_division(counts.applied, counts.device_totals);
  }

  void store(shard::log_index applied) {
    shard::row_collector changes{number_, all_.disk_.times()};
    state_.take_changes(applied, changes);
    all_.write(number_, changes.take());
  }

private:
  shard::shard_options options() const {
    shard::shard_options made;
    made.shard = number_;
    made.shards = all_.count_;
    made.topic_keys = all_.keys_;
    made.in_cluster = all_.in_cluster_;
    made.has_disk = true;
    made.times = all_.disk_.times();
    made.compile_schema = all_.compile_schema_;
    return made;
  }

  offline_shards& all_;
  std::uint16_t number_;
  shard::stored_rows rows_;
  shard::no_effects effects_;
  shard::shard_state_machine state_;
};

offline_shards::offline_shards(const node_options& options, bool in_cluster)
  : count_(static_cast<std::uint16_t>(options.actors.shards)),
    keys_(options.actors.topic_keys),
    in_cluster_(in_cluster),
    compile_schema_(options.compile_schema),
    disk_(*options.storage, offline_environment(options.world), count_) {
  disk_.state().start([](std::uint16_t, std::uint64_t) {});
}

void offline_shards::scan(shard::row_family family, std::uint16_t number,
                          shard::row_target& target) {
  shard::load_family(shard::stored_rows{disk_.state()}, family, number,
                     disk_.times(), target);
}

bool offline_shards::read(shard::row_family family, std::uint16_t number,
                          const std::string& key, shard::row_target& target) {
  const auto value = disk_.state().get(static_cast<std::uint8_t>(family), key);
  if (value)
    load_row(family, key, *value, number, disk_.times(), target);
  return value.has_value();
}

shard::applied_row offline_shards::applied(std::uint16_t number) {
  struct counters final : shard::row_target {
    shard::applied_row row;
    void load(const shard::applied_row& stored) override { row = stored; }
  } found;
  read(shard::row_family::applied, number, shard::applied_key(number), found);
  return found.row;
}

void offline_shards::set_applied(std::uint16_t number,
                                 const shard::applied_row& row) {
  shard::row_collector rows{number, disk_.times()};
  rows.applied(row);
  write(number, rows.take());
}

void offline_shards::replay(std::uint16_t number) {
  loaded_shard loaded{*this, number, true};
  auto last = loaded.state().applied_index();
  if (!in_cluster_ && disk_.log().first_index(number) > last + 1)
    throw storage::storage_error{"the log of shard " + std::to_string(number)
                                 + " does not continue its state"};
  loaded.end_entry(last);
  disk_.log().read(
    number, last + 1,
    [&](std::uint64_t index, std::span<const std::uint8_t> bytes) {
      last = index;
      if (in_cluster_) {
        const auto logged = shard::decode_raft_entry(bytes);
        if (logged.type != shard::entry_type::commands || logged.bytes.empty())
          return true;
        bytes = logged.bytes;
      }
      auto entry = shard::decode_entry(bytes, disk_.times());
      if (!in_cluster_ || loaded.state().begin_entry(entry))
        loaded.apply(entry.commands, entry.at);
      loaded.end_entry(index);
      return true;
    });
  loaded.store(last);
  if (const auto& split = loaded.state().split();
      count_ == 1 && loaded.state().shard_count() != 1) {
    count_ = split->shards;
    keys_ = protocol::topic_keys{split->topic_keys};
    note_split_in_format(disk_.options().directory, *split);
  }
}

void offline_shards::apply(std::uint16_t number,
                           std::vector<shard::command> commands) {
  if (commands.empty())
    return;
  loaded_shard loaded{
    *this, number,
    std::any_of(commands.begin(), commands.end(), may_need_filters)};
  loaded.apply(commands, loaded.state().last_time());
  loaded.store(loaded.state().applied_index());
}

void offline_shards::write(std::uint16_t number,
                           std::vector<storage::row> rows) {
  disk_.state().write(number, 0, std::move(rows));
  while (disk_.state().step()) {
  }
}

} // namespace troupe::actors
