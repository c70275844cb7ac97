// A cluster and its successors run their schedules in one bucket. A seed
// decides whose request the bucket serves next, and which requests fail.

#include "base/cluster_history.hpp"
#include "server/backup/backup_fence.hpp"
#include "server/backup/backup_history.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <condition_variable>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <thread>
#include <utility>

BOOST_AUTO_TEST_SUITE(backup_fence_test)

namespace base = troupe::base;
namespace server = troupe::server;

namespace {

enum class planted : std::uint8_t {
  nothing,
  no_check_after_the_upload,
  no_check_before_a_deletion,
  a_fence_replaces_the_others,
  listed_by_time,
};

/// Runs blocking tasks one at a time, and changes between them only in `pause`.
class interleaving {
public:
  explicit interleaving(std::uint64_t seed) : random_(seed) {}

  std::size_t below(std::size_t limit) { return random_() % limit; }

  void run(const std::vector<std::function<void()>>& tasks) {
    // Some tasks get few turns, so their requests stay in flight for long.
    for (std::size_t task = 0; task < tasks.size(); ++task)
      lots_.insert(lots_.end(), std::size_t{1} << below(6), task);
    choose();
    std::vector<std::jthread> threads;
    threads.reserve(tasks.size());
    for (std::size_t task = 0; task < tasks.size(); ++task)
      threads.emplace_back([this, task, &tasks] {
        await(task);
        tasks[task]();
        std::erase(lots_, task);
        choose();
      });
  }

  void pause() {
    const auto task = running_;
    choose();
    await(task);
  }

private:
  void choose() {
    const std::lock_guard lock(mutex_);
    const auto next = lots_.empty() ? running_ : lots_[below(lots_.size())];
    if (std::exchange(running_, next) != next)
      chosen_.notify_all();
  }

  void await(std::size_t task) {
    std::unique_lock lock(mutex_);
    chosen_.wait(lock, [&] { return running_ == task; });
  }

  std::mt19937_64 random_;
  std::vector<std::size_t> lots_;
  std::size_t running_ = 0;
  std::mutex mutex_;
  std::condition_variable chosen_;
};

struct model_cluster {
  int lineage = 0;
  int rank = 0; ///< It supersedes the lower ranks of its lineage.
  std::uint64_t beginning = 0;
  bool is_fenced = false; ///< A successor's fence has reached the bucket.
  server::backup_history history{};

  bool replaces(const model_cluster& other) const {
    return lineage == other.lineage && rank > other.rank;
  }
};

struct findings {
  std::set<std::string> violations;
  int refused = 0;
  int pruned = 0;
  int overtaken = 0; ///< uploads during which a fence arrived
};

class model_bucket final : public server::backup_place {
public:
  model_bucket(std::uint64_t seed, planted fault, findings& found)
    : turns_(seed),
      fault_(fault),
      found_(found),
      keep_(1 + turns_.below(2)) {
    const auto first = 253 + turns_.below(4); // Generations wrap around.
    const auto add = [&](int lineage, std::uint64_t age, std::uint64_t rest) {
      clusters_.push_back(
        {lineage, static_cast<int>(clusters_.size()),
         static_cast<std::uint64_t>(lineage) << base::lineage_shift
           | ((first + age) % 256) << base::generation_shift | rest});
    };
    add(1, 0, 7);
    add(1, 1, base::promotion_mark + 4);
    add(1, 1 + turns_.below(2), base::promotion_mark + 5);
    add(2, 3, 7);
  }

  void run() {
    std::vector<std::function<void()>> tasks;
    for (auto& cluster : clusters_) {
      tasks.emplace_back([this, &cluster] { follow_schedule(cluster); });
      tasks.emplace_back([this, &cluster] { // Another node deletes too.
        for (int round = 0; round < 20; ++round)
          delete_discarded(cluster);
      });
    }
    turns_.run(tasks);
    check_listing();
  }

  std::string address() const override { return "s3://model"; }

  base::result<std::vector<std::string>> list(const std::string&) override {
    std::vector<std::string> names;
    if (const auto served = serve([&] { names = fences_; }); !served)
      return served.error();
    return names;
  }

  base::result<void> put(const std::string& name, const std::string&) override {
    return serve([&] {
      if (fault_ == planted::a_fence_replaces_the_others)
        fences_.clear();
      fences_.push_back(name);
      for (const auto& writer : clusters_)
        if (name == server::backup_fence::name_of(writer.beginning))
          for (auto& other : clusters_)
            other.is_fenced = other.is_fenced || writer.replaces(other);
    });
  }

  base::result<bool> delete_backup(const std::string& name) override {
    if (const auto served = serve([&] { backups_.erase(name); }); !served)
      return served.error();
    return true;
  }

private:
  /// The request and its response are delayed, and either may be lost.
  base::result<void> serve(const std::function<void()>& effect) {
    const auto luck = turns_.below(30);
    turns_.pause();
    if (luck != 0)
      effect();
    turns_.pause();
    if (luck <= 1)
      return base::error{base::error_kind::unavailable, "no response"};
    return {};
  }

