#include "admin/ctl/ctl_client_pages.hpp"

#include "actors/operations/client_messages.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {

using actors::operations;

const char* version_name(protocol::protocol_version x) {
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
      if (std::string text{one.as_string()}; std::ranges::count(all, text) == 0)
        all.push_back(std::move(text));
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
  x.like_client_id = server::text_in(from, "like_clientid");
  x.like_user_name = server::text_in(from, "like_username");
  x.address = server::text_in(from, "ip_address");
  x.listener = server::text_in(from, "listener");
  if (from.contains("clean_start"))
    x.clean_start = from.at("clean_start").as_bool();
  if (from.contains("proto_ver"))
    x.version = from.at("proto_ver").to_number<int>();
  x.connected_most = seconds_in(from, "connected_most");
  x.connected_least = seconds_in(from, "connected_least");
  return x;
}

/// Of a session without a client only its name and its user's are known.
bool takes_away(const operations::client_query& x) {
  auto names = x;
  names.client_ids.clear();
  names.like_client_id.clear();
  names.user_names.clear();
  names.like_user_name.clear();
  return names.takes_all();
}

std::int64_t count_away(actors::node& of) {
  std::int64_t all = 0;
  for (const auto& x : of.shared().reactors)
    all += x->numbers().offline_sessions.load();
  return all;
}

json::object away_page(actors::node& of, const operations::client_query& which,
                       std::size_t skip, std::size_t most, bool counts,
                       const client_row_taker& take) {
  operations ask(of);
  std::size_t found = 0;
  const bool to_the_end = counts && !which.takes_all();
  const auto look_at = [&](const operations::offline_session& x) {
    actors::client_info names;
    names.client_id = x.client_id;
    names.user_name = x.user_name;
    if (!which.takes(names))
      return true;
    if (++found > skip && found <= skip + most)
      take(object_of(x));
    return to_the_end || found <= skip + most;
  };
  // A search is a turn of the reactors for each shard: not where the counter
  // has the answer.
  const auto away =
    static_cast<std::size_t>(std::max<std::int64_t>(0, count_away(of)));
  if (which.takes_all() && most == 0 && skip == 0) {
    found = away;
  } else if (takes_away(which)) {
    for (const auto& id : which.client_ids)
      if (const auto x = ask.offline(id))
        look_at(*x);
    if (which.client_ids.empty() && away > 0)
      ask.for_each_offline(look_at);
  }
  json::object made{{"passed", std::min(found, skip)},
                    {"more", found > skip + most}};
  if (counts)
    made["count"] = which.takes_all() ? away : found;
  return made;
}

/// Those of a client, connected or away.
std::variant<std::vector<actors::open_message>, ctl_failure>
find_messages(actors::node& of, const json::object& with, std::size_t skip,
              std::size_t most) {
  constexpr std::size_t of_absent_max = 1'000; // all before a page are read
  const auto id = server::text_in(with, "id");
  const auto which = server::text_in(with, "messages") == "mqueue_messages"
                       ? actors::open_messages::queued
                       : actors::open_messages::in_flight;
  if (auto all = actors::messages_of(of, id, which, skip, most))
    return std::move(*all);
  operations ask(of);
  const auto away = with.contains("live") ? std::nullopt : ask.offline(id);
  if (!away)
    return ctl_failure{server::exit_failure,
                       "no client \"" + server::printable(id)
                         + "\" is connected, and no session of it is kept"};
  auto all =
    ask.messages_for(*away, which, std::min(skip + most, of_absent_max));
  if (!all)
    return ctl_failure{server::exit_unavailable,
                       "a shard has not answered in time"};
  all->erase(all->begin(),
             all->begin()
               + static_cast<std::ptrdiff_t>(std::min(skip, all->size())));
  return std::move(*all);
}

/// Gives the same fields of an object new values, row after row: to make each
/// row anew takes most of the time of a page.
class row_writer {
public:
  explicit row_writer(json::object& row) : row_(row) {}

  /// In the same order for each row.
  template <class T>
  void put(std::string_view key, const T& x) {
    if (next_ == row_.size())
      row_.emplace(key, nullptr);
    auto& to = (row_.begin() + next_++)->value();
    if constexpr (std::is_same_v<T, std::string>)
      (to.is_string() ? to.get_string() : to.emplace_string()) = x;
    else
      to = x;
  }
  void put_or_null(std::string_view key, const std::string& x) {
    if (x.empty())
      put(key, nullptr);
    else
      put(key, x);
  }

private:
  json::object& row_;
  std::size_t next_ = 0;
};

