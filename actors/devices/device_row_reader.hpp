#pragma once
// Reads encoded device rows, for `device_store`.

#include "actors/devices/device_shared.hpp"
#include "actors/devices/device_store.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Splits large reads into queries, and asks the shards in parallel. It blocks.
class device_row_reader {
public:
  /// A shard, and a key from devices/row_keys.hpp.
  using address = std::pair<std::uint16_t, std::string>;
  using row_visitor =
    std::function<void(const std::string& key, const std::string& value)>;

  device_row_reader(device_shared& node, const query_options& options)
    : node_(node),
      queries_(node, options) {}

  /// Returns one value for each address; nullopt: there is no such row.
  base::result<std::vector<std::optional<std::string>>>
  values(const std::vector<address>& addresses) const;
  base::result<device_row_page> scan(row_scan range) const;
  /// Visits the rows of all shards whose keys begin with `prefix`.
  base::result<void> visit_all(const std::string& prefix,
                               const row_visitor& visit) const;

private:
  device_shared& node_;
  shard_queries queries_;
};

} // namespace troupe::actors
