// Clients: who is there, and what becomes of them.

#include "admin/api/all_nodes.hpp"
#include "admin/api/api_time.hpp"
#include "admin/api/caller_rate_limit.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/ctl/ctl_client_pages.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace clients_routes {

constexpr std::string_view no_client = "CLIENTID_NOT_FOUND";

constexpr api_field client_parameters[] = {
  page_parameter,
  limit_parameter,
  text("clientid", "Only these clients").many(),
  text("username", "Only clients with one of these user names").many(),
  text("like_clientid", "Only clients with this text in their identifier"),
  text("like_username", "Only clients with this text in their user name"),
  text("ip_address", "Only clients from there"),
  text("listener", "Only clients of this listener, e.g. tcp:default"),
  text("conn_state", "disconnected: sessions whose client is away")
    .one_of("connected|disconnected|idle"),
  boolean("clean_start", "As CONNECT had it"),
  integer("proto_ver", "3: MQTT 3.1, 4: 3.1.1, 5: 5.0").in(3, 5),
  text("node", "Only clients of this node"),
  text("gte_connected_at", "Only clients that came at this time or later"),
  text("lte_connected_at", "Only clients that came at this time or earlier"),
  text("gte_created_at", "gte_connected_at").outdated(),
  text("lte_created_at", "lte_connected_at").outdated(),
  text("fields",
       "all, or the names of the fields that are wanted, with commas"),
};

constexpr api_field client_fields[] = {
  text("clientid", "Client Identifier").must(),
  boolean("connected", "Whether it is there; else it has a session").must(),
  text("username", "User name").or_null(),
  text("node", "Where it is connected"),
  text("connected_at", "Since when"),
  text("created_at", "Likewise"),
  text("disconnected_at", "When it left; null if its session never expires")
    .or_null(),
  text("listener", "That it came through"),
  text("ip_address", "Where it came from"),
  integer("port", "Likewise"),
  integer("peerport", "Likewise"),
  text("proto_name", "Of CONNECT"),
  integer("proto_ver", "3: MQTT 3.1, 4: 3.1.1, 5: 5.0"),
  text("protocol", "Version of MQTT"),
  integer("keepalive", "Seconds"),
  boolean("clean_start", "As CONNECT had it"),
  integer("expiry_interval", "Of the session, in seconds"),
  boolean("is_persistent", "Whether the session outlasts its connection"),
  boolean("durable", "Likewise"),
  integer("expires_in", "Seconds until a session without client ends")
    .or_null(),
  boolean("has_will", "Of a session without client"),
  integer("connected_for", "Seconds"),
  text("mountpoint", "Before its topics").or_null(),
  boolean("is_superuser", "Whether access rules do not concern it"),
  boolean("paced", "It sent more than it may, and waits"),
  text("cert_common_name", "Of its certificate").or_null(),
  text("cert_subject", "Of its certificate").or_null(),
  text("tls_version", "Of its connection").or_null(),
  text("tls_cipher", "Of its connection").or_null(),
  integer("subscriptions_cnt", "Subscriptions"),
  integer("inflight_cnt", "Messages sent to it and not acknowledged"),
  integer("mqueue_len", "Messages that wait for it"),
  boolean("mqueue_len_is_least", "There are more"),
  integer("awaiting_rel_cnt", "Messages of it at QoS 2 that wait for PUBREL"),
  integer("recv_msg", "Messages from it"),
  integer("send_msg", "Messages to it"),
  integer("recv_oct", "Bytes from it"),
  integer("send_oct", "Bytes to it"),
  integer("blocked_ms", "For so long it has taken nothing"),
  any("subscriptions", "Of one client: all of them"),
};

json::array texts(const std::vector<std::string>& from) {
  return json::array(from.begin(), from.end());
}

/// Seconds that a client connected at `moment` is there now.
/// @returns nullopt: it is no time
std::optional<std::int64_t> age_at(const std::string& moment) {
  const auto at = read_api_time(moment);
  if (!at)
    return std::nullopt;
  return (base::wall_ms() - *at) / 1'000;
}

