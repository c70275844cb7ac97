#include "actors/shards/backup_cut.hpp"

#include "actors/node.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <atomic>
#include <cstdlib>

namespace troupe::actors {

namespace {

/// The limit for a step that pauses nobody. It allows for an election.
constexpr std::chrono::seconds backup_step_timeout{5};
/// Clients are served for this long between two pauses.
constexpr std::chrono::seconds backup_retry_delay{1};
/// The record is the number of an incarnation, with this suffix during a pause.
constexpr std::string_view paused_suffix = " paused";

/// The incarnation that holds the record, unless it has ended. On the reactor
/// of shard 0.
std::optional<shard::node_life> live_holder(shared_state& shared,
                                            const std::string& value) {
  const shard::node_life holder{
    static_cast<std::uint32_t>(std::strtoul(value.c_str(), nullptr, 10))};
  if (shared.shard_actors.front()->state().is_over(holder))
    return std::nullopt;
  return holder;
}

/// Calls `f` with each shard on the shard's reactor, and does not wait.
void post_to_shards(shared_state& shared,
                    const std::function<void(shard_actor&)>& f) {
  for (std::size_t i = 0; i < shared.shard_actors.size(); ++i)
    shared.reactors[i % shared.reactors.size()]->post([&shared, i, f] {
      if (auto* actor = shared.shard_actors[i])
        f(*actor);
    });
}

void set_paused(shared_state& shared, bool paused) {
  post_to_shards(shared, [paused](shard_actor& actor) {
    if (paused)
      actor.pause_proposals(backup_cut::pause_max);
    else
      actor.resume_proposals();
  });
}

/// One log index from each shard. Replies may come after a timeout.
struct shard_indexes {
  explicit shard_indexes(std::size_t shards) : values(shards) {}
  void set(std::uint16_t number, std::optional<shard::log_index> index) {
    values[number] = index;
    ++replies;
  }
  bool is_complete() const { return replies == values.size(); }

