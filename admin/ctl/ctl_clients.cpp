#include "admin/ctl/ctl_clients.hpp"

#include "actors/operations/operations.hpp"
#include "admin/ctl/ctl_client_pages.hpp"
#include "admin/ctl/ctl_lists.hpp"
#include "admin/ctl/ctl_nodes.hpp"
#include "admin/ctl/ctl_subscriptions.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <fmt/format.h>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// So many messages of a session without a client are counted.
constexpr std::size_t count_at_most = 1'000;

json::object shown(const actors::operations::offline_session& x,
                   const actors::operations::waiting_messages& waiting) {
  auto made = object_of(x);
  made["mqueue_len"] =
    waiting.count + (x.kept > x.in_flight ? x.kept - x.in_flight : 0);
  made["mqueue_len_is_least"] = waiting.more;
  return made;
}

ctl_failure no_such_client(std::string_view id) {
  return {server::exit_failure, "no client \"" + server::printable(id)
                                  + "\" is connected; troupe ctl "
                                    "clients list shows those that are"};
}

ctl_failure no_such_session(std::string_view id) {
  return {server::exit_failure,
          "no client \"" + server::printable(id)
            + "\" is connected, and no session of it is kept"};
}

} // namespace

ctl_answer clients_list(actors::node& of, const json::object& with) {
  if (with.contains("query")) // of the API
    return clients_page(of, with);
  std::size_t limit = 0;
  if (auto wrong = read_limit(with, limit))
    return *wrong;
  auto found = actors::operations(of).clients(
    {server::text_in(with, "like"), server::text_in(with, "user"),
     server::text_in(with, "listener")},
    limit);
  json::array rows;
  rows.reserve(found.rows.size());
  for (const auto& x : found.rows)
    rows.push_back(object_of(x, of.options().name));
  return list_answer(std::move(rows), found.all, limit);
}

std::string print_clients(const json::value& answer) {
  server::table rows({"client", "user", "peer", "listener", "version",
                      "connected", "subscriptions", "in flight", "queued",
                      "received", "sent", has_nodes(answer) ? "node" : ""});
  for (const auto& one : answer.at("data").as_array()) {
    const auto& x = one.as_object();
    const auto address = server::text_in(x, "ip_address");
    rows.add({server::text_in(x, "clientid"), server::text_in(x, "username"),
              address.empty() ? "" : address + ':' + server::text_in(x, "port"),
              server::text_in(x, "listener"), server::text_in(x, "protocol"),
              server::print_duration(server::number_in(x, "connected_for")),
              server::text_in(x, "subscriptions_cnt"),
              server::text_in(x, "inflight_cnt"),
              server::text_in(x, "mqueue_len"), server::text_in(x, "recv_msg"),
              server::text_in(x, "send_msg"), server::text_in(x, "node")});
  }
  return print_list(rows, answer);
}

ctl_answer clients_show(actors::node& of, const json::object& with) {
  const auto id = server::text_in(with, "id");
  if (with.contains("messages")) // of the API
    return client_messages(of, with);
  actors::operations ask(of);
  json::object x;
  if (const auto live = ask.client(id)) {
    x = object_of(*live, of.options().name);
  } else if (with.contains("live")) {
    return no_such_client(id);
  } else {
    const auto away = ask.offline(id);
    if (!away)
      return no_such_session(id);
    x = shown(*away, ask.waiting_for(*away, count_at_most));
  }
  x["subscriptions"] = subscriptions_of(of, id);
  return x;
}

std::string print_client(const json::value& answer) {
  const auto& x = answer.as_object();
  server::table rows({"client", server::text_in(x, "clientid")});
  for (const auto& one : x) {
    const std::string key{one.key()};
    if (key == "clientid" || key == "subscriptions"
        || key == "mqueue_len_is_least" || one.value().is_null())
      continue;
    auto text = server::text_in(x, key);
    if (key == "mqueue_len" && x.contains("mqueue_len_is_least")
        && x.at("mqueue_len_is_least").as_bool())
      text = "at least " + text;
    if (key == "expires_in" || key == "connected_for")
      text = server::print_duration(server::number_in(x, key));
    rows.add({key, std::move(text)});
  }
  auto text = rows.text();
  if (const auto& its = x.at("subscriptions"); !its.as_array().empty())
    text += '\n' + print_subscription_rows(its.as_array()).text();
  return text;
}

ctl_answer clients_kick(actors::node& of, const json::object& with) {
  const auto id = server::text_in(with, "id");
  if (!actors::operations(of).disconnect(id, false))
    return no_such_client(id);
  return json::object{{"clientid", id}, {"kicked", true}};
}

ctl_answer clients_disconnect(actors::node& of, const json::object& with) {
  using outcome = actors::operations::outcome;
  const auto id = server::text_in(with, "id");
  const bool discard = with.contains("discard");
  actors::operations ask(of);
  const bool was_there = ask.disconnect(id, discard);
  if (was_there || !discard || with.contains("live")) {
    if (!was_there && with.contains("live"))
      return no_such_client(id);
    if (!was_there)
      return ask.offline(id) ? ctl_failure{server::exit_failure,
                                           "client \"" + server::printable(id)
                                             + "\" is away, its session is "
                                               "kept: --discard ends it"}
                             : no_such_client(id);
    return json::object{
      {"clientid", id}, {"kicked", true}, {"discarded", discard}};
  }
  switch (ask.end_session(id)) {
  case outcome::none:
    return no_such_session(id);
  case outcome::late:
    return ctl_failure{server::exit_failure,
                       "its shard has not answered in ten seconds: see "
                       "troupe ctl clients show before you try again"};
  case outcome::done:
    break;
  }
  return json::object{{"clientid", id}, {"kicked", false}, {"discarded", true}};
}

std::string print_disconnected(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto name =
    "client \"" + server::printable(server::text_in(x, "clientid")) + '"';
  const bool discarded = x.contains("discarded") && x.at("discarded").as_bool();
  if (!x.at("kicked").as_bool())
    return "the session of " + name + " was ended\n";
  return name + " was disconnected"
         + (discarded ? ", and its session ended\n" : "\n");
}

} // namespace troupe::admin
