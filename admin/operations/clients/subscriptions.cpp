#include "admin/operations/clients/subscriptions.hpp"

#include "actors/operations/client_subscriptions.hpp"
#include "actors/operations/operations.hpp"
#include "actors/operations/subscription_lists.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/clients/clients.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_replies.hpp"
#include "admin/operations/operation_table.hpp"
#include "protocol/topic.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

json::array rows_of(const std::vector<actors::listed_subscription>& all) {
  json::array rows;
  rows.reserve(all.size());
  for (const auto& x : all)
    rows.push_back(json::object{
      {"clientid", x.client_id},
      {"topic", x.filter},
      {"qos", static_cast<int>(x.options.maximum_qos)},
      {"nl", x.options.no_local ? 1 : 0},
      {"rap", x.options.retain_as_published ? 1 : 0},
      {"rh", static_cast<int>(x.options.handling)},
      {"subscription_identifier",
       x.identifier == 0 ? json::value(nullptr) : json::value(x.identifier)},
      {"connected", x.is_connected}});
  return rows;
}

template <class Row>
json::value part_reply(const operation_context& context, json::array&& rows,
                       const actors::sorted_rows<Row>& found,
                       std::size_t limit) {
  auto reply = list_reply(std::move(rows), found.count, limit);
  auto& meta = reply.at("meta").as_object();
  meta["hasnext"] = found.has_more;
  if (found.is_estimate)
    meta["count_estimated"] = true;
  add_cursor(reply, context.node.options().name);
  return reply;
}

bool is_other_node(const operation_context& context, const std::string& name) {
  return !name.empty() && name != context.node.options().name;
}

operation_result subscription_result(actors::subscribed what,
                                     const std::string& id,
                                     const std::string& filter,
                                     json::object&& reply) {
  using actors::subscribed;
  switch (what) {
  case subscribed::no_client:
    return not_found("no client " + in_quotes(id) + " is connected");
  case subscribed::no_subscription:
    return invalid("client " + in_quotes(id) + " has not subscribed to "
                   + in_quotes(filter));
  case subscribed::refused:
    return invalid(
      in_quotes(filter)
      + " is not a valid topic filter, or the client may not subscribe to it");
  case subscribed::busy:
    return unavailable("another subscription of the client is in progress, a "
                       "shard has no leader, or an ACL source has failed; try "
                       "again");
  case subscribed::undecided:
    return unavailable("the ACL source did not answer in time; try again");
  case subscribed::done:
    break;
  }
  return json::value(std::move(reply));
}

} // namespace

json::array subscriptions_of(actors::node& node, const std::string& client_id,
                             const std::string& tenant) {
  // Without offline sessions no shard is asked, so there is no error.
  return rows_of(
    actors::find_subscriptions(
      node, {.tenant = tenant, .client_id = client_id, .limit = list_rows_max})
      ->rows);
}

json::array subscriptions_of(const actors::offline_session& session) {
  std::vector<actors::listed_subscription> found;
  found.reserve(session.subscriptions.size());
  for (const auto& one : session.subscriptions)
    found.push_back(
      {session.client_id,
       actors::whole_filter(actors::share_name_of(one), one.filter),
       one.options, one.identifier, false, true});
  std::sort(found.begin(), found.end(),
            [](const auto& a, const auto& b) { return a.filter < b.filter; });
  return rows_of(found);
}

operation_result
list_subscriptions::run(const operation_context& context) const {
  if (!topic.empty() && !protocol::parse_subscription_filter(topic))
    return invalid(in_quotes(topic) + " is not a valid topic filter");
  if (!match.empty() && !protocol::is_valid_topic_name(match))
    return invalid(
      in_quotes(match)
      + " is not a valid topic name: it must not be empty or contain + or #");
  auto after = key_of_cursor(cursor);
  if (!after)
    return after.error();
  if (is_other_node(context, only_node))
    return list_reply({}, 0, limit);
  actors::operations ask(context.node, tenant);
  if (!client.empty() && !ask.client(client)) {
    const auto session = ask.offline(client);
    if (!session)
      return session.error();
    if (!*session)
      return no_such_session(client);
  }
  actors::subscription_search search{{.topic = topic,
                                      .match = match,
                                      .within = within,
                                      .share_name = share_name},
                                     tenant,
                                     client,
                                     durable,
                                     !context.connected_only,
                                     std::move(*after),
                                     std::max<std::size_t>(limit, 1)};
  if (qos)
    search.selection.qos = static_cast<std::uint8_t>(*qos);
  const auto found = actors::find_subscriptions(context.node, search);
  if (!found)
    return found.error();
  auto rows = rows_of(found->rows);
  for (std::size_t i = 0; i < rows.size(); ++i)
    rows[i].as_object()["durable"] = found->rows[i].is_durable;
  return part_reply(context, std::move(rows), *found, limit);
}

operation_result list_topics::run(const operation_context& context) const {
  auto after = key_of_cursor(cursor);
  if (!after)
    return after.error();
  if (is_other_node(context, only_node))
    return list_reply({}, 0, limit);
  const auto& name = context.node.options().name;
  const auto found =
    actors::find_filters(context.node,
                         {.selection = {.topic = topic, .like = like},
                          .tenant = tenant,
                          .with_offline = !context.connected_only,
                          .after = std::move(*after),
                          .limit = std::max<std::size_t>(limit, 1)},
                         context.connected_only ? name : "", only_node.empty());
  if (!found)
    return found.error();
  json::array rows;
  for (const auto& one : found->rows) {
    json::object row{{"topic", one.filter},
                     {"node", name},
                     {"subscribers", one.connected},
                     {"subscribers_offline", one.offline}};
    if (one.is_estimate)
      row["estimated"] = true;
    // `merge_replies` corrects an estimate with this, and removes it.
    if (context.connected_only)
      row["holding"] = one.holding;
    rows.push_back(std::move(row));
  }
  return part_reply(context, std::move(rows), *found, limit);
}

operation_result subscribe_client::run(const operation_context& context) const {
  if (qos > 2 || rh > 2 || nl > 1 || rap > 1)
    return invalid("qos and rh have to be 0, 1 or 2, and nl and rap 0 or 1");
  const auto done = actors::subscribe_for(
    context.node, id, topic,
    {.maximum_qos = static_cast<protocol::qos>(qos),
     .no_local = nl == 1,
     .retain_as_published = rap == 1,
     .handling = static_cast<protocol::retain_handling>(rh)},
    tenant);
  return subscription_result(done, id, topic,
                             {{"clientid", id},
                              {"topic", topic},
                              {"node", context.node.options().name},
                              {"qos", qos},
                              {"nl", nl},
                              {"rap", rap},
                              {"rh", rh}});
}

std::string subscribe_client::log_text() const {
  return log_word(id) + ' ' + log_word(topic) + " --qos " + std::to_string(qos);
}

operation_result
unsubscribe_client::run(const operation_context& context) const {
  return subscription_result(
    actors::unsubscribe_for(context.node, id, topic, tenant), id, topic,
    {{"clientid", id}, {"topic", topic}, {"ended", true}});
}

std::string unsubscribe_client::log_text() const {
  return log_word(id) + ' ' + log_word(topic);
}

operation_list subscription_operations() {
  return entries_of<list_subscriptions, list_topics, subscribe_client,
                    unsubscribe_client>;
}

} // namespace troupe::admin::ops
