#include "auth/forwarded_for.hpp"

#include "base/ascii.hpp"

#include <algorithm>

namespace troupe::auth {

namespace {

/// Some proxies append the port: `192.0.2.7:4711`, `[2001:db8::7]:4711`.
std::optional<address> parse_forwarded_address(std::string_view text) {
  text = base::trimmed(text);
  if (text.starts_with('['))
    text = text.substr(1, text.find(']') - 1);
  else if (text.find(':') == text.rfind(':'))
    text = text.substr(0, text.find(':'));
  return address::parse(text);
}

} // namespace

bool is_trusted_proxy(const address& peer,
                      std::span<const network> trusted_proxies) noexcept {
  return std::any_of(trusted_proxies.begin(), trusted_proxies.end(),
                     [&peer](const network& x) { return x.contains(peer); });
}

forwarded_client follow_proxies(address peer, std::string_view header,
                                std::span<const network> trusted_proxies) {
  while (is_trusted_proxy(peer, trusted_proxies)) {
    const auto comma = header.rfind(',');
    const auto previous = parse_forwarded_address(header.substr(comma + 1));
    if (!previous)
      return {peer, false};
    peer = *previous;
    if (comma == std::string_view::npos)
      break;
    header = header.substr(0, comma);
  }
  return {peer, true};
}

} // namespace troupe::auth
