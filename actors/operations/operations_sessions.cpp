// Durable sessions that nobody is connected with.

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"
#include "actors/operations/operations.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <unordered_set>

namespace troupe::actors {

namespace {

/// One session's row of the state database.
struct session_target final : shard::row_target {
  std::string client_id;
  std::optional<shard::session_row> row;
  void load_session(const std::string& id, shard::session_row&& x) override {
    client_id = id;
    row = std::move(x);
  }
};

constexpr auto session_family =
  static_cast<std::uint8_t>(shard::row_family::session);

/// Where it would go on reading, in each shard that keeps messages for it.
std::map<std::uint16_t, std::uint64_t>
cursors_of(const operations::offline_session& who, std::uint16_t shards) {
  std::map<std::uint16_t, std::uint64_t> all;
  for (const auto& x : who.subscriptions)
    if (x.held() && x.share_name.empty())
      shard::for_each_shard_of(x.filter, shards,
                               [&](std::uint16_t shard) { all[shard] = 0; });
  for (const auto& x : who.cursors)
    if (all.contains(x.shard))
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

operations::offline_session
operations::describe(const std::string& client_id,
                     const shard::session_row& row) const {
  offline_session x;
  x.client_id = client_id;
  if (row.user)
    x.user_name = row.user->name;
  x.expiry_interval = row.expiry_interval;
  if (row.expires != shard::never)
    x.expires_in = std::max(std::chrono::seconds{0},
                            std::chrono::duration_cast<std::chrono::seconds>(
                              row.expires - shared_.options.world.now()));
  x.has_will = row.will != nullptr;
  if (row.record) {
    x.subscriptions = row.record->subscriptions;
    x.cursors = row.record->cursors;
    x.kept = row.record->kept.size();
    x.in_flight = row.record->outbound.size();
    for (const auto& one : row.record->kept)
      if (one.packet_identifier != 0)
        ++x.in_flight;
  }
  return x;
}

std::optional<operations::offline_session>
operations::offline(const std::string& client_id) {
  const auto with_messages = [&](const shard::session_row& row) {
    auto made = describe(client_id, row);
    if (row.record)
      for (const auto& x : row.record->kept)
        if (x.what.message)
          made.kept_messages.push_back(
            {x.what.message, x.what.qos, x.packet_identifier});
    return made;
  };
  const auto look = [&]() -> std::optional<offline_session> {
    const auto shard =
      shard::shard_of(client_id, shared_.options.actors.shards);
    await_local_rows(shared_, shard);
    std::optional<offline_session> found;
    bool known = false;
    on_all([&](reactor& on) {
      const auto& its = *shared_.shard_actors[shard];
      if (&its.here() != &on)
        return;
      const auto row = its.state().resident_session(client_id);
      known = row.has_value();
      if (row && *row != nullptr && !(*row)->owned)
        found = with_messages(**row);
    });
    if (known || of_.storage() == nullptr)
      return found;
    const auto key = shard::session_key(shard, client_id);
    const auto value = of_.storage()->state().get(session_family, key);
    if (!value)
      return std::nullopt;
    session_target one;
    shard::load_row(shard::row_family::session, key, *value, shard,
                    of_.storage()->times(), one);
    if (one.row && !one.row->owned)
      found = with_messages(*one.row);
    return found;
  };
  if (auto found = look())
    return found;
  // Its client may have left just now: then the release is on its way to the
  // shard, in front of this question, and committed when that is answered.
  if (const auto who = find(client_id))
    wait_for_shard_of(client_id, who.reactor);
  return look();
}

void operations::for_each_offline(
  const std::function<bool(offline_session&&)>& use, const std::string& after) {
  const auto shards = shared_.shard_actors.size();
  const std::size_t first = after.empty() ? 0 : shard::shard_of(after, shards);
  for (auto i = first; i < shards; ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    const auto behind = i == first ? after : std::string{};
    await_local_rows(shared_, shard);
    std::vector<offline_session> here;
    std::unordered_set<std::string> known;
    on_all([&](reactor& on) {
      const auto& its = *shared_.shard_actors[shard];
      if (&its.here() != &on)
        return;
      its.state().for_each_resident_session(
        [&](const std::string& id, const shard::session_row* row) {
          if (id <= behind)
            return;
          if (of_.storage() != nullptr)
            known.insert(id);
          if (row != nullptr && !row->owned)
            here.push_back(describe(id, *row));
        });
    });
    std::sort(here.begin(), here.end(), [](const auto& a, const auto& b) {
      return a.client_id < b.client_id;
    });
    auto next = here.begin();
    if (of_.storage() != nullptr) {
      // What is in memory is newer than what the disk has.
      const shard::stored_rows disk(of_.storage()->state());
      const auto prefix = storage::key_of(shard);
      const auto rows = disk.open(shard::row_family::session, prefix);
      for (rows->seek(prefix + behind); rows->valid(); rows->next()) {
        if (shared_.no_more_questions.load())
          return;
        session_target one;
        shard::load_row(shard::row_family::session, rows->key(), rows->value(),
                        shard, of_.storage()->times(), one);
        if (!one.row || one.row->owned || one.client_id == behind
            || known.contains(one.client_id))
          continue;
        for (; next != here.end() && next->client_id < one.client_id; ++next)
          if (!use(std::move(*next)))
            return;
        if (!use(describe(one.client_id, *one.row)))
          return;
      }
    }
    for (; next != here.end(); ++next)
      if (!use(std::move(*next)))
        return;
  }
}

fetched_page_ptr operations::fetch(const std::string& client_id,
                                   std::uint16_t shard, std::uint64_t after,
                                   std::size_t limit) const {
  auto said = ask(0, [=](reactor& on, client_ref me) {
    shard::fetch_read what;
    what.client_id = client_id;
    what.who = me;
    what.after = after;
    what.limit = limit;
    on.outboxes().to_shard(shard, std::move(what));
  });
  auto* page = said ? std::get_if<fetched_page_ptr>(&*said) : nullptr;
  return page == nullptr ? nullptr : std::move(*page);
}

operations::waiting_messages operations::waiting_for(const offline_session& who,
                                                     std::size_t most) {
  waiting_messages found;
  for (const auto& [shard, after] :
       cursors_of(who, shared_.options.actors.shards)) {
    const auto page = found.count < most
                        ? fetch(who.client_id, shard, after, most - found.count)
                        : nullptr;
    if (!page) {
      found.more = true;
      break;
    }
    found.count += page->messages.size();
    found.more |= !page->complete;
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
  for (auto [shard, after] : cursors_of(who, shared_.options.actors.shards))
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
  if (!offline(client_id))
    return outcome::none;
  // As a CONNECT with Clean Start that leaves at once. It goes on by itself,
  // so a late answer does not leave an owner that nobody knows.
  const auto said = ask(
    0,
    [client_id](reactor& on, client_ref who) {
      shard::claim_command claim;
      claim.client_id = client_id;
      claim.who = who;
      on.outboxes().to_shard(on.shard_of(client_id), std::move(claim));
    },
    [client_id](reactor& on, client_ref who, client_event& what) {
      const auto* grant = std::get_if<claim_granted_ptr>(&what);
      if (grant == nullptr)
        return std::holds_alternative<eviction>(what);
      const auto shard = on.shard_of(client_id);
      shard::release_command release;
      release.client_id = client_id;
      release.who = who;
      release.epoch = (*grant)->epoch;
      on.outboxes().to_shard(shard, std::move(release));
      shard::retained_read behind; // answered when that is committed
      behind.filter = client_id;
      behind.who = who;
      behind.limit = 1;
      on.outboxes().to_shard(shard, std::move(behind));
      return true;
    });
  if (!said)
    return outcome::late;
  return std::holds_alternative<retained_page_ptr>(*said) ? outcome::done
                                                          : outcome::late;
}

} // namespace troupe::actors
