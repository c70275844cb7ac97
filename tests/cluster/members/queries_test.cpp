// Queries, totals and limits on nodes that lack replicas.

#include "actors/operations/backlogs.hpp"
#include "actors/operations/delayed_messages.hpp"
#include "actors/operations/operations.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <set>

BOOST_AUTO_TEST_SUITE(queries_test)

using namespace troupe::test;
using namespace troupe::actors;
using troupe::base::error_kind;

namespace {

constexpr std::uint32_t edge = 4;
constexpr std::size_t shard_count = 4;
const auto each = boost::test_tools::per_element();

cluster_shape with_edge() { return {.storing = 3, .edges = 1}; }

/// Sorted names that all belong to one shard.
std::vector<std::string> names_in(std::uint16_t shard, const std::string& stem,
                                  std::size_t count) {
  std::vector<std::string> names;
  for (int i = 100; names.size() < count; ++i)
    if (auto name = stem + std::to_string(i);
        troupe::shard::shard_of(name, shard_count) == shard)
      names.push_back(std::move(name));
  std::sort(names.begin(), names.end());
  return names;
}

void leave_session(three_nodes& all, std::uint32_t node, const std::string& id,
                   const std::string& filter = {}) {
  auto& device =
    all.connect(node, {.id = id, .clean_start = false, .expiry = 3'600});
  if (!filter.empty())
    all.subscribe(device, filter);
  device.disconnect();
  all.advance(150ms);
}

/// A query that does not block.
struct pending_query {
  pending_query(three_nodes& all, std::uint32_t node, std::uint16_t shard,
                shard_query query, const query_options& options = {}) {
    ask_shard(all.running_node(node).shared(), shard, std::move(query), options,
              [to = result](shard_answer_ptr got) { *to = std::move(got); });
  }
  /// Null if the query has failed.
  shard_answer_ptr await(three_nodes& all) const {
    for (int i = 0; i < 1'000 && !*result; ++i)
      all.advance(20ms);
    return result->value();
  }
  std::shared_ptr<std::optional<shard_answer_ptr>> result =
    std::make_shared<std::optional<shard_answer_ptr>>();
};

template <class Query>
typename Query::answer answer_to(three_nodes& all, std::uint32_t node,
                                 std::uint16_t shard, const Query& query) {
  const auto answer = pending_query{all, node, shard, query}.await(all);
  BOOST_TEST_REQUIRE((answer != nullptr));
  return std::get<typename Query::answer>(*answer);
}

std::vector<std::string> offline_ids(three_nodes& all, std::uint32_t node,
                                     const sessions_query& query = {}) {
  std::vector<std::string> ids;
  const auto read = operations{all.running_node(node)}.for_each_offline(
    [&](offline_session&& session) {
      ids.push_back(session.client_id);
      return true;
    },
    query);
  BOOST_TEST_REQUIRE(static_cast<bool>(read));
  std::sort(ids.begin(), ids.end());
  return ids;
}

/// Retained, delayed and stored messages, and offline sessions.
std::vector<std::int64_t> gauges_of(three_nodes& all, std::uint32_t node) {
  const auto numbers = all.running_node(node).count_all();
  return {numbers.retained, numbers.delayed, numbers.stored,
          numbers.offline_sessions};
}

} // namespace

BOOST_AUTO_TEST_CASE(pages_of_sessions_go_on_when_the_leader_changes) {
  three_nodes all{with_edge()};
  auto ids = names_in(1, "atm-", 12);
  for (std::size_t i = 0; i < ids.size(); i += 2)
    leave_session(all, edge, ids[i]);
  all.advance(5s); // these rows are on the disk alone now
  for (std::size_t i = 1; i < ids.size(); i += 2)
    leave_session(all, edge, ids[i]);
  // The disk still has these two as offline sessions.
  all.connect(1, {.id = ids[2], .clean_start = false, .expiry = 3'600});
  all.connect(2, {.id = ids[4]}).disconnect();
  all.advance(150ms);
  ids.erase(ids.begin() + 4);
  ids.erase(ids.begin() + 2);

  std::vector<std::string> listed;
  sessions_query query{.limit = 3};
  std::uint32_t pages = 0;
  do {
    const auto page = answer_to(all, edge, 1, query);
    BOOST_TEST(page.rows.size() <= 3U);
    for (const auto& row : page.rows)
      listed.push_back(row.client_id);
    query.after = page.next;
    all.lead(++pages % 3 + 1, 1);
  } while (!query.after.empty());
  BOOST_TEST(listed == ids, each);
  BOOST_TEST(
    offline_ids(all, edge, {.filter = {ids[3]}}) == std::vector{ids[3]}, each);
  BOOST_TEST(*operations{all.running_node(edge)}.count_offline() == ids.size());
}

BOOST_AUTO_TEST_CASE(an_edge_node_sees_a_session_its_owner_and_its_backlog) {
  three_nodes all{with_edge(), {}, [](std::uint32_t, node_options& to) {
                    to.storage->sweep_interval = 1s;
                    to.storage->tail_bytes = 0;
                  }};
  const auto ids = names_in(2, "atm-", 3);
  leave_session(all, 1, ids[0], "cmd/1");
  leave_session(all, 2, "worker", "$share/g/jobs/#");
  auto& online = all.connect(edge, {.id = ids[1], .expiry = 60});
  for (int i = 0; i < 5; ++i)
    online.publish("cmd/1", "x");
  all.advance(10s);

  const auto away = answer_to(all, edge, 2, session_query{ids[0]});
  BOOST_TEST(away.offline.value().subscriptions.at(0).filter == "cmd/1");
  BOOST_TEST(away.offline->expires_in.value().count() > 3'500);
  const auto owned = answer_to(all, edge, 2, session_query{ids[1]});
  BOOST_TEST(!owned.offline);
  BOOST_TEST(troupe::shard::node_of(owned.owner.life) == edge);
  const auto unknown = answer_to(all, edge, 2, session_query{ids[2]});
  BOOST_TEST((!unknown.offline && !unknown.owner));

  auto& node = all.running_node(edge).shared();
  const auto groups = find_groups(node);
  BOOST_TEST_REQUIRE(groups->size() == 1U);
  BOOST_TEST(groups->front().name.filter == "jobs/#");
  BOOST_TEST(groups->front().members == 1U);
  const auto backlogs = find_backlogs(node, {});
  BOOST_TEST_REQUIRE(backlogs.rows.size() == 1U);
  BOOST_TEST(backlogs.rows[0].client_id == ids[0]);
  BOOST_TEST(backlogs.rows[0].messages == 5U);
}

BOOST_AUTO_TEST_CASE(a_page_of_large_messages_is_limited_by_its_size) {
  three_nodes all{with_edge()};
  const auto topic = names_in(3, "later/", 1).front();
  auto& publisher = all.connect(edge, {.id = "p"});
  constexpr std::size_t count = 12;
  for (std::size_t i = 0; i < count; ++i) {
    publisher.publish("$delayed/" + std::to_string(1'000 - 10 * i) + '/'
                        + topic,
                      std::string(60'000, static_cast<char>('a' + i)));
    all.advance(i == count / 2 ? 5s : 50ms);
  }
  std::string order;
  for (delayed_query query{.with_payloads = true};;) {
    const auto page = answer_to(all, edge, 3, query);
    BOOST_TEST(page.total == count);
    BOOST_TEST(page.rows.size() <= 5U);
    for (const auto& row : page.rows)
      order += static_cast<char>(row.message->payload().front());
    if (!page.next)
      break;
    query.first = *page.next;
  }
  BOOST_TEST(order == "lkjihgfedcba");

  const delayed_messages delayed{all.running_node(edge)};
  const auto listed = delayed.list(10, 5);
  BOOST_TEST_REQUIRE(listed->rows.size() == 2U);
  BOOST_TEST(listed->rows[0].message->payload().empty());
  BOOST_TEST(delayed.find(listed->rows[0].id)->message->payload().front()
             == 'b');
}

BOOST_AUTO_TEST_CASE(a_cluster_that_is_not_finalized_answers_queries) {
  three_nodes all{three_nodes::not_finalized{}, {}};
  const auto id = names_in(1, "atm-", 1).front();
  all.stall_log(1, true);
  leave_session(all, 3, id);
  const pending_query behind{all, 1, 1, session_query{id}};
  all.advance(200ms);
  all.stall_log(1, false);
  BOOST_TEST(std::get<session_answer>(*behind.await(all)).offline.has_value());
  all.advance(2s); // The leader announces its totals.
  BOOST_TEST(gauges_of(all, 1).back() == 1);
}

BOOST_AUTO_TEST_CASE(a_query_is_repeated_to_the_next_leader) {
  three_nodes all{with_edge()};
  const auto id = names_in(1, "atm-", 1).front();
  leave_session(all, edge, id);
  all.kill(all.leader(1));
  BOOST_TEST(answer_to(all, edge, 1, session_query{id}).offline.has_value());
}

// The deposed leader has not heard of the session, and must not say so.
BOOST_AUTO_TEST_CASE(a_leader_without_a_majority_answers_no_current_query) {
  troupe::cluster::members::replica_options how;
  how.node_timeout = 10s;
  three_nodes all{with_edge(), how};
  all.lead(2, 0);
  all.lead(1, 1);
  all.cut(1);
  const auto id = names_in(1, "atm-", 1).front();
  const pending_query stale{all, 1, 1, session_query{id}};
  all.advance(4s);
  leave_session(all, edge, id);
  BOOST_TEST((stale.await(all) == nullptr));

  const shard_queries current{all.running_node(1).shared()};
  all.run_until([&] { return all.running_node(1).shared().cut_off.load(); });
  const auto refused = current.ask(1, session_query{id});
  BOOST_TEST((!refused && refused.error().kind == error_kind::unavailable));
  BOOST_TEST(refused.error().message.starts_with("shard 1 is unavailable"));
  // Lists still work on an isolated node, from its own replicas.
  BOOST_TEST(offline_ids(all, 1).empty());
  // Time has to pass, because a leader may first ask node 1 to prove its term.
  for (std::uint16_t shard = 0; shard < shard_count; ++shard)
    BOOST_TEST(answer_to(all, edge, shard, sessions_query{}).rows.size()
               == (shard == 1 ? 1U : 0U));
}

BOOST_AUTO_TEST_CASE(totals_are_the_same_on_all_nodes_while_replicas_move) {
  three_nodes all{cluster_shape{.storing = 3, .edges = 1, .spare = 2}};
  std::vector<std::string> ids;
  auto& publisher = all.connect(edge, {.id = "p"});
  for (int i = 10; i < 18; ++i) {
    const auto name = std::to_string(i);
    leave_session(all, 1, ids.emplace_back("atm-" + name), "cmd/" + name);
    publisher.publish("cmd/" + name, "x");
    publisher.publish("cmd/" + name, "y");
    publisher.publish("state/" + name, "x", {.retain = true});
    if (i % 2 == 0)
      publisher.publish("$delayed/3600/later/" + name, "x");
  }
  all.advance(2s);
  const std::vector<std::int64_t> totals{8, 4, 16, 8};
  BOOST_TEST(gauges_of(all, edge) == totals, each);

  all.join(5);
  all.join(6);
  for (int i = 0; i < 20; ++i) {
    all.advance(100ms);
    BOOST_TEST(gauges_of(all, 1) == totals, each);
  }
  all.settle_placement();
  all.advance(1s);
  for (std::uint32_t node = 1; node <= 6; ++node)
    BOOST_TEST_CONTEXT("node " << node) {
      BOOST_TEST(gauges_of(all, node) == totals, each);
      BOOST_TEST(offline_ids(all, node) == ids, each);
    }
}

BOOST_AUTO_TEST_CASE(limits_count_the_shards_that_a_node_does_not_store) {
  three_nodes all{cluster_shape{.storing = 5, .edges = 1},
                  {},
                  [](std::uint32_t, node_options& to) {
                    to.mqtt.retainer_max_messages = 10;
                    to.mqtt.delayed_max_messages = 7;
                  }};
  std::vector<client*> publishers;
  for (std::uint32_t node = 1; node <= 6; ++node)
    publishers.push_back(
      &all.connect(node, {.id = "p" + std::to_string(node)}));
  for (std::size_t i = 0; i < 24; ++i) {
    auto& publisher = *publishers[i % publishers.size()];
    publisher.publish("r/" + std::to_string(i), "x", {.retain = true});
    publisher.publish("$delayed/3600/d/" + std::to_string(i), "x");
    all.advance(10ms);
  }
  const std::vector<std::int64_t> totals{10, 7, 0, 0};
  BOOST_TEST(gauges_of(all, 6) == totals, each);

  // The room of a deleted message is free again, in any shard.
  publishers[0]->publish("r/0", "", {.retain = true});
  all.advance(10ms);
  for (const auto* topic : {"r/new", "r/newer"}) {
    publishers[5]->publish(topic, "x", {.retain = true});
    all.advance(10ms);
  }
  BOOST_TEST(gauges_of(all, 6) == totals, each);
}

BOOST_AUTO_TEST_CASE(a_group_gets_the_events_of_one_client_on_an_edge_node) {
  three_nodes all{with_edge()};
  all.running_node(edge).set_client_news({.connected = true});
  const auto topic_of = [](const std::string& id) {
    return "$SYS/brokers/troupe/clients/" + id + "/connected";
  };
  // The session's shard does not know the group.
  const auto ids = names_in(1, "atm-", 8);
  const auto id = *std::find_if(ids.begin(), ids.end(), [&](const auto& one) {
    return troupe::shard::shard_of(topic_of(one), shard_count) != 1;
  });
  auto& member = all.connect(1, {.id = "member"});
  all.subscribe(member, "$share/g/" + topic_of(id));
  all.advance(1s);
  all.connect(edge, {.id = id});
  all.advance(1s);
  BOOST_TEST(member.got.size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
