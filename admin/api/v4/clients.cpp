// Clients, subscriptions, topics and bans. The rows have only EMQX 4's fields,
// because many programs map them to classes that refuse unknown ones.

#include "admin/api/v4/pages.hpp"
#include "admin/api/v4/routes.hpp"
#include "base/wall_time.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <limits>

namespace troupe::admin::v4 {

namespace json = boost::json;

namespace {

/// A name in EMQX 4, and the one in /api/v5 if that differs.
struct field_name {
  std::string_view v4;
  std::string_view other{};

  std::string_view v5() const { return other.empty() ? v4 : other; }
};

constexpr field_name client_fields[] = {
  {"clientid"},
  {"username"},
  {"node"},
  {"connected"},
  {"connected_at"},
  {"created_at"},
  {"disconnected_at"},
  {"ip_address"},
  {"port"},
  {"proto_name"},
  {"proto_ver"},
  {"keepalive"},
  {"clean_start"},
  {"expiry_interval"},
  {"mountpoint"},
  {"subscriptions_cnt"},
  {"inflight", "inflight_cnt"},
  {"awaiting_rel", "awaiting_rel_cnt"},
  {"mqueue_len"},
  {"recv_msg"},
  {"recv_oct"},
  {"send_msg"},
  {"send_oct"},
};

constexpr field_name client_filters[] = {
  {"clientid"},
  {"username"},
  {"ip_address"},
  {"conn_state"},
  {"clean_start"},
  {"proto_ver"},
  {"_like_clientid", "like_clientid"},
  {"_like_username", "like_username"},
  {"_gte_created_at", "gte_created_at"},
  {"_lte_created_at", "lte_created_at"},
  {"_gte_connected_at", "gte_connected_at"},
  {"_lte_connected_at", "lte_connected_at"},
};

json::object client_row(const json::object& client) {
  json::object row;
  for (const auto& name : client_fields) {
    const auto* value = client.if_contains(name.v5());
    if (value == nullptr)
      continue;
    if (!name.v4.ends_with("_at"))
      row[name.v4] = value->is_null() ? json::value("undefined") : *value;
    else if (const auto at = base::read_time(server::text_in(client, name.v4)))
      row[name.v4] = local_time(*at);
  }
  return row;
}

json::object only(const json::object& row,
                  std::initializer_list<std::string_view> names) {
  json::object kept;
  for (const auto name : names)
    if (const auto* value = row.if_contains(name))
      kept[name] = *value;
  return kept;
}

json::object subscription_row(const json::object& row) {
  return only(row, {"node", "clientid", "topic", "qos"});
}

json::object topic_row(const json::object& row) {
  return only(row, {"topic", "node"});
}

/// Times are seconds, and a ban without an end lasts as long as they can count.
json::object ban_row(const json::object& ban) {
  auto row = only(ban, {"as", "who", "by", "reason"});
  for (const auto* name : {"at", "until"}) {
    const auto at = base::read_time(server::text_in(ban, name));
    row[name] = at ? *at / 1'000 : std::numeric_limits<std::int32_t>::max();
  }
  return row;
}

/// Looks up an object or an array, and keeps the rows of the path's node.
step look_up(std::string target, const v4_request& request,
             json::object (*convert)(const json::object&)) {
  const auto rows_of = [convert, node = server::text_in(request.path, "node")](
                         json::value&& found) {
    json::array rows;
    const auto add = [&](const json::object& row) {
      if (node.empty() || server::text_in(row, "node") == node)
        rows.push_back(convert(row));
    };
    if (found.is_array())
      for (const auto& row : found.get_array())
        add(row.as_object());
    else
      add(found.as_object());
    return json::value(std::move(rows));
  };
  return fetch(std::move(target), rows_of, true);
}

listing client_listing(const v4_request& request) {
  listing source{"/clients?", &client_row};
  std::string names;
  for (const auto& name : client_fields)
    names.append(names.empty() ? "" : ",").append(name.v5());
  source.filter("fields", names);
  source.pass_on(request.path, "node", "node");
  return source;
}

/// Adds a condition on the rows of a list.
void keep_only(listing& source,
               const std::function<bool(const json::object&)>& condition) {
  source.keeps = [earlier = std::move(source.keeps),
                  condition](const json::object& row) {
    return (!earlier || earlier(row)) && condition(row);
  };
}

/// A subscription's filter without `$share/NAME/`.
std::string plain_filter(const json::object& row) {
  const auto topic = server::text_in(row, "topic");
  const auto parsed = protocol::parse_subscription_filter(topic);
  return parsed ? std::string{parsed.value().filter} : topic;
}

} // namespace

step list_clients(const v4_request& request) {
  const auto& fields = request.fields;
  // To ignore a filter would select too many clients, for example for a kick.
  for (const std::string name :
       {"zone", "_gte_mqueue_dropped", "_lte_mqueue_dropped", "_gte_mqueue_len",
        "_lte_mqueue_len"})
    if (!server::text_in(fields, name).empty())
      return bad_parameter("Troupe cannot filter clients by " + name
                           + "; leave that parameter out");
  auto source = client_listing(request);
  for (const auto& name : client_filters)
    source.pass_on(fields, name.v4, name.v5());
  if (const auto wanted = server::text_in(fields, "proto_name");
      !wanted.empty())
    keep_only(source, [wanted](const json::object& row) {
      return server::text_in(row, "proto_name") == wanted;
    });
  return one_page(std::move(source), request);
}

step find_client(const v4_request& request) {
  return look_up("/clients/" + path_value(request, "clientid"), request,
                 &client_row);
}

step find_clients_of_user(const v4_request& request) {
  auto source = client_listing(request);
  source.pass_on(request.path, "username", "username");
  return all_pages(std::move(source));
}

step kick_client(const v4_request& request) {
  return remove("/clients/" + path_value(request, "clientid"));
}

step list_subscriptions(const v4_request& request) {
  const auto& fields = request.fields;
  listing source{"/subscriptions?", &subscription_row};
  source.pass_on(request.path, "node", "node");
  source.pass_on(fields, "clientid", "clientid");
  source.pass_on(fields, "qos", "qos");
  source.pass_on(fields, "share", "share_group");
  // Unlike in /api/v5, `topic` also finds shared subscriptions, and
  // `_match_topic` is a filter that the subscribed topic has to match.
  const auto topic = server::text_in(fields, "topic");
  const auto pattern = server::text_in(fields, "_match_topic");
  if (!topic.empty())
    keep_only(source, [topic](const json::object& row) {
      return plain_filter(row) == topic;
    });
  if (!pattern.empty())
    keep_only(source, [pattern](const json::object& row) {
      return protocol::matches(pattern, plain_filter(row));
    });
  if (const auto& name = topic.empty() ? pattern : topic;
      !name.empty() && !name.starts_with('$'))
    source.filter("within", name); // spares reading all subscriptions
  return one_page(std::move(source), request);
}

step find_subscriptions(const v4_request& request) {
  return look_up("/clients/" + path_value(request, "clientid")
                   + "/subscriptions",
                 request, &subscription_row);
}

step list_topics(const v4_request& request) {
  return one_page({"/topics?", &topic_row}, request);
}

step find_topic(const v4_request& request) {
  return look_up("/topics/" + path_value(request, "topic"), request,
                 &topic_row);
}

step list_bans(const v4_request& request) {
  if (request.is_joined && paging_of(request.fields))
    return all_pages({"/banned?", &ban_row});
  return one_page({"/banned?", &ban_row}, request);
}

step add_ban(const v4_request& request) {
  constexpr std::int64_t default_seconds = 300;
  const auto& fields = request.fields;
  if (member_of(fields, "as") == nullptr || member_of(fields, "who") == nullptr)
    return result_of(
      {result_code::missing_parameter, "a ban needs the fields as and who"});
  auto ban = only(fields, {"as", "who", "reason", "until"});
  if (member_of(ban, "until") == nullptr)
    ban["until"] = base::wall_ms() / 1'000 + default_seconds;
  ban["replace"] = true;
  return {v5_request{api_method::post, "/banned", json::serialize(ban)},
          [](api_result&& answer) {
            return answer.status == 200
                     ? with_data(ban_row(answer.body.value().as_object()))
                     : result_of(outcome_of(answer));
          }};
}

step delete_ban(const v4_request& request) {
  return remove("/banned/" + path_value(request, "as") + '/'
                + path_value(request, "who"));
}

} // namespace troupe::admin::v4
