// Clients: who is there, and what becomes of them.

#include "admin/api/all_nodes.hpp"
#include "admin/api/api_time.hpp"
#include "admin/api/caller_rate_limit.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/client_cursor.hpp"
#include "admin/api/tenant_topics.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/clients/client_pages.hpp"
#include "admin/operations/clients/clients.hpp"
#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <array>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace clients_routes {

constexpr std::string_view no_client = "CLIENTID_NOT_FOUND";

constexpr api_field client_parameters[] = {
  page_parameter, // only of /clients
  limit_parameter,
  text("clientid", "Only these clients").many(),
  text("username", "Only clients with one of these user names").many(),
  text("like_clientid", "Only clients with this text in their identifier"),
  text("like_username", "Only clients with this text in their user name"),
  text("ip_address", "Only clients with this IP address"),
  text("listener", "Only clients of this listener, e.g. tcp:default"),
  text("namespace", "Only clients of this tenant"),
  text("conn_state", "connected lists connected clients, and disconnected "
                     "lists offline sessions")
    .one_of("connected|disconnected|idle"),
  boolean("clean_start", "The Clean Start flag of the client's CONNECT packet"),
  integer("proto_ver", "3: MQTT 3.1, 4: 3.1.1, 5: 5.0").in(3, 5),
  text("node", "Only clients of this node"),
  text("gte_connected_at", "Only clients that connected at this time or later"),
  text("lte_connected_at",
       "Only clients that connected at this time or earlier"),
  text("gte_created_at", "gte_connected_at").outdated(),
  text("lte_created_at", "lte_connected_at").outdated(),
  text("fields", "all, or a comma-separated list of the fields to return"),
  text("cursor", "meta.cursor of the previous page"), // only of /clients_v2
};
constexpr auto page_parameters =
  std::span{client_parameters}.first(std::size(client_parameters) - 1);
constexpr auto cursor_parameters = std::span{client_parameters}.subspan(1);

constexpr api_field client_fields[] = {
  text("clientid", "Client Identifier").must(),
  boolean("connected",
          "Whether the client is connected; if not, only its session exists")
    .must(),
  text("username", "User name").or_null(),
  text("node", "The node that the client is connected to"),
  text("connected_at", "When the client connected"),
  text("created_at", "The same as connected_at"),
  text("disconnected_at",
       "When the client disconnected; null if its session never expires")
    .or_null(),
  text("listener", "The listener that accepted the client"),
  text("ip_address", "The client's address"),
  integer("port", "The client's port"),
  integer("peerport", "The same as port"),
  text("proto_name", "The protocol name in CONNECT"),
  integer("proto_ver", "3: MQTT 3.1, 4: 3.1.1, 5: 5.0"),
  text("protocol", "Version of MQTT"),
  integer("keepalive", "Seconds"),
  boolean("clean_start", "The Clean Start flag of the client's CONNECT packet"),
  integer("expiry_interval", "The Session Expiry Interval in seconds"),
  boolean("is_persistent", "Whether the session outlasts its connection"),
  boolean("durable", "The same as is_persistent"),
  integer("expires_in", "Seconds until the offline session expires").or_null(),
  boolean("has_will", "Whether an offline session has a Will"),
  integer("connected_for", "Seconds"),
  text("namespace", "The client's tenant").or_null(),
  text("mountpoint", "The prefix of the client's topics").or_null(),
  boolean("is_superuser", "Whether the client bypasses the ACL"),
  map("client_attrs", "The client's attributes"),
  text("authenticator", "The authenticator that accepted the client").or_null(),
  text("authentication_reason", "Why the client was accepted"),
  text("auth_expire_at", "When the client's token or login expires").or_null(),
  boolean("paced", "Whether a rate limit is delaying the client"),
  any("deviations", "How often the connection has deviated from MQTT on a "
                    "lenient listener, by kind"),
  text("cert_common_name", "The common name of the client's certificate")
    .or_null(),
  text("cert_subject", "The subject of the client's certificate").or_null(),
  text("tls_version", "The TLS version of the connection").or_null(),
  text("tls_cipher", "The TLS cipher of the connection").or_null(),
  integer("subscriptions_cnt", "Subscriptions"),
  integer("inflight_cnt",
          "Messages that were sent to the client and are not yet acknowledged"),
  integer("mqueue_len", "Messages that are queued for the client"),
  boolean("mqueue_len_is_least",
          "Whether more messages wait than mqueue_len has counted"),
  integer("shared_backlog", "The backlog of the client's shared groups; only "
                            "when one connected client is shown"),
  integer("awaiting_rel_cnt",
          "QoS 2 messages from the client that wait for PUBREL"),
  integer("recv_msg", "Messages received from the client"),
  integer("send_msg", "Messages sent to the client"),
  integer("recv_oct", "Bytes received from the client"),
  integer("send_oct", "Bytes sent to the client"),
  integer("blocked_ms", "For how long the client has not read from its socket"),
  any("subscriptions", "The subscriptions; only when a single client is shown"),
};