/// What the nodes are asked.
/// @returns what is wrong, or nothing.
std::string query_of(const api_request& from, json::object& to) {
  for (const auto name : {"clientid", "username"})
    if (from.has(name))
      to[name] = texts(from.all(name));
  for (const auto name :
       {"like_clientid", "like_username", "ip_address", "listener"})
    if (from.has(name))
      to[name] = from.parameter(name);
  if (from.has("clean_start"))
    to["clean_start"] = from.parameter("clean_start") == "true";
  if (from.has("proto_ver"))
    to["proto_ver"] = from.number("proto_ver", 0);
  for (const auto& [name, key] :
       {std::pair{"gte_connected_at", "connected_most"},
        std::pair{"lte_connected_at", "connected_least"},
        std::pair{"gte_created_at", "connected_most"},
        std::pair{"lte_created_at", "connected_least"}})
    if (from.has(name)) {
      const auto age = age_at(from.parameter(name));
      if (!age)
        return std::string{name}
               + " has to be a time such as 2026-07-01T12:00:00Z, or "
                 "milliseconds since 1970";
      to[key] = *age;
    }
  return {};
}

/// @param wanted  names with commas
json::object some_fields(const json::object& row, std::string_view wanted) {
  json::object kept;
  while (!wanted.empty()) {
    const auto name = wanted.substr(0, wanted.find(','));
    if (const auto* x = row.if_contains(name))
      kept[name] = *x;
    wanted.remove_prefix(std::min(wanted.size(), name.size() + 1));
  }
  return kept;
}

/// Puts the pages of nodes together, one after the other. Each row becomes text
/// at once: as values, a page would push the reactors' data out of the cache.
class gathered_clients {
public:
  gathered_clients(api_server& api, const api_request& request,
                   json::object&& query)
    : api_(api),
      request_(request),
      query_(std::move(query)),
      skip_((request.page() - 1) * request.limit()),
      counts_(!request.has("like_clientid") && !request.has("like_username")) {}

  void add(const std::string& node, bool is_here, bool away) {
    if (!counts_ && more_)
      return; // nothing is missing
    auto query = query_;
    query["skip"] = skip_;
    query["most"] = request_.limit() - rows_;
    if (counts_)
      query["count"] = true;
    if (away)
      query["away"] = true;
    if (is_here)
      return note(clients_page(api_.node(), query,
                               [this](const json::object& x) { take(x); }));
    const auto said = api_.ask(request_, "clients list",
                               {{"query", json::serialize(query)}}, node);
    if (const auto* why = std::get_if<ctl_failure>(&said)) {
      missing_.push_back(json::object{{"node", node}, {"reason", why->text}});
      return;
    }
    const auto& x = std::get<json::value>(said).as_object();
    for (const auto& row : x.at("data").as_array())
      take(row.as_object());
    note(x);
  }

  api_result page() && {
    auto meta = api_page({}, request_,
                         counts_ ? std::optional{count_} : std::nullopt, more_)
                  .at("meta");
    if (!missing_.empty())
      meta.as_object()["missing"] = std::move(missing_);
    text_.append(R"(],"meta":)" + json::serialize(meta) + '}');
    api_result made{json::value(std::move(text_))};
    made.content_type = "application/json";
    return made;
  }

private:
  void take(const json::object& row) {
    if (rows_++ != 0)
      text_.push_back(',');
    const auto& wanted = request_.parameter("fields");
    if (wanted.empty() || wanted == "all")
      write(row);
    else
      write(some_fields(row, wanted));
  }