void write_row(const actors::client_info& x, const std::string& node,
               row_writer to) {
  const auto colon = x.peer.rfind(':');
  std::uint64_t port = 0;
  std::string address = x.peer;
  if (colon != std::string::npos) {
    port = std::strtoul(x.peer.c_str() + colon + 1, nullptr, 10);
    address = x.peer.substr(0, colon);
    if (address.starts_with('[') && address.ends_with(']'))
      address = address.substr(1, address.size() - 2);
  }
  const auto since =
    base::print_time(base::wall_ms() - x.connected_for.count() * 1'000);
  to.put("clientid", x.client_id);
  to.put_or_null("username", x.user_name);
  to.put("node", node);
  to.put("connected", true);
  to.put("connected_at", since);
  to.put("created_at", since);
  to.put("listener", x.listener);
  to.put("ip_address", address);
  to.put("port", port);
  to.put("peerport", port);
  to.put("proto_name",
         x.version == protocol::protocol_version::mqtt_3_1 ? "MQIsdp" : "MQTT");
  to.put("proto_ver", static_cast<int>(x.version));
  to.put("protocol", version_name(x.version));
  to.put("keepalive", x.keep_alive);
  to.put("clean_start", x.clean_start);
  to.put("expiry_interval", x.expiry_interval);
  to.put("is_persistent", x.expiry_interval != 0);
  to.put("durable", x.expiry_interval != 0);
  to.put("connected_for", x.connected_for.count());
  to.put_or_null("mountpoint", x.mountpoint);
  to.put("is_superuser", x.superuser);
  to.put("paced", x.paced);
  to.put_or_null("cert_common_name", x.certificate_name);
  to.put_or_null("cert_subject", x.certificate_subject);
  to.put_or_null("tls_version", x.tls_version);
  to.put_or_null("tls_cipher", x.tls_cipher);
  to.put("subscriptions_cnt", x.subscriptions);
  to.put("inflight_cnt", x.in_flight);
  to.put("mqueue_len", x.queued);
  to.put("awaiting_rel_cnt", x.awaiting_release);
  to.put("recv_msg", x.received);
  to.put("send_msg", x.sent);
  to.put("recv_oct", x.bytes_received);
  to.put("send_oct", x.bytes_sent);
  to.put("blocked_ms", x.blocked_for.count());
}

} // namespace

json::object object_of(const actors::client_info& x, const std::string& node) {
  json::object made;
  write_row(x, node, row_writer{made});
  return made;
}

json::object object_of(const operations::offline_session& x) {
  json::value left_at; // only the end of a session is stored
  if (x.expires_in)
    left_at = base::print_time(
      base::wall_ms() - (x.expiry_interval - x.expires_in->count()) * 1'000);
  return {{"clientid", x.client_id},
          {"username", text_or_null(x.user_name)},
          {"disconnected_at", left_at},
          {"durable", x.expiry_interval != 0},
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
  const auto read = json::parse(server::text_in(with, "query"), error);
  if (error || !read.is_object())
    return ctl_failure{server::exit_usage, "the query is no JSON object"};
  json::array rows;
  auto made = clients_page(of, read.get_object(),
                           [&](const json::object& x) { rows.push_back(x); });
  made["data"] = std::move(rows);
  return made;
}

json::object clients_page(actors::node& of, const json::object& query,
                          const client_row_taker& take) {
  const auto which = query_in(query);
  const auto skip = server::number_in(query, "skip");
  const auto most = server::number_in(query, "most");
  const bool counts = query.contains("count");
  if (query.contains("away"))
    return away_page(of, which, skip, most, counts, take);
  operations ask(of);
  const auto found = ask.clients(which, skip, most);
  json::object row;
  for (const auto& x : found.rows) {
    write_row(x, of.options().name, row_writer{row});
    take(row);
  }
  json::object made;
  if (counts)
    made["count"] = found.more || which.takes_all()
                      ? ask.count_clients(which)
                      : found.passed + found.rows.size();
  made["passed"] = found.passed;
  made["more"] = found.more;
  return made;
}

ctl_answer client_messages(actors::node& of, const json::object& with) {
  const auto number = [&](std::string_view key) {
    return std::strtoull(server::text_in(with, key).c_str(), nullptr, 10);
  };
  const auto from = number("position");
  const auto payload_max = number("max_payload_bytes");
  const auto form = server::text_in(with, "payload");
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
                     {"publish_at", base::wall_ms() - age.count()},
                     {"from_clientid", ""},
                     {"from_username", ""}};
    if (form != "none") {
      const auto bytes = x.what->payload();
      const std::string_view text{
        reinterpret_cast<const char*>(bytes.data()),
        std::min<std::size_t>(bytes.size(), payload_max)};
      row["payload"] = form == "plain" && protocol::is_valid_utf8(text)
                         ? std::string{text}
                         : base::to_base64(text, base::base64::padded);
    }
    rows.push_back(std::move(row));
  }
  json::object made;
  made["meta"] =
    json::object{{"start", from}, {"position", from + rows.size()}};
  made["data"] = std::move(rows);
  return made;
}

} // namespace troupe::admin