/// In a list, the parameter `fields` can leave out any of them.
constexpr auto listed_fields = [] {
  auto all = std::to_array(client_fields);
  for (auto& one : all)
    one.required = false;
  return all;
}();

/// Seconds that a client connected at `moment` is there now.
/// @returns nullopt: it is no time
std::optional<std::int64_t> age_at(const std::string& moment) {
  const auto at = read_api_time(moment);
  if (!at)
    return std::nullopt;
  return (base::wall_ms() - *at) / 1'000;
}

base::result<ops::query_clients> query_of(const api_request& request) {
  ops::query_clients query{.client_ids = request.all("clientid"),
                           .user_names = request.all("username"),
                           .like_client_id = request.parameter("like_clientid"),
                           .like_user_name = request.parameter("like_username"),
                           .address = request.parameter("ip_address"),
                           .listener = request.parameter("listener")};
  query.tenant = request.who.tenant.empty() ? request.parameter("namespace")
                                            : request.who.tenant;
  if (request.has("namespace")
      && request.parameter("namespace") != query.tenant)
    return ops::no_such_tenant(request.parameter("namespace"));
  if (request.has("clean_start"))
    query.clean_start = request.parameter("clean_start") == "true";
  if (request.has("proto_ver"))
    query.version = static_cast<int>(request.number("proto_ver", 0));
  for (const auto& [name, age] :
       {std::pair{"gte_connected_at", &query.connected_max_s},
        std::pair{"lte_connected_at", &query.connected_min_s},
        std::pair{"gte_created_at", &query.connected_max_s},
        std::pair{"lte_created_at", &query.connected_min_s}})
    if (request.has(name)) {
      *age = age_at(request.parameter(name));
      if (!*age)
        return ops::invalid(
          std::string{name}
          + " has to be a time such as 2026-07-01T12:00:00Z, or "
            "milliseconds since 1970");
    }
  return query;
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
                   ops::query_clients&& query)
    : api_(api),
      request_(request),
      query_(std::move(query)),
      skip_((request.page() - 1) * request.limit()),
      counts_(!request.has("like_clientid") && !request.has("like_username")) {}

  /// A failure is also listed in `meta.missing`.
  base::result<void> add(const std::string& node, bool is_here, bool away) {
    if (!counts_ && more_)
      return {}; // nothing is missing
    query_.skip = skip_;
    query_.limit = request_.limit() - rows_;
    query_.count = counts_;
    query_.offline = away;
    const auto part =
      is_here
        ? query_.stream(api_.node(), [this](const auto& row) { take(row); })
        : ask_node(node);
    if (!part) {
      missing_.push_back(
        json::object{{"node", node}, {"reason", part.error().message}});
      return part.error();
    }
    note(*part);
    return {};
  }

  api_result page() && {
    auto meta = api_page({}, request_,
                         counts_ ? std::optional{count_} : std::nullopt, more_)
                  .at("meta");
    if (is_estimate_)
      meta.as_object()["count_estimated"] = true;
    if (!missing_.empty())
      meta.as_object()["missing"] = std::move(missing_);
    text_.append(R"(],"meta":)" + json::serialize(meta) + '}');
    api_result made{json::value(std::move(text_))};
    made.content_type = "application/json";
    return made;
  }

private:
  base::result<json::object> ask_node(const std::string& node) {
    auto said = api_.run_on(node, request_, query_);
    if (!said)
      return said.error();
    for (const auto& row : said->at("data").as_array())
      take(row.as_object());
    return std::move(said->as_object());
  }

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
    is_estimate_ = is_estimate_ || page.contains("count_estimated");
  }

  api_server& api_;
  const api_request& request_;
  ops::query_clients query_;
  std::size_t skip_;
  bool counts_;
  json::serializer writer_;
  json::string text_{R"({"data":[)"};
  std::size_t rows_ = 0;
  std::size_t count_ = 0;
  bool is_estimate_ = false;
  bool more_ = false;
  json::array missing_; ///< nodes without an answer
};

