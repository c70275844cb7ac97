#pragma once
// What happens to a shadow or job request before and beside its answer.

#include "devices/topics.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::devices {

/// The part of a published payload that goes to the shard. Firmware in C often
/// sends the zero byte that ends its string, or the rest of its buffer. A shard
/// refuses a large request unread, so that is cut just behind the limit.
std::span<const std::uint8_t>
request_payload(std::span<const std::uint8_t> published) noexcept;

// A shard stores each request for the rules that read its topic. The topic of
// that copy is not UTF-8, so no client can subscribe to it.

std::string request_copy_topic(std::string_view topic);
/// Whether a filter in a rule's FROM may match the topic of a request.
bool may_match_requests(std::string_view filter) noexcept;
/// What a rule holds to get the requests that match `filter`. It ends with `#`,
/// which puts it into the shards of all devices.
std::string request_copy_filter(std::string_view filter);

} // namespace troupe::devices
