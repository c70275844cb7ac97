#pragma once
// The cluster version in the cluster metadata.

#include "base/cluster_version.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::shard {

/// A cluster without this record has the default values.
struct version_record {
  static constexpr std::string_view key = "cluster/version";

  /// Every shard has logged this version, so its features may be used.
  base::cluster_version active = base::first_cluster_version;
  /// Every member has agreed to this version, so every shard is to log it.
  base::cluster_version target = base::first_cluster_version;

  bool is_finalizing() const noexcept { return active < target; }
  std::string text() const;
  /// Ignores what follows the two numbers. A text without them gives the
  /// default values, which permit no feature.
  static version_record parse(std::string_view text);
};

/// The key of the record in which a shard's leader confirms its version.
std::string shard_version_key(std::size_t shard);

} // namespace troupe::shard
