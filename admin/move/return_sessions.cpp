// Moves sessions from this broker back to the other one (ADR 83).

#include "actors/node.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/tenants/group_names.hpp"
#include "admin/move/handover.hpp"
#include "admin/move/link_hold.hpp"
#include "admin/move/remote_nodes.hpp"
#include "admin/move/session_users.hpp"
#include "server/text/json_fields.hpp"

#include <map>
#include <ranges>
#include <set>

namespace troupe::admin::move {

namespace {
namespace returning {

using net::drivers::rejected;
using outcome = moved_client::outcome;

constexpr int rounds_max = 10;
/// The link waits while so many clients are copied, all at the same time.
constexpr std::size_t held_clients_max = 16;

/// Tells the messages that would reach other clients too if they were published
/// again, since EMQX cannot queue a message for one client.
class shared_topics {
public:
  /// The clients must have no subscriptions at the other broker.
  shared_topics(handover& batch, const clients& all) {
    std::map<std::string, const moved_client*> first_with;
    for (const auto* client : open_of(all)) {
      for (const auto& one : client->record->subscriptions)
        filters_[one.filter] = filters_.contains(one.filter);
      for (const auto& one : queue_of(*client)) {
        const std::string topic{one.what.message->topic()};
        if (first_with.try_emplace(topic, client).first->second != client)
          topics_.insert(topic);
      }
    }
    // Each thread writes only the filters that no other client has.
    batch.each(all, [this](moved_client& client, handover::worker& with) {
      for (const auto& one : client.record->subscriptions)
        if (auto& is_shared = filters_.at(one.filter); !is_shared)
          is_shared =
            !demand(with.api.rows("/routes/"
                                  + net::drivers::percent_encoded(one.filter)))
               .empty();
    });
  }

  bool reaches_only(const moved_client& client, std::string_view topic) const {
    bool matches = false;
    for (const auto& one : client.record->subscriptions)
      if (protocol::matches(one.filter, topic)) {
        if (filters_.at(one.filter))
          return false;
        matches = true;
      }
    return matches && !topic.starts_with('$') && !topics_.contains(topic);
  }

private:
  std::map<std::string, bool> filters_; ///< whether others have the filter
  std::set<std::string, std::less<>> topics_; ///< in several queues
};

/// Leaves each client without a session at the other broker, and with an
/// offline one here.
void prepare(handover& batch, const clients& all) {
  for (auto* client : open_of(all))
    if (!client->is_here())
      client->result = client->there ? outcome::already : outcome::no_session;
    else if (auto why = obstacle_to_return(batch, *client); !why.empty())
      client->fail(std::move(why));
  locate(batch.context(), open_of(all), batch.tenant());
  for (auto* client : open_of(all))
    if (client->here.owner)
      client->fail("it keeps connecting to this broker; block it at the load "
                   "balancer");
    else if (!client->here.offline)
      client->result = outcome::no_session;
  // After an interrupted hand-over, each side has a part of the queue.
  const auto interrupted = open_of(all, [&](const moved_client& client) {
    return batch.was_last_there(client);
  });
  take_sessions(batch, interrupted);
  for (auto* client : interrupted)
    if (client->result != outcome::failed) {
      client->result = outcome::open;
      client->there.reset();
    }
  batch.each(open_of(all, [](const auto& x) { return x.there.has_value(); }),
             [&](moved_client& client, auto&) {
               batch.connect(client.id, 0)->leave(true);
             });
}

/// A group loses its queue with its last member, and a queue cannot go back.
void keep_members_of_backlogs(const handover& batch, const clients& all) {
  const auto members = open_of(all, [](const moved_client& client) {
    return std::ranges::any_of(
      client.record->subscriptions,
      [](const auto& one) { return !one.share_name.empty(); });
  });
  if (members.empty())
    return;
  for (const auto& group :
       demand(actors::find_groups(batch.context().node.shared())))
    for (auto* client : open_of(members))
      for (const auto& one : client->record->subscriptions)
        if (group.backlog > group.leased && !group.declared
            && one.share_name == group.name.share_name
            && one.filter == group.name.filter)
          client->fail("messages wait for its shared group "
                       + net::drivers::cited(one.share_name)
                       + "; let a member receive them, or keep them here with "
                         "troupe ctl groups create");
}

std::unique_ptr<remote_session> subscribe_there(const handover& batch,
                                                const moved_client& client) {
  const auto& subscriptions = client.record->subscriptions;
  const auto prefix = actors::tenant_group_prefix(batch.tenant());
  std::vector<std::string> filters;
  filters.reserve(subscriptions.size());
  std::vector<protocol::subscription_request> requests;
  for (const auto& one : subscriptions) {
    std::string_view group = one.share_name;
    group.remove_prefix(group.starts_with(prefix) ? prefix.size() : 0);
    auto options = one.options;
    options.handling = protocol::retain_handling::do_not_send;
    if (!one.stream_cursor)
      requests.push_back(
        {filters.emplace_back(actors::whole_filter(group, one.filter)),
         options});
  }
  auto remote = batch.connect(client.id, client.here.offline->expiry_interval);
  remote->subscribe(requests);
  return remote;
}

/// Replaces sessions at the other broker with copies of those here.
struct copier {
  handover& batch;
  const shared_topics shared;
  remote_nodes nodes{batch};

