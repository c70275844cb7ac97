// Each refusal is told to both ends, with what is wrong and what to do.

#include "cluster/links/beginning.hpp"
#include "cluster/links/refusals.hpp"
#include "tests/cluster/links/link_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(refusals_test)

using namespace troupe;
using namespace troupe::cluster::links;
using test::link_pair;
using test::node;

namespace {

/// Both ends of `x` have ended for `why`, with the same text, which has each of
/// `words` in it.
void check(link_pair& x, cause why, const std::vector<std::string>& words) {
  x.run();
  BOOST_TEST(!x.dialer.up.has_value());
  BOOST_TEST(!x.dialed.up.has_value());
  for (const auto* one : {&x.dialer, &x.dialed}) {
    BOOST_TEST_REQUIRE(one->endings.size() == 1);
    BOOST_TEST(name_of(one->endings[0].why) == name_of(why));
    for (const auto& word : words)
      BOOST_TEST(one->endings[0].text.find(word) != std::string::npos,
                 one->endings[0].text << " does not have: " << word);
  }
  BOOST_TEST(x.dialer.endings[0].text == x.dialed.endings[0].text);
  BOOST_TEST(x.dialer.endings[0].by_peer != x.dialed.endings[0].by_peer);
}

} // namespace

BOOST_AUTO_TEST_CASE(different_settings_are_refused_with_both_values) {
  auto a = node(1, "a");
  auto b = node(2, "b");
  a.settings = "shards.count = 16\nequal = 1\n";
  b.settings = "equal = 1\nshards.count = 8\n";
  link_pair x{a, b};
  check(x, cause::other_settings,
        {"shards.count is ", "16 on node 1 \"a\"", "8 on node 2 \"b\""});
}

BOOST_AUTO_TEST_CASE(a_setting_that_only_one_version_sends_is_ignored) {
  auto newer = node(1, "a");
  newer.settings = "shards.count = 16\n";
  link_pair x{newer, node(2, "b")};
  x.run();
  BOOST_TEST(x.dialer.up.has_value());
  BOOST_TEST(x.dialed.up.has_value());
}

BOOST_AUTO_TEST_CASE(another_cluster) {
  auto other = node(2, "b");
  other.cluster.fill(8);
  other.cluster_name = "office";
  link_pair x{node(1, "a"), other};
  check(x, cause::other_cluster,
        {"node 1 \"a\"", "node 2 \"b\"", "\"plant\" (07070707", "\"office\"",
         "correct the address"});
}

BOOST_AUTO_TEST_CASE(a_node_without_data_finds_its_cluster_under_another_ca) {
  auto empty = node(2, "b");
  empty.cluster.fill(8);
  set_beginning(empty.cluster, 0);
  link_pair same_name{empty, node(1, "a")};
  same_name.run();
  BOOST_TEST(same_name.dialer.up.has_value());
  empty.cluster_name = "office";
  link_pair other_name{empty, node(1, "a")};
  check(other_name, cause::other_cluster, {"\"office\""});
}

BOOST_AUTO_TEST_CASE(a_build_with_hand_packed_messages_is_refused) {
  auto released = node(2, "b");
  released.versions = {3, 3};
  link_pair x{released, node(1, "a")};
  check(x, cause::no_common_version, {"speaks version 3", "stop all nodes"});
}

BOOST_AUTO_TEST_CASE(no_common_version) {
  auto old = node(1, "a");
  auto later = node(2, "b");
  old.versions = {1, 2};
  later.versions = {3, 5};
  link_pair x{old, later};
  check(x, cause::no_common_version,
        {"versions 1 to 2", "versions 3 to 5", "stop all nodes"});
  link_pair reversed{later, old};
  check(reversed, cause::no_common_version, {"stop all nodes"});
}

BOOST_AUTO_TEST_CASE(a_build_two_releases_ahead_is_told_to_upgrade_in_steps) {
  auto old = node(1, "a");
  auto later = node(2, "b");
  old.versions = {5, 6};
  later.versions = {7, 8};
  link_pair x{old, later};
  check(x, cause::no_common_version,
        {"versions 7 to 8", "one release at a time", "cluster finalize",
         "or stop all nodes"});
}

