// Bans.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace banned_routes {

constexpr std::string_view kinds =
  "clientid|username|peerhost|peerhost_net|clientid_re|username_re";

constexpr api_field ban_fields[] = {
  text("as", "What it is about").one_of(kinds).must(),
  text("who", "Name, address, network or regular expression").must(),
  text("by", "Who made it"),
  text("reason", "For people"),
  text("at", "Since when"),
  text("until", "Until when, or infinity"),
  text("username", "Only with this user name"),
  text("peerhost", "Only from there"),
};
constexpr api_field new_fields[] = {
  text("as", "What it is about").one_of(kinds).must(),
  text("who", "Name, address, network or regular expression").must(),
  text("reason", "For people"),
  any("until", "When it ends: RFC 3339, seconds since 1970 or infinity"),
  text("by", "Passed over: who asks is noted").outdated(),
  any("at", "Passed over: it is in force at once").outdated(),
};
constexpr api_field new_ban = object(new_fields);
constexpr api_field parameters[] = {
  page_parameter,
  limit_parameter,
  text("clientid", "Only of this client identifier"),
  text("username", "Only of this user name"),
  text("peerhost", "Only of this address"),
  text("like_clientid", "Only of identifiers with this text"),
  text("like_username", "Only of user names with this text"),
  text("like_peerhost", "Only of addresses with this text"),
};

bool passes(const json::object& x, const api_request& request) {
  const auto as = server::text_in(x, "as");
  const auto who = server::text_in(x, "who");
  bool asked = false;
  bool fits = false;
  for (const std::string kind : {"clientid", "username", "peerhost"}) {
    const auto like = "like_" + kind;
    if (request.has(kind)) {
      asked = true;
      fits = fits || (as == kind && who == request.parameter(kind));
    }
    if (request.has(like)) {
      asked = true;
      fits = fits
             || (as == kind
                 && who.find(request.parameter(like)) != std::string::npos);
    }
  }
  return fits || !asked;
}

ctl_answer all_bans(api_server& api, const api_request& request) {
  return api.ask(request, "ban list", {{"limit", "1000000"}});
}

api_result list_bans(api_server& api, const api_request& request) {
  auto said = all_bans(api, request);
  if (std::holds_alternative<ctl_failure>(said))
    return from_ctl(std::move(said));
  json::array rows;
  for (auto& x : std::get<json::value>(said).at("data").as_array())
    if (passes(x.as_object(), request))
      rows.push_back(std::move(x));
  return api_page(std::move(rows), request);
}

/// As `troupe ctl` takes it.
/// @returns nullopt: it is no time
std::optional<std::string> end_of(const json::object& from) {
  const auto text = server::text_in(from, "until");
  if (text.empty() || text == "infinity" || base::read_time(text))
    return text;
  if (!from.at("until").is_int64() || from.at("until").get_int64() <= 0)
    return std::nullopt;
  const auto number = from.at("until").get_int64();
  return base::print_time(number < 100'000'000'000 ? number * 1'000 : number);
}

api_result add_ban(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  const auto until = end_of(body);
  if (!until)
    return api_result::failure(400, "BAD_REQUEST",
                               "until has to be a time such as "
                               "2027-07-01T12:00:00Z, seconds since 1970 or "
                               "infinity");
  const auto as = server::text_in(body, "as");
  const auto who = server::text_in(body, "who");
  const bool there = api.on_control([&](server::broker& of) {
    bool found = false;
    of.banned().table().bans()->for_each([&](const auth::ban& x) {
      found = found || (auth::to_string(x.as) == as && x.who == who);
    });
    return found;
  });
  if (there)
    return api_result::failure(400, "ALREADY_EXISTS",
                               as + ' ' + server::printable(who)
                                 + " is banned already: delete that ban first");
  json::object with{{"as", as}, {"who", who}};
  if (body.contains("reason"))
    with["reason"] = server::text_in(body, "reason");
  if (!until->empty())
    with["until"] = *until;
  return from_ctl(api.ask(request, "ban add", std::move(with)));
}

api_result delete_ban(api_server& api, const api_request& request) {
  auto said = api.ask(
    request, "ban delete",
    {{"as", request.parameter("as")}, {"who", request.parameter("who")}});
  if (std::holds_alternative<json::value>(said))
    return api_result::nothing();
  return from_ctl(std::move(said));
}

api_result delete_all(api_server& api, const api_request& request) {
  auto said = all_bans(api, request);
  if (std::holds_alternative<ctl_failure>(said))
    return from_ctl(std::move(said));
  for (const auto& one : std::get<json::value>(said).at("data").as_array())
    if (auto done = api.ask(request, "ban delete",
                            {{"as", one.at("as")}, {"who", one.at("who")}});
        std::holds_alternative<ctl_failure>(done)
        && std::get<ctl_failure>(done).code != server::exit_failure)
      return from_ctl(std::move(done));
  return api_result::nothing();
}

constexpr api_outcome page[] = {{200, "Bans", page_of(ban_fields)}};
constexpr api_outcome added[] = {{200, "The ban", object(ban_fields)},
                                 {400, "ALREADY_EXISTS: there is one"}};
constexpr api_outcome deleted[] = {{204, "They may connect again"},
                                   {404, "There is no such ban"}};
constexpr api_outcome deleted_all[] = {{204, "Nobody is banned any more"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/banned",
   .summary = "List bans",
   .access = api_access::read,
   .answer = &list_bans,
   .parameters = parameters,
   .outcomes = page},
  {.method = api_method::post,
   .path = "/banned",
   .summary = "Ban clients; those that are connected are dropped",
   .access = api_access::change,
   .answer = &add_ban,
   .outcomes = added,
   .body = &new_ban},
  {.method = api_method::del,
   .path = "/banned",
   .summary = "Lift all bans",
   .access = api_access::change,
   .answer = &delete_all,
   .outcomes = deleted_all},
  {.method = api_method::del,
   .path = "/banned/{as}/{who}",
   .summary = "Lift a ban",
   .access = api_access::change,
   .answer = &delete_ban,
   .outcomes = deleted},
};

} // namespace banned_routes
} // namespace

std::span<const api_call> ban_calls() { return banned_routes::calls; }

} // namespace troupe::admin
