#include "cluster/members/state_sender.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/reactor.hpp"
#include "base/features/transfers.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

using shard::log_index;
using shard::node_id;
using shard::row_family;

namespace {

/// Times in which the rows of a shard are looked at, until no write of the
/// shard comes between.
constexpr int most_looks = 100;
struct index_of final : shard::row_target {
  log_index index = 0;
  void load(const shard::applied_row& x) override { index = x.index; }
};

} // namespace

/// The rows as they were between two writes of the shard.
class state_sender::reading {
public:
  reading(const storage::state_store& from, const shard::time_base& times,
          std::uint16_t shard)
    : from_(from),
      times_(times),
      shard_(shard) {}

  /// @returns the index that they are of; 0: there are none.
  log_index open() {
    constexpr auto family = static_cast<std::uint8_t>(row_family::applied);
    const auto key = shard::applied_key(shard_);
    const auto prefix = storage::key_of(shard_);
    for (int i = 0; i < most_looks; ++i) {
      const auto before = from_.get(family, key);
      if (!before)
        return 0;
      rows_.clear();
      for (std::size_t x = 0; x < shard::row_family_names.size(); ++x) {
        rows_.push_back(from_.open(static_cast<std::uint8_t>(x), prefix));
        rows_.back()->seek(prefix);
      }
      if (from_.get(family, key) != before)
        continue;
      index_of found;
      load_row(row_family::applied, key, *before, shard_, times_, found);
      return found.index;
    }
    return 0;
  }

  /// @returns some rows; `last`: there are no others.
  std::vector<state_row> next(std::size_t size, bool& last) {
    std::vector<state_row> part;
    std::size_t bytes = 0;
    for (; family_ < rows_.size(); ++family_)
      for (auto& at = *rows_[family_]; at.valid(); at.next()) {
        if (bytes >= size)
          return part;
        if (at.key() == shard::start_key(shard_)) // our own log's
          continue;
        part.push_back({static_cast<std::uint8_t>(family_),
                        std::string{at.key()}, std::string{at.value()}});
        bytes += part.back().size();
      }
    last = true;
    return part;
  }

private:
  const storage::state_store& from_;
  const shard::time_base& times_;
  std::uint16_t shard_;
  std::vector<std::unique_ptr<storage::row_cursor>> rows_; ///< by family
  std::size_t family_ = 0;
};

state_sender::state_sender(shard_place& at, cluster::raft_log& log,
                           state_turns& turns)
  : at_(at),
    log_(log),
    turns_(turns),
    // Not one that an earlier life of the node has used.
    last_number_(
      static_cast<std::uint64_t>(at.on.now().time_since_epoch().count())) {}

state_sender::~state_sender() {
  alive_.reset(); // those that wait for their turn do not begin
  while (!all_.empty())
    forget(all_.begin()->first);
}

/// `what` runs on a thread that may wait, and what it answers here, if the
/// transfer has not ended meanwhile.
void state_sender::run(node_id to, const transfer& x,
                       std::function<std::function<void()>(reading&)> what) {
  at_.disk.run_later([this, to, number = x.number, rows = x.rows, on = &at_.on,
                      disk = &at_.disk, shard = at_.shard,
                      does = std::move(what), alive = std::weak_ptr{alive_}] {
    std::function<void()> then;
    try {
      then = does(*rows);
    } catch (const std::exception& e) {
      if (!disk->tolerates(e))
        disk->fail("the rows of a snapshot for another node cannot be read", e);
      return disk->set_unreadable(shard, true); // The transfer times out.
    }
    on->post([this, to, number, alive, go_on = std::move(then)] {
      if (!alive.expired() && find(to, number) != nullptr)
        go_on();
    });
  });
}

state_sender::transfer* state_sender::find(node_id to, std::uint64_t number) {
  const auto at = all_.find(to);
  return at == all_.end() || at->second.number != number ? nullptr
                                                         : &at->second;
}

void state_sender::begin(node_id to, log_index index, bool is_for_standby) {
  forget(to); // nobody waits for that one any more
  auto& x = all_[to];
  x.number = ++last_number_;
  x.wanted = index;
  x.is_for_standby = is_for_standby;
  ask_turn(to, x);
}

void state_sender::ask_turn(node_id to, const transfer& x) {
  turns_.ask(
    [this, to, number = x.number, alive = std::weak_ptr{alive_}] {
      return !alive.expired() && start(to, number);
    },
    x.is_for_standby);
}

