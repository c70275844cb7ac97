// What follows from the checksums of replicas.

#include "server/upgrade/verification_report.hpp"

#include <boost/json.hpp>
#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(verification_report_test)

using namespace troupe::server;
using kind = verification_finding::kind;
using names = std::vector<std::string>;

namespace {

replica_checksum replica(std::string node, std::uint64_t retained) {
  replica_checksum made{std::move(node)};
  made.families["applied"] = 1;
  if (retained != 0)
    made.families["retained"] = retained;
  return made;
}

std::optional<verification_finding>
compared(const std::vector<replica_checksum>& replicas, names missing = {}) {
  return compare_replicas(replicas, std::move(missing));
}

verification_finding c_differs() {
  return compared({replica("a", 7), replica("b", 7), replica("c", 0)}).value();
}

verification_finding c_is_missing() {
  return compared({replica("a", 7), replica("b", 7)}, {"c"}).value();
}

} // namespace

BOOST_AUTO_TEST_CASE(equal_replicas_have_no_finding) {
  BOOST_TEST(!compared({replica("a", 7), replica("b", 7)}).has_value());
}

BOOST_AUTO_TEST_CASE(the_replica_outside_the_majority_is_named) {
  const auto finding = c_differs();
  BOOST_TEST((finding.is == kind::differs));
  BOOST_TEST((finding.nodes == names{"c"}));
  BOOST_TEST((finding.families == names{"retained"}));
}

BOOST_AUTO_TEST_CASE(no_replica_is_blamed_without_a_majority_of_all) {
  const auto finding =
    compared({replica("a", 7), replica("b", 7), replica("c", 8)}, {"d", "e"})
      .value();
  BOOST_TEST((finding.is == kind::undecided));
  BOOST_TEST((finding.nodes == names{"a", "b", "c"}));
}

BOOST_AUTO_TEST_CASE(unreadable_replicas_never_count_as_equal) {
  const replica_checksum unreadable{"c", false};
  const auto one =
    compared({unreadable, replica("a", 7), replica("b", 7)}).value();
  BOOST_TEST((one.is == kind::differs));
  BOOST_TEST((one.nodes == names{"c"}));
  BOOST_TEST(one.families.empty());
  BOOST_TEST(
    (compared({unreadable, unreadable}).value().is == kind::undecided));
}

BOOST_AUTO_TEST_CASE(a_missing_replica_makes_the_result_incomplete) {
  verification_report report;
  report.add(3, c_is_missing(), {});
  BOOST_TEST(report.result() == "incomplete");
  BOOST_TEST(report.text().starts_with("node c gave no checksum of shard 3"));
  BOOST_TEST((compared({}).value().is == kind::incomplete));
}

BOOST_AUTO_TEST_CASE(a_difference_lasts_while_its_node_is_away) {
  verification_report first;
  first.add(1, c_differs(), {});
  first.add(2, c_differs(), {});
  BOOST_TEST(first.findings.size() == 1U);
  BOOST_TEST(first.text().starts_with("the data of shards 1 and 2 on node c"));
  verification_report second;
  second.add(0, c_is_missing(), first);
  second.add(1, c_is_missing(), first);
  BOOST_TEST(second.result() == "differs");
  BOOST_TEST(second.differing_shards() == 1U);
}

BOOST_AUTO_TEST_CASE(a_report_is_read_as_it_was_stored) {
  verification_report report{"a", 1'767'225'600'123, 16};
  report.add(1, c_differs(), {});
  report.add(2, c_is_missing(), {});
  const auto stored = boost::json::serialize(report.to_json());
  const auto read = verification_report::parse(stored).value();
  BOOST_TEST(boost::json::serialize(read.to_json()) == stored);
  BOOST_TEST(read.text() == report.text());
  for (std::size_t size = 0; size < stored.size(); ++size)
    BOOST_TEST(!verification_report::parse(stored.substr(0, size)).has_value());
  BOOST_TEST(!verification_report::parse(R"({"node":7})").has_value());
}

BOOST_AUTO_TEST_SUITE_END()
