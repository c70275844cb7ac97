#pragma once
// Turns the requests of the registry's routes into the fields of operations.

#include "admin/api/api_call.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/access/tenants.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin::registry_input {

/// nullopt if the key is missing, empty text for null, and JSON for an object
/// or an array.
inline std::optional<std::string> given_text(const boost::json::object& body,
                                             std::string_view key) {
  return body.contains(key) ? std::optional{server::text_in(body, key)}
                            : std::nullopt;
}

inline std::optional<bool> given_flag(const boost::json::object& body,
                                      std::string_view key) {
  const auto* value = body.if_contains(key);
  return value != nullptr ? std::optional{value->as_bool()} : std::nullopt;
}

/// The `version` in the body, or else in the query.
inline std::optional<std::uint64_t> given_version(const api_request& request) {
  if (const auto* body = request.body.if_object();
      body != nullptr && body->contains("version"))
    return server::number_in(*body, "version");
  return request.has("version") ? std::optional{request.number("version", 0)}
                                : std::nullopt;
}

/// The tenant that `namespace` names, or else the caller's own.
inline base::result<std::string> chosen_tenant(const api_request& request) {
  const auto& named = request.parameter("namespace");
  if (named.empty())
    return request.who.tenant;
  if (!manages(request.who.tenant, named))
    return ops::no_such_tenant(named);
  return named;
}

/// Makes a handler of a function that takes the `chosen_tenant` too.
template <api_result (*Answer)(api_server&, const api_request&,
                               const std::string&)>
api_result in_namespace(api_server& api, const api_request& request) {
  const auto tenant = chosen_tenant(request);
  return tenant ? Answer(api, request, *tenant) : to_api(tenant.error());
}

inline api_result created(operation_result&& result) {
  auto answer = to_api(std::move(result));
  if (answer.status == 200)
    answer.status = 201;
  return answer;
}

inline constexpr api_field version_field =
  integer("version", "Changes with the object. A request that has another "
                     "one than the current is refused")
    .in(0, std::numeric_limits<std::int64_t>::max());

} // namespace troupe::admin::registry_input