bool state_sender::start(node_id to, std::uint64_t number) {
  auto* const its = find(to, number);
  if (its == nullptr)
    return false;
  if (log_.role() != cluster::raft_role::leader) { // another one sends it
    forget(to);
    return false;
  }
  auto& x = *its;
  x.has_turn = true;
  if (x.rows != nullptr) { // It had paused for the receiver's disk.
    x.may_read = true;
    read(to, x);
    return true;
  }
  x.rows =
    std::make_shared<reading>(at_.disk.state(), at_.disk.times(), at_.shard);
  x.heard = at_.on.now();
  run(to, x, [this, to, number](reading& rows) {
    const auto found = rows.open();
    return [this, to, number, found] { opened(to, number, found); };
  });
  return true;
}

void state_sender::opened(node_id to, std::uint64_t number, log_index index) {
  auto& x = *find(to, number);
  // Not if it has ceased to lead, and so to keep what the receiver needs next.
  if (index < x.wanted || index < log_.trimmed()) {
    end(to, std::nullopt);
    return;
  }
  x.start = log_.at(index);
  x.may_read = true;
  newest_index_ = std::max(newest_index_, index);
  read(to, x);
}

void state_sender::count_part(node_id to, transfer& x, std::size_t bytes) {
  at_.counted.snapshot_bytes_sent += bytes;
  if (to != throttled_ || rate_ == 0)
    return;
  // A part that is due leaves on the next tick, so that much delay is made up.
  constexpr std::chrono::milliseconds burst{200};
  const auto now = at_.on.now();
  const std::chrono::microseconds cost{
    static_cast<std::int64_t>(bytes * 1'000'000 / rate_)};
  // The receiver must not time out behind a very large row.
  x.next_part_at = std::min(std::max(x.next_part_at, now - burst) + cost,
                            now + at_.patience / 2);
}

void state_sender::read(node_id to, transfer& x) {
  x.heard = at_.on.now();
  const bool is_due = x.may_read && x.window.has_room();
  x.awaits_rate = is_due && x.heard < x.next_part_at;
  if (!is_due || x.awaits_rate)
    return;
  x.may_read = false;
  if (!x.has_turn)
    return ask_turn(to, x);
  const bool compresses =
    actors::has_feature(at_.on.shared(), base::features::compressed_rows);
  run(to, x, [this, to, compresses, number = x.number](reading& rows) {
    state_part made;
    made.rows = rows.next(at_.part_bytes, made.last);
    std::size_t size = 0; // The window limits the receiver's memory.
    for (const auto& row : made.rows)
      size += row.size();
    if (compresses)
      compress_rows(made);
    return [this, to, number, size, part = std::move(made)]() mutable {
      auto& its = *find(to, number);
      part.transfer = number;
      part.number = its.window.next_number();
      part.start = shard::encode_log_start(its.start);
      const auto bytes = encode(part);
      count_part(to, its, bytes.size());
      its.window.add(size, at_.on.now());
      at_.send(to, letter_kind::state, bytes);
      its.may_read = !part.last;
      read(to, its);
    };
  });
}

void state_sender::take(node_id from, const state_answer& x) {
  auto* its = find(from, x.transfer);
  if (its == nullptr)
    return;
  if (x.is == state_answer::what::has)
    end(from, x.number);
  else if (x.is != state_answer::what::next)
    end(from, std::nullopt);
  else if (its->window.confirm(x.number, at_.on.now()))
    read(from, *its);
  else // The receiver repeats its answer while it waits for its disk.
    its->repeated = at_.on.now();
}

void state_sender::lose(node_id peer) {
  if (all_.contains(peer))
    end(peer, std::nullopt);
}

void state_sender::tick() {
  // A turn that is given back can end any other transfer.
  auto to = node_id::none;
  for (auto at = all_.begin(); at != all_.end(); at = all_.upper_bound(to)) {
    to = at->first;
    auto& x = at->second;
    if (x.awaits_rate)
      read(to, x);
    else if (x.rows == nullptr || at_.on.now() - x.heard <= at_.patience)
      continue;
    else if (at_.on.now() - x.repeated > at_.patience)
      end(to, std::nullopt);
    else if (std::exchange(x.has_turn, false)) // Other nodes must not wait.
      turns_.give_back();
  }
}

void state_sender::forget(node_id to) {
  const auto at = all_.find(to);
  if (at == all_.end())
    return;
  // Files that were deleted meanwhile go with it.
  if (at->second.rows != nullptr)
    at_.disk.run_later([rows = std::move(at->second.rows)] {});
  const bool had_turn = at->second.has_turn;
  all_.erase(at);
  if (had_turn)
    turns_.give_back();
}

void state_sender::end(node_id to, std::optional<log_index> has) {
  forget(to);
  at_.counted.states_sent += has ? 1 : 0;
  log_.state_sent(to, has);
  at_.schedule();
}

} // namespace troupe::cluster::members
