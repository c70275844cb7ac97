#include "protocol/publish_digest.hpp"

#include "protocol/control_packet.hpp"
#include "protocol/hash.hpp"
#include "protocol/properties.hpp"

#include <algorithm>

namespace troupe::protocol {

publish_digest digest_of(const publish_packet& packet,
                         bool has_properties) noexcept {
  const auto hash = [](bytes_view bytes, std::uint64_t seed) {
    return hash64({reinterpret_cast<const char*>(bytes.data()), bytes.size()},
                  seed);
  };
  const auto half = [](std::uint64_t whole) {
    return std::max<std::uint64_t>(whole >> 32, 1);
  };
  std::uint64_t properties = 0;
  for (const auto run : packet.properties) {
    detail::wire_reader rest{run};
    detail::property one;
    while (!rest.at_end()
           && detail::read_property(rest, one) == reason_code::success)
      properties += hash(one.wire, 0);
  }
  const auto content =
    hash(packet.payload, hash64(packet.topic, packet.retain ? 1 : 0));
  return half(content) << 32 | (has_properties ? half(properties) : 0);
}

} // namespace troupe::protocol