  void write(const json::object& row) {
    char part[2'048];
    for (writer_.reset(&row); !writer_.done();)
      text_.append(writer_.read(part));
  }

  void note(const json::object& page) {
    skip_ -= std::min(skip_, std::size_t{server::number_in(page, "passed")});
    more_ = more_ || page.at("more").as_bool();
    count_ += server::number_in(page, "count");
  }

  api_server& api_;
  const api_request& request_;
  json::object query_;
  std::size_t skip_;
  bool counts_;
  json::serializer writer_;
  json::string text_{R"({"data":[)"};
  std::size_t rows_ = 0;
  std::size_t count_ = 0;
  bool more_ = false;
  json::array missing_; ///< nodes without an answer
};

std::optional<api_result> gather_clients(api_server& api,
                                         api_request& request) {
  json::object query;
  if (auto wrong = query_of(request, query); !wrong.empty())
    return api_result::failure(400, "BAD_REQUEST", wrong);
  const auto& wanted = request.parameter("node");
  const auto& state = request.parameter("conn_state");
  auto nodes = node_names(api);
  if (!wanted.empty())
    std::erase_if(nodes, [&](const auto& x) { return x != wanted; });
  if (nodes.empty())
    return api_result::failure(400, "BAD_REQUEST",
                               "there is no node " + server::printable(wanted));
  gathered_clients all(api, request, std::move(query));
  const auto& here = api.node().options().name;
  if (state.empty() || state == "connected")
    for (const auto& node : nodes)
      all.add(node, node == here, false);
  // Each node knows of all sessions without a client.
  if ((state.empty() && wanted.empty()) || state == "disconnected")
    all.add(here, true, true);
  return std::move(all).page();
}

/// Answers 429 after a pause. A loop that ignores `Retry-After` would otherwise
/// keep a core busy with refusals.
void refuse_page(api_server& api, std::chrono::seconds wait,
                 const http_reply& to) {
  constexpr std::chrono::milliseconds pause{100};
  const auto seconds = std::to_string(wait.count());
  auto refusal = api_result::failure(
    429, "TOO_MANY_REQUESTS",
    "this caller has requested more pages of clients than "
    "http.client_list_rate_limit allows; try again in "
      + seconds + " s, and request fewer pages with a larger limit");
  refusal.headers.emplace_back("Retry-After", seconds);
  const auto timer =
    std::make_shared<boost::asio::steady_timer>(api.io(), pause);
  timer->async_wait([timer, to, answer = to_http(std::move(refusal))](
                      const boost::system::error_code& error) mutable {
    if (!error)
      to(std::move(answer));
  });
}

/// A page takes time on each reactor, so an unlimited loop over pages would
/// raise the latency of MQTT messages. A lookup by `clientid` takes no search.
void list_clients(api_server& api, api_request&& request,
                  const http_reply& to) {
  if (!request.has("clientid"))
    if (const auto wait = api.client_list_limit().take(
          request.who, std::chrono::steady_clock::now()))
      return refuse_page(api, *wait, to);
  api.after(gather_clients, std::move(request), to, {});
}

api_result show_client(api_server& api, const api_request& request) {
  return from_ctl(
    api.ask(request, "clients show", {{"id", request.parameter("clientid")}}),
    no_client);
}

api_result open_messages(api_server& api, const api_request& request,
                         std::string_view which) {
  const auto& form = request.parameter("payload");
  return from_ctl(
    api.ask(request, "clients show",
            {{"id", request.parameter("clientid")},
             {"messages", which},
             {"position", std::to_string(request.number("position", 0))},
             {"limit", std::to_string(request.limit())},
             {"payload", form.empty() ? "base64" : form},
             {"max_payload_bytes",
              std::to_string(request.number("max_payload_bytes", 1'048'576))}}),
    no_client);
}
api_result queued_messages(api_server& api, const api_request& request) {
  return open_messages(api, request, "mqueue_messages");
}
api_result sent_messages(api_server& api, const api_request& request) {
  return open_messages(api, request, "inflight_messages");
}

ctl_answer end_client(api_server& api, const api_request& request,
                      const std::string& id) {
  return api.ask(request, "clients disconnect",
                 {{"id", id}, {"discard", "true"}});
}

api_result kick_client(api_server& api, const api_request& request) {
  auto said = end_client(api, request, request.parameter("clientid"));
  if (std::holds_alternative<json::value>(said))
    return api_result::nothing();
  return from_ctl(std::move(said), no_client);
}

api_result kick_clients(api_server& api, const api_request& request) {
  for (const auto& id : request.body.as_array())
    if (auto said = end_client(api, request, std::string{id.as_string()});
        !std::holds_alternative<json::value>(said)
        && std::get<ctl_failure>(said).code != server::exit_failure)
      return from_ctl(std::move(said));
  return api_result::nothing();
}

constexpr api_field client_ids = text({}, "Client Identifiers").many();

constexpr api_field message_parameters[] = {
  limit_parameter,
  integer("position", "Where to go on: meta.position of the page before")
    .in(0, 1'000'000'000),
  text("payload", "How payloads are shown; base64 by default")
    .one_of("none|base64|plain"),
  integer("max_payload_bytes", "Of each payload").in(0, 1'048'576),
};
constexpr api_field message_fields[] = {
  text("msgid", "Its place").must(),
  text("topic", "Topic name").must(),
  integer("qos", "As it goes to the client").must(),
  integer("publish_at", "Milliseconds since 1970").must(),
  text("from_clientid", "Not kept with the message"),
  text("from_username", "Not kept with the message"),
  text("payload", "In base64 where it is no text"),
};
constexpr api_field message_meta[] = {
  integer("start", "The place of the first").must(),
  integer("position", "Where to go on").must()};
constexpr api_field message_page[] = {
  object("data", "The oldest first", message_fields).many().must(),
  object("meta", "Where this is", message_meta).must(),
  text("node", "Where the client is"),
};
constexpr api_outcome open_of_client[] = {
  {200, "Messages; of a client that is away the oldest 1000",
   object(message_page)},
  {404, "Neither the client nor a session of it is there"}};

constexpr api_outcome page[] = {
  {200, "Connected clients, then sessions whose client is away",
   page_of(client_fields)},
  {429, "The caller has exceeded http.client_list_rate_limit. The header "
        "Retry-After has the seconds to wait"}};
constexpr api_outcome one[] = {
  {200, "The client", object(client_fields)},
  {404, "Neither it nor a session of it is there"}};
constexpr api_outcome kicked[] = {
  {204, "It is not connected any more, and its session has ended"},
  {404, "Neither it nor a session of it is there"}};
constexpr api_outcome kicked_all[] = {
  {204, "None of them is connected or has a session any more"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/clients",
   .summary = "List clients",
   .access = api_access::read,
   .answer = &list_clients,
   .parameters = client_parameters,
   .outcomes = page},
  {.method = api_method::get,
   .path = "/clients/{clientid}",
   .summary = "Show a client, connected or not",
   .access = api_access::read,
   .answer = &show_client,
   .outcomes = one},
  {.method = api_method::get,
   .path = "/clients/{clientid}/mqueue_messages",
   .summary = "List messages that wait for a client",
   .access = api_access::read,
   .answer = &queued_messages,
   .parameters = message_parameters,
   .outcomes = open_of_client},
  {.method = api_method::get,
   .path = "/clients/{clientid}/inflight_messages",
   .summary = "List messages that a client has not acknowledged",
   .access = api_access::read,
   .answer = &sent_messages,
   .parameters = message_parameters,
   .outcomes = open_of_client},
  {.method = api_method::del,
   .path = "/clients/{clientid}",
   .summary = "Disconnect a client and end its session",
   .access = api_access::change,
   .answer = &kick_client,
   .outcomes = kicked},
  {.method = api_method::post,
   .path = "/clients/kickout/bulk",
   .summary = "Likewise several",
   .access = api_access::change,
   .answer = &kick_clients,
   .outcomes = kicked_all,
   .body = &client_ids},
};

} // namespace clients_routes
} // namespace

std::span<const api_call> client_calls() { return clients_routes::calls; }

} // namespace troupe::admin
