// Durable sessions that nobody is connected with.

#include "actors/operations/one_client.hpp"
#include "actors/operations/operations.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/operations/shard_walk.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/reactor_calls.hpp"

#include <algorithm>
#include <map>
#include <numeric>

namespace troupe::actors {

namespace {

/// Where it would go on reading, in each shard that keeps messages for it.
std::map<std::uint16_t, std::uint64_t> cursors_of(const offline_session& who,
                                                  const shard_map& map) {
  std::map<std::uint16_t, std::uint64_t> all;
  for (const auto& x : who.subscriptions)
    if (x.held() && x.share_name.empty())
      shard::for_each_source_of(x.filter, map.count, map.keys,
                                [&](std::uint16_t shard) { all[shard] = 0; });
  for (const auto& x : who.cursors) // also those of former backlogs

    all[x.shard] = x.sequence;
  return all;
}

void keep_oldest(std::vector<open_message>& all, std::size_t most) {
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return a.what->received_at() < b.what->received_at();
  });
  all.resize(std::min(all.size(), most));
}

} // namespace

base::result<std::optional<offline_session>>
operations::offline(const std::string& client_id, bool with_messages) {
  const shard_queries queries{shared_, {freshness::current_or_isolated}};
  const auto index = shard::shard_of(client_id, shared_.shard_count());
  const session_query query{client_id, with_messages};
  auto found = queries.ask(index, query);
  if (found && !found->offline && !shared_.cut_off.load()) {
    // The client may have left this node just now. Its release is then on the
    // way to the shard, and is committed when a later read is answered.
    const auto owner =
      shared_.clustered() ? found->owner : find_client(shared_, client_id);
    if (owner && owner.life == shared_.options.life)
      apply(owner.reactor, index);
    if (!shared_.clustered() || owner.life == shared_.options.life)
      found = queries.ask(index, query);
  }
  if (!found)
    return found.error();
  if (found->offline && !sees(found->offline->tenant))
    found->offline.reset();
  return std::move(found->offline);
}

base::result<std::uint64_t> operations::count_offline() {
  if (!shared_.clustered()) // the gauges are current, and cost no query
    return gauge_total(shared_.reactors, &metrics::offline_sessions);
  std::uint64_t sum = 0;
  const shard_queries queries{shared_, {freshness::current_or_isolated}};
  for (const auto& status : queries.ask_all(status_query{})) {
    if (!status)
      return status.error();
    sum += status->offline_sessions;
  }
  return sum;
}

base::result<void>
operations::for_each_offline(const std::function<bool(offline_session&&)>& use,
                             sessions_query query) {
  const shard_queries queries{shared_, {freshness::current_or_isolated}};
  std::vector<std::uint16_t> shards(shared_.shard_count());
  std::iota(shards.begin(), shards.end(), std::uint16_t{0});
  if (!tenant_.empty())
    query.filter.tenant = tenant_;
  using id_walk = shard_walk<offline_session>;
  id_walk walk{shards,
               query.after.empty()
                 ? std::uint16_t{0}
                 : shard::shard_of(query.after, shards.size()),
               query.after, shared_.layout.sequence() != 0};
  const auto wanted = query.limit;
  std::size_t used = 0;
  const auto read = [&](id_walk::source& from) -> base::result<void> {
    query.after = from.after;
    query.limit = walk.page_rows(used < wanted ? wanted : page_limits::rows);
    auto page = queries.ask(from.shard, query);
    if (!page)
      return page.error();
    for (auto& session : page->rows) {
      auto key = session.client_id;
      from.rows.emplace_back(std::move(key), std::move(session));
    }
    from.after = std::move(page->next);
    return {};
  };
  return walk.run(read, [&](offline_session&& session) {
    ++used;
    return use(std::move(session));
  });
}

fetched_page_ptr operations::fetch(const std::string& client_id,
                                   std::uint16_t shard, std::uint64_t after,
                                   std::size_t limit,
                                   std::chrono::milliseconds timeout) const {
  const auto read = [=](routing_reactor& on, client_ref me) {
    shard::fetch_read what;
    what.client_id = client_id;
    what.who = me;
    what.after = after;
    what.limit = limit;
    what.only_inspects = true;
    on.outboxes().to_shard(shard, std::move(what));
  };
  auto said = ask(0, read, timeout);
  auto* page = said ? std::get_if<fetched_page_ptr>(&*said) : nullptr;
  return page == nullptr ? nullptr : std::move(*page);
}