  void expect(bool holds, const char* violation) {
    if (!holds)
      found_.violations.insert(violation);
  }

  server::backup_fence fence_of(const model_cluster& cluster) {
    return {*this, cluster.beginning, cluster.rank != 0};
  }

  void follow_schedule(model_cluster& cluster) {
    for (auto delay = turns_.below(30); delay != 0; --delay)
      turns_.pause();
    for (int round = 0; round < 5; ++round) {
      make_backup(cluster);
      delete_discarded(cluster);
    }
  }

  void make_backup(model_cluster& cluster) {
    // The time in a name is arbitrary, because clocks differ and jump.
    const server::scheduled_backup backup{std::to_string(turns_.below(100))
                                          + '-' + std::to_string(++runs_)};
    const bool began_fenced = cluster.is_fenced;
    bool is_late = false;
    bool is_stored = false;
    const auto upload = [&] {
      expect(!began_fenced, "a fenced cluster began an upload");
      return serve([&] {
        backups_[backup.name] = &cluster;
        is_late = cluster.is_fenced;
        is_stored = true;
      });
    };
    cluster.history.begin(backup);
    auto fence = fence_of(cluster);
    const bool is_careless = fault_ == planted::no_check_after_the_upload;
    auto added = is_careless ? fence.check() : fence.add(backup.name, upload);
    if (is_careless && added)
      added = upload();
    expect(!is_stored || cluster.is_fenced || backups_.contains(backup.name),
           "a current cluster deleted its new backup");
    found_.overtaken += is_late ? 1 : 0;
    if (added) {
      expect(!is_late, "an abandoned history replaced an older backup");
      for (const auto& other : clusters_)
        expect(other.is_fenced || !cluster.replaces(other),
               "a successor made a backup without its fence");
      cluster.history.succeed(backup, keep_);
      return;
    }
    cluster.history.fail(backup, added.error().message, false);
    if (added.error().kind == base::error_kind::forbidden) {
      expect(cluster.is_fenced, "a current cluster was refused");
      ++found_.refused;
    }
  }

  void delete_discarded(model_cluster& cluster) {
    turns_.pause();
    for (const auto& backup : std::vector(cluster.history.discarded)) {
      const bool began_fenced = cluster.is_fenced;
      if (!(fault_ == planted::no_check_before_a_deletion
              ? delete_backup(backup.name)
              : fence_of(cluster).prune(backup.name)))
        continue;
      expect(!began_fenced, "a fenced cluster deleted a backup");
      cluster.history.forget(backup);
      ++found_.pruned;
    }
    for (const auto& backup : cluster.history.kept)
      expect(backups_.contains(backup.name), "a kept backup is gone");
  }

  void check_listing() {
    std::vector<server::listed_backup> listed;
    listed.reserve(backups_.size());
    for (const auto& [name, cluster] : backups_)
      listed.push_back(
        {name, fault_ == planted::listed_by_time ? 0 : cluster->beginning});
    server::order_backups(listed, {});
    for (std::size_t later = 0; later < listed.size(); ++later)
      for (std::size_t earlier = 0; earlier < later; ++earlier)
        expect(!backups_.at(listed[later].address)
                  ->replaces(*backups_.at(listed[earlier].address)),
               "a superseded backup is listed first");
  }

  interleaving turns_;
  const planted fault_;
  findings& found_;
  const std::size_t keep_;
  std::vector<model_cluster> clusters_;
  std::vector<std::string> fences_;
  std::map<std::string, const model_cluster*> backups_; ///< complete ones
  int runs_ = 0;
};

constexpr std::uint32_t seed_count = 100;

bool is_found(planted fault, const char* violation) {
  findings found;
  for (std::uint64_t seed = 1;
       seed <= seed_count && !found.violations.contains(violation); ++seed)
    model_bucket{seed, fault, found}.run();
  return found.violations.contains(violation);
}

} // namespace

BOOST_AUTO_TEST_CASE(a_superseded_cluster_neither_adds_nor_deletes_backups) {
  const auto given = troupe::test::given_seed();
  findings found;
  for (auto seed = given.value_or(1); seed <= given.value_or(seed_count);
       ++seed) {
    model_bucket{seed, planted::nothing, found}.run();
    if (!found.violations.empty())
      BOOST_FAIL(*found.violations.begin() << ": TROUPE_TEST_SEED=" << seed);
  }
  BOOST_TEST(
    (given || std::min({found.refused, found.pruned, found.overtaken}) > 10));
}

BOOST_AUTO_TEST_CASE(each_planted_fault_is_found) {
  BOOST_TEST(is_found(planted::no_check_after_the_upload,
                      "an abandoned history replaced an older backup"));
  BOOST_TEST(is_found(planted::no_check_before_a_deletion,
                      "a fenced cluster deleted a backup"));
  BOOST_TEST(is_found(planted::a_fence_replaces_the_others,
                      "a fenced cluster began an upload"));
  BOOST_TEST(
    is_found(planted::listed_by_time, "a superseded backup is listed first"));
}

BOOST_AUTO_TEST_SUITE_END()
