#include "actors/routing/metadata/cluster_versions.hpp"

#include "actors/routing/routing_shared.hpp"

namespace troupe::actors {

shard::version_record read_version_record(const routing_shared& shared) {
  const auto found = shared.records.find(shard::version_record::key);
  return found ? shard::version_record::parse(found->value)
               : shard::version_record{};
}

bool has_feature(const routing_shared& shared, const base::feature& feature) {
  return read_version_record(shared).active >= feature.since;
}

base::result<void> require_feature(const routing_shared& shared,
                                   const base::feature& feature) {
  const auto active = read_version_record(shared).active;
  if (active >= feature.since)
    return {};
  return base::error{
    base::error_kind::conflict,
    std::string{feature.name} + " needs cluster version "
      + std::to_string(feature.since) + ", but the version is "
      + std::to_string(active)
      + (shared.clustered()
           ? ": upgrade all nodes, and run troupe ctl cluster finalize"
           : ": remove the setting cluster.max_version, and restart the node")};
}

} // namespace troupe::actors