  std::vector<std::optional<shard::log_index>> values;
  std::atomic<std::size_t> replies{0};
};

base::error backup_without_majority() {
  return {base::error_kind::unavailable,
          "this node does not reach a majority of the cluster, so its data may "
          "be outdated; make the backup on a node that does"};
}

} // namespace

/// The writer of the state database fills it in and then sets `opened`. No
/// reactor may hold it, because destroying a cursor calls RocksDB.
struct backup_cut::candidate {
  std::vector<std::unique_ptr<storage::row_cursor>> families;
  std::atomic<bool> opened{false};
};

void backup_cut::follow_pauses(shared_state& shared) {
  shared.records.watch(
    std::string{record_key},
    [&shared](const std::string&, const record_board::record* record) {
      set_paused(shared, record != nullptr
                           && record->value.ends_with(paused_suffix)
                           && live_holder(shared, record->value));
    });
}

backup_cut::backup_cut(node& local, std::function<bool()> wait)
  : node_(local),
    wait_(std::move(wait)) {}

backup_cut::~backup_cut() {
  if (reserved_)
    put_record(std::nullopt, shard::put_record_command::any, now() + pause_max);
}

backup_cut::time_point backup_cut::now() const {
  return node_.options().world.now();
}

bool backup_cut::wait_until(time_point deadline,
                            const std::function<bool()>& holds) {
  while (!holds()) {
    if (given_up_ || now() >= deadline)
      return false;
    given_up_ = !wait_();
  }
  return true;
}

std::string backup_cut::record_value(bool paused) const {
  return std::to_string(static_cast<std::uint32_t>(node_.options().life))
         + std::string{paused ? paused_suffix : ""};
}

bool backup_cut::put_record(std::optional<std::string> value,
                            std::uint64_t expected, time_point deadline) {
  struct reply {
    bool done = false;
    std::atomic<bool> arrived{false};
  };
  const auto shared_reply = std::make_shared<reply>();
  node_.shared().records.put(
    std::string{record_key}, std::move(value), expected,
    [shared_reply](record_board::answer answer) {
      shared_reply->done = answer.what == record_board::outcome::done;
      shared_reply->arrived = true;
    });
  return wait_until(deadline, [&] { return shared_reply->arrived.load(); })
         && shared_reply->done;
}

base::result<void> backup_cut::reserve() {
  auto& shared = node_.shared();
  if (shared.cut_off.load())
    return backup_without_majority();
  struct reading {
    bool current = false;
    std::uint64_t revision = 0;
    std::optional<shard::node_life> holder;
    std::atomic<bool> arrived{false};
  };
  const auto found = std::make_shared<reading>();
  // The read index keeps a lagging replica from reporting a finished backup.
  shared.reactors.front()->post([&shared, found] {
    shared.shard_actors.front()->read_index(
      [&shared, found](std::optional<shard::log_index> index) {
        found->current = index.has_value();
        if (const auto record = shared.records.find(record_key)) {
          found->revision = record->revision;
          found->holder = live_holder(shared, record->value);
        }
        found->arrived = true;
      });
  });
  const auto deadline = now() + backup_step_timeout;
  if (!wait_until(deadline, [&] { return found->arrived.load(); })
      || !found->current)
    return backup_without_majority();
  const auto busy = [](const std::string& who) {
    return base::error{
      base::error_kind::conflict,
      "another backup is under way on " + who
        + "; wait until it has finished, or until that node is declared dead"};
  };
  if (found->holder && *found->holder != node_.options().life)
    return busy("node number "
                + std::to_string(shard::node_of(*found->holder)));
  reserved_ = put_record(record_value(false), found->revision, deadline);
  if (reserved_)
    return {};
  if (!given_up_ && now() < deadline) {
    // A cancelled backup of this node may have erased its record only now.
    return found->holder ? reserve() : busy("another node");
  }
  // The change may still be committed, and then it has to be undone.
  reserved_ = true;
  return backup_without_majority();
}

std::shared_ptr<backup_cut::candidate>
backup_cut::try_cut(time_point deadline) {
  auto& shared = node_.shared();
  const auto shards = shared.shard_actors.size();
  const auto flushed = std::make_shared<shard_indexes>(shards);
  post_to_shards(shared, [flushed](shard_actor& actor) {
    flushed->set(actor.number(), actor.flush_applied());
  });
  if (!wait_until(deadline, [&] { return flushed->is_complete(); }))
    return nullptr;
  auto cut = std::make_shared<candidate>();
  auto& state = node_.storage()->state();
  state.after_writes([cut, &state] {
    for (std::size_t i = 0; i < shard::row_family_names.size(); ++i)
      cut->families.push_back(state.open(static_cast<std::uint8_t>(i), {}));
    cut->opened = true;
  });
  if (!shard::holds(shard::rule::backups_pause))
    return cut;
  // A shard whose read index equals its flushed index has committed nothing
  // since the flush. If that holds for all, the rows are of this instant.
  const auto committed = std::make_shared<shard_indexes>(shards);
  post_to_shards(shared, [committed](shard_actor& actor) {
    actor.read_index([committed, number = actor.number()](
                       std::optional<shard::log_index> index) {
      committed->set(number, index);
    });
  });
  if (!wait_until(deadline, [&] { return committed->is_complete(); })) {
    obstacle_ =
      "not every shard had a leader that this node had caught up with";
    return nullptr;
  }
  for (std::size_t i = 0; i < shards; ++i)
    if (const auto index = committed->values[i];
        !index || index != flushed->values[i]) {
      obstacle_ =
        "shard " + std::to_string(i)
        + (index ? " went on committing entries"
                 : " had no leader that this node had caught up with");
      return nullptr;
    }
  return cut;
}

std::shared_ptr<backup_cut::candidate>
backup_cut::cut_during_pause(std::chrono::milliseconds& took) {
  constexpr auto any = shard::put_record_command::any;
  const auto began = now();
  const auto deadline = began + pause_max;
  std::shared_ptr<candidate> cut;
  if (put_record(record_value(true), any, deadline))
    while (cut == nullptr && !given_up_ && now() < deadline)
      cut = try_cut(deadline);
  else
    obstacle_ = "the pause was not committed in time";
  set_paused(node_.shared(), false); // so that this node can propose the end
  const bool resumed = put_record(record_value(false), any, deadline);
  took = resumed ? std::chrono::ceil<std::chrono::milliseconds>(now() - began)
                 : pause_max;
  return cut;
}

base::result<cluster_snapshot> backup_cut::take() {
  cluster_snapshot snapshot;
  std::shared_ptr<candidate> cut;
  while (cut == nullptr && !given_up_ && snapshot.attempts < attempts_max) {
    if (snapshot.attempts++ != 0)
      wait_until(now() + backup_retry_delay, [] { return false; });
    if (node_.shared().cut_off.load())
      return backup_without_majority();
    // An idle cluster needs no pause. In a busy one, this writes most changed
    // rows and waits for elections before any client is delayed.
    cut = try_cut(now() + backup_step_timeout);
    if (cut != nullptr || given_up_)
      break;
    std::chrono::milliseconds took{0};
    cut = cut_during_pause(took);
    snapshot.pause = std::max(snapshot.pause, took);
  }
  if (given_up_)
    return base::error{base::error_kind::conflict, "the backup was cancelled"};
  if (cut == nullptr)
    return base::error{
      base::error_kind::unavailable,
      "the shards could not be captured at one instant in "
        + std::to_string(snapshot.attempts) + " attempts, because " + obstacle_
        + "; see troupe ctl cluster status, and try again or on another node"};
  constexpr std::chrono::minutes state_writer_timeout{1};
  if (!wait_until(now() + state_writer_timeout,
                  [&] { return cut->opened.load(); }))
    return base::error{base::error_kind::unavailable,
                       "this node's disk does not take writes; make the backup "
                       "on another node"};
  snapshot.families = std::move(cut->families);
  return snapshot;
}

} // namespace troupe::actors