  /// @returns the clients whose copies still miss a message after all rounds.
  clients copy_all(const clients& all) {
    for (auto* client : open_of(all))
      client->staged.reset();
    link_hold none; // Most clients get no message meanwhile.
    const auto busy = copy_round(all, none);
    clients left;
    for (const auto part : std::views::chunk(busy, held_clients_max)) {
      clients some(part.begin(), part.end());
      for (int round = 1; round < rounds_max && !some.empty(); ++round) {
        link_hold hold{batch};
        batch.read_backlogs(some);
        some = copy_round(some, hold);
      }
      left.append_range(some);
    }
    return left;
  }

  /// A message that comes meanwhile, and that the link does not hold, may be
  /// missing there, or ahead of older ones.
  /// @returns the clients that have got such a message.
  clients copy_round(const clients& all, link_hold& hold) {
    // The link must not bring a message of the backlog to the new session.
    batch.wait_for_link(
      open_of(all, [](const auto& x) { return !x.backlog.empty(); }),
      server::link_direction::outbound);
    if (hold.begin(all))
      batch.read_backlogs(all);
    batch.each(all, [&](moved_client& client, handover::worker& with) {
      leave_out_held(client.backlog, hold);
      copy(client, with.api);
    });
    if (!open_of(all).empty())
      nodes.await_routes();
    hold.end();
    batch.wait_for_link(all, server::link_direction::inbound);
    batch.read_backlogs(all);
    return open_of(
      all, [&](const moved_client& x) { return misses_message(x, hold); });
  }

  /// An unlinked message must not pass a held one, so it waits for a next
  /// round.
  void leave_out_held(message_list& backlog, const link_hold& hold) const {
    const auto first = std::ranges::find_if(
      backlog, [&](const auto& one) { return hold.holds(one); });
    const auto waits = [&](const shard::kept_message& one) {
      return hold.holds(one)
             || !is_linked(batch.link(), one.what.message->topic());
    };
    backlog.erase(std::remove_if(first, backlog.end(), waits), backlog.end());
  }

  void copy(moved_client& client, rules::connectors::emqx_api& api) {
    auto queue = queue_of(client);
    std::erase_if(queue, [&](const auto& one) {
      return !shared.reaches_only(client, one.what.message->topic());
    });
    if (client.staged)
      batch.connect(client.id, 0)->leave(true);
    client.staged = std::move(client.backlog);
    const auto remote = subscribe_there(batch, client);
    const auto node = queue.empty() ? "" : nodes.node_of(client.id, api);
    // Messages in flight would be repeated even after they have expired.
    remote->leave(false);
    if (!queue.empty())
      nodes.publish(node, queue, api);
  }

  bool misses_message(const moved_client& client, const link_hold& hold) const {
    const auto place_of = [](const shard::kept_message& one) {
      return std::pair{one.what.position.shard, one.what.position.sequence};
    };
    const std::set copied(std::from_range, client.staged.value()
                                             | std::views::transform(place_of));
    return std::ranges::any_of(client.backlog, [&](const auto& one) {
      return !copied.contains(place_of(one)) && !hold.holds(one)
             && shared.reaches_only(client, one.what.message->topic());
    });
  }
};

void check_there(moved_client& client, handover::worker& with) {
  const auto row = demand(with.api.client(client.id));
  if (!row)
    throw rejected("the other broker has not kept its session; check that the "
                   "listener of move.server leaves client IDs as they are");
  if (const auto limit = server::number_in(*row, "max_mqueue");
      limit != 0 && queue_of(client).size() > limit)
    throw rejected("its queue is longer than max_mqueue_len of the other "
                   "broker's listener, which is "
                   + std::to_string(limit));
}

} // namespace returning
} // namespace

std::string obstacle_to_return(const handover& batch,
                               const moved_client& client) {
  if (!client.is_here() || !client.there || batch.was_last_there(client)
      || server::text_in(*client.there, "connected") != "true")
    return {};
  return "it is connected to the other broker, and also has a session at this "
         "one; end the outdated session";
}

void return_sessions(handover& batch, const clients& all) {
  using namespace returning;
  prepare(batch, all);
  note_users_here(batch, all);
  batch.edit(all);
  keep_members_of_backlogs(batch, all);
  batch.wait_for_link(all);
  batch.read_backlogs(all);
  copier copies{batch, {batch, all}};
  const auto& shared = copies.shared;
  batch.each(copies.copy_all(all), [&](moved_client& client, auto&) {
    batch.connect(client.id, 0)->leave(true);
    throw rejected("its messages come too often to keep their order, so its "
                   "session stays here; pause them, or publish them on this "
                   "broker with QoS 1 or 2, to topics of move.topics");
  });
  batch.each(all, check_there);
  keep_members_of_backlogs(batch, all);
  batch.end_here(
    all,
    "the session went back to the other broker, where the message would "
    "have reached other clients too",
    [&](moved_client& client) {
      auto left = queue_of(client);
      client.messages = std::erase_if(left, [&](const auto& one) {
        return shared.reaches_only(client, one.what.message->topic());
      });
      return left;
    });
  for (auto* client : open_of(all))
    client->result = outcome::moved;
}

} // namespace troupe::admin::move
