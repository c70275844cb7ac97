#include "shard/version_record.hpp"

#include <sstream>

namespace troupe::shard {

std::string version_record::text() const {
  return std::to_string(active) + ' ' + std::to_string(target);
}

version_record version_record::parse(std::string_view text) {
  std::istringstream words{std::string{text}};
  version_record record;
  const bool is_valid = words >> record.active >> record.target
                        && record.active >= base::first_cluster_version
                        && record.active <= record.target;
  return is_valid ? record : version_record{};
}

std::string shard_version_key(std::size_t shard) {
  return "cluster/shard-version/" + std::to_string(shard);
}

} // namespace troupe::shard
