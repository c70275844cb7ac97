// Moves sessions from the other broker to this one (ADR 83).

#include "actors/tenants/group_names.hpp"
#include "admin/move/handover.hpp"
#include "admin/move/session_users.hpp"
#include "auth/tenant_name.hpp"
#include "rules/connectors/rendering.hpp"
#include "server/text/json_fields.hpp"

#include <map>
#include <thread>

namespace troupe::admin::move {

namespace {
namespace taking {

using net::drivers::cited;
using net::drivers::rejected;
using outcome = moved_client::outcome;

std::uint32_t expiry_there(const moved_client& client) {
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(
    server::number_in(*client.there, "expiry_interval"), shard::never_expires));
}

/// Finishes the clients that have nothing to move.
void sort_out(const handover& batch, moved_client& client) {
  if (auto obstacle = obstacle_to_take(batch, client); !obstacle.empty())
    return client.fail(std::move(obstacle));
  if (client.there && expiry_there(client) != 0)
    return;
  if (client.there) // Unlike a kick, a takeover publishes no Will.
    batch.connect(client.id, 0)->leave(true);
  client.result = client.is_here() ? outcome::already : outcome::no_session;
}

/// The client has used the other broker since its session here was made, so it
/// may have carried out the commands that wait here. Without a subscription it
/// has received none, and its firmware may never subscribe again.
void replace_outdated(handover& batch, const clients& all) {
  const auto outdated = open_of(all, [&](const moved_client& client) {
    return client.here.offline && !batch.was_last_there(client)
           && !client.subscriptions.empty();
  });
  batch.edit(outdated);
  batch.read_backlogs(outdated);
  batch.end_here(outdated,
                 "the client's session at the other broker has replaced the "
                 "session that had the message",
                 queue_of);
  for (auto* client : outdated) {
    client->record.reset();
    client->backlog.clear();
  }
}

/// EMQX scans all subscriptions to find those of one client, so it is asked
/// only if the number that a takeover has renewed differs from the list's. Its
/// tables follow a takeover with a delay.
void check_subscriptions(const handover& batch, moved_client& client,
                         rules::connectors::emqx_api& api) {
  const auto path = "/clients/" + net::drivers::percent_encoded(client.id);
  const auto agrees = [&](const boost::json::value& row) {
    return server::number_in(row.as_object(), "subscriptions_cnt")
           == client.subscriptions.size();
  };
  for (int tries = 0; tries < 10; ++tries) {
    if (const auto rows = demand(api.rows(path));
        !rows.empty() && std::ranges::all_of(rows, agrees))
      return;
    std::this_thread::sleep_for(std::chrono::milliseconds{10 * tries * tries});
    client.set_subscriptions(demand(api.subscriptions(client.id)));
    listed_filters filters{api, batch.groups()};
    client.resolve_subscriptions(filters);
    if (client.result == outcome::failed)
      throw rejected(client.error);
  }
  throw rejected("the other broker's API does not list all its subscriptions");
}

shard::subscription_record record_of(const remote_subscription& one,
                                     const handover& batch) {
  const auto parsed = protocol::parse_subscription_filter(one.filter);
  if (!parsed
      || !parsed.value().filter.starts_with(
        auth::tenant_prefix(batch.tenant())))
    throw rejected("its subscription " + cited(one.filter)
                   + " is invalid, or outside the topics of the tenant");
  shard::subscription_record made;
  made.filter = parsed.value().filter;
  made.options.maximum_qos = one.qos;
  if (const auto group = parsed.value().share_name; !group.empty())
    made.share_name = actors::tenant_group_prefix(batch.tenant()).append(group);
  else
    made.options.keeps_qos0 = batch.keeps_qos0();
  return made;
}

void resume_there(const handover& batch, moved_client& client,
                  rules::connectors::emqx_api& api) {
  client.remote = batch.connect(client.id, expiry_there(client),
                                server::text_in(*client.there, "node"));
  if (!client.remote->has_resumed()) {
    client.remote->leave(true);
    throw rejected("the other broker has not resumed its session; check that "
                   "the listener of move.server leaves client IDs as they are");
  }
  check_subscriptions(batch, client, api);
  std::erase_if(client.subscriptions, [&](const auto& one) {
    return is_marker_topic(batch.link(), one.filter);
  });
  for (const auto& one : client.subscriptions)
    record_of(one, batch); // Here, it fails only this client.
}

void subscribe_here(handover& batch, const clients& all) {
  for (auto* client : open_of(all))
    client->here.offline.emplace().expiry_interval = expiry_there(*client);
  batch.edit(all, [&](moved_client& client, actors::session_edit& edit) {
    edit.user = user_of(batch, client);
    for (const auto& one : client.subscriptions)
      edit.subscriptions.push_back(record_of(one, batch));
  });
}

/// `settle` finds only those copies of a backlog that the link could have made.
void note_returned(handover& batch, const clients& interrupted) {
  batch.read_backlogs(interrupted);
  for (auto* client : interrupted)
    for (const auto& one : std::exchange(client->backlog, {}))
      if (const auto& x = *one.what.message;
          !is_linked(batch.link(), x.topic()))
        client->returned.emplace(x.topic(), returned_id(x));
}

/// The link repeats messages after a failure. `settle` would remove one copy,
/// and leave the other ahead of older messages in the backlog.
bool is_repeated(const handover& batch, moved_client& client,
                 const remote_packet& one) {
  // The device may wait for the PUBREL of a QoS 2 message that was in flight.
  if (one.id.empty() || !is_linked(batch.link(), one.message->topic())
      || (one.dup && one.message->qos() == protocol::qos::exactly_once))
    return false;
  using namespace rules::connectors;
  return !client.from_link
            .insert(one.id + ' ' + fingerprint(one.message->topic())
                    + fingerprint(text_in(one.message->payload())))
            .second;
}

std::vector<remote_packet>
missing_here(const handover& batch, moved_client& client,
             std::span<const remote_packet> packets) {
  const auto prefix = auth::tenant_prefix(batch.tenant());
  std::vector<remote_packet> missing;
  for (const auto& one : packets) {
    const std::string topic{one.message ? one.message->topic() : prefix};
    if (!topic.starts_with(prefix))
      throw rejected("its message to " + cited(topic)
                     + " is outside the topics of the tenant");
    if (!client.returned.contains({topic, one.id})
        && !is_repeated(batch, client, one))
      missing.push_back(one);
  }
  return missing;
}

/// Stages what the other broker has queued. It sends only a few messages ahead
/// of their acknowledgements, and these follow each commit.
void read_queues(handover& batch, const clients& all) {
  batch.each(
    all, [](moved_client& client, auto&) { client.remote->begin_reading(); });
  std::atomic<std::size_t> all_bytes = 0;
  for (auto reading = open_of(all); !reading.empty();) {
    batch.each(reading, [&](moved_client& client, auto&) {
      const auto packets = client.remote->read_next();
      client.staged.reset();
      if (packets.empty())
        return;
      auto& kept = client.staged.emplace(client.record->kept);
      stage(kept, missing_here(batch, client, packets));
      const auto bytes = bytes_of(kept);
      if (kept.size() > actors::session_messages_max
          || bytes > actors::session_bytes_max)
        throw rejected("its queue is too long; let it receive the first part "
                       "from this broker, and then take the rest");
      const auto sum = all_bytes += bytes - bytes_of(client.record->kept);
      if (sum > actors::all_sessions_bytes_max)
        throw rejected("the queues of its batch are too large for one run");
    });
    reading =
      open_of(reading, [](const auto& x) { return x.staged.has_value(); });
    batch.edit(reading, [](moved_client& client, actors::session_edit& edit) {
      edit.kept = std::move(client.staged);
    });
  }
}

/// Only these messages can have reached the sessions of both brokers.
message_list take_linked(const handover& batch, message_list& from) {
  auto linked = std::exchange(from, {});
  std::erase_if(linked, [&](const shard::kept_message& one) {
    return !is_linked(batch.link(), one.what.message->topic());
  });
  return linked;
}

bool has_staged(const moved_client& client) {
  return std::ranges::any_of(client.record->kept, is_staged);
}

/// Moves the queues, without the messages that the link has brought here too.
void move_queues(handover& batch, const clients& all) {
  struct first_reading {
    std::size_t count = 0;
    message_list backlog{};
  };
  std::map<const moved_client*, first_reading> first;
  batch.wait_for_link(all);
  read_queues(batch, all);
  batch.wait_for_link(all);
  batch.read_backlogs(open_of(all, has_staged));
  for (auto* client : open_of(all))
    first[client] = {client->record->kept.size(),
                     take_linked(batch, client->backlog)};
  batch.wait_for_link(
    open_of(all, [&](const auto& x) { return !first[&x].backlog.empty(); }));
  read_queues(batch, all);
  const auto late = open_of(all, [&](const moved_client& x) {
    return x.record->kept.size() > first[&x].count;
  });
  batch.wait_for_link(late);
  batch.read_backlogs(late);
  batch.edit(open_of(all, has_staged), [&](moved_client& client,
                                           actors::session_edit& edit) {
    settle(edit.kept.emplace(client.record->kept), first[&client].backlog,
           first[&client].count, take_linked(batch, client.backlog));
  });
}

void end_there(moved_client& client, handover::worker&) {
  std::vector<std::string_view> filters;
  filters.reserve(client.subscriptions.size());
  for (const auto& one : client.subscriptions)
    filters.push_back(one.filter);
  // The list has as many filters as the session, so this compares the two.
  if (!client.remote->unsubscribe(filters))
    throw rejected("its subscriptions differ from those that the other "
                   "broker's API has listed");
  client.remote->leave(true);
  client.remote.reset();
  client.messages = client.record->kept.size();
  client.result = outcome::moved;
}

} // namespace taking
} // namespace

