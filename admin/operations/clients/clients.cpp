#include "admin/operations/clients/clients.hpp"

#include "actors/operations/operations.hpp"
#include "actors/routing/shard_queries.hpp"
#include "admin/operations/clients/client_pages.hpp"
#include "admin/operations/clients/subscriptions.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_replies.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/secrets.hpp"
#include "base/wall_time.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <map>
#include <thread>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

base::error no_such_client(std::string_view id) {
  return not_found(
    "no client " + in_quotes(id)
    + " is connected; troupe ctl clients list shows the connected clients");
}

/// Looks for the session of a client that is not connected. If the client has
/// just left another node, that node may still be about to release the session.
base::result<std::optional<actors::offline_session>>
find_offline_session(actors::node& node, const std::string& id,
                     const std::string& tenant, bool with_messages = false) {
  constexpr std::chrono::seconds release_timeout{1};
  constexpr std::chrono::milliseconds poll_interval{20};
  auto& shared = node.shared();
  const actors::shard_queries queries{shared,
                                      {actors::freshness::current_or_isolated}};
  actors::operations ask(node, tenant);
  const auto deadline = std::chrono::steady_clock::now() + release_timeout;
  for (; shared.clustered(); std::this_thread::sleep_for(poll_interval)) {
    auto found = queries.ask(shard::shard_of(id, shared.shard_count()),
                             actors::session_query{id, with_messages});
    if (!found)
      return found.error();
    if (found->owner.life == shared.options.life)
      break;
    if (found->offline && !ask.sees(found->offline->tenant))
      found->offline.reset();
    if (!found->owner || shared.cut_off.load()
        || std::chrono::steady_clock::now() >= deadline)
      return std::move(found->offline);
  }
  return ask.offline(id, with_messages);
}

json::object offline_details(actors::operations& ask,
                             const actors::offline_session& session) {
  const auto waiting = ask.waiting_for(session);
  auto row = client_row(session);
  row["mqueue_len"] =
    waiting.count
    + (session.kept > session.in_flight ? session.kept - session.in_flight : 0);
  row["mqueue_len_is_least"] = waiting.more;
  return row;
}

base::result<std::vector<actors::open_message>>
find_messages(const operation_context& context,
              const list_client_messages& request) {
  // The messages before a page of an offline session have to be read too.
  constexpr std::size_t offline_max = 1'000;
  const auto which = request.in_flight ? actors::open_messages::in_flight
                                       : actors::open_messages::queued;
  if (auto found =
        actors::messages_of(context.node, request.id, which, request.position,
                            request.limit, request.tenant))
    return std::move(*found);
  if (context.connected_only)
    return no_such_session(request.id);
  actors::operations ask(context.node);
  const auto session =
    find_offline_session(context.node, request.id, request.tenant, true);
  if (!session)
    return session.error();
  if (!*session)
    return no_such_session(request.id);
  auto found = ask.messages_for(
    **session, which, std::min(request.position + request.limit, offline_max));
  if (!found)
    return unavailable("a shard has not answered in time");
  const auto skipped = std::min(request.position, found->size());
  found->erase(found->begin(),
               found->begin() + static_cast<std::ptrdiff_t>(skipped));
  return std::move(*found);
}

} // namespace

base::error no_such_session(std::string_view id) {
  return not_found("no client " + in_quotes(id)
                   + " is connected or has a stored session");
}

operation_result list_clients::run(const operation_context& context) const {
  constexpr std::size_t page_min = 1'000;
  const auto after = key_of_cursor(cursor);
  if (!after)
    return after.error();
  actors::operations::client_query query;
  query.after_id = after->substr(0, after->find('\0'));
  query.like_client_id = like;
  if (!user.empty())
    query.user_names = {user};
  query.listener = listener;
  query.tenant = tenant;
  // Pages are not sorted, so all are read to find the first clients by ID.
  std::multimap<std::string, actors::client_info> first;
  std::size_t count = 0;
  actors::operations::client_page page;
  do {
    page = actors::operations(context.node)
             .clients(query, 0, std::max(limit, page_min), page.next);
    count += page.passed + page.rows.size();
    for (const auto& client : page.rows)
      first.emplace(client.client_id, client);
    while (first.size() > limit) {
      query.last_wanted_id = first.rbegin()->first;
      first.erase(std::prev(first.end()));
    }
  } while (page.more);
  json::array rows;
  rows.reserve(first.size());
  for (const auto& client : first)
    rows.push_back(client_row(client.second, context.node.options().name));
  auto reply = list_reply(std::move(rows), count, limit);
  add_cursor(reply, context.node.options().name);
  return reply;
}

