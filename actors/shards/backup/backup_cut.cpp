#include "actors/shards/backup/backup_cut.hpp"

#include "actors/backup/fetched_rows.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shard_actor.hpp"
#include "protocol/safe_text.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <numeric>

namespace troupe::actors {

namespace {

/// The limit for a step that pauses nobody. It allows for an election.
constexpr std::chrono::seconds backup_step_timeout{5};
/// Clients are served for this long between two pauses.
constexpr std::chrono::seconds backup_retry_delay{1};
/// The record is the number of an incarnation, with this suffix during a pause.
constexpr std::string_view paused_suffix = " paused";

/// The incarnation that holds the record, unless it has ended.
std::optional<shard::node_life> live_holder(const shard_actor& witness,
                                            const std::string& value) {
  const shard::node_life holder{
    static_cast<std::uint32_t>(std::strtoul(value.c_str(), nullptr, 10))};
  for (const auto known : witness.incarnations())
    if (shard::is_before(holder, known))
      return std::nullopt;
  return holder;
}

/// Calls `f` with the shard's actor on its reactor, and does not wait.
void post_to_shard(shared_state& shared, std::size_t number,
                   std::function<void(shard_actor&)> f) {
  shared.reactors[number % shared.reactors.size()]->post(
    [&shared, number, run = std::move(f)] {
      if (auto* actor = shared.shard_actors[number]; !actor->ended())
        run(*actor);
    });
}

void post_to_shards(shared_state& shared,
                    const std::function<void(shard_actor&)>& f) {
  for (std::size_t i = 0; i < shared.shard_actors.size(); ++i)
    post_to_shard(shared, i, f);
}

void set_paused(shared_state& shared, bool paused) {
  post_to_shards(shared, [paused](shard_actor& actor) {
    if (paused)
      actor.pause_proposals(backup_cut::pause_max);
    else
      actor.resume_proposals();
  });
}

/// A reactor fills it in, perhaps after the backup's thread has given up.
struct awaited_reply {
  backup_reply reply;
  std::atomic<bool> arrived{false};
};

/// Sends a request to the shard's source, which `capture` makes `source`.
std::shared_ptr<awaited_reply> ask_source(shared_state& shared,
                                          std::size_t number,
                                          std::uint32_t source,
                                          const backup_request& request) {
  auto awaited = std::make_shared<awaited_reply>();
  post_to_shard(shared, number, [=](shard_actor& actor) {
    const auto done = [awaited](backup_reply&& reply) {
      awaited->reply = std::move(reply);
      awaited->arrived = true;
    };
    if (request.step == backup_step::capture)
      actor.backup().capture(source, done);
    else
      actor.backup().ask(request, done);
  });
  return awaited;
}

base::error backup_without_majority() {
  return {base::error_kind::unavailable,
          "this node does not reach a majority of the cluster, so its data may "
          "be outdated; make the backup on a node that does"};
}

} // namespace

void backup_cut::follow_pauses(shared_state& shared) {
  shared.records.watch(
    std::string{record_key},
    [&shared](const std::string&, const record_board::record* record) {
      set_paused(shared,
                 record != nullptr && record->value.ends_with(paused_suffix)
                   && live_holder(*shared.shard_actors.front(), record->value));
    });
}

std::optional<shard::node_life> backup_cut::running_on(shard_actor& witness) {
  const auto record = witness.here().shared().records.find(record_key);
  return record ? live_holder(witness, record->value) : std::nullopt;
}

backup_cut::backup_cut(shared_state& local, std::function<bool()> wait)
  : node_(local),
    wait_(std::move(wait)) {}

backup_cut::~backup_cut() {
  if (!sources_.empty())
    post_to_shards(node_, [](shard_actor& actor) { actor.backup().release(); });
  if (reserved_)
    put_record(std::nullopt, shard::put_record_command::any, now() + pause_max);
}

backup_cut::time_point backup_cut::now() const {
  return node_.options.world.now();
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
  return std::to_string(static_cast<std::uint32_t>(node_.options.life))
         + std::string{paused ? paused_suffix : ""};
}

bool backup_cut::put_record(std::optional<std::string> value,
                            std::uint64_t expected, time_point deadline) {
  struct reply {
    bool done = false;
    std::atomic<bool> arrived{false};
  };
  const auto shared_reply = std::make_shared<reply>();
  node_.records.put(std::string{record_key}, std::move(value), expected,
                    [shared_reply](record_board::answer answer) {
                      shared_reply->done =
                        answer.what == record_board::outcome::done;
                      shared_reply->arrived = true;
                    });
  return wait_until(deadline, [&] { return shared_reply->arrived.load(); })
         && shared_reply->done;
}

base::result<void> backup_cut::reserve() {
  auto& shared = node_;
  if (shared.cut_off.load())
    return backup_without_majority();
  struct reading {
    std::uint64_t revision = 0;
    std::optional<shard::node_life> holder;
    std::atomic<bool> arrived{false};
  };
  const auto found = std::make_shared<reading>();
  // The barrier keeps a lagging node from reporting a finished backup.
  shared.reactors.front()->post([&shared, found] {
    shared.reactors.front()->after_catch_up(
      shard::shared_records::shard, [&shared, found] {
        if (const auto record = shared.records.find(record_key)) {
          found->revision = record->revision;
          found->holder =
            live_holder(*shared.shard_actors.front(), record->value);
        }
        found->arrived = true;
      });
  });
  const auto deadline = now() + backup_step_timeout;
  if (!wait_until(deadline, [&] { return found->arrived.load(); }))
    return backup_without_majority();
  const auto busy = [](const std::string& who) {
    return base::error{
      base::error_kind::conflict,
      "another backup is under way on " + who
        + "; wait until it has finished, or until that node is declared dead"};
  };
  if (found->holder && *found->holder != node_.options.life)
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

std::string backup_cut::name_source(std::size_t number) const {
  const auto source = sources_[number];
  return "shard " + std::to_string(number)
         + (source == 0 || source == shard::node_of(node_.options.life)
              ? ""
              : " on node number " + std::to_string(source));
}

void backup_cut::choose_sources() {
  const auto& shared = node_;
  const auto self = shard::node_of(shared.options.life);
  // A local replica may lag or be on its way out, so every second attempt takes
  // the rows from the leaders.
  const bool prefers_local = attempts_ % 2 == 1;
  sources_.resize(shared.shard_actors.size());
  for (std::size_t i = 0; i < sources_.size(); ++i) {
    const auto number = static_cast<std::uint16_t>(i);
    sources_[i] = prefers_local && shared.locations.is_local(number)
                    ? self
                    : shared.locations.leader(number);
  }
}

std::optional<std::uint64_t> backup_cut::ask_all(backup_step step,
                                                 time_point deadline) {
  std::vector<std::shared_ptr<awaited_reply>> all;
  all.reserve(sources_.size());
  for (std::size_t i = 0; i < sources_.size(); ++i)
    all.push_back(ask_source(node_, i, sources_[i], {.step = step}));
  wait_until(deadline, [&] {
    return std::all_of(all.begin(), all.end(),
                       [](const auto& one) { return one->arrived.load(); });
  });
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto error = all[i]->arrived ? all[i]->reply.error
                       : step == backup_step::measure
                         ? "did not get its rows written to the disk"
                         : "did not answer in time";
    if (!error.empty()) {
      obstacle_ = name_source(i) + ' ' + protocol::printable(error);
      return std::nullopt;
    }
    bytes += all[i]->reply.bytes;
  }
  return bytes;
}

bool backup_cut::try_cut(time_point deadline) {
  choose_sources();
  // A shard whose read index equals its captured index has committed nothing
  // since the capture. If that holds for all, the rows are of this instant.
  return ask_all(backup_step::capture, deadline)
         && (!shard::holds(shard::rule::backups_pause)
             || ask_all(backup_step::confirm, deadline));
}

bool backup_cut::cut_during_pause(std::chrono::milliseconds& took) {
  constexpr auto any = shard::put_record_command::any;
  const auto began = now();
  const auto deadline = began + pause_max;
  bool is_cut = false;
  if (put_record(record_value(true), any, deadline))
    while (!is_cut && !given_up_ && now() < deadline)
      is_cut = try_cut(deadline);
  else
    obstacle_ = "the pause was not committed in time";
  set_paused(node_, false); // so that this node can propose the end
  const bool resumed = put_record(record_value(false), any, deadline);
  took = resumed ? std::chrono::ceil<std::chrono::milliseconds>(now() - began)
                 : pause_max;
  return is_cut;
}

base::result<cluster_snapshot> backup_cut::take() {
  cluster_snapshot snapshot;
  std::optional<std::uint64_t> bytes;
  while (!bytes && !given_up_ && snapshot.attempts < attempts_max) {
    ++attempts_;
    if (snapshot.attempts++ != 0)
      wait_until(now() + backup_retry_delay, [] { return false; });
    if (node_.cut_off.load())
      return backup_without_majority();
    // An idle cluster needs no pause. In a busy one, this writes most changed
    // rows and waits for elections before any client is delayed.
    bool is_cut = try_cut(now() + backup_step_timeout);
    if (!is_cut && !given_up_) {
      std::chrono::milliseconds took{0};
      is_cut = cut_during_pause(took);
      snapshot.pause = std::max(snapshot.pause, took);
    }
    if (is_cut)
      bytes = ask_all(backup_step::measure, now() + source_timeout);
  }
  if (given_up_)
    return base::error{base::error_kind::conflict, "the backup was cancelled"};
  if (!bytes)
    return base::error{
      base::error_kind::unavailable,
      "the shards could not be captured at one instant in "
        + std::to_string(snapshot.attempts) + " attempts, because " + obstacle_
        + "; see troupe ctl cluster status, and try again or on another node"};
  snapshot.bytes = *bytes;
  fetched_.assign(sources_.size(), 0);
  snapshot.families.reserve(shard::row_family_names.size());
  for (std::size_t i = 0; i < shard::row_family_names.size(); ++i)
    snapshot.families.push_back(std::make_unique<fetched_rows>(
      sources_.size(),
      [this, i](std::uint16_t number, const std::string& first_key) {
        return fetch(number, static_cast<std::uint8_t>(i), first_key);
      }));
  return snapshot;
}

backup_reply backup_cut::fetch(std::uint16_t number, std::uint8_t family,
                               const std::string& first_key) {
  const auto awaited = ask_source(
    node_, number, sources_[number],
    {.step = backup_step::read, .family = family, .first_key = first_key});
  const auto lost = [&](const std::string& why) {
    return backup_source_lost{name_source(number) + ' ' + why};
  };
  if (!wait_until(now() + source_timeout,
                  [&] { return awaited->arrived.load(); }))
    throw lost("sent no rows for " + std::to_string(source_timeout.count())
               + " s");
  auto& reply = awaited->reply;
  if (!reply.error.empty())
    throw lost(protocol::printable(reply.error));
  decompress_rows(reply);
  if (reply.checksum != backup_checksum(reply))
    throw lost("sent rows that do not match their checksum");
  fetched_[number] = reply.bytes;
  return std::move(reply);
}

std::uint64_t backup_cut::bytes_fetched() const noexcept {
  return std::accumulate(fetched_.begin(), fetched_.end(), std::uint64_t{0});
}

} // namespace troupe::actors
