#include "rules/connectors/record.hpp"

#include "protocol/message.hpp"

#include <cassert>

namespace troupe::rules::connectors {

std::optional<std::uint32_t> record::take_remaining_expiry() const {
  assert(expires_at && message != nullptr);
  const auto left = std::chrono::ceil<std::chrono::seconds>(
    *expires_at - std::chrono::steady_clock::now());
  has_expired = left.count() <= 0;
  if (has_expired)
    return std::nullopt;
  return static_cast<std::uint32_t>(
    std::min<std::int64_t>(left.count(), message->expiry_interval()));
}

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
