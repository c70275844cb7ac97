#include "cluster/members/kept_entries.hpp"

#include "actors/shards/shard_actor.hpp"
#include "shard/shares.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

using shard::log_index;

namespace {

/// Fewer bytes of entries are sent as they are.
constexpr std::uint64_t worth_a_state = std::uint64_t{1} << 20;

/// Blocks on the disk, for so many bytes at most.
bool rows_fit(const storage::state_store& state, std::uint16_t shard,
              std::size_t bytes) {
  std::size_t sum = 0;
  for (std::size_t i = 0; i < shard::row_family_names.size(); ++i)
    state.scan(static_cast<std::uint8_t>(i), storage::key_of(shard),
               [&](std::string_view key, std::string_view value) {
                 sum += key.size() + value.size();
                 return sum <= bytes;
               });
  return sum <= bytes;
}

} // namespace

kept_entries::kept_entries(shard_place& at, cluster::raft_log& log,
                           std::size_t kept_bytes, bool has_site)
  : at_(at),
    log_(log),
    kept_bytes_(kept_bytes),
    marks_{{{log.trimmed(), 0}, at.on.now()}},
    knows_learners_(!has_site) {
  for (const auto& opened : log.opened_marks())
    marks_.push_back({opened, at.on.now()});
  bytes_ = marks_.back().bytes;
}

std::uint64_t kept_entries::share() const {
  return shard::node_share(kept_bytes_, at_.on.dials().shards);
}

// Recent entries must not be what makes the disk's space low.
std::uint64_t kept_entries::recent_bytes_max() const {
  const auto& disk = at_.disk;
  const auto free = disk.free_bytes();
  auto bytes = recent_factor * kept_bytes_;
  if (disk.total_bytes() != 0)
    bytes =
      std::min(bytes, (free - std::min(free, disk.options().low_space)) / 2);
  return shard::node_share(bytes, at_.on.dials().shards);
}

void kept_entries::keep_for(const std::vector<shard::node_id>& learners,
                            log_index learned, std::uint64_t bytes_max) {
  knows_learners_ = true;
  learners_ = learners;
  learned_ = learned;
  learner_bytes_max_ = bytes_max;
  if (drop_marks())
    trim();
}

void kept_entries::committed(std::size_t bytes) {
  bytes_ += bytes;
  // After an outage, all learners catch up at once.
  pace_.committed(bytes * std::max<std::size_t>(learners_.size(), 1),
                  at_.on.now());
  tick();
}

void kept_entries::tick() { pace_.go_on(at_.on.now(), at_.on.dials().shards); }

void kept_entries::shrink() {
  if (drop_marks())
    trim();
}

void kept_entries::stored(log_index up_to) {
  stored_ = up_to;
  if (bytes_ - marks_.back().bytes >= share() / 64)
    marks_.push_back({{up_to, bytes_}, at_.on.now()});
  drop_marks();
  trim();
}

bool kept_entries::drop_marks() {
  const auto is_needed = [this] {
    const bool gives_way = marks_[1].index < stored_
                           && at_.disk.space() == storage::space_level::full;
    const auto rest = bytes_ - marks_[1].bytes;
    return rest < (gives_way ? share() / 64 : share())
           || (!gives_way && at_.on.now() - marks_[1].at < recent
               && rest < recent_bytes_max())
           || (!learners_.empty() && marks_[1].index > learned_
               && bytes_ - marks_[0].bytes <= learner_bytes_max_);
  };
  const auto before = marks_.size();
  while (knows_learners_ && marks_.size() > 1 && !is_needed())
    marks_.pop_front();
  return marks_.size() != before;
}

void kept_entries::trim() {
  log_.trim(marks_.front().index, learners_);
  at_.schedule();
}

/// At least; 0 if the state on the disk may lack that entry.
std::uint64_t kept_entries::bytes_behind(log_index index) const {
  const auto at = std::find_if(marks_.begin(), marks_.end(),
                               [&](const mark& x) { return x.index >= index; });
  return at == marks_.end() ? 0 : bytes_ - at->bytes;
}

void kept_entries::fetch(log_index from, log_index to) {
  // Where messages only pass through, a state is far less than the entries. It
  // ends the clients of its receiver, and a node whose life has ended has none.
  // Of three voters it is that node: the others have what was committed since.
  // With learners it may be any of them, and they need the log to stay.
  if (ended_at_ != 0 && learners_.empty() && from <= ended_at_ + 1
      && log_.members().voters.size() == 3)
    if (const auto lacks = bytes_behind(ended_at_ + 1);
        lacks >= worth_a_state) {
      ended_at_ = 0;
      return prefer_state(from, to, lacks / 4);
    }
  pace_.ask([this, from, to](std::size_t bytes) { read(from, to, bytes); });
  tick();
}

void kept_entries::prefer_state(log_index from, log_index to,
                                std::size_t most_bytes) {
  at_.on.shared().shard_actors[at_.shard]->flush();
  at_.disk.run_later([this, from, to, most_bytes, shard = at_.shard,
                      on = &at_.on, disk = &at_.disk,
                      alive = std::weak_ptr{alive_}] {
    bool fits = false;
    try {
      fits = rows_fit(disk->state(), shard, most_bytes);
    } catch (const std::exception& e) {
      if (!disk->tolerates(e))
        return disk->fail(
          "the rows of a snapshot for another node cannot be read", e);
    }
    on->post([this, from, to, fits, alive] {
      if (alive.expired())
        return;
      if (fits) { // the core asks for a state when the entry is gone
        log_.trim(from);
        log_.fetched({from, {}});
      } else {
        fetch(from, to);
      }
      at_.schedule();
    });
  });
}

void kept_entries::read(log_index from, log_index to, std::size_t bytes) {
  at_.disk.run_later([this, from, to, bytes, shard = at_.shard, on = &at_.on,
                      disk = &at_.disk, alive = std::weak_ptr{alive_}] {
    auto found = std::make_shared<cluster::older_entries>();
    try {
      *found = cluster::read_older(disk->log(), shard, from, to, bytes);
    } catch (const storage::damage_error& e) {
      return disk->fail("the entries for another node cannot be read", e);
    } catch (const std::exception&) {
      found->from = from; // trimmed meanwhile: it asks again
    }
    on->post([this, alive, found] {
      if (alive.expired())
        return;
      log_.fetched(*found);
      pace_.done(found->bytes.size());
      tick();
      at_.schedule();
    });
  });
}

} // namespace troupe::cluster::members
