#include "actors/operations/offline_sessions.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/reactor_calls.hpp"
#include "actors/shards/shard_actor.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>
#include <cassert>
#include <map>

namespace troupe::actors {

namespace {
namespace offline_steps {

/// It outlasts an election.
const auto commit_limit = wait_limit::or_shutdown(std::chrono::seconds{20});

base::error no_answer() {
  return {base::error_kind::unavailable,
          "a shard does not answer; see troupe ctl cluster status"};
}

base::error in_use() {
  return {base::error_kind::conflict,
          "the client has connected to this broker during the hand-over"};
}

/// Waits until every shard has applied what a reactor has sent so far.
bool flush_shards(shared_state& node, std::size_t from) {
  std::vector<shard_proposal> barriers;
  barriers.reserve(node.shard_count());
  for (std::size_t i = 0; i < node.shard_count(); ++i)
    barriers.push_back({from, static_cast<std::uint16_t>(i)});
  return propose_and_wait(node, std::move(barriers), commit_limit);
}

/// Owns a session for one log entry, like a client that leaves at once. Between
/// `begin` and its last event it belongs to the reactor.
struct editor {
  session_edit edit;
  std::shared_ptr<shard::session_record> record{}; ///< null unless applied
  std::size_t awaited = 1; ///< the barrier, and the shards of the filters

  void begin(routing_reactor& on, client_ref who) const {
    shard::claim_command claim;
    claim.client_id = edit.client_id;
    claim.who = who;
    claim.clean_start = false;
    claim.expiry_interval = edit.expiry_interval;
    claim.user = edit.user;
    claim.patience = std::chrono::seconds{1};
    claim.tenant_is_full = edit.base || edit.added; // so no session is made
    on.outboxes().to_shard(on.shard_of(edit.client_id), std::move(claim));
  }

  /// @returns whether more events are due.
  bool handle(routing_reactor& on, client_ref who, const client_event& event) {
    if (const auto* grant = std::get_if<claim_granted_ptr>(&event))
      release(on, who, **grant);
    else if (std::holds_alternative<hold_committed>(event)
             || std::holds_alternative<retained_page_ptr>(event))
      return --awaited != 0;
    return !std::holds_alternative<claim_refused>(event)
           && !std::holds_alternative<claim_superseded>(event);
  }

  void release(routing_reactor& on, client_ref who,
               const shard::claim_granted& grant) {
    const auto index = on.shard_of(edit.client_id);
    auto next = grant.record ? *grant.record : shard::session_record{};
    const bool applies =
      !edit.base
      || (next.kept.size() == edit.base->kept.size()
          && next.next_packet_identifier == edit.base->next_packet_identifier);
    if (applies) {
      for (const auto& wanted : edit.subscriptions)
        subscribe(on, who, grant.epoch, wanted, next);
      if (edit.kept)
        next.kept = std::move(*edit.kept);
      if (edit.added)
        next.kept.push_back(std::move(*edit.added));
      record = std::make_shared<shard::session_record>(next);
    }
    shard::release_command leave;
    leave.client_id = edit.client_id;
    leave.who = who;
    leave.epoch = grant.epoch;
    leave.expiry_interval = edit.expiry_interval;
    leave.unread.emplace(); // The messages of an ended session are not lost.
    if (!applies || !edit.ends)
      leave.record = std::make_shared<shard::session_record>(std::move(next));
    on.outboxes().to_shard(index, std::move(leave));
    send_barrier(on, index, who);
  }

  /// An existing subscription is repeated, for its shards' confirmations.
  void subscribe(routing_reactor& on, client_ref who, std::uint64_t epoch,
                 const shard::subscription_record& wanted,
                 shard::session_record& to) {
    auto at = std::ranges::find_if(to.subscriptions, [&](const auto& one) {
      return one.filter == wanted.filter && one.share_name == wanted.share_name;
    });
    if (at == to.subscriptions.end())
      at = to.subscriptions.insert(at, wanted);
    if (at->held())
      on.for_each_shard_of(at->filter, [this](std::uint16_t) { ++awaited; });
    on.outboxes().to_shard(
      on.shard_of(edit.client_id),
      shard::subscribe_command{edit.client_id, epoch, *at, true, who});
  }

  /// A release has no effect after a takeover, so only a read shows its
  /// success.
  base::result<record_ptr> result(const session_answer& now) const {
    const bool is_stored =
      record && !now.owner
      && (edit.ends ? !now.offline
                    : now.offline && now.offline->kept == record->kept.size());
    if (!is_stored)
      return in_use();
    return record_ptr{record};
  }
};

/// Reads one session's backlog in one shard, a page at a time.
struct backlog_part {
  std::size_t session = 0;
  shard::cursor at;
  bool is_complete = false;
  std::vector<shard::kept_message> found{};

  shard_request request(const std::string& client_id) const {
    return {0, [client_id, from = at](routing_reactor& on, client_ref who) {
              shard::fetch_read read{client_id, who, from.sequence};
              read.only_inspects = true;
              on.outboxes().to_shard(from.shard, std::move(read));
            }};
  }

