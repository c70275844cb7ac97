// How a shard goes on with the state that another node had: this one was away
// until the entries that it has not applied were nowhere any more.

#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"
#include "storage/row_files.hpp"

#include <caf/all.hpp>

#include <algorithm>

namespace troupe::actors {

/// What the old rows had the node's index know.
struct shard_actor::told_filters final : shard::row_target {
  std::vector<shard::filter_name> filters;
  std::vector<std::pair<std::string, std::string>> exclusive;

  void load_filter(shard::filter_name&& name,
                   const shard::filter_row&) override {
    if (!name.by_topic()) // of topics there is no count
      filters.push_back(std::move(name));
  }
  void load_exclusive(const std::string& client_id,
                      const std::string& filter) override {
    exclusive.emplace_back(client_id, filter);
  }
};

namespace {

struct proposers final : shard::row_target {
  std::vector<shard::applied_row::proposer> all;
  void load(const shard::applied_row& x) override { all = x.proposers; }
};

std::uint64_t last_number(const shard::row_source& rows, std::uint16_t shard,
                          const shard::time_base& times, shard::node_life of) {
  const auto key = shard::applied_key(shard);
  const auto value = rows.get(shard::row_family::applied, key);
  proposers found;
  if (value)
    load_row(shard::row_family::applied, key, *value, shard, times, found);
  for (const auto& x : found.all)
    if (x.life == of)
      return x.number;
  return 0;
}

} // namespace

void shard_actor::replace(shard::log_index index,
                          std::shared_ptr<std::vector<storage::row>> rows,
                          std::function<void(std::uint64_t number)> taken) {
  committed_.clear(); // the new state has them
  flush();
  while (applying_ != nullptr)
    apply_some(true);
  replaced_ = replacement{};
  replaced_->index = index;
  replaced_->rows = std::move(rows);
  replaced_->taken = std::move(taken);
  storage_->state().sync_soon(); // `stored` tells that the old rows are there
  go_on_replacing();
}

/// Each step waits for the one before: the old rows are on the disk, and no
/// question about them is open; the new ones are there; they are read.
void shard_actor::go_on_replacing() {
  auto& x = *replaced_;
  if (ended())
    return;
  if (x.rows != nullptr) {
    if (stored_ >= flushed_ && questions_ == 0)
      write_new_state();
  } else if (stored_ >= x.index && !std::exchange(x.loads, true)) {
    load_new_state();
  }
}

/// As one write, so a crash leaves the old rows or the new ones.
void shard_actor::write_new_state() {
  replaced_->told = std::make_shared<told_filters>();
  storage_->run_later([this, alive = caf::strong_actor_ptr{ctrl()},
                       index = replaced_->index, told = replaced_->told,
                       rows = std::exchange(replaced_->rows, nullptr)] {
    try {
      std::vector<storage::row> all;
      const bool in_files = storage::row_files::are_in(*rows);
      const auto prefix = storage::key_of(shard_);
      constexpr std::uint8_t families = shard::row_family_names.size();
      for (std::uint8_t i = 0; i < families; ++i)
        storage_->state().scan(
          i, prefix, [&](std::string_view key, std::string_view value) {
            const auto family = static_cast<shard::row_family>(i);
            if (family == shard::row_family::filter
                || family == shard::row_family::exclusive)
              load_row(family, key, value, shard_, storage_->times(), *told);
            if (!in_files) // these delete what is there
              all.push_back({i, std::string{key}, std::nullopt});
            return true;
          });
      all.insert(all.end(), std::make_move_iterator(rows->begin()),
                 std::make_move_iterator(rows->end()));
      rows->clear();
      storage_->state().write(shard_, index, std::move(all));
      storage_->state().sync_soon();
    } catch (const std::exception& e) {
      storage_->fail("shard " + std::to_string(shard_)
                     + " cannot replace its rows: " + e.what());
    }
  });
}

/// What the new state says of filters is told from the thread that reads it.
/// For a moment they are missing from the index, which nobody minds: what this
/// node's clients publish is logged in any case, and they are about to end.
void shard_actor::load_new_state() {
  for (const auto& x : replaced_->told->filters)
    filter_held(x.share_name, x.filter, false);
  for (const auto& [client_id, filter] : replaced_->told->exclusive)
    exclusive_held(client_id, filter, false);
  retained_changed(-static_cast<int>(state_->retained_count()));
  storage_->run_later(
    [this, alive = caf::strong_actor_ptr{ctrl()},
     life = here().shared().options.life,
     made = std::make_shared<decltype(state_)>(make_state())] {
      std::uint64_t number = 0;
      try {
        const shard::stored_rows rows{storage_->state()};
        shard::load_shard(rows, shard_, storage_->times(), **made);
        number = last_number(rows, shard_, storage_->times(), life);
      } catch (const std::exception& e) {
        storage_->fail("shard " + std::to_string(shard_)
                       + " cannot read the snapshot that another node sent: "
                       + e.what());
        return;
      }
      here().post([this, alive, made, number] {
        if (!ended())
          take_new_state(std::move(*made), number);
      });
    });
}

void shard_actor::take_new_state(
  std::unique_ptr<shard::shard_state_machine> state, std::uint64_t number) {
  state_ = std::move(state);
  const auto taken = std::move(replaced_->taken);
  replaced_.reset();
  applied_ = flushed_ = stored_ = state_->applied_index();
  unflushed_bytes_ = 0;
  if (shard_ == shard::shared_records::shard)
    here().shared().records.replace(state_->records());
  led_ = asked_for_entry_ = false;
  has_rows_ = nullptr;
  to_confirm_.clear();
  lost_owners_ = {}; // the skipped entries may have released them
  note_wills_in_outbox();
  // Only the snapshot tells: a committed entry may have been refused by a
  // fence.
  const bool has_next =
    next_ != nullptr && next_is_logged_ && next_->number <= number;
  if (has_next) { // it was applied elsewhere, and those who wait end now
    note_commits(*next_, false);
    const auto accepted =
      std::count_if(next_->commands.begin(), next_->commands.end(),
                    [&](const auto& x) { return is_of_client(x); });
    count(here().numbers().accepted_routed,
          static_cast<std::uint64_t>(accepted));
    next_ = nullptr;
    give_credit_back();
  }
  // All clients of this node end. Some of them may have gone on elsewhere, and
  // what they published here must not come behind that. If an entry did not
  // know of it, it was refused or will be.
  drop(gathered_, &shard_actor::is_of_client);
  const auto fences = state_->fences_of(here().shared().options.life);
  if (next_ != nullptr && next_is_logged_
      && std::exchange(next_->fences, fences) != fences)
    drop(next_->commands, &shard_actor::is_of_client);
  count_kept(has_next);
  update_gauges();
  taken(number);
  if (next_ != nullptr && next_is_logged_ && log_->outstanding() == 0) {
    // The log reported the entry as committed and has forgotten it, but it had
    // no effect. Its number is still the next one that the shard accepts.
    log_->refused();
    log_->propose(next_);
  }
  here().shared().end_clients({.reason = protocol::reason_code::server_busy,
                               .cause = "the node was behind the others"});
  release_grants();
  serve_readers();
  apply_next();
  propose();
  arm();
}

} // namespace troupe::actors
