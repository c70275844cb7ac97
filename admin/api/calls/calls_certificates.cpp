// The certificates and CAs of all nodes.

#include "admin/api/all_nodes.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/certificates/certificates.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>

namespace troupe::admin {

namespace {
namespace certificate_routes {

api_result list_all(api_server& api, const api_request& request) {
  auto all = ask_all(api, request, ops::list_certificates{});
  if (all.failure)
    return to_api(*all.failure);
  std::stable_sort(all.rows.begin(), all.rows.end(),
                   [](const auto& a, const auto& b) {
                     return server::text_in(a.as_object(), "not_after")
                            < server::text_in(b.as_object(), "not_after");
                   });
  boost::json::object reply;
  reply["data"] = std::move(all.rows);
  return naming_missing(boost::json::value(std::move(reply)), all);
}

constexpr api_field certificate_fields[] = {
  text("node", "The node that uses it").must(),
  text("used_by", "cluster, https, dashboard.sso.ldap, backup.s3, "
                  "devices.renewal, or a "
                  "listener, connector, schema registry or back end with its "
                  "ID")
    .must(),
  text("kind", "The node's own certificate, an issuer in its chain, a "
               "trusted CA, or a revocation list")
    .one_of("certificate|issuer|ca|crl")
    .must(),
  text("file", "The path of its file on that node, or the URL of a list")
    .must(),
  text("subject", "Its subject, or the CA of a list").must(),
  text("not_after", "When it expires, in RFC 3339").must(),
  integer("days_left", "Whole days until then; negative if it has expired")
    .must(),
  boolean("expires_soon", "Whether its expiry is near enough for an alarm"),
};
constexpr api_field list_fields[] = {
  object("data", "The certificates, ordered by expiry", certificate_fields)
    .many()
    .must(),
};
constexpr api_outcome listed[] = {
  {200, "The certificates of all nodes that answer", object(list_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/certificates",
   .summary = "List the certificates, CAs and revocation lists in use",
   .access = api_access::read,
   .answer = &list_all,
   .outcomes = listed,
   .strictness = api_strictness::lenient},
};

} // namespace certificate_routes
} // namespace

std::span<const api_call> certificate_calls() {
  return certificate_routes::calls;
}

} // namespace troupe::admin
