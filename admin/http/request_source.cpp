#include "admin/http/request_source.hpp"

#include <boost/algorithm/string/predicate.hpp>

#include <algorithm>

namespace troupe::admin {

namespace {

/// Some proxies append the port: `192.0.2.7:4711`, `[2001:db8::7]:4711`.
std::optional<auth::address> parse_forwarded_address(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t")));
  text = text.substr(0, text.find_last_not_of(" \t") + 1);
  if (text.starts_with('['))
    text = text.substr(1, text.find(']') - 1);
  else if (text.find(':') == text.rfind(':'))
    text = text.substr(0, text.find(':'));
  return auth::address::parse(text);
}

} // namespace

std::string client_address(const http_request& request,
                           std::span<const auth::network> trusted_proxies) {
  const auto is_trusted = [&](const auth::address& address) {
    return std::any_of(
      trusted_proxies.begin(), trusted_proxies.end(),
      [&](const auto& network) { return network.contains(address); });
  };
  auto client = trusted_proxies.empty() ? std::nullopt
                                        : auth::address::parse(request.address);
  if (!client)
    return std::string{request.address};
  const auto header = request.headers.find_all("X-Forwarded-For");
  for (std::string_view rest = header; !rest.empty() && is_trusted(*client);) {
    const auto comma = rest.rfind(',');
    const auto previous = parse_forwarded_address(rest.substr(comma + 1));
    if (!previous)
      break;
    client = previous;
    rest = rest.substr(0, comma == std::string_view::npos ? 0 : comma);
  }
  return client->to_string();
}

page_origin origin_of(const http_request& request,
                      std::span<const std::string> allowed_origins) {
  const auto origin = request.headers.find("Origin");
  if (std::find(allowed_origins.begin(), allowed_origins.end(), origin)
      != allowed_origins.end())
    return page_origin::own;
  // `none` is an address that the user typed, or a bookmark.
  if (const auto site = request.headers.find("Sec-Fetch-Site"); !site.empty())
    return site == "same-origin" || site == "none" ? page_origin::own
                                                   : page_origin::foreign;
  if (origin.empty())
    return page_origin::own;
  const auto scheme_end = origin.find("://");
  if (scheme_end == std::string_view::npos)
    return page_origin::foreign; // `null`, from a sandboxed frame or a file
  // A page cannot add X-Forwarded-Host to a request to another site.
  const auto host = origin.substr(scheme_end + 3);
  for (const auto* name : {"Host", "X-Forwarded-Host"})
    if (!host.empty() && boost::iequals(host, request.headers.find(name)))
      return page_origin::own;
  return page_origin::other_host;
}

} // namespace troupe::admin
