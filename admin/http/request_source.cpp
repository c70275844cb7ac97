#include "admin/http/request_source.hpp"

#include "auth/forwarded_for.hpp"
#include "base/ascii.hpp"

#include <algorithm>

namespace troupe::admin {

std::string client_address(const http_request& request,
                           std::span<const auth::network> trusted_proxies) {
  const auto peer = trusted_proxies.empty()
                      ? std::nullopt
                      : auth::address::parse(request.address);
  if (!peer)
    return std::string{request.address};
  const auto header = request.headers.find_all("X-Forwarded-For");
  return auth::follow_proxies(*peer, header, trusted_proxies)
    .client.to_string();
}

page_origin origin_of(const http_request& request,
                      std::span<const std::string> allowed_origins) {
  const auto origin = request.headers.find("Origin");
  if (std::ranges::contains(allowed_origins, origin))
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
    if (!host.empty()
        && base::equal_ignoring_case(host, request.headers.find(name)))
      return page_origin::own;
  return page_origin::other_host;
}

} // namespace troupe::admin
