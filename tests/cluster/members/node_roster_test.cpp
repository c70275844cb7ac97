// Which nodes a member dials and admits.
#include "cluster/members/node_roster.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(node_roster_test)

namespace links = troupe::cluster::links;
using troupe::cluster::members::node_roster;

namespace {

/// The metadata record in its stored form, which must stay readable.
constexpr std::string_view stored_list = "member 1 a a:7883\n"
                                         "member 2 b b:7883\n"
                                         "leaving 3 c c:7883\n"
                                         "removed 4 d d:7883\n";

struct configured_roster {
  node_roster roster{
    links::node_id{1},
    {{links::node_id{1}, "a", "a:7883"}, {links::node_id{2}, "b", "proxy:1"}}};

  std::optional<links::cause> refusal(std::uint64_t node, const char* name) {
    links::hello theirs;
    theirs.node = links::node_id{node};
    theirs.node_name = name;
    const auto ending = roster.refusal({}, theirs);
    return ending ? std::optional{ending->why} : std::nullopt;
  }
};

} // namespace

BOOST_FIXTURE_TEST_CASE(the_configured_nodes_count_until_the_list_arrives,
                        configured_roster) {
  BOOST_TEST(roster.nodes().size() == 2U);
  BOOST_TEST(roster.voters().empty());
  BOOST_CHECK(!refusal(2, "b"));
  BOOST_CHECK(refusal(2, "x") == links::cause::not_a_member);
  BOOST_CHECK(refusal(3, "c") == links::cause::not_a_member);
}

BOOST_FIXTURE_TEST_CASE(a_stored_list_decides_who_votes_and_connects,
                        configured_roster) {
  BOOST_REQUIRE(roster.update(stored_list));
  BOOST_TEST(roster.list().text() == stored_list);
  BOOST_TEST(roster.voters().size() == 2U);
  BOOST_CHECK(!refusal(3, "c"));
  BOOST_CHECK(refusal(4, "d") == links::cause::removed);
  const auto peers = roster.peers();
  BOOST_REQUIRE(peers.size() == 2U);
  BOOST_TEST(peers[0].address == "proxy:1");
  BOOST_TEST(peers[1].address == "c:7883");
}

BOOST_FIXTURE_TEST_CASE(a_damaged_list_leaves_the_previous_one_in_place,
                        configured_roster) {
  BOOST_REQUIRE(roster.update(stored_list));
  BOOST_CHECK(!roster.update("member x"));
  BOOST_TEST(roster.nodes().size() == 3U);
}

BOOST_AUTO_TEST_SUITE_END()