api_result page_by_cursor(api_server& api, const api_request& request,
                          ops::query_clients&& query,
                          const std::vector<std::string>& nodes,
                          bool with_offline) {
  auto found =
    clients_by_cursor(api, request, std::move(query), nodes, with_offline);
  if (!found)
    return to_api(found.error());
  if (const auto& wanted = request.parameter("fields");
      !wanted.empty() && wanted != "all")
    for (auto& row : found->rows)
      row = some_fields(row.as_object(), wanted);
  json::object meta{{"count", found->rows.size()},
                    {"hasnext", !found->next.empty()}};
  if (!found->next.empty())
    meta["cursor"] = found->next;
  if (!found->missing.empty())
    meta["missing"] = std::move(found->missing);
  json::object body;
  body["data"] = std::move(found->rows);
  body["meta"] = std::move(meta);
  return json::value(std::move(body));
}

enum class paging : std::uint8_t { by_number, by_cursor };

api_result gather_clients(api_server& api, const api_request& request,
                          paging how) {
  auto query = query_of(request);
  if (!query)
    return to_api(query.error());
  const auto& wanted = request.parameter("node");
  const auto& state = request.parameter("conn_state");
  auto nodes = node_names(api);
  if (!wanted.empty())
    std::erase_if(nodes, [&](const auto& x) { return x != wanted; });
  if (nodes.empty())
    return api_result::failure(400, "BAD_REQUEST",
                               "there is no node " + server::printable(wanted));
  if (!state.empty() && state != "connected")
    nodes.clear();
  const bool with_offline =
    (state.empty() && wanted.empty()) || state == "disconnected";
  if (how == paging::by_cursor)
    return page_by_cursor(api, request, std::move(*query), nodes, with_offline);
  gathered_clients all(api, request, std::move(*query));
  const auto& here = api.node().options().name;
  for (const auto& node : nodes)
    static_cast<void>(all.add(node, node == here, false));
  // An unavailable shard must not hide the connected clients.
  if (with_offline)
    if (const auto added = all.add(here, true, true); !added && nodes.empty())
      return to_api(added.error());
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
template <paging How>
void list_clients(api_server& api, api_request&& request,
                  const http_reply& to) {
  if (!request.has("clientid"))
    if (const auto wait = api.client_list_limit().take(
          request.who, std::chrono::steady_clock::now()))
      return refuse_page(api, *wait, to);
  const auto gather = [](api_server& self, api_request& asked) {
    return std::optional{gather_clients(self, asked, How)};
  };
  api.after(gather, std::move(request), to, {});
}

api_result show_client(api_server& api, const api_request& request) {
  auto client = api.run(request, ops::show_client{request.parameter("clientid"),
                                                  request.who.tenant});
  if (client)
    unmount_filters(request.who, client->at("subscriptions").as_array());
  return to_api(std::move(client), no_client);
}

api_result open_messages(api_server& api, const api_request& request,
                         bool in_flight) {
  const auto& format = request.parameter("payload");
  const ops::list_client_messages query{
    .id = request.parameter("clientid"),
    .in_flight = in_flight,
    .position = request.number("position", 0),
    .limit = request.limit(),
    .format = format == "none" || !request.who.sees_payloads
                ? ops::payload_format::none
              : format == "plain" ? ops::payload_format::plain
                                  : ops::payload_format::base64,
    .payload_bytes_max = request.number("max_payload_bytes", 1'048'576),
    .tenant = request.who.tenant};
  auto messages = api.run(request, query);
  if (messages)
    unmount_topics(request.who, messages->at("data").as_array());
  return to_api(std::move(messages), no_client);
}
api_result queued_messages(api_server& api, const api_request& request) {
  return open_messages(api, request, false);
}
api_result sent_messages(api_server& api, const api_request& request) {
  return open_messages(api, request, true);
}

operation_result end_client(api_server& api, const api_request& request,
                            const std::string& id) {
  return api.run(request, ops::disconnect_client{.id = id,
                                                 .discard = true,
                                                 .tenant = request.who.tenant});
}

api_result kick_client(api_server& api, const api_request& request) {
  return no_content(end_client(api, request, request.parameter("clientid")),
                    no_client);
}

api_result disconnect_client(api_server& api, const api_request& request) {
  const auto done =
    api.run(request, ops::disconnect_client{.id = request.parameter("clientid"),
                                            .tenant = request.who.tenant});
  if (!done && done.error().kind == base::error_kind::not_found)
    return api_result::failure(404, no_client, "the client is not connected");
  return no_content(done);
}

api_result kick_clients(api_server& api, const api_request& request) {
  for (const auto& id : request.body.as_array())
    if (const auto ended =
          end_client(api, request, std::string{id.as_string()});
        !ended && ended.error().kind != base::error_kind::not_found)
      return to_api(ended.error());
  return api_result::nothing();
}

constexpr api_field client_ids =
  text({}, "Client Identifiers").many().at_most(1'000);

constexpr api_field message_parameters[] = {
  limit_parameter,
  integer("position", "meta.position of the previous page")
    .in(0, 1'000'000'000),
  text("payload", "How payloads are shown; base64 by default")
    .one_of("none|base64|plain"),
  integer("max_payload_bytes",
          "The maximum number of bytes to return of each payload")
    .in(0, 1'048'576),
};
constexpr api_field message_fields[] = {
  text("msgid", "The position of the message in the list").must(),
  text("topic", "Topic name").must(),
  integer("qos", "The QoS of the delivery to the client").must(),
  integer("publish_at", "Milliseconds since 1970").must(),
  text("from_clientid", "Always empty, because it is not stored"),
  text("from_username", "Always empty, because it is not stored"),
  text("payload", "The payload, in Base64 if it is not text"),
};
constexpr api_field message_meta[] = {
  integer("start", "The position of the first message").must(),
  integer("position", "The position of the next page").must()};
constexpr api_field message_page[] = {
  object("data", "The messages, oldest first", message_fields).many().must(),
  object("meta", "The position in the list", message_meta).must(),
  text("node", "The node that the client is connected to"),
};
constexpr api_outcome open_of_client[] = {
  {200,
   "The messages; for an offline client, only the oldest 1000. A page ends "
   "after 2 MB of payloads",
   object(message_page)},
  {404, "The client is not connected and has no session"}};

constexpr api_outcome page[] = {
  {200, "The connected clients, followed by the offline sessions",
   page_of(listed_fields)},
  {429, "The caller has exceeded http.client_list_rate_limit. The header "
        "Retry-After has the seconds to wait"}};
constexpr api_field cursor_meta[] = {
  integer("count", "The number of rows on this page").must(),
  boolean("hasnext", "Whether another page follows").must(),
  text("cursor", "The cursor of the next page"),
  any("missing", "The nodes that did not answer, whose clients are left out")
    .many()};
constexpr api_field cursor_page_fields[] = {
  object("data", "The connected clients, followed by the offline sessions",
         listed_fields)
    .many()
    .must(),
  object("meta", "The position in the list", cursor_meta).must()};
constexpr api_outcome by_cursor[] = {
  {200,
   "A client appears exactly once if its state does not change while the pages "
   "are read.",
   object(cursor_page_fields)},
  page[1]};
constexpr api_outcome one[] = {
  {200, "The client", object(client_fields)},
  {404, "The client is not connected and has no session"},
  {503, "This node has no quorum, or a node that may have the client is "
        "silent and not yet declared dead"}};
constexpr api_outcome kicked[] = {
  {204, "The client was disconnected, and its session has ended"},
  {404, "The client is not connected and has no session"}};
constexpr api_outcome disconnected[] = {
  {204, "The client was disconnected, and its session stays until it expires"},
  {404, "The client is not connected"}};
constexpr api_outcome kicked_all[] = {
  {204, "The clients were disconnected, and their sessions have ended"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/clients",
   .summary = "List clients",
   .access = api_access::read,
   .answer = &list_clients<paging::by_number>,
   .parameters = page_parameters,
   .outcomes = page,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/clients_v2",
   .summary = "List clients by cursor",
   .access = api_access::read,
   .answer = &list_clients<paging::by_cursor>,
   .parameters = cursor_parameters,
   .outcomes = by_cursor,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/clients/{clientid}",
   .summary = "Show a client, connected or not",
   .access = api_access::read,
   .answer = &show_client,
   .outcomes = one,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/clients/{clientid}/mqueue_messages",
   .summary = "List messages that wait for a client",
   .access = api_access::read,
   .answer = &queued_messages,
   .parameters = message_parameters,
   .outcomes = open_of_client,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/clients/{clientid}/inflight_messages",
   .summary = "List messages that a client has not acknowledged",
   .access = api_access::read,
   .answer = &sent_messages,
   .parameters = message_parameters,
   .outcomes = open_of_client,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/clients/{clientid}",
   .summary = "Disconnect a client and end its session",
   .access = api_access::change,
   .answer = &kick_client,
   .outcomes = kicked,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/clients/{clientid}/disconnect",
   .summary = "Disconnect a client and keep its session",
   .access = api_access::change,
   .answer = &disconnect_client,
   .outcomes = disconnected,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/clients/kickout/bulk",
   .summary = "Disconnect several clients and end their sessions",
   .access = api_access::change,
   .answer = &kick_clients,
   .outcomes = kicked_all,
   .body = &client_ids,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
};

} // namespace clients_routes
} // namespace

std::span<const api_call> client_calls() { return clients_routes::calls; }

} // namespace troupe::admin
