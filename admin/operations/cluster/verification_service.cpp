#include "admin/operations/cluster/verification_service.hpp"

#include "actors/operations/shard_barrier.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/cluster/verification.hpp"
#include "admin/operations/errors.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/upgrade/upgrade_monitoring.hpp"

#include <algorithm>
#include <random>
#include <thread>

namespace troupe::admin {

namespace {

using std::chrono::milliseconds;

/// A replica that has not begun its checksum after this time is left out.
constexpr std::chrono::seconds checksum_start_timeout{10};
constexpr milliseconds checksum_poll_max{500};
/// A regular verification that has failed is repeated after this time.
constexpr milliseconds verification_retry_delay{60'000};

/// Whether the node has a replica of the shard that is neither arriving nor
/// retiring. Only such a replica is sure to apply the request for a checksum.
bool keeps_replica(const cluster::members::cluster_view& view,
                   cluster::links::node_id number, std::uint16_t shard) {
  const auto* node = view.find(number);
  if (node == nullptr || node->is_edge)
    return false;
  for (const auto& one : view.shards)
    if (one.number == shard)
      return view.is_placed_on(one, *node) && one.arriving != number
             && !std::ranges::contains(one.retiring, number);
  return true; // The cluster has no placement.
}

/// A standby replica is compared only while it is current, and is never missed.
bool is_current_learner(const cluster::members::cluster_view& view,
                        const cluster::members::cluster_view::node& node,
                        std::uint16_t shard) {
  constexpr std::chrono::seconds lag_max{3};
  const auto* group = view.find_shard(shard);
  return group != nullptr && node.up && node.says.recovery_lag
         && *node.says.recovery_lag + node.silent < lag_max
         && std::ranges::contains(group->learners, node.number);
}

cluster::members::cluster_view current_view(operation_runner& runner) {
  return runner.on_control([](server::broker& broker) {
    return broker.cluster().view().value_or(cluster::members::cluster_view{});
  });
}

std::uint64_t new_checksum_round() {
  std::random_device random;
  return std::uint64_t{random()} << 32U | random();
}

actors::text_table verification_record(actors::node& node) {
  return {node.shared().records, server::verification_report::key};
}

/// The leader of shard 0 verifies, while every shard has a majority.
bool is_responsible_for_verifying(const cluster::members::cluster_view& view) {
  return !view.shards.empty() && view.shards.front().leader == view.here
         && std::all_of(view.shards.begin(), view.shards.end(),
                        [](const auto& one) { return one.majority; });
}

} // namespace

verification_service::verification_service(operation_runner& runner,
                                           server::broker& broker,
                                           boost::asio::io_context& control)
  : runner_(runner),
    broker_(broker),
    timer_(control) {}

void verification_service::start() {
  started_ms_ = base::wall_ms();
  if (runner_.node().shared().clustered())
    begin_if_due();
}

void verification_service::begin_if_due() {
  if (broker_.stopping())
    return;
  timer_.expires_after(std::chrono::seconds{1});
  timer_.async_wait([this](const boost::system::error_code& cancelled) {
    if (!cancelled)
      begin_if_due();
  });
  const auto interval = broker_.settings().cluster.verify_interval;
  const auto& shared = runner_.node().shared();
  if (interval.count() == 0)
    return;
  const auto last = server::last_verification(shared);
  const auto now = base::wall_ms();
  if (now - (last ? last->finished_ms : started_ms_) < interval.count()
      || now - std::max(attempted_ms_, started_ms_)
           < std::min(interval, verification_retry_delay).count())
    return;
  if (const auto view = broker_.cluster().view();
      view && is_responsible_for_verifying(*view) && begin())
    attempted_ms_ = now;
}

base::result<void> verification_service::begin() {
  const auto& shared = runner_.node().shared();
  if (!shared.clustered())
    return ops::conflict("this node is not in a cluster, so there are no "
                         "replicas to compare; troupe data check verifies the "
                         "data of a stopped node");
  if (runner_.lacks_quorum())
    return ops::unavailable("no majority of the cluster's nodes answers, so "
                            "the replicas cannot be compared");
  const std::lock_guard lock(mutex_);
  if (progress_)
    return {};
  auto accepted = worker_.submit([this] { run(); });
  if (accepted) {
    progress_ = 0;
    failure_.clear();
  }
  return accepted;
}

std::optional<std::uint32_t> verification_service::progress() const {
  const std::lock_guard lock(mutex_);
  return progress_;
}

std::string verification_service::failure() const {
  const auto revision = revision_of_result();
  const std::lock_guard lock(mutex_);
  return revision == failed_at_revision_ ? failure_ : std::string{};
}

std::uint64_t verification_service::revision_of_result() const {
  std::uint64_t revision = 0;
  verification_record(runner_.node()).find({}, &revision);
  return revision;
}

void verification_service::run() {
  std::string error;
  try {
    if (const auto verified = verify_all_shards(); !verified)
      error = verified.error().message;
  } catch (const std::exception& problem) {
    error = problem.what();
  }
  if (!error.empty()) {
    error = "the verification of the replicas has no result: " + error;
    broker_.log().warning("verify", error);
  }
  const auto revision = revision_of_result();
  const std::lock_guard lock(mutex_);
  failure_ = std::move(error);
  failed_at_revision_ = revision;
  progress_.reset();
}

base::result<void> verification_service::verify_all_shards() {
  auto& shared = runner_.node().shared();
  const auto previous =
    server::last_verification(shared).value_or(server::verification_report{});
  server::verification_report report;
  report.node = shared.options.name;
  report.shards = static_cast<std::uint32_t>(shared.shard_count());
  const auto round = new_checksum_round();
  for (std::uint32_t i = 0; i < report.shards; ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    if (auto finding = verify_shard(shard, round))
      report.add(shard, std::move(*finding), previous);
    if (shared.no_more_questions.load())
      return ops::unavailable("the node is stopping");
    const std::lock_guard lock(mutex_);
    progress_ = i + 1;
  }
  report.finished_ms = base::wall_ms();
  if (report.findings.empty())
    broker_.log().info("verify", report.text());
  else
    broker_.log().warning("verify", report.text());
  if (!verification_record(runner_.node())
         .put({}, boost::json::serialize(report.to_json()),
              actors::any_revision))
    return ops::unavailable("no majority of the cluster's nodes answers");
  return {};
}

std::optional<server::verification_finding>
verification_service::verify_shard(std::uint16_t shard, std::uint64_t round) {
  const auto view = current_view(runner_);
  if (!request_checksums(shard, round))
    return server::verification_finding{};
  std::vector<server::replica_checksum> replicas;
  std::vector<std::string> missing;
  for (const auto& node : view.nodes) {
    if (!keeps_replica(view, node.number, shard)
        && !is_current_learner(view, node, shard))
      continue;
    auto checksum = node.here || node.up
                      ? await_checksum(node.name, shard, round)
                      : std::nullopt;
    if (checksum)
      replicas.push_back(std::move(*checksum));
    else if (keeps_replica(current_view(runner_), node.number,
                           shard)) // It may have moved.
      missing.push_back(node.name);
  }
  return server::compare_replicas(replicas, std::move(missing));
}

base::result<void> verification_service::find_whole_copies() {
  const auto& shared = runner_.node().shared();
  const auto view = current_view(runner_);
  const auto round = new_checksum_round();
  const auto shards = static_cast<std::uint16_t>(shared.shard_count());
  for (std::uint16_t shard = 0; shard < shards; ++shard) {
    const auto has_whole_copy = [&](const auto& node) {
      if (node.here || !node.says.disk.is_usable()
          || !keeps_replica(view, node.number, shard))
        return false;
      const auto checksum = await_checksum(node.name, shard, round);
      return checksum && checksum->is_readable;
    };
    if (shared.locations.is_local(shard)
        && !(request_checksums(shard, round)
             && std::ranges::any_of(view.nodes, has_whole_copy)))
      return ops::unavailable("no other node has shown a whole copy of shard "
                              + std::to_string(shard));
  }
  return {};
}

bool verification_service::request_checksums(std::uint16_t shard,
                                             std::uint64_t round) {
  actors::commands_by_shard request;
  request[shard].emplace_back(shard::checksum_command{round});
  return actors::apply_and_wait(runner_.node(), std::move(request));
}

std::optional<server::replica_checksum>
verification_service::await_checksum(const std::string& node,
                                     std::uint16_t shard, std::uint64_t round) {
  using clock = std::chrono::steady_clock;
  const auto& stopping = runner_.node().shared().no_more_questions;
  auto deadline = clock::now() + checksum_start_timeout;
  for (milliseconds pause{5}; clock::now() < deadline && !stopping.load();
       pause = std::min(2 * pause, checksum_poll_max)) {
    std::this_thread::sleep_for(pause);
    const auto reply =
      runner_.run_on(node, ops::read_checksum{shard, round}, "verification");
    if (!reply)
      continue;
    const auto& fields = reply->as_object();
    if (!fields.at("complete").as_bool()) { // A large shard may take hours.
      deadline = clock::now() + checksum_start_timeout;
      continue;
    }
    const auto error = server::text_in(fields, "error");
    if (!error.empty())
      runner_.log_error("verify", "node " + node + " cannot read shard "
                                    + std::to_string(shard) + " at index "
                                    + server::text_in(fields, "index") + ": "
                                    + error);
    server::replica_checksum checksum{node, error.empty()};
    for (const auto& family : fields.at("families").as_object())
      checksum.families[std::string{family.key()}] =
        family.value().to_number<std::uint64_t>();
    return checksum;
  }
  return std::nullopt;
}

} // namespace troupe::admin
