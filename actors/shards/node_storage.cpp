#include "actors/shards/node_storage.hpp"

#include "actors/shards/heap_walks.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/shard_actor.hpp"
#include "base/replayed_features.hpp"
#include "shard/log_codec.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/data_format.hpp"
#include "storage/encryption/directory_keys.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <chrono>
#include <ctime>
#include <map>
#include <sstream>

namespace troupe::actors {

namespace {

storage::running running_in(const environment& world) {
  return {.stepped = static_cast<bool>(world.drive),
          .now = world.now,
          .broken = world.broken};
}

storage::log_store_options
log_options(const storage_options& from, const environment& world,
            std::size_t shards, rocksdb::Env* env,
            std::function<void(std::string_view)> on_fatal) {
  storage::log_store_options to;
  to.directory = from.directory / "log.db";
  to.sync = from.sync;
  // Twice what all shards log before they let the log be trimmed: most of it
  // is gone then before a file is made of it.
  to.memtable_bytes = std::size_t{64} << 20;
  to.keeps_entries = static_cast<bool>(world.make_log);
  to.keeps_long_logs = from.keeps_long_logs;
  // Early compactions then copy at most about 4 MB a second: the shards keep
  // 256 MB, and may keep 8 GB for a standby site.
  to.compaction_delay = std::chrono::seconds{
    from.keeps_long_logs ? 2000 : 4 * std::max<std::size_t>(shards, 16)};
  const auto format = storage::data_format::read(from.directory);
  to.uses_segments =
    format.member
    && format.cluster_version() >= base::features::log_segments.since;
  if (world.disk != nullptr) { // A simulation has no identity in its format.
    to.uses_segments = to.keeps_entries;
    to.segment_bytes = 16 << 10; // It writes little, and is to fill many.
  }
  to.boot = storage::current_boot();
  to.on_damage = from.on_damage;
  to.on_fatal = std::move(on_fatal);
  to.env = env;
  to.how = running_in(world);
  return to;
}

storage::state_store_options
state_options(const storage_options& from, const environment& world,
              rocksdb::Env* env, storage::log_progress& log,
              std::function<void(std::string_view)> on_fatal) {
  storage::state_store_options to;
  to.log = &log;
  to.directory = from.directory / "state.db";
  to.families.assign(shard::row_family_names.begin(),
                     shard::row_family_names.end());
  to.grouped_family =
    to.families.at(static_cast<std::size_t>(shard::row_family::holder));
  to.cache_bytes = from.cache_bytes;
  to.on_fatal = std::move(on_fatal);
  to.env = env;
  to.how = running_in(world);
  return to;
}

/// What the clock would have to show for all nodes to have the same time.
shard::clock_at_start agreed(const shard::clock_at_start& own,
                             const environment& world) {
  if (!world.agree_on_time)
    return own;
  return {world.agree_on_time(own), own.greatest, std::nullopt};
}

/// How far the wall clock is ahead because an earlier start has skipped time.
std::int64_t skipped_earlier_ms(const storage::state_store& state) {
  struct record_text final : shard::row_target {
    std::string text;
    void load_record(std::string&&, shard::shared_record&& x) override {
      text = std::move(x.value);
    }
  };
  const auto read = [&state](std::string_view name) {
    constexpr auto family = shard::row_family::applied;
    const auto key = shard::record_key(0, name);
    record_text found;
    if (const auto value = state.get(static_cast<std::uint8_t>(family), key))
      shard::load_row(family, key, *value, 0, {shard::time_point{}, 0}, found);
    return std::move(found.text);
  };
  std::int64_t resumed_ms = 0;
  std::int64_t lead_ms = 0;
  std::istringstream{read(skipped_downtime::record_key)} >> resumed_ms
    >> lead_ms;
  const shard::clock_history history{read(shard::clock_history::record_key)};
  return std::min(lead_ms, history.lead() / 1'000);
}

/// Time goes on from where the shards stand, whatever the clock says now.
shard::clock_at_start read_clock(const storage::state_store& state,
                                 const storage::log_store& log,
                                 std::size_t shards,
                                 const storage_options& options,
                                 const environment& world) {
  std::int64_t greatest = 0;
  for (std::size_t i = 0; i < shards; ++i)
    if (const auto applied =
          state.get(static_cast<std::uint8_t>(shard::row_family::applied),
                    shard::applied_key(static_cast<std::uint16_t>(i))))
      greatest = std::max(greatest, shard::stored_time(*applied));
  if (world.make_log) // its entries are its own, and may be of other clocks
    return {world.wall_ms(), greatest, options.max_clock_jump};
  for (std::size_t i = 0; i < shards; ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    const auto last = log.last_index(shard);
    if (last == 0)
      continue;
    log.read(shard, last, [&](std::uint64_t, auto bytes) {
      greatest = std::max(greatest, shard::stored_entry_time(bytes));
      return false;
    });
  }
  shard::clock_at_start found{world.wall_ms(), greatest,
                              options.max_clock_jump};
  // What was skipped is no downtime, or each start would count more of it.
  if (const auto skipped_ms = skipped_earlier_ms(state);
      skipped_ms > 0 && found.jump_max)
    found.jump_max =
      std::clamp(std::chrono::milliseconds{found.wall - greatest - skipped_ms},
                 std::chrono::milliseconds{0}, *found.jump_max);
  return found;
}

/// A stored time for people.
std::string text_of(std::int64_t stored) {
  const auto seconds = static_cast<std::time_t>(stored / 1000);
  std::tm parts{};
  std::array<char, 64> text{};
  if (::gmtime_r(&seconds, &parts) == nullptr)
    return std::to_string(stored) + " ms since 1970";
  return {text.data(), std::strftime(text.data(), text.size(),
                                     "%Y-%m-%d %H:%M:%S UTC", &parts)};
}

std::size_t shards_after_split(std::size_t shards) {
  return shards == 1 ? shard::split_record::shards_max : shards;
}

bool has_unreadable_retained(const shard::disk_finds& found) {
  if (const auto* search = std::get_if<shard::retained_finds>(&found))
    return std::ranges::any_of(search->pages,
                               &shard::retained_finds::page::is_unreadable);
  const auto* rows = std::get_if<shard::row_finds>(&found);
  return rows != nullptr
         && std::ranges::any_of(rows->retained_reads, [](const auto& read) {
              return read.second && !read.second->message;
            });
}

/// How far the wall clock may be put back without a word.
constexpr std::chrono::milliseconds usual_step = std::chrono::minutes{1};

} // namespace

void note_split_in_format(const std::filesystem::path& directory,
                          const shard::split_record& split) {
  storage::data_format::update(directory, [&](storage::data_format& format) {
    format.shards = split.shards;
    format.topic_keys = split.topic_keys;
    format.was_split = true;
  });
}

node_storage::node_storage(const storage_options& options,
                           const environment& world, std::size_t shards)
  : disk_status((storage::require_format(options.directory,
                                         static_cast<std::uint32_t>(shards)),
                 options),
                shards_after_split(shards)),
    stepped_(static_cast<bool>(world.drive)),
    trims_(!world.make_log),
    env_(storage::unlock_directory(options.directory, options.keys),
         world.disk),
    log_(log_options(options, world, shards, env_.get(),
                     [this](std::string_view what) { write_failed(what); })),
    state_(
      state_options(options, world, env_.get(), log_.progress(),
                    [this](std::string_view what) { write_failed(what); })),
    clock_(agreed(read_clock(state_, log_, shards, options, world), world)),
    times_(shard::time_base::going_on(world.now(), clock_)),
    early_(shards, options.flush_bytes, options.tail_bytes),
    outdated_bytes_(shards_after_split(shards)),
    unreadable_(shards_after_split(shards)) {
  is_split_.store(storage::data_format::read(options.directory).was_split);
  has_split_shards_.store(is_split());
  for (std::size_t i = 0; i < shards; ++i)
    if (const auto shard = static_cast<std::uint16_t>(i);
        log_.is_erasing(shard)) { // a crash has interrupted `replica_eraser`
      state_.erase_before_start(shard);
      log_.finish_erasing(shard);
    }
}

bool node_storage::stores_replica(std::uint16_t shard) const {
  return log_.last_index(shard) != 0 || log_.hard(shard)
         || log_.beginning(shard) || log_.lost(shard)
         || state_.get(static_cast<std::uint8_t>(shard::row_family::applied),
                       shard::applied_key(shard));
}

void node_storage::erase_rows(std::uint16_t shard, std::function<void()> done) {
  // No sweep will tell that the replica's messages are gone.
  set_outdated_bytes(shard, 0);
  shares_.update(shard, {}, quota_bytes());
  if (shared_ != nullptr)
    shared_->tenants.storage().set_disk_usage(shard, {}, quota_bytes());
  state_.erase(shard, [this, shard, done = std::move(done)] {
    for_cleaning_.post([this, shard, done] {
      try {
        log_.finish_erasing(shard);
      } catch (const storage::storage_error& e) {
        return write_failed(e.what());
      }
      state_.compact(shard, stopping_);
      return_memory(*shared_);
      done();
    });
  });
}

void node_storage::start(shared_state& shared) {
  shared_ = &shared;
  shared.disk = shared.storage = this;
  check_clock();
  log_.start([this](std::span<const storage::appended> group) { told(group); });
  state_.start([this](std::uint16_t shard, std::uint64_t applied) {
    stored(shard, applied);
  });
  for (auto* x : all_readers())
    x->start(stepped_);
  if (stepped_)
    return;
  storage::space_options space;
  space.directory = options_.directory;
  space.low_bytes = options_.low_space;
  space.full_bytes = options_.full_space;
  space.reserve_bytes = options_.reserve;
  space_.emplace(space, [this](storage::space_level level, std::uint64_t free) {
    space_changed(level, free);
  });
  reclaimer_.emplace(log_, state_, *space_, out_of_space_);
}

void node_storage::check_clock() {
  const auto say = [&](const std::string& text) {
    shared_->log({log_level::warning, "storage.clock", text, {}, {}});
  };
  const auto times = "the clock shows " + text_of(clock_.wall)
                     + ", and the last stored time is "
                     + text_of(clock_.greatest) + ": ";
  if (clock_.excess() > 0)
    say(
      times
      + "only durability.max_clock_jump of the difference counts towards "
        "expiry, and messages that the rest would expire are withheld. If the "
        "clock is wrong, set it. If the broker was down or idle "
        "for that long, nothing is wrong; to count the whole difference, start "
        "it once with --set durability.max_clock_jump=infinity");
  else if (clock_.greatest - clock_.wall > usual_step.count())
    say(times
        + "expiry continues from the stored time, and the broker's downtime "
          "does not count. If the clock is wrong, set it");
}

std::uint64_t node_storage::quota_bytes() const noexcept {
  const auto free =
    knows_cluster_space_.load() ? quorum_free_.load() : free_bytes();
  return free - std::min(free, options_.full_space);
}

std::uint64_t node_storage::limiting_free_bytes() const noexcept {
  return knows_cluster_space_.load() ? limiting_free_.load() : free_bytes();
}

void node_storage::set_cluster_space(std::uint64_t quorum_free,
                                     std::uint64_t limiting_free) {
  if (!space_) // No node of a simulation measures its disk.
    return;
  quorum_free_.store(quorum_free);
  limiting_free_.store(limiting_free);
  knows_cluster_space_.store(true);
  set_quota_space(space_->level_of(quorum_free, quota_space()));
}

void node_storage::set_quota_space(storage::space_level level) {
  if (quota_space_.exchange(level) != level)
    sweep_soon();
}

void node_storage::sweep_soon() {
  for (std::size_t i = 0; i < shared_->shard_actors.size(); ++i)
    shared_->reactors[i % shared_->reactors.size()]->post([this, i] {
      if (auto* to = shared_->shard_actors[i])
        to->sweep_soon();
    });
}

bool node_storage::enforces_quotas() const noexcept {
  // A full disk leaves no room to share, and refuses all messages. Suspended
  // replicas do not know the backlogs.
  return quota_space() == storage::space_level::low
         && !shared_->replicas_suspended.load();
}

std::vector<std::uint32_t>
node_storage::full_filters(std::uint16_t shard) const {
  return has_full_filters() ? shares_.full_in(shard)
                            : std::vector<std::uint32_t>{};
}

bool node_storage::recovers_by_catching_up() const noexcept {
  std::int64_t outdated = 0;
  for (const auto& bytes : outdated_bytes_)
    outdated += bytes.load();
  const auto full = storage::space_level::full;
  return outdated > 0 && space() == full
         && free_bytes() > options_.full_space / 2
         && space_->level_of(
              free_bytes() + static_cast<std::uint64_t>(outdated), full)
              != full;
}

void node_storage::space_changed(storage::space_level level,
                                 std::uint64_t free) {
  using storage::space_level;
  // A cluster refuses writes only if no majority of its nodes has space.
  if (!shared_->clustered()) {
    shared_->disk_full.store(level == space_level::full);
    set_quota_space(level);
  } else {
    sweep_soon();
  }
  const auto left = std::to_string(free >> 20U) + " MB are free in "
                    + options_.directory.string();
  const auto say = [&](log_level how, std::string_view text) {
    shared_->log({how, "storage.space", text, {}, {}});
  };
  if (level == space_level::full && shared_->clustered())
    say(log_level::error,
        "the disk is full: " + left + " (storage.full_space)");
  else if (level == space_level::full)
    say(log_level::error,
        "the disk is full: " + left
          + ". QoS 1 and 2 messages that must be stored, and new durable "
            "sessions and subscriptions, are refused with 0x97 until there is "
            "free space (storage.full_space)");
  else if (level == space_level::low)
    say(log_level::warning,
        "the disk is getting full: " + left + " (storage.low_space)");
  else
    say(log_level::info, "the disk has free space again: " + left);
}

void node_storage::read(std::uint16_t shard, shard::disk_wants&& what) {
  const auto* clean = std::get_if<shard::clean_wants>(&what);
  const bool is_search = std::holds_alternative<shard::retained_wants>(what);
  auto& from = clean != nullptr ? for_cleaning_
               : is_search      ? for_searches_
                                : readers_[shard % readers_.size()];
  if (shard == 0 && clean != nullptr && clean->sweep)
    from.post([this] { return_memory(*shared_); });
  // While the disk is getting full, a sweep is as urgent as the messages.
  const bool may_yield =
    clean != nullptr && clean->sweep && clean->owners_in == 0;
  from.post([this, shard, may_yield, wants = std::move(what)] {
    try {
      auto found = std::make_shared<shard::disk_finds>();
      const auto find = [&] {
        *found =
          shard::find(shard::stored_rows{state_}, shard, times_, wants,
                      [this, shard](auto parts) { run_parts(shard, parts); });
      };
      if (may_yield)
        for_cleaning_.run_at_low_priority(find);
      else
        find();
      if (has_unreadable_retained(*found)) {
        if (const storage::damage_error cause{state_.damage(), true};
            !tolerates(cause))
          return fail("a retained message is lost", cause);
        set_unreadable(shard, true);
      }
      shared_->reactors[shard % shared_->reactors.size()]->post(
        [this, shard, answer = std::move(found)] {
          if (auto* to = shared_->shard_actors[shard])
            to->answered(std::move(*answer));
        });
    } catch (const std::exception& e) {
      if (!tolerates(e))
        fail("shard " + std::to_string(shard) + " cannot read its rows in "
               + options_.directory.string(),
             e);
      else if (!std::holds_alternative<shard::clean_wants>(wants))
        is_stalled_.store(true);
    }
  });
}

void node_storage::run_parts(std::uint16_t shard,
                             std::span<const std::function<void()>> parts) {
  std::vector<storage::reader*> helpers;
  for (std::size_t i = 1; i < readers_.size() && !stepped_; ++i)
    helpers.push_back(&readers_[(shard + i) % readers_.size()]);
  storage::run_with_help(parts, helpers);
}

bool node_storage::is_behind(std::uint64_t limit,
                             shard::time_point now) const noexcept {
  constexpr std::chrono::seconds hang{30};
  const auto waiting = state_.backlog();
  return waiting.bytes >= limit
         && (!shared_->clustered()
             || (now - waiting.progress_at < hang
                 && !shared_->replicas_suspended.load()));
}

void node_storage::run_later(std::function<void()> what) {
  for_nodes_.post(std::move(what));
}

void node_storage::run_soon(std::uint16_t shard, std::function<void()> what) {
  readers_[(shard + 1U) % readers_.size()].post(std::move(what));
}

void node_storage::run_search(std::function<void()> step) {
  for_searches_.post(std::move(step));
}

std::vector<storage::reader*> node_storage::all_readers() {
  std::vector<storage::reader*> all{&for_nodes_, &for_cleaning_,
                                    &for_searches_};
  for (auto& x : readers_)
    all.push_back(&x);
  return all;
}

std::uint64_t node_storage::rows_examined_for_log() const noexcept {
  std::uint64_t sum = 0;
  for (const auto& x : readers_)
    sum += x.rows_examined();
  return sum;
}

std::uint64_t node_storage::rows_examined_beside_log() const noexcept {
  return for_nodes_.rows_examined() + for_cleaning_.rows_examined()
         + for_searches_.rows_examined();
}

std::uint64_t node_storage::reading_ns(std::uint16_t shard) const noexcept {
  return readers_[shard % readers_.size()].busy_ns();
}

std::uint64_t node_storage::cache_bytes() const {
  const auto log = log_.memory();
  const auto state = state_.memory();
  return log.memtables + log.cache + state.memtables + state.cache;
}

void node_storage::fail(std::string_view what) const {
  if (options_.on_failure)
    options_.on_failure(what);
  else
    storage::abort_with(what);
}

void node_storage::fail(const std::string& what,
                        const std::exception& cause) const {
  if (const auto* damage = dynamic_cast<const storage::damage_error*>(&cause);
      damage != nullptr && options_.on_damage)
    options_.on_damage(*damage);
  fail(what + ": " + cause.what());
}

bool node_storage::tolerates(const std::exception& cause) const {
  return dynamic_cast<const storage::damage_error*>(&cause) != nullptr
         && options_.has_peers && options_.has_peers();
}

void node_storage::write_failed(std::string_view what) {
  if (!options_.on_out_of_space || !storage::is_out_of_space(what))
    fail(what);
  else if (!out_of_space_.exchange(true))
    options_.on_out_of_space(what);
}

void node_storage::stored(std::uint16_t shard, std::uint64_t applied) {
  trim(shard, applied);
  shared_->reactors[shard % shared_->reactors.size()]->post(
    [this, shard, applied] {
      if (auto* to = shared_->shard_actors[shard])
        to->stored(applied);
    });
}

/// All that is in the state but the last entry, which tells to a later start,
/// together with what follows it, that log and state belong together.
void node_storage::trim(std::uint16_t shard, std::uint64_t applied) {
  {
    const std::lock_guard guard(trim_mutex_);
    if (hold_trims_) {
      held_trims_[shard] = applied;
      return;
    }
  }
  if (!trims_)
    shared_->reactors[shard % shared_->reactors.size()]->post(
      [this, shard, applied] {
        if (auto* to = shared_->shard_actors[shard])
          to->trim(applied);
      });
  else if (applied > 0)
    log_.trim(shard, applied - 1);
}

void node_storage::backup(
  const std::filesystem::path& directory,
  const std::function<void(const std::filesystem::path&)>& add_others) {
  const auto format = storage::data_format::read(options_.directory);
  assert(!format.member); // A cluster needs a `backup_cut`.
  // A log that begins where the state ends, or before: so nothing is trimmed
  // meanwhile, and the state is copied first.
  {
    const std::lock_guard guard(trim_mutex_);
    if (std::exchange(hold_trims_, true))
      throw storage::storage_error("another backup is under way");
  }
  const auto go_on = [&] {
    std::map<std::uint16_t, std::uint64_t> held;
    {
      const std::lock_guard guard(trim_mutex_);
      hold_trims_ = false;
      held.swap(held_trims_);
    }
    for (const auto& [shard, applied] : held)
      trim(shard, applied);
  };
  bool made = false;
  try {
    std::error_code error;
    made = std::filesystem::create_directory(directory, error);
    if (error)
      throw storage::storage_error(directory.string()
                                   + " cannot be created: " + error.message()
                                   + "; name another directory");
    if (!made)
      throw storage::storage_error(directory.string()
                                   + " exists already: name a new directory");
    state_.checkpoint(directory / "state.db");
    log_.checkpoint(directory / "log.db");
    if (add_others)
      add_others(directory);
    format.write(directory);
  } catch (...) {
    go_on();
    if (std::error_code ignored; made) // a part of one is no backup
      std::filesystem::remove_all(directory, ignored);
    throw;
  }
  go_on();
}

bool node_storage::step(work which) {
  switch (which) {
  case work::log:
    return log_.step();
  case work::state:
    return state_.step();
  case work::read: {
    bool worked = false;
    for (auto* x : all_readers())
      worked |= x->step();
    return worked;
  }
  }
  return false;
}

void node_storage::stop() {
  stopping_.store(true);
  reclaimer_.reset();
  space_.reset();
  for (auto* x : all_readers())
    x->stop();
  if (stepped_ && log_.progress().holds_state())
    log_.step();
  state_.stop(); // first: what it has now leaves the log
  log_.stop();
}

void node_storage::told(std::span<const storage::appended> group) {
  // One call for each reactor, with the last index of each of its shards.
  std::map<std::uint16_t, std::uint64_t> last;
  for (const auto& x : group)
    last[x.shard] = x.index;
  std::vector<std::vector<storage::appended>> by_reactor(
    shared_->reactors.size());
  for (const auto& [shard, index] : last)
    by_reactor[shard % by_reactor.size()].push_back({shard, index});
  for (std::size_t i = 0; i < by_reactor.size(); ++i)
    if (!by_reactor[i].empty()) {
      auto tell = [this, those = std::move(by_reactor[i])] {
        for (const auto& x : those)
          if (auto* to = shared_->shard_actors[x.shard])
            to->appended(x.index);
      };
      // In a cluster, mostly a few peer messages follow from it.
      if (shared_->clustered() && !stepped_ && by_reactor.size() == 1)
        shared_->reactors[i]->post_and_help(std::move(tell));
      else
        shared_->reactors[i]->post(std::move(tell));
    }
}

} // namespace troupe::actors
