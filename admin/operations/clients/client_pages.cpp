#include "admin/operations/clients/client_pages.hpp"

#include "admin/operations/operation_table.hpp"
#include "base/wall_time.hpp"

#include <algorithm>

namespace troupe::admin::ops {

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

/// Of a session without a client only its name and its user's are known.
bool takes_away(const operations::client_query& x) {
  auto names = x;
  names.client_ids.clear();
  names.like_client_id.clear();
  names.user_names.clear();
  names.like_user_name.clear();
  names.tenant.clear();
  return names.takes_all();
}

base::result<json::object> away_page(actors::node& of,
                                     const operations::client_query& which,
                                     std::size_t skip, std::size_t most,
                                     bool counts, const std::string& after,
                                     const client_row_taker& take) {
  operations ask(of);
  std::size_t found = 0;
  constexpr std::size_t counted_max = 10'000; // beyond the page
  const bool counts_matches = counts && !which.takes_all();
  const auto last = skip + most + (counts_matches ? counted_max : 0);
  const auto look_at = [&](const actors::offline_session& x) {
    actors::client_info names;
    names.client_id = x.client_id;
    names.user_name = x.user_name;
    names.tenant = x.tenant;
    if (!which.takes(names))
      return true;
    if (++found > skip && found <= skip + most)
      take(client_row(x));
    return found <= last;
  };
  const auto& ids = which.client_ids;
  std::size_t away = 0;
  if (ids.empty() && takes_away(which)) { // it may spare a search
    const auto counted = ask.count_offline();
    if (!counted)
      return counted.error();
    away = *counted;
  }
  if (which.takes_all() && most == 0 && skip == 0) {
    found = away;
  } else if (away != 0) {
    const actors::sessions_query query{after,
                                       skip + most + 1,
                                       {which.like_client_id,
                                        which.like_user_name, which.user_names,
                                        which.tenant}};
    if (const auto read = ask.for_each_offline(look_at, query); !read)
      return read.error();
  } else if (takes_away(which)) {
    const auto previous =
      after.empty() ? ids.end() : std::find(ids.begin(), ids.end(), after);
    for (auto id = previous == ids.end() ? ids.begin() : previous + 1;
         id != ids.end(); ++id) {
      const auto session = ask.offline(*id);
      if (!session)
        return session.error();
      if (*session)
        look_at(**session);
    }
  }
  json::object made{{"passed", std::min(found, skip)},
                    {"more", found > skip + most}};
  if (counts)
    made["count"] = which.takes_all() ? away : found;
  if (counts_matches && found > last)
    made["count_estimated"] = true;
  return made;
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
  const auto since = base::print_time(x.connected_at_ms);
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
  to.put_or_null("namespace", x.tenant);
  to.put_or_null("mountpoint", x.mountpoint);
  to.put("is_superuser", x.superuser);
  json::object attributes;
  for (const auto& entry : x.attributes.entries())
    attributes[entry.first] = entry.second;
  to.put("client_attrs", attributes);
  to.put_or_null("authenticator", x.authenticator);
  to.put("authentication_reason", x.accepted_because);
  to.put_or_null("auth_expire_at", x.login_expires_at_ms != 0
                                     ? base::print_time(x.login_expires_at_ms)
                                     : std::string{});
  to.put("paced", x.paced);
  json::object deviations;
  for (const auto& entry : x.deviations)
    deviations[entry.first] = entry.second;
  to.put("deviations", deviations);
  to.put_or_null("cert_common_name", x.certificate_name);
  to.put_or_null("cert_subject", x.certificate_subject);
  to.put_or_null("tls_version", x.tls_version);
  to.put_or_null("tls_cipher", x.tls_cipher);
  to.put("subscriptions_cnt", x.subscriptions);
  to.put("inflight_cnt", x.in_flight);
  to.put("mqueue_len", x.queued);
  to.put("mqueue_len_is_least", !x.unread.empty());
  to.put("awaiting_rel_cnt", x.awaiting_release);
  to.put("recv_msg", x.received);
  to.put("send_msg", x.sent);
  to.put("recv_oct", x.bytes_received);
  to.put("send_oct", x.bytes_sent);
  to.put("blocked_ms", x.blocked_for.count());
}

operations::client_query filter_of(const query_clients& query) {
  operations::client_query filter;
  const auto add_once = [](const auto& names, std::vector<std::string>& to) {
    for (const auto& name : names)
      if (!std::ranges::contains(to, name))
        to.push_back(name);
  };
  add_once(query.client_ids, filter.client_ids);
  add_once(query.user_names, filter.user_names);
  filter.like_client_id = query.like_client_id;
  filter.like_user_name = query.like_user_name;
  filter.address = query.address;
  filter.listener = query.listener;
  filter.tenant = query.tenant;
  filter.clean_start = query.clean_start;
  filter.version = query.version;
  if (query.connected_max_s)
    filter.connected_most = std::chrono::seconds{*query.connected_max_s};
  if (query.connected_min_s)
    filter.connected_least = std::chrono::seconds{*query.connected_min_s};
  return filter;
}

} // namespace

json::object client_row(const actors::client_info& x, const std::string& node) {
  json::object made;
  write_row(x, node, row_writer{made});
  return made;
}

json::object client_row(const actors::offline_session& x) {
  json::value left_at; // only the end of a session is stored
  if (x.expires_in)
    left_at = base::print_time(
      base::wall_ms() - (x.expiry_interval - x.expires_in->count()) * 1'000);
  return {{"clientid", x.client_id},
          {"username", text_or_null(x.user_name)},
          {"namespace", text_or_null(x.tenant)},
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

base::result<json::object>
query_clients::stream(actors::node& node, const client_row_taker& take) const {
  const auto filter = filter_of(*this);
  if (offline)
    return away_page(node, filter, skip, limit, count, after, take);
  operations ask(node);
  const auto found = ask.clients(filter, skip, limit, from);
  json::object row;
  for (const auto& client : found.rows) {
    write_row(client, node.options().name, row_writer{row});
    take(row);
  }
  json::object page;
  if (count)
    page["count"] = found.more || filter.takes_all()
                      ? ask.count_clients(filter)
                      : found.passed + found.rows.size();
  page["passed"] = found.passed;
  page["more"] = found.more;
  page["next"] = found.next;
  return page;
}

operation_result query_clients::run(const operation_context& context) const {
  json::array rows;
  auto page =
    stream(context.node, [&](const json::object& row) { rows.push_back(row); });
  if (!page)
    return page.error();
  (*page)["data"] = std::move(rows);
  return json::value(std::move(*page));
}

operation_list client_page_operations() { return entries_of<query_clients>; }

} // namespace troupe::admin::ops
