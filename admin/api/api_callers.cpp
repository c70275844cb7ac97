#include "admin/api/api_callers.hpp"

#include "base/secrets.hpp"
#include "base/wall_time.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <string>

namespace troupe::admin {

namespace {

api_result unauthorized(std::string_view code, std::string_view message) {
  auto made = api_result::failure(401, code, message);
  made.headers.emplace_back("WWW-Authenticate", "Basic realm=\"troupe\"");
  return made;
}

} // namespace

std::optional<std::string_view> credentials_in(std::string_view header,
                                               std::string_view scheme) {
  const bool same =
    header.size() > scheme.size() && header[scheme.size()] == ' '
    && std::equal(scheme.begin(), scheme.end(), header.begin(),
                  [](char a, char b) { return (a | 0x20) == (b | 0x20); });
  if (!same)
    return std::nullopt;
  header.remove_prefix(scheme.size());
  header.remove_prefix(std::min(header.size(), header.find_first_not_of(' ')));
  return header;
}

bool may(api_role has, api_access wanted) noexcept {
  switch (wanted) {
  case api_access::anybody:
  case api_access::authenticated:
    return true;
  case api_access::read:
    return has != api_role::publisher;
  case api_access::publish:
  case api_access::consume:
    return has != api_role::viewer;
  case api_access::payloads:
  case api_access::change:
  case api_access::people:
    break;
  }
  return has == api_role::administrator;
}

bool is_local_program(const http_request& request) {
  if (!request.from_here)
    return false;
  if (!request.headers.find("Forwarded").empty()
      || !request.headers.find("X-Forwarded-For").empty())
    return false;
  // The page of a stranger may have a name that leads here.
  auto host = request.headers.find("Host");
  if (host.starts_with('['))
    return host.starts_with("[::1]");
  host = host.substr(0, host.find(':'));
  return host.empty() || host == "localhost"
         || (host.starts_with("127.")
             && host.find_first_not_of("0123456789.") == host.npos);
}

api_callers::permission api_callers::check_key(std::string_view encoded,
                                               const api_call& call,
                                               bool counts) {
  const auto both = base::from_base64(encoded, base::base64::padded);
  const auto colon = both ? both->find(':') : std::string::npos;
  const auto* key =
    colon == std::string::npos
      ? nullptr
      : keys_.find(std::string_view{*both}.substr(0, colon),
                   std::string_view{*both}.substr(colon + 1), base::wall_ms());
  if (key == nullptr)
    return {{},
            unauthorized("BAD_API_KEY_OR_SECRET",
                         "there is no such key, or its secret is another one, "
                         "or it is over; troupe ctl api-key list shows all")};
  if (counts)
    if (const auto wait = keys_.charge(*key, api_keys::clock::now())) {
      auto no = api_result::failure(
        429, "TOO_MANY_REQUESTS",
        "this key may not ask more often: see api_key.rate_limit");
      no.headers.emplace_back("Retry-After", std::to_string(wait->count()));
      return {{}, std::move(no)};
    }
  if (call.access != api_access::people && !allows(key->scopes, call.path))
    return {{},
            api_result::failure(403, "UNAUTHORIZED_ROLE",
                                "this key lacks the scope "
                                  + std::string{scope_of(call.path)})};
  return {{api_caller::kind::key, key->name, key->role}};
}

api_callers::permission api_callers::check_token(std::string_view token) {
  auto whose = tokens_->check(token, base::wall_ms());
  if (!whose)
    return {{},
            api_result::failure(401, "BAD_TOKEN",
                                "the token is none, or over: get one by POST "
                                "/login")};
  return {{api_caller::kind::person, std::move(whose->name), whose->role}};
}

bool api_callers::nobody_is_known() const {
  return keys_.empty() && records_->all(person_records).empty();
}

api_callers::permission api_callers::check(const http_request& request,
                                           const api_call& call, bool counts) {
  const auto wanted = call.access;
  if (wanted == api_access::anybody)
    return {};
  const auto header = request.headers.find("Authorization");
  if (header.empty()) {
    if (!nobody_is_known())
      return {{},
              unauthorized("AUTHORIZATION_HEADER_ERROR",
                           "send a key and its secret with HTTP Basic, or the "
                           "token of POST /login as Bearer")};
    if (wanted == api_access::read && is_local_program(request))
      return {};
    return {{},
            unauthorized("AUTHORIZATION_HEADER_ERROR",
                         "there is no key yet, so programs on this machine may "
                         "read, and nothing else is answered; troupe ctl "
                         "api-key create NAME makes one")};
  }
  const auto key = credentials_in(header, "Basic");
  const auto token = credentials_in(header, "Bearer");
  if (!key && !token)
    return {{},
            unauthorized("AUTHORIZATION_HEADER_ERROR",
                         "the Authorization header has to be Basic or Bearer")};
  auto found = key ? check_key(*key, call, counts) : check_token(*token);
  if (!found.refusal && key && wanted == api_access::people)
    found.refusal = api_result::failure(
      401, "API_KEY_NOT_ALLOW",
      "this is for people: log in by POST /login, and send the token");
  // That call sees to it that a viewer changes no password but their own.
  const bool for_each_role = call.path == "/users/{username}/change_pwd";
  if (!found.refusal && !for_each_role && !may(found.who.role, wanted))
    found.refusal = api_result::failure(
      403, "UNAUTHORIZED_ROLE",
      "this is not for the role " + std::string{to_string(found.who.role)});
  found.who.sees_payloads = found.who.role == api_role::administrator;
  return found;
}

} // namespace troupe::admin
