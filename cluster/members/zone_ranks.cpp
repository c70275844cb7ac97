#include "cluster/members/zone_ranks.hpp"

#include "base/ascii.hpp"

#include <algorithm>

namespace troupe::cluster::members {

zone_ranks zone_ranks::parse(std::string_view record) {
  zone_ranks parsed;
  if (record.empty())
    return parsed;
  parsed.ranks.emplace_back();
  while (true) {
    const auto end = record.find_first_of(",;");
    parsed.ranks.back().emplace_back(base::trimmed(record.substr(0, end), " "));
    if (end == std::string_view::npos)
      return parsed;
    if (record[end] == ';')
      parsed.ranks.emplace_back();
    record.remove_prefix(end + 1);
  }
}

std::string zone_ranks::text() const {
  std::string record;
  for (const auto& zones : ranks) {
    char separator = ';';
    for (const auto& zone : zones) {
      record += separator + zone;
      separator = ',';
    }
  }
  return record.empty() ? record : record.substr(1);
}

std::uint32_t zone_ranks::rank_of(std::string_view zone) const noexcept {
  std::uint32_t rank = 0;
  for (const auto& zones : ranks) {
    if (std::find(zones.begin(), zones.end(), zone) != zones.end())
      break;
    ++rank;
  }
  return rank;
}

} // namespace troupe::cluster::members
