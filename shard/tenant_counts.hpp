#pragma once
// The numbers of sessions that tenants have in one shard.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace troupe::shard {

/// By the tenant's name. A tenant without sessions has no entry.
using tenant_counts = std::map<std::string, std::uint64_t, std::less<>>;

} // namespace troupe::shard
