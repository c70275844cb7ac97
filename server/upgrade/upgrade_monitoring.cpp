#include "server/upgrade/upgrade_monitoring.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shared_state.hpp"

namespace troupe::server {

std::optional<verification_report>
last_verification(const actors::shared_state& shared) {
  const auto record = shared.records.find(verification_report::key);
  return record ? verification_report::parse(record->value) : std::nullopt;
}

health_rules::finding verification_alarm(const actors::shared_state& shared) {
  const auto report = last_verification(shared);
  if (!report || report->differing_shards() == 0)
    return {verification_report::alarm_name};
  return {verification_report::alarm_name,
          true,
          report->text(),
          {{"shards", std::to_string(report->differing_shards())}}};
}

void observe_upgrade(const actors::shared_state& shared, observation& into) {
  into.upgrade.version = actors::read_version_record(shared).active;
  into.upgrade.max_version = shared.options.max_version;
  if (const auto report = last_verification(shared)) {
    into.upgrade.verified_s =
      static_cast<std::uint64_t>(report->finished_ms / 1'000);
    into.upgrade.differing_shards = report->differing_shards();
  }
}

void add_upgrade_metrics(std::vector<metric>& to) {
  using stats = observation::upgrade_stats;
  const auto add_gauge = [&](const char* name, const char* help,
                             std::uint64_t stats::* member) {
    to.push_back({std::string{"troupe_cluster_"} + name,
                  metric_type::gauge,
                  help,
                  {},
                  [member](const observation& of, std::vector<sample>& out) {
                    if (of.cluster)
                      out.push_back(
                        {{}, static_cast<double>(of.upgrade.*member)});
                  }});
  };
  add_gauge("version", "The cluster version that every shard has logged",
            &stats::version);
  add_gauge("max_version",
            "The highest cluster version that this node offers. It exceeds "
            "troupe_cluster_version until an upgrade is finalized",
            &stats::max_version);
  add_gauge("verify_last_timestamp_seconds",
            "Unix time at which the last verification of the replicas "
            "finished, or 0",
            &stats::verified_s);
  add_gauge("verify_differing_shards",
            "Shards whose replicas differed when they were last compared",
            &stats::differing_shards);
}

} // namespace troupe::server