operations::waiting_messages
operations::waiting_for(const offline_session& who) const {
  std::vector<shard::cursor> unread;
  for (const auto& [shard, after] : cursors_of(who, shared_.layout.map()))
    unread.push_back({shard, after});
  return waiting_for(who.client_id, unread, patience);
}

operations::waiting_messages
operations::waiting_for(const std::string& client_id,
                        const std::vector<shard::cursor>& unread,
                        std::chrono::milliseconds timeout) const {
  constexpr std::size_t page_size = 1'000;
  constexpr std::uint64_t count_max = 100'000;
  constexpr std::size_t bytes_max = std::size_t{64} << 20;
  const auto deadline = std::chrono::steady_clock::now() + detail_timeout;
  waiting_messages found;
  std::size_t bytes = 0;
  std::size_t pages = 0; // Expired messages make pages, but no count.
  for (auto [shard, after] : unread)
    for (bool is_complete = false; !is_complete;) {
      const bool goes_on =
        found.count < count_max && bytes < bytes_max && !shared_.cut_off.load()
        && ((found.count < page_size && pages++ < 4 * unread.size())
            || std::chrono::steady_clock::now() < deadline);
      const auto page =
        goes_on ? fetch(client_id, shard, after, page_size, timeout) : nullptr;
      if (page) {
        found.count += page->messages.size();
        for (const auto& x : page->messages)
          bytes += x.message ? x.message->memory() : 0;
      }
      if (!page || (!page->complete && page->up_to <= after)) {
        found.more = true;
        return found;
      }
      is_complete = page->complete;
      after = page->up_to;
    }
  return found;
}

std::optional<std::vector<open_message>>
operations::messages_for(const offline_session& who, open_messages which,
                         std::size_t most) {
  const bool sent = which == open_messages::in_flight;
  std::vector<open_message> found;
  for (const auto& x : who.kept_messages)
    if ((x.packet_identifier != 0) == sent && found.size() < most)
      found.push_back(x);
  if (sent)
    return found;
  for (auto [shard, after] : cursors_of(who, shared_.layout.map()))
    for (std::size_t read = 0; read < most;) {
      const auto page = fetch(who.client_id, shard, after, most - read);
      if (!page)
        return std::nullopt;
      for (const auto& x : page->messages)
        if (x.message)
          found.push_back({x.message, x.qos});
      keep_oldest(found, most);
      if (page->complete || page->up_to <= after)
        break;
      read += page->messages.size();
      after = page->up_to;
    }
  return found;
}

operations::outcome operations::end_session(const std::string& client_id) {
  if (const auto session = offline(client_id); !session || !*session)
    return session ? outcome::none : outcome::late;
  shard::claim_command claim;
  claim.client_id = client_id;
  return replace_session(claim);
}

operations::outcome operations::discard_session(const std::string& client_id) {
  shard::claim_command claim;
  claim.client_id = client_id;
  claim.user = std::make_shared<const shard::session_user>(
    shard::session_user{client_id, {}, tenant_});
  claim.any_user = true;
  claim.patience = std::chrono::seconds{1};
  // The claim is logged, and refused if there is no session.
  claim.tenant_is_full = claim.tenant_has_limit = true;
  return replace_session(claim);
}

operations::outcome
operations::replace_session(const shard::claim_command& claim) const {
  // As a CONNECT with Clean Start that leaves at once. It goes on by itself,
  // so a late answer does not leave an owner that nobody knows.
  const auto begin = [claim](routing_reactor& on, client_ref who) {
    auto own = claim;
    own.who = who;
    on.outboxes().to_shard(on.shard_of(claim.client_id), std::move(own));
  };
  const auto leave = [client_id = claim.client_id](routing_reactor& on,
                                                   client_ref who,
                                                   client_event& what) {
    const auto* grant = std::get_if<claim_granted_ptr>(&what);
    if (grant == nullptr)
      return std::holds_alternative<eviction>(what);
    const auto index = on.shard_of(client_id);
    shard::release_command release;
    release.client_id = client_id;
    release.who = who;
    release.epoch = (*grant)->epoch;
    on.outboxes().to_shard(index, std::move(release));
    send_barrier(on, index, who);
    return true;
  };
  const auto said = send_requests(shared_, {{0, begin, leave, true}},
                                  wait_limit::or_shutdown(patience))
                      .front();
  if (!said)
    return outcome::late;
  if (std::holds_alternative<claim_refused>(*said))
    return outcome::none;
  return std::holds_alternative<retained_page_ptr>(*said) ? outcome::done
                                                          : outcome::late;
}

} // namespace troupe::actors
