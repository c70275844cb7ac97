// How nodes find leaders without a replica, and how edge nodes are members.

#include "cluster/members/cluster_clock.hpp"
#include "cluster/members/edge_relay.hpp"
#include "cluster/members/leader_message.hpp"
#include "cluster/members/leader_tracker.hpp"
#include "cluster/members/node_roster.hpp"
#include "shard/record_error.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(edge_policies_test)

namespace links = troupe::cluster::links;
using namespace troupe::cluster::members;
using troupe::shard::life_of;
using voter = troupe::shard::node_id;

namespace {

links::bytes_view view_of(std::string_view x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

/// One character for each tick: whether the node asks who leads.
std::string queries_of(leader_tracker& tracker, bool waits, int ticks) {
  std::string marks;
  for (int i = 0; i < ticks; ++i)
    marks += tracker.asks(waits) ? '?' : '.';
  return marks;
}

struct recording_post final : post {
  void send(std::vector<links::letter>& all) override {
    sent.insert(sent.end(), all.begin(), all.end());
  }
  std::vector<links::letter> sent;
};

constexpr std::string_view list_with_edges = "member 1 a a:7883\n"
                                             "removed 2 b b:7883\n"
                                             "edge 1001 e0 -\n"
                                             "edge 1002 e1 -\n";

} // namespace

BOOST_AUTO_TEST_CASE(the_leader_of_the_later_term_counts) {
  leader_tracker tracker;
  BOOST_TEST(tracker.take_status(voter{1}, 4));
  BOOST_TEST(!tracker.take_notice(voter{2}, 3));
  BOOST_TEST(tracker.take_notice(voter{2}, 5));
  BOOST_TEST(!tracker.take_notice(voter{2}, 5));
  BOOST_TEST(!tracker.take_status(voter::none, 4));
  BOOST_CHECK(tracker.leader() == voter{2});
}

BOOST_AUTO_TEST_CASE(a_removed_replica_that_campaigns_hides_no_leader) {
  leader_tracker tracker;
  tracker.take_status(voter{1}, 4);
  tracker.take_status(voter::none, 5);
  BOOST_TEST(tracker.take_notice(voter{1}, 4));
}

BOOST_AUTO_TEST_CASE(a_node_asks_who_leads_only_while_it_gets_no_answer) {
  leader_tracker tracker;
  BOOST_TEST(queries_of(tracker, false, 5) == "?..?.");
  tracker.take_notice(voter{1}, 1);
  BOOST_TEST(queries_of(tracker, false, 5) == ".....");
  BOOST_TEST(queries_of(tracker, true, 5) == "..?..");
  tracker.note_progress();
  BOOST_TEST(queries_of(tracker, true, 2) == "..");
}

BOOST_AUTO_TEST_CASE(a_leader_message_survives_the_wire_and_no_prefix_does) {
  const leader_message message{
    leader_message::kind::lease_grant, 7, {life_of(2, 3)}, life_of(4, 5), -6};
  const auto bytes = encode(message);
  BOOST_CHECK(decode_leader_message(view_of(bytes)) == message);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    BOOST_CHECK_THROW(decode_leader_message(view_of(bytes).first(size)),
                      troupe::shard::record_error);
}

BOOST_AUTO_TEST_CASE(an_edge_needs_a_number_and_a_name_of_its_own) {
  node_list list{list_with_edges};
  BOOST_TEST(list.members().size() == 1U);
  list.add_edge(links::node_id{1001}, "e0");
  BOOST_TEST(list.text() == list_with_edges);
  BOOST_CHECK_THROW(list.add_edge(links::node_id{1}, "a"), list_refusal);
  BOOST_CHECK_THROW(list.add_edge(links::node_id{1001}, "x"), list_refusal);
  BOOST_CHECK_THROW(list.add_edge(links::node_id{9}, "e1"), list_refusal);
  BOOST_CHECK_THROW(list.join({links::node_id{1001}, "e0", "e0:1"}),
                    list_refusal);
  list.add_edge(links::node_id{2}, "b"); // it was removed as a storing node
  list.remove_edge(links::node_id{1});
  list.remove_edge(links::node_id{1001});
  BOOST_TEST(list.text() == "member 1 a a:7883\nedge 2 b -\nedge 1002 e1 -\n");
  list.recover(links::node_id{1});
  BOOST_TEST(list.text() == "member 1 a a:7883\n");
}

BOOST_AUTO_TEST_CASE(nobody_dials_an_edge) {
  const std::vector<known_node> configured{{links::node_id{1}, "a", "a:7883"}};
  node_roster storing{links::node_id{1}, configured};
  node_roster edge{links::node_id{1001}, configured};
  BOOST_REQUIRE(storing.update(list_with_edges, 7));
  BOOST_REQUIRE(edge.update(list_with_edges, 7));
  BOOST_TEST_REQUIRE(storing.peers().size() == 2U);
  BOOST_TEST(storing.peers()[0].address.empty());
  BOOST_TEST_REQUIRE(edge.peers().size() == 1U);
  BOOST_TEST(edge.peers()[0].address == "a:7883");
  BOOST_TEST(edge.contacts().size() == 1U);
  BOOST_REQUIRE(edge.update("member 1 a a:7883\n", 6)); // an older copy
  BOOST_TEST(edge.copy().text == list_with_edges);
}

BOOST_AUTO_TEST_CASE(an_edge_takes_the_time_and_has_no_say_in_it) {
  const cluster_clock::time_point now{};
  cluster_clock clock{1, 0};
  clock.begin(now, {5'000, 0, std::nullopt});
  clock.heard(2, {false, 1'000, 0}, now);
  BOOST_TEST((!clock.known() && !clock.tells(now)));
  clock.heard(2, {true, 1'000, 0}, now);
  BOOST_TEST(clock.at(now) == 1'000);
}

BOOST_AUTO_TEST_CASE(an_edges_report_reaches_other_edges_only_when_it_changes) {
  constexpr links::node_id first{1001};
  constexpr links::node_id second{1002};
  recording_post links_out;
  edge_relay relay{links::node_id{1}, links_out};
  relay.edge_connected(first);
  node_report report;
  relay.take_report(first, report, true);
  relay.edge_connected(second);
  BOOST_TEST(links_out.sent.size() == 1U);
  for (; report.wall_ms < 10; ++report.wall_ms)
    relay.take_report(first, report, true);
  BOOST_TEST(links_out.sent.size() == 1U);
  report.draining = true;
  relay.take_report(first, report, true);
  BOOST_TEST_REQUIRE(links_out.sent.size() == 2U);
  BOOST_CHECK(links_out.sent.back().to == second);
  BOOST_CHECK(decode_relayed(view_of(links_out.sent.back().bytes)).from
              == first);
}

BOOST_AUTO_TEST_CASE(an_edge_asks_another_through_a_node_that_hears_it) {
  constexpr links::node_id other{1002};
  recording_post links_out;
  edge_relay relay{links::node_id{1001}, links_out};
  relay.set_routes(links::node_id{1}, {other});
  relay.set_routes(links::node_id{2}, {other});
  BOOST_TEST(relay.set_routes(links::node_id{1}, {}).empty());
  std::vector<links::letter> question{{other, links::lane::bulk, 5, "who"}};
  relay.send(question);
  BOOST_CHECK(links_out.sent.at(0).to == links::node_id{2});
  const auto inner = decode_relayed(view_of(links_out.sent.at(0).bytes));
  BOOST_CHECK(inner.to == other && inner.channel == 5 && inner.bytes == "who");
  BOOST_TEST(relay.set_routes(links::node_id{2}, {}).size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
