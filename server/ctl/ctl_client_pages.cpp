#include "server/ctl/ctl_client_pages.hpp"

#include "actors/client_messages.hpp"
#include "auth/secrets.hpp"
#include "protocol/topic.hpp"
#include "server/json_fields.hpp"
#include "server/text.hpp"
#include "server/wall_time.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::server {

namespace json = boost::json;

namespace {

using actors::operations;

const char* name_of(protocol::protocol_version x) {
  switch (x) {
  case protocol::protocol_version::mqtt_3_1:
    return "3.1";
  case protocol::protocol_version::mqtt_3_1_1:
    return "3.1.1";
  case protocol::protocol_version::mqtt_5_0:
    break;
  }
  return "5.0";
}

json::value text_or_null(const std::string& x) {
  return x.empty() ? json::value(nullptr) : json::value(x);
}

std::vector<std::string> texts_in(const json::object& from,
                                  std::string_view key) {
  std::vector<std::string> all;
  if (const auto* x = from.if_contains(key))
    for (const auto& one : x->as_array())
      all.emplace_back(one.as_string());
  return all;
}

std::optional<std::chrono::seconds> seconds_in(const json::object& from,
                                               std::string_view key) {
  if (!from.contains(key))
    return std::nullopt;
  return std::chrono::seconds{from.at(key).to_number<std::int64_t>()};
}

operations::client_query query_in(const json::object& from) {
  operations::client_query x;
  x.client_ids = texts_in(from, "clientid");
  x.user_names = texts_in(from, "username");
  x.like_client_id = text_in(from, "like_clientid");
  x.like_user_name = text_in(from, "like_username");
  x.address = text_in(from, "ip_address");
  x.listener = text_in(from, "listener");
  if (from.contains("clean_start"))
    x.clean_start = from.at("clean_start").as_bool();
  if (from.contains("proto_ver"))
    x.version = from.at("proto_ver").to_number<int>();
  x.connected_most = seconds_in(from, "connected_most");
  x.connected_least = seconds_in(from, "connected_least");
  return x;
}

/// Of a session without a client only the name is known.
bool takes_away(const operations::client_query& x) {
  auto names = x;
  names.client_ids.clear();
  names.like_client_id.clear();
  return names.takes_all();
}

std::int64_t count_away(actors::node& of) {
  std::int64_t all = 0;
  for (const auto& x : of.shared().reactors)
    all += x->numbers().offline_sessions.load();
  return all;
}

json::object away_page(actors::node& of, const operations::client_query& which,
                       std::size_t skip, std::size_t most, bool counts) {
  operations ask(of);
  json::array rows;
  std::size_t passed = 0;
  bool more = false;
  const auto take = [&](operations::offline_session&& x) {
    if (x.client_id.find(which.like_client_id) == std::string::npos)
      return true;
    if (passed < skip)
      ++passed;
    else if (rows.size() < most)
      rows.push_back(object_of(x));
    else
      more = true;
    return !more;
  };
  // A search is a turn of the reactors for each shard: not where the counter
  // has the answer.
  const auto away = count_away(of);
  if (!which.client_ids.empty()) {
    for (const auto& id : which.client_ids)
      if (auto x = ask.offline(id); x && !take(std::move(*x)))
        break;
  } else if (which.takes_all() && most == 0 && skip == 0) {
    more = away > 0;
  } else if (away > 0 && takes_away(which)) {
    ask.for_each_offline(take);
  }
  json::object made;
  if (counts)
    made["count"] = which.takes_all()
                      ? away
                      : static_cast<std::int64_t>(passed + rows.size());
  made["data"] = std::move(rows);
  made["passed"] = passed;
  made["more"] = more;
  return made;
}

/// Those of a client, connected or away.
std::variant<std::vector<actors::open_message>, ctl_failure>
find_messages(actors::node& of, const json::object& with, std::size_t skip,
              std::size_t most) {
  constexpr std::size_t of_absent_max = 1'000; // all before a page are read
  const auto id = text_in(with, "id");
  const auto which = text_in(with, "messages") == "mqueue_messages"
                       ? actors::open_messages::queued
                       : actors::open_messages::in_flight;
  if (auto all = actors::messages_of(of, id, which, skip, most))
    return std::move(*all);
  operations ask(of);
  const auto away = with.contains("live") ? std::nullopt : ask.offline(id);
  if (!away)
    return ctl_failure{exit_failure,
                       "no client \"" + printable(id)
                         + "\" is connected, and no session of it is kept"};
  auto all =
    ask.messages_for(*away, which, std::min(skip + most, of_absent_max));
  if (!all)
    return ctl_failure{exit_unavailable, "a shard has not answered in time"};
  all->erase(all->begin(),
             all->begin()
               + static_cast<std::ptrdiff_t>(std::min(skip, all->size())));
  return std::move(*all);
}

} // namespace

