#include "net/drivers/redis_slots.hpp"

#include "net/drivers/settings.hpp"
#include "net/number_text.hpp"

#include <boost/crc.hpp>

namespace troupe::net::drivers {

std::uint16_t redis_slot_of(std::string_view key) {
  const auto open = key.find('{');
  const auto close = key.find('}', open);
  if (close != std::string_view::npos && close > open + 1)
    key = key.substr(open + 1, close - open - 1);
  boost::crc_optimal<16, 0x1021, 0, 0, false, false> crc; // XMODEM
  crc.process_bytes(key.data(), key.size());
  return static_cast<std::uint16_t>(crc.checksum() % redis_slot_count);
}

std::optional<redis_redirection> redis_redirection_in(std::string_view error,
                                                      const endpoint& from) {
  const auto words = split(error, ' ');
  if (words.size() != 3 || (words[0] != "MOVED" && words[0] != "ASK"))
    return std::nullopt;
  redis_redirection made{.is_lasting = words[0] == "MOVED"};
  const auto colon = words[2].rfind(':'); // IPv6 comes without brackets.
  if (colon == std::string_view::npos || !read_number(words[1], made.slot)
      || made.slot >= redis_slot_count
      || !read_number(words[2].substr(colon + 1), made.to.port))
    return std::nullopt;
  made.to.host =
    colon == 0 ? from.host : std::string{words[2].substr(0, colon)};
  return made;
}

} // namespace troupe::net::drivers
