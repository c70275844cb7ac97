#include "rules/connectors/record.hpp"

namespace troupe::rules::connectors {

std::string record_id(std::string_view sink, const position& at) {
  if (at.sequence == 0)
    return {};
  std::string id;
  id.reserve(64);
  id += sink;
  for (const auto number :
       {std::uint64_t{at.shard}, at.sequence, std::uint64_t{at.item},
        static_cast<std::uint64_t>(at.received_ms)}) {
    id += '-';
    id += std::to_string(number);
  }
  return id;
}

} // namespace troupe::rules::connectors