json::object object_of(const actors::client_info& x, const std::string& node) {
  const auto colon = x.peer.rfind(':');
  std::uint64_t port = 0;
  std::string address = x.peer;
  if (colon != std::string::npos) {
    port = std::strtoul(x.peer.c_str() + colon + 1, nullptr, 10);
    address = x.peer.substr(0, colon);
    if (address.starts_with('[') && address.ends_with(']'))
      address = address.substr(1, address.size() - 2);
  }
  const auto since = print_time(wall_ms() - x.connected_for.count() * 1'000);
  return {{"clientid", x.client_id},
          {"username", text_or_null(x.user_name)},
          {"node", node},
          {"connected", true},
          {"connected_at", since},
          {"created_at", since},
          {"listener", x.listener},
          {"ip_address", std::move(address)},
          {"port", port},
          {"peerport", port},
          {"proto_name", x.version == protocol::protocol_version::mqtt_3_1
                           ? "MQIsdp"
                           : "MQTT"},
          {"proto_ver", static_cast<int>(x.version)},
          {"protocol", name_of(x.version)},
          {"keepalive", x.keep_alive},
          {"clean_start", x.clean_start},
          {"expiry_interval", x.expiry_interval},
          {"is_persistent", x.expiry_interval != 0},
          {"connected_for", x.connected_for.count()},
          {"mountpoint", text_or_null(x.mountpoint)},
          {"is_superuser", x.superuser},
          {"paced", x.paced},
          {"cert_common_name", text_or_null(x.certificate_name)},
          {"cert_subject", text_or_null(x.certificate_subject)},
          {"tls_version", text_or_null(x.tls_version)},
          {"tls_cipher", text_or_null(x.tls_cipher)},
          {"subscriptions_cnt", x.subscriptions},
          {"inflight_cnt", x.in_flight},
          {"mqueue_len", x.queued},
          {"awaiting_rel_cnt", x.awaiting_release},
          {"recv_msg", x.received},
          {"send_msg", x.sent},
          {"recv_oct", x.bytes_received},
          {"send_oct", x.bytes_sent},
          {"blocked_ms", x.blocked_for.count()}};
}

json::object object_of(const operations::offline_session& x) {
  return {{"clientid", x.client_id},
          {"username", nullptr},
          {"connected", false},
          {"expiry_interval", x.expiry_interval},
          {"is_persistent", x.expiry_interval != 0},
          {"expires_in", x.expires_in ? json::value(x.expires_in->count())
                                      : json::value(nullptr)},
          {"has_will", x.has_will},
          {"subscriptions_cnt", x.subscriptions.size()},
          {"inflight_cnt", x.in_flight}};
}

ctl_answer clients_page(actors::node& of, const json::object& with) {
  boost::system::error_code error;
  const auto read = json::parse(text_in(with, "query"), error);
  if (error || !read.is_object())
    return ctl_failure{exit_usage, "the query is no JSON object"};
  const auto& from = read.get_object();
  const auto which = query_in(from);
  const auto skip = number_in(from, "skip");
  const auto most = number_in(from, "most");
  const bool counts = from.contains("count");
  if (from.contains("away"))
    return away_page(of, which, skip, most, counts);
  operations ask(of);
  auto found = ask.clients(which, skip, most);
  json::array rows;
  rows.reserve(found.rows.size());
  for (const auto& x : found.rows)
    rows.push_back(object_of(x, of.options().name));
  json::object made;
  if (counts)
    made["count"] = found.more || which.takes_all()
                      ? ask.count_clients(which)
                      : found.passed + found.rows.size();
  made["data"] = std::move(rows);
  made["passed"] = found.passed;
  made["more"] = found.more;
  return made;
}

ctl_answer client_messages(actors::node& of, const json::object& with) {
  const auto number = [&](std::string_view key) {
    return std::strtoull(text_in(with, key).c_str(), nullptr, 10);
  };
  const auto from = number("position");
  const auto payload_max = number("max_payload_bytes");
  const auto form = text_in(with, "payload");
  const auto found = find_messages(of, with, from, number("limit"));
  const auto* all = std::get_if<std::vector<actors::open_message>>(&found);
  if (all == nullptr)
    return std::get<ctl_failure>(found);
  const auto now = std::chrono::steady_clock::now();
  json::array rows;
  for (std::size_t i = 0; i < all->size(); ++i) {
    const auto& x = (*all)[i];
    const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(
      now - x.what->received_at());
    json::object row{{"msgid", std::to_string(from + i)},
                     {"topic", x.what->topic()},
                     {"qos", static_cast<int>(x.qos)},
                     {"publish_at", wall_ms() - age.count()},
                     {"from_clientid", ""},
                     {"from_username", ""}};
    if (form != "none") {
      const auto bytes = x.what->payload();
      const std::string_view text{
        reinterpret_cast<const char*>(bytes.data()),
        std::min<std::size_t>(bytes.size(), payload_max)};
      row["payload"] = form == "plain" && protocol::is_valid_utf8(text)
                         ? std::string{text}
                         : auth::to_base64(text, auth::base64::padded);
    }
    rows.push_back(std::move(row));
  }
  json::object made;
  made["meta"] =
    json::object{{"start", from}, {"position", from + rows.size()}};
  made["data"] = std::move(rows);
  return made;
}

} // namespace troupe::server