std::string obstacle_to_take(const handover& batch,
                             const moved_client& client) {
  using namespace taking;
  if (!client.there || expiry_there(client) == 0)
    return {};
  if (client.here.owner)
    return "it is connected to this broker, and also has a session at the "
           "other one; end the outdated session";
  if (const auto user = server::text_in(*client.there, "username");
      !batch.was_last_there(client) && batch.is_foreign_user(user))
    return "its user " + cited(user)
           + " could not resume the session here; give the user the tenant of "
             "the list";
  for (const auto& one : client.subscriptions)
    if (const auto tried =
          net::drivers::attempt([&] { record_of(one, batch); });
        tried.what != net::drivers::outcome::kind::done)
      return tried.reason;
  return {};
}

void take_sessions(handover& batch, const clients& all) {
  using namespace taking;
  batch.each(all, [&](moved_client& x, auto&) { sort_out(batch, x); });
  const auto interrupted = open_of(all, [&](const moved_client& client) {
    return client.here.offline && batch.was_last_there(client);
  });
  note_users_there(batch, all);
  replace_outdated(batch, all);
  batch.each(all, [&](moved_client& client, handover::worker& with) {
    resume_there(batch, client, with.api);
  });
  // What the clients have received there must not reach their sessions here.
  batch.wait_for_link(all);
  subscribe_here(batch, all);
  forget_users(batch, all);
  note_returned(batch, interrupted);
  move_queues(batch, all);
  batch.each(all, end_there);
}

} // namespace troupe::admin::move