operation_result show_client::run(const operation_context& context) const {
  actors::operations ask(context.node, tenant);
  if (const auto client = ask.client(id)) {
    auto row = client_row(*client, context.node.options().name);
    if (!skips_backlog) {
      const auto stored = ask.waiting_for(id, client->unread);
      row["mqueue_len"] = client->queued + stored.count;
      row["mqueue_len_is_least"] = stored.more;
      if (const auto backlog = ask.shared_backlog(id))
        row["shared_backlog"] = *backlog;
    }
    row["subscriptions"] = subscriptions_of(context.node, id, tenant);
    return json::value(std::move(row));
  }
  if (context.connected_only)
    return no_such_client(id);
  const auto session = find_offline_session(context.node, id, tenant);
  if (!session)
    return session.error();
  if (!*session)
    return no_such_session(id);
  auto row = offline_details(ask, **session);
  row["subscriptions"] = subscriptions_of(**session);
  return json::value(std::move(row));
}

operation_result
list_client_messages::run(const operation_context& context) const {
  const auto messages = find_messages(context, *this);
  if (!messages)
    return messages.error();
  const auto now =
    context.node.shared().message_clock.at(std::chrono::steady_clock::now());
  constexpr std::size_t payloads_max = std::size_t{2} << 20; // on one page
  std::size_t payloads = 0;
  json::array rows;
  for (const auto& message : *messages) {
    if (payloads >= payloads_max)
      break;
    const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(
      now - message.what->received_at());
    json::object row{{"msgid", std::to_string(position + rows.size())},
                     {"topic", message.what->topic()},
                     {"qos", static_cast<int>(message.qos)},
                     {"publish_at", base::wall_ms() - age.count()},
                     {"from_clientid", ""},
                     {"from_username", ""}};
    if (format != payload_format::none) {
      const auto bytes = message.what->payload();
      const std::string_view text{
        reinterpret_cast<const char*>(bytes.data()),
        std::min<std::size_t>(bytes.size(), payload_bytes_max)};
      payloads += text.size();
      row["payload"] =
        format == payload_format::plain && protocol::is_valid_utf8(text)
          ? std::string{text}
          : base::to_base64(text, base::base64::padded);
    }
    rows.push_back(std::move(row));
  }
  json::object page;
  page["meta"] =
    json::object{{"start", position}, {"position", position + rows.size()}};
  page["data"] = std::move(rows);
  return json::value(std::move(page));
}

operation_result kick_client::run(const operation_context& context) const {
  if (!actors::operations(context.node).disconnect(id, false))
    return no_such_client(id);
  return json::value{{"clientid", id}, {"kicked", true}};
}

operation_result
disconnect_client::run(const operation_context& context) const {
  using outcome = actors::operations::outcome;
  actors::operations ask(context.node, tenant);
  if (ask.disconnect(id, discard))
    return json::value{
      {"clientid", id}, {"kicked", true}, {"discarded", discard}};
  if (context.connected_only)
    return no_such_client(id);
  const auto session = find_offline_session(context.node, id, tenant);
  if (!session)
    return session.error();
  if (!*session)
    return discard ? no_such_session(id) : no_such_client(id);
  if (!discard)
    return not_found("client " + in_quotes(id)
                     + " is offline and has a stored session: use --discard "
                       "to end the session");
  switch (ask.end_session(id)) {
  case outcome::none:
    return no_such_session(id);
  case outcome::late:
    return unavailable("the client's shard has not answered in time; "
                       "check troupe ctl clients show before you try again");
  case outcome::done:
    break;
  }
  return json::value{{"clientid", id}, {"kicked", false}, {"discarded", true}};
}

std::string disconnect_client::log_text() const {
  return log_word(id) + (discard ? " --discard" : "");
}

operation_list client_operations() {
  return entries_of<list_clients, show_client, list_client_messages,
                    kick_client, disconnect_client>;
}

} // namespace troupe::admin::ops
