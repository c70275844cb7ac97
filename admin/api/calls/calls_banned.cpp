// Bans.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/sorted_page.hpp"
#include "admin/operations/access/bans.hpp"
#include "admin/operations/errors.hpp"
#include "base/first_rows.hpp"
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
  text("as", "The kind of ban").one_of(kinds).must(),
  text("who", "Name, address, network or regular expression").must(),
  text("by", "The caller that created the ban"),
  text("reason", "The reason for the ban"),
  text("at", "When the ban began"),
  text("until", "When the ban ends, or infinity"),
  text("username", "The ban applies only to this user name"),
  text("peerhost", "The ban applies only to this address"),
};
constexpr api_field new_fields[] = {
  text("as", "The kind of ban").one_of(kinds).must(),
  text("who", "Name, address, network or regular expression").must(),
  text("reason", "The reason for the ban"),
  any("until", "When the ban ends: RFC 3339, seconds since 1970 or infinity"),
  text("by", "Ignored; the caller is recorded instead").outdated(),
  any("at", "Ignored; the ban begins at once").outdated(),
  boolean("replace", "Replaces a ban that exists, for /api/v4").outdated(),
};
constexpr api_field new_ban = object(new_fields);
constexpr api_field parameters[] = {
  page_parameter,
  limit_parameter,
  list_cursor_parameter,
  text("clientid", "Only bans of this client ID"),
  text("username", "Only bans of this user name"),
  text("peerhost", "Only bans of this address"),
  text("like_clientid", "Only bans of client IDs that contain this text"),
  text("like_username", "Only bans of user names that contain this text"),
  text("like_peerhost", "Only bans of addresses that contain this text"),
};

bool passes(const auth::ban& ban, const api_request& request) {
  const auto as = auth::to_string(ban.as);
  const auto& who = ban.who;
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

list_part read_bans(api_server& api, const api_request& request,
                    const std::string& after, std::size_t limit) {
  const auto now = base::wall_ms();
  base::first_rows<json::value> first{after, limit};
  std::size_t count = 0;
  api.node().admission().bans()->for_each([&](const auth::ban& ban) {
    if (!ban.in_force(now) || !passes(ban, request))
      return;
    ++count;
    if (auto* row = first.at(ops::ban_key(ban)))
      *row = ops::ban_object(ban);
  });
  return list_part::of(first, count);
}

api_result list_bans(api_server& api, const api_request& request) {
  return sorted_page(request, [&](const std::string& after, std::size_t limit) {
    return base::result<list_part>{read_bans(api, request, after, limit)};
  });
}

/// @returns milliseconds since 1970, or nullopt for a ban without an end.
base::result<std::optional<std::int64_t>> end_of(const json::object& body) {
  const auto text = server::text_in(body, "until");
  if (text.empty() || text == "infinity")
    return std::optional<std::int64_t>{};
  if (const auto time = base::read_time(text))
    return std::optional<std::int64_t>{*time};
  const auto* number = body.at("until").if_int64();
  constexpr std::int64_t year_10000_ms = 253'402'300'800'000;
  if (number == nullptr || *number <= 0 || *number >= year_10000_ms)
    return ops::invalid("until has to be a time such as 2027-07-01T12:00:00Z, "
                        "seconds since 1970 or infinity");
  return std::optional{*number < 100'000'000'000 ? *number * 1'000 : *number};
}

api_result add_ban(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  const auto until = end_of(body);
  if (!until)
    return to_api(until.error());
  const auto as = server::text_in(body, "as");
  const auto who = server::text_in(body, "who");
  const bool there = api.on_control([&](server::broker& of) {
    bool found = false;
    if (const auto kind = auth::ban_kind_from(as))
      of.banned().table().bans()->for_each_named(
        *kind, who, [&found](const auth::ban&) { found = true; });
    return found;
  });
  if (there && server::text_in(body, "replace") != "true")
    return api_result::failure(400, "ALREADY_EXISTS",
                               as + ' ' + server::printable(who)
                                 + " is banned already: delete that ban first");
  return to_api(api.run(
    request, ops::add_ban{as, who, server::text_in(body, "reason"), *until}));
}

api_result delete_ban(api_server& api, const api_request& request) {
  return no_content(
    api.run(request, ops::delete_ban{request.parameter("as"),
                                     request.parameter("who")}));
}

api_result delete_all(api_server& api, const api_request& request) {
  std::string after;
  do {
    auto part = read_bans(api, request, after, list_part_rows_max);
    for (const auto& row : part.rows) {
      const auto& ban = row.second.as_object();
      const auto deleted =
        api.run(request, ops::delete_ban{server::text_in(ban, "as"),
                                         server::text_in(ban, "who")});
      if (!deleted && deleted.error().kind != base::error_kind::not_found)
        return to_api(deleted.error());
    }
    after = std::move(part.next);
  } while (!after.empty());
  return api_result::nothing();
}

constexpr api_outcome page[] = {{200, "Bans", page_of(ban_fields)}};
constexpr api_outcome added[] = {{200, "The ban", object(ban_fields)},
                                 {400, "ALREADY_EXISTS: this ban exists"}};
constexpr api_outcome deleted[] = {{204, "The ban was lifted"},
                                   {404, "There is no such ban"}};
constexpr api_outcome deleted_all[] = {{204, "All bans were lifted"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/banned",
   .summary = "List bans",
   .access = api_access::read,
   .answer = &list_bans,
   .parameters = parameters,
   .outcomes = page,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/banned",
   .summary = "Ban clients, and disconnect those that are connected",
   .access = api_access::change,
   .answer = &add_ban,
   .outcomes = added,
   .body = &new_ban,
   .strictness = api_strictness::lenient},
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
   .outcomes = deleted,
   .strictness = api_strictness::lenient},
};

} // namespace banned_routes
} // namespace

std::span<const api_call> ban_calls() { return banned_routes::calls; }

} // namespace troupe::admin
