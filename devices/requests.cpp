#include "devices/requests.hpp"

#include "devices/job_payload.hpp"
#include "devices/shadow.hpp"

#include <algorithm>

namespace troupe::devices {

std::span<const std::uint8_t>
request_payload(std::span<const std::uint8_t> published) noexcept {
  static_assert(job_payload_bytes_max <= shadow_request_bytes_max);
  auto size = published.size();
  while (size != 0 && published[size - 1] == 0)
    --size;
  return published.first(std::min(size, shadow_request_bytes_max + 1));
}

std::string request_copy_topic(std::string_view topic) {
  return std::string{"$\xFE/$request/"}.append(topic);
}

bool may_match_requests(std::string_view filter) noexcept {
  if (!filter.starts_with("$aws/"))
    return false;
  const auto last = filter.substr(filter.rfind('/') + 1);
  return last == "#" || last == "+" || last == "update" || last == "get"
         || last == "delete" || last == "start-next";
}

std::string request_copy_filter(std::string_view filter) {
  return request_copy_topic(filter).append(filter.ends_with('#') ? "" : "/#");
}

} // namespace troupe::devices
