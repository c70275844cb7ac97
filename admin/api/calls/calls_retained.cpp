// Retained messages.

#include "actors/node.hpp"
#include "actors/operations/operations.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <atomic>
#include <future>
#include <vector>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace retained_routes {

constexpr api_field message_fields[] = {
  text("payload", "In base64").must(),
  text("topic", "Topic name").must(),
  integer("qos", "Of the publication"),
  text("publish_at", "When it was published"),
  integer("payload_size", "Bytes"),
  integer("expires_in", "Seconds").or_null(),
  text("msgid", "For programs that look at it"),
  text("from_clientid", "Not kept with the message"),
  text("from_username", "Not kept with the message"),
};
/// Without the payload, which lists leave out.
constexpr auto row_fields = std::span{message_fields}.subspan(1);
constexpr api_field parameters[] = {
  page_parameter, limit_parameter,
  text("topic", "Only topics that this filter matches")};

/// What programs written for EMQX look for.
void complete(json::object& x) {
  x["msgid"] = "";
  x["from_clientid"] = "";
  x["from_username"] = "";
}

api_result list_messages(api_server& api, const api_request& request) {
  const auto& filter = request.parameter("topic");
  // One more tells whether there is a next page.
  const auto most = request.page() * request.limit() + 1;
  json::object with{
    {"limit", std::to_string(std::min<std::size_t>(most, 1'000'000))}};
  if (!filter.empty())
    with["filter"] = filter;
  auto said = api.ask(request, "retained list", std::move(with));
  if (std::holds_alternative<ctl_failure>(said))
    return from_ctl(std::move(said));
  auto& x = std::get<json::value>(said).as_object();
  auto& rows = x.at("data").as_array();
  for (auto& row : rows)
    complete(row.as_object());
  if (x.at("meta").as_object().contains("count"))
    return api_page(std::move(rows), request);
  const auto from = std::min(rows.size(), most - 1 - request.limit());
  json::array page(rows.begin() + static_cast<std::ptrdiff_t>(from),
                   rows.begin()
                     + static_cast<std::ptrdiff_t>(
                       std::min(rows.size(), from + request.limit())));
  return api_page(std::move(page), request, std::nullopt, true);
}

api_result show_message(api_server& api, const api_request& request) {
  auto said =
    api.ask(request, "retained show", {{"topic", request.parameter("topic")}});
  if (auto* x = std::get_if<json::value>(&said))
    complete(x->as_object());
  return from_ctl(std::move(said));
}

api_result delete_message(api_server& api, const api_request& request) {
  auto said = api.ask(request, "retained delete",
                      {{"topic", request.parameter("topic")}});
  if (std::holds_alternative<json::value>(said))
    return api_result::nothing();
  return from_ctl(std::move(said));
}

/// Each one is a change of its own, so several threads wait for them.
api_result delete_messages(api_server& api, const api_request&) {
  constexpr std::size_t at_once = 10'000;
  constexpr std::size_t threads = 16;
  using outcome = actors::operations::outcome;
  std::atomic<bool> late{false};
  for (bool more = true; more && !late;) {
    const auto found = actors::operations(api.node()).retained("#", at_once);
    late = found.late;
    more = found.more;
    std::atomic<std::size_t> next{0};
    const auto work = [&] {
      actors::operations ask(api.node());
      for (auto i = next++; i < found.rows.size() && !late; i = next++)
        if (ask.remove_retained(std::string{found.rows[i]->topic()})
            == outcome::late)
          late = true;
    };
    std::vector<std::future<void>> all;
    for (std::size_t i = 0; i < std::min(threads, found.rows.size()); ++i)
      all.push_back(std::async(std::launch::async, work));
    for (auto& x : all)
      x.get();
  }
  return late ? api_result::failure(503, "SERVICE_UNAVAILABLE",
                                    "the shards have not answered in time: "
                                    "some messages may be left")
              : api_result::nothing();
}

constexpr api_outcome none_left[] = {
  {204, "No topic has one any more, but for those that begin with $"}};
constexpr api_outcome page[] = {
  {200, "Retained messages without payloads", page_of(row_fields)}};
constexpr api_outcome one[] = {{200, "The message", object(message_fields)},
                               {404, "The topic has none"}};
constexpr api_outcome deleted[] = {{204, "The topic has none any more"},
                                   {404, "The topic has none"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/mqtt/retainer/messages",
   .summary = "List retained messages",
   .access = api_access::read,
   .answer = &list_messages,
   .parameters = parameters,
   .outcomes = page},
  {.method = api_method::del,
   .path = "/mqtt/retainer/messages",
   .summary = "Delete all retained messages",
   .access = api_access::change,
   .answer = &delete_messages,
   .outcomes = none_left},
  {.method = api_method::get,
   .path = "/mqtt/retainer/message/{topic}",
   .summary = "Show the retained message of a topic",
   .access = api_access::read,
   .answer = &show_message,
   .outcomes = one},
  {.method = api_method::del,
   .path = "/mqtt/retainer/message/{topic}",
   .summary = "Delete the retained message of a topic",
   .access = api_access::change,
   .answer = &delete_message,
   .outcomes = deleted},
};

} // namespace retained_routes
} // namespace

std::span<const api_call> retained_calls() { return retained_routes::calls; }

} // namespace troupe::admin
