// Which nodes a member dials and admits.
#include "cluster/members/node_roster.hpp"
#include "cluster/members/own_address.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(node_roster_test)

namespace links = troupe::cluster::links;
using troupe::cluster::members::node_list;
using troupe::cluster::members::node_roster;
using troupe::cluster::members::own_address;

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

/// The address that node d, which listens on port 7883, would have listed.
std::string correction(const std::string& listed, const std::string& own) {
  own_address address{{links::node_id{4}, "d", own}, "0.0.0.0:7883"};
  const std::string text = "member 4 d " + listed + '\n';
  const node_list list{std::string_view{text}};
  const auto first = address.compare(list);
  BOOST_TEST(first.message.empty() == (listed == own));
  const auto second = address.compare(list);
  BOOST_TEST(second.message.empty());
  BOOST_TEST(second.address == first.address);
  return first.address;
}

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

BOOST_FIXTURE_TEST_CASE(an_address_from_the_dns_overrides_all_others,
                        configured_roster) {
  BOOST_REQUIRE(roster.update(stored_list));
  const std::vector<troupe::cluster::members::known_node> discovered{
    {links::node_id{2}, "b", "moved:1"}, {links::node_id{3}, "x", "other:1"}};
  BOOST_TEST(roster.set_discovered(discovered));
  BOOST_TEST(!roster.set_discovered(discovered));
  const auto peers = roster.peers();
  BOOST_REQUIRE(peers.size() == 2U);
  BOOST_TEST(peers[0].address == "moved:1");
  BOOST_TEST(peers[1].address == "c:7883");
}

BOOST_AUTO_TEST_CASE(a_node_lists_its_configured_address_if_that_is_usable) {
  BOOST_TEST(correction("d:7883", "d:7883") == "");
  BOOST_TEST(correction("d:7838", "d:7883") == "d:7883");
  BOOST_TEST(correction("old:7883", "nat:17883") == "nat:17883");
  BOOST_TEST(correction("127.0.0.1:1", "127.0.0.2:2") == "127.0.0.2:2");
  for (const auto* unusable :
       {"d:7838", "0.0.0.0:7883", "[::]:7883", "localhost:7883",
        "127.0.0.1:7883", "[::1]:7883"})
    BOOST_TEST(correction("d:7883", unusable) == "", unusable);
}

BOOST_AUTO_TEST_CASE(a_lost_node_is_not_dialed_at_the_new_address_of_a_member) {
  node_list list{std::string_view{"member 1 a a:1\nlost 2 b b:1\n"}};
  list.set_address(links::node_id{1}, "b:1");
  BOOST_TEST(list.text() == "member 1 a b:1\nremoved 2 b b:1\n");
}

BOOST_AUTO_TEST_SUITE_END()