BOOST_AUTO_TEST_CASE(a_peer_must_support_the_version_of_the_cluster) {
  auto own = node(1, "a");
  own.versions = {5, 6};
  const auto refusal = [&](version_range offered, std::uint16_t version,
                           bool is_known) {
    auto peer = node(2, "b");
    peer.versions = offered;
    return check_version(own, peer, version, is_known).value_or(ending{}).text;
  };
  BOOST_TEST(refusal({5, 5}, 5, true).empty());
  BOOST_TEST(refusal({6, 7}, 6, true).empty());
  for (const bool is_known : {false, true})
    BOOST_TEST(refusal({5, 5}, 6, is_known).find("cannot be rolled back")
               != std::string::npos);
  // Both programs have version 6, but the cluster has not finalized it.
  BOOST_TEST(refusal({6, 7}, 5, true).find("one release at a time")
             != std::string::npos);
  BOOST_TEST(refusal({6, 7}, 5, false).empty());
}

BOOST_AUTO_TEST_CASE(the_highest_common_version_is_used) {
  auto a = node(1, "a");
  auto b = node(2, "b");
  a.versions = {1, 4};
  b.versions = {2, 3};
  BOOST_TEST(common_version(a, b).value() == 3);
  link_pair x{a, b};
  x.run();
  BOOST_TEST(x.dialed.up.has_value());
}

BOOST_AUTO_TEST_CASE(two_processes_with_one_number) {
  auto copy = node(1, "a");
  copy.instance = 5;
  link_pair x{node(1, "a"), copy};
  check(x, cause::own_number, {"node 1", "was a data directory copied?"});
}

BOOST_AUTO_TEST_CASE(a_node_that_dials_itself) {
  link_pair x{node(1, "a"), node(1, "a")};
  check(x, cause::own_number, {"connected to itself", "correct the address"});
}

BOOST_AUTO_TEST_CASE(another_node_than_the_one_that_was_dialed) {
  link_pair x;
  test::noted_end dialer{node(1, "a"), link_end::role::dials, {}, node_id{3}};
  for (int i = 0; i < 3; ++i) {
    x.carry(dialer, x.dialed, 4'096);
    x.carry(x.dialed, dialer, 4'096);
  }
  for (const auto* one : {&dialer, &x.dialed}) {
    BOOST_TEST_REQUIRE(one->endings.size() == 1);
    BOOST_TEST((one->endings[0].why == cause::other_node));
    BOOST_TEST(one->endings[0].text
               == "node 1 \"a\" connected to the address of node 3 and reached "
                  "node 2 \"b\": "
                  "correct the address of node 3");
  }
}

BOOST_AUTO_TEST_CASE(whom_the_owner_refuses) {
  const auto own = node(2, "b");
  const std::vector<std::pair<ending, std::string>> all{
    {not_a_member(own, node(1, "a")), "let it join first"},
    {removed(own, node(1, "a")), "join again with an empty data directory"},
    {wrong_certificate(own, node(1, "a"), {"c", "d"}),
     "a certificate for \"c\", \"d\""},
    {older_incarnation(own, node(1, "a"), 9), "start number 1"},
    {clone(own, node(1, "a")), "two processes"}};
  for (const auto& [why, words] : all) {
    link_pair x;
    x.dialed.policy = [answer = why](const hello&) { return answer; };
    check(x, why.why, {"node 1 \"a\"", "node 2 \"b\"", words});
    link_pair y;
    y.dialer.policy = x.dialed.policy;
    check(y, why.why, {words});
  }
}

BOOST_AUTO_TEST_CASE(texts_of_strangers_cannot_steer_a_terminal) {
  auto stranger = node(1, "a\x1b[2J");
  stranger.cluster.fill(8);
  link_pair x{stranger, node(2, "b")};
  check(x, cause::other_cluster, {"a\\x1b[2J"});
  // Nor can a reason that the peer has written.
  test::noted_end dialer{node(1, "a"), link_end::role::dials};
  std::vector<std::uint8_t> bytes;
  write_frame(bytes, ending{cause::removed, "go\r\naway"});
  dialer.its.receive(bytes, {});
  BOOST_TEST_REQUIRE(dialer.endings.size() == 1);
  BOOST_TEST(dialer.endings[0].text.find('\n') == std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_reason_of_a_later_version_keeps_its_text) {
  test::noted_end dialer{node(1, "a"), link_end::role::dials};
  std::vector<std::uint8_t> bytes;
  write_frame(bytes, ending{cause{999}, "the moon is full"});
  dialer.its.receive(bytes, {});
  BOOST_TEST_REQUIRE(dialer.endings.size() == 1);
  BOOST_TEST(name_of(dialer.endings[0].why) == "unknown");
  BOOST_TEST(dialer.endings[0].text == "the moon is full");
}

BOOST_AUTO_TEST_SUITE_END()
