// Whose data a directory is, and how often its node has started.

#include "storage/error.hpp"
#include "storage/member_data.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>

#include <fstream>
#include <string>

BOOST_AUTO_TEST_SUITE(member_data_test)

using namespace troupe::storage;
using namespace troupe::test;

namespace {

struct fixture {
  temporary_directory home;
  member_identity own{"00ff", "plant", 2, 0};

  /// The text of the error that `f` ends with.
  template <class F>
  static std::string refusal_of(F f) {
    try {
      f();
    } catch (const storage_error& e) {
      return e.what();
    }
    return "it was taken";
  }
  std::string refusal() {
    return refusal_of([this] { begin_life(home.path(), 16, own); });
  }
  static bool has(const std::string& text, std::string_view part) {
    return text.find(part) != std::string::npos;
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(member_data, fixture)

BOOST_AUTO_TEST_CASE(each_start_counts_and_is_on_the_disk) {
  BOOST_TEST(begin_life(home.path(), 16, own).starts == 1U);
  BOOST_TEST(begin_life(home.path(), 16, own).starts == 2U);
  const auto read = data_format::read(home.path());
  BOOST_TEST(read.shards == 16U);
  BOOST_REQUIRE(read.member.has_value());
  BOOST_TEST(read.member->cluster == "00ff");
  BOOST_TEST(read.member->cluster_name == "plant");
  BOOST_TEST(read.member->node == 2U);
  BOOST_TEST(read.member->starts == 2U);
}

BOOST_AUTO_TEST_CASE(the_identifier_stays_when_the_authority_is_another) {
  begin_life(home.path(), 16, own);
  own.cluster = "1234";
  BOOST_TEST(begin_life(home.path(), 16, own).cluster == "00ff");
}

BOOST_AUTO_TEST_CASE(another_node_or_cluster_is_refused_and_not_counted) {
  begin_life(home.path(), 16, own);
  own.node = 3;
  BOOST_TEST(has(refusal(), "the data of node 2 of the cluster plant"));
  own.node = 2;
  own.cluster_name = "other";
  BOOST_TEST(has(refusal(), "this is node 2 of the cluster other"));
  BOOST_TEST(data_format::read(home.path()).member->starts == 1U);
}

BOOST_AUTO_TEST_CASE(it_is_known_whose_data_there_is) {
  const auto owner = [&] { return owner_of(home.path(), 16, own); };
  BOOST_CHECK(owner() == data_owner::nobody);
  std::filesystem::create_directory(home / "log.db");
  std::filesystem::create_directory(home / "state.db");
  BOOST_CHECK(owner() == data_owner::alone);
  own.starts = 7;
  BOOST_TEST(begin_life(home.path(), 16, own).starts == 8U);
  BOOST_CHECK(owner() == data_owner::a_member);
}

BOOST_AUTO_TEST_CASE(a_member_s_data_is_not_for_a_node_that_is_alone) {
  require_alone(home.path());
  data_format{troupe::base::newest_cluster_version, 16}.write(home.path());
  require_alone(home.path());
  begin_life(home.path(), 16, own);
  BOOST_TEST(has(refusal_of([this] { require_alone(home.path()); }),
                 "cluster.enable = true"));
}

BOOST_AUTO_TEST_CASE(half_an_identity_is_refused) {
  std::ofstream{home / "format"} << "troupe-data 1\nshards 16\nnode 2\n";
  BOOST_TEST(has(refusal(), "does not fully identify"));
  std::ofstream{home / "format"} << "troupe-data 1\nshards 16\nlater 2 3\n";
  BOOST_TEST(!data_format::read(home.path()).member.has_value());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