  /// @returns the bytes of the messages that it has taken.
  std::size_t take(shard::fetched_page& page,
                   const shard::session_record& record) {
    std::size_t bytes = 0;
    for (auto& one : page.messages) {
      const auto has_arrived = [&](const shard::outbound_state& x) {
        return x.position.shard == at.shard
               && x.position.sequence == one.position.sequence
               && x.now != shard::outbound_state::state::sent;
      };
      if (!one.message || std::ranges::any_of(record.outbound, has_arrived))
        continue;
      bytes += one.message->memory();
      found.emplace_back(std::move(one), 0, false);
    }
    is_complete = page.complete;
    at.sequence = page.up_to;
    return bytes;
  }
};

std::vector<backlog_part>
parts_of(const std::vector<std::pair<std::string, record_ptr>>& sessions,
         const shard_map& map) {
  std::vector<backlog_part> parts;
  for (std::size_t i = 0; i < sessions.size(); ++i) {
    std::map<std::uint16_t, std::uint64_t> cursors;
    const auto& record = *sessions[i].second;
    for (const auto& x : record.subscriptions)
      if (x.held() && x.share_name.empty())
        shard::for_each_source_of(x.filter, map.count, map.keys,
                                  [&](std::uint16_t at) { cursors[at] = 0; });
    for (const auto& x : record.former_backlogs)
      cursors[x.shard] = 0;
    for (const auto& x : record.cursors)
      cursors[x.shard] = x.sequence;
    for (const auto& [index, sequence] : cursors)
      parts.push_back({i, {index, sequence}});
  }
  return parts;
}

/// Keeps the order within each shard, whatever the times are.
void merge_into(std::vector<shard::kept_message>& all,
                const std::vector<shard::kept_message>& more) {
  std::vector<shard::kept_message> merged;
  auto next = all.begin();
  for (const auto& one : more) {
    const auto accepted_at = one.what.message->accepted_at();
    while (next != all.end()
           && next->what.message->accepted_at() <= accepted_at)
      merged.push_back(*next++);
    merged.push_back(one);
  }
  merged.insert(merged.end(), next, all.end());
  all = std::move(merged);
}

} // namespace offline_steps
} // namespace

base::result<std::vector<session_answer>>
find_sessions(shared_state& node, const std::vector<std::string>& client_ids) {
  std::vector<std::pair<std::uint16_t, session_query>> queries;
  queries.reserve(client_ids.size());
  for (const auto& id : client_ids)
    queries.emplace_back(shard::shard_of(id, node.shard_count()),
                         session_query{id});
  // A single node knows owners only in memory. A client that is not among them
  // has sent its release, which the flush commits.
  std::vector<client_ref> owners(client_ids.size());
  if (!node.clustered()) {
    run_on_all(node, [&](reactor& on) {
      for (std::size_t i = 0; i < queries.size(); ++i)
        if (const auto at = queries[i].first;
            at % node.reactors.size() == on.index())
          owners[i] = node.shard_actors[at]->owner_of(client_ids[i]);
    });
    if (!offline_steps::flush_shards(node, 0))
      return offline_steps::no_answer();
  }
  std::vector<session_answer> all;
  const shard_queries shards{
    node, {freshness::current, *offline_steps::commit_limit.timeout}};
  for (auto& found : shards.ask_each(std::move(queries))) {
    if (!found)
      return found.error();
    if (const auto owner = owners[all.size()])
      *found = {.owner = owner};
    // Without an expiry, the row only holds the Will of a session that is over.
    if (found->offline && found->offline->expiry_interval == 0)
      found->offline.reset();
    all.push_back(std::move(*found));
  }
  return all;
}

base::result<std::vector<std::pair<std::string, std::string>>>
visit_connected(shared_state& node, const std::vector<std::string>& client_ids,
                const std::optional<std::string>& disconnects) {
  static constexpr kick moves{.reason = protocol::reason_code::server_moved,
                              .cause = "its session moves to another broker",
                              .after_failure = true};
  const auto found = find_sessions(node, client_ids);
  if (!found)
    return found.error();
  std::vector<std::pair<std::string, std::string>> tenants;
  const auto visit = [&](reactor& on) {
    for (std::size_t i = 0; i < client_ids.size(); ++i) {
      const auto who = (*found)[i].owner;
      const auto* client =
        who && who.life == node.options.life && who.reactor == on.index()
          ? on.clients().connection_of(who)
          : nullptr;
      if (client == nullptr)
        continue;
      tenants.emplace_back(client_ids[i], client->tenant_name());
      if (disconnects == client->tenant_name())
        on.clients().send(who, moves);
    }
  };
  for (std::size_t i = 0; i < node.reactors.size(); ++i) {
    run_on(node, i, visit);
    if (disconnects && !offline_steps::flush_shards(node, i))
      return offline_steps::no_answer();
  }
  return tenants;
}

std::vector<base::result<record_ptr>>
edit_sessions(shared_state& node, std::vector<session_edit> edits) {
  using namespace offline_steps;
  std::vector<std::string> ids;
  ids.reserve(edits.size());
  for (const auto& edit : edits)
    ids.push_back(edit.client_id);
  // A claim would disconnect a client, and publish its Will.
  const auto before = find_sessions(node, ids);
  if (!before)
    return {ids.size(), before.error()};
  std::vector<base::result<record_ptr>> results(ids.size(), in_use());
  std::vector<std::pair<std::size_t, std::shared_ptr<editor>>> editors;
  std::vector<shard_request> requests;
  for (std::size_t i = 0; i < edits.size(); ++i) {
    assert(edits[i].expiry_interval != 0);
    const auto& offline = (*before)[i].offline;
    if ((*before)[i].owner || (offline && offline->tenant != edits[i].tenant))
      continue;
    if (offline)
      edits[i].user.reset();
    const auto one = std::make_shared<editor>(editor{std::move(edits[i])});
    editors.emplace_back(i, one);
    requests.push_back(
      {0, [one](routing_reactor& on, client_ref who) { one->begin(on, who); },
       [one](routing_reactor& on, client_ref who, client_event& event) {
         return one->handle(on, who, event);
       },
       true});
  }
  const auto answers = send_requests(node, std::move(requests), commit_limit);
  const auto after = find_sessions(node, ids);
  for (std::size_t k = 0; k < editors.size(); ++k) {
    const auto& [i, one] = editors[k];
    if (!answers[k] || !after)
      results[i] = no_answer();
    else if (std::holds_alternative<claim_refused>(*answers[k]))
      results[i] =
        base::error{base::error_kind::conflict,
                    "the session has ended, or the disk has no room for it"};
    else
      results[i] = one->result((*after)[i]);
  }
  return results;
}

base::result<void> queue_for_offline(shared_state& node,
                                     const std::string& client_id,
                                     const protocol::message_ptr& message) {
  const auto failure = [&](std::string_view why,
                           base::error_kind kind = base::error_kind::conflict) {
    return base::error{kind, "the client " + protocol::printable(client_id)
                               + ' ' + std::string{why}};
  };
  const auto found = find_sessions(node, {client_id});
  if (!found)
    return found.error();
  const auto& offline = found->front().offline;
  if (found->front().owner)
    return failure("is connecting");
  if (!offline)
    return failure("has no session at this broker",
                   base::error_kind::not_found);
  if (offline->has_will) // An edit would discard it.
    return failure("is offline, and its Will is not published yet");
  if (offline->kept >= session_messages_max)
    return failure("has a full queue");
  protocol::outbound copy;
  copy.message = message;
  for (const auto& one : offline->subscriptions)
    if (one.options.maximum_qos > copy.qos && !one.stream_cursor
        && protocol::matches(one.filter, message->topic())) {
      copy.qos = one.options.maximum_qos;
      copy.subscription_identifier = one.identifier;
    }
  if (copy.qos == protocol::qos::at_most_once)
    return failure("no longer subscribes to the topic with QoS 1 or 2");
  copy.qos = std::min(copy.qos, message->qos());
  const auto stored = edit_sessions(
    node, {{.client_id = client_id,
            .expiry_interval = offline->expiry_interval,
            .tenant = offline->tenant,
            .added = shard::kept_message{std::move(copy), 0, false}}});
  if (stored.front())
    return {};
  return stored.front().error().kind == base::error_kind::conflict
           ? failure(
               "has connected again, or the disk has no room for its session")
           : stored.front().error();
}

std::vector<base::result<std::vector<shard::kept_message>>>
read_backlogs(shared_state& node,
              const std::vector<std::pair<std::string, record_ptr>>& sessions) {
  using namespace offline_steps;
  if (!flush_shards(node, 0)) // This node's replicas may lag.
    return {sessions.size(), no_answer()};
  std::vector<base::result<std::vector<shard::kept_message>>> results(
    sessions.size(), std::vector<shard::kept_message>{});
  std::vector<std::size_t> bytes(sessions.size());
  std::size_t all_bytes = 0;
  for (auto parts = parts_of(sessions, node.layout.map()); !parts.empty();) {
    std::vector<shard_request> requests;
    for (const auto& part : parts)
      if (requests.size() < 256)
        requests.push_back(part.request(sessions[part.session].first));
    auto answers = send_requests(node, std::move(requests), commit_limit);
    for (std::size_t k = 0; k < answers.size(); ++k) {
      auto& part = parts[k];
      auto& result = results[part.session];
      const auto* page =
        answers[k] ? std::get_if<fetched_page_ptr>(&*answers[k]) : nullptr;
      if (page == nullptr)
        return {sessions.size(), no_answer()};
      const auto added = part.take(**page, *sessions[part.session].second);
      bytes[part.session] += added;
      all_bytes += added;
      if (part.found.size() > session_messages_max
          || bytes[part.session] > session_bytes_max
          || (added != 0 && all_bytes > all_sessions_bytes_max))
        result = base::error{
          base::error_kind::exhausted,
          "too many messages wait here; let the client receive them"};
      else if (result && part.is_complete)
        merge_into(*result, part.found);
    }
    std::erase_if(parts, [&](const backlog_part& part) {
      return part.is_complete || !results[part.session];
    });
  }
  return results;
}

} // namespace troupe::actors
