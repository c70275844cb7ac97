// Typed tables of the cluster metadata, on whole nodes.

#include "actors/routing/metadata/record_table.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(record_table_test)

using namespace troupe::test;
using troupe::actors::any_revision;
using troupe::actors::record_update;
using troupe::base::error_kind;
using outcome = troupe::base::result<void>;

namespace {

/// A cluster whose clock runs while writes wait, for two seconds in all.
struct waiting_cluster {
  waiting_cluster() { steps_left = 400; }
  ~waiting_cluster() { steps_left = 0; }

  bool pass_time() {
    if (steps_left == 0)
      return false;
    --steps_left;
    all.advance(5ms);
    return true;
  }
  void configure(troupe::actors::node_options& options) {
    options.world.drive = [this, turn = options.world.drive] {
      return turn() || pass_time();
    };
  }

  int steps_left = 0;
  three_nodes all{troupe::cluster::members::replica_options{}, 0ms,
                  [this](std::uint32_t, troupe::actors::node_options& options) {
                    configure(options);
                  }};
};

troupe::actors::record_table<int> numbers_on(three_nodes& all,
                                             std::uint32_t node) {
  return {all.running_node(node).shared().records, "numbers/",
          [](std::string_view, std::string_view text) {
            return text == "?" ? std::nullopt
                               : std::optional{std::stoi(std::string{text})};
          },
          [](const int& value) { return std::to_string(value); }};
}

bool fails_with(const outcome& written, error_kind kind) {
  return !written && written.error().kind == kind;
}

} // namespace

BOOST_FIXTURE_TEST_CASE(a_write_says_why_it_failed, waiting_cluster) {
  const auto numbers = numbers_on(all, 1);
  std::uint64_t revision = 0;
  BOOST_REQUIRE(numbers.put("a", 1, 0, &revision));
  BOOST_TEST(
    all.running_node(1).shared().records.find("numbers/a").value().value
    == "1");
  BOOST_TEST(fails_with(numbers.put("a", 2, 0), error_kind::exists));
  BOOST_TEST(
    fails_with(numbers.put("a", 2, revision + 1), error_kind::conflict));
  BOOST_REQUIRE(numbers.erase("a", revision));
  BOOST_TEST(fails_with(numbers.erase("a", revision), error_kind::not_found));
  all.cut(1);
  BOOST_TEST(fails_with(numbers.put("a", 3, 0), error_kind::unavailable));
}

BOOST_FIXTURE_TEST_CASE(a_change_is_repeated_after_another_write,
                        waiting_cluster) {
  const auto numbers = numbers_on(all, 1);
  const auto changed = numbers.change("a", [&](std::optional<int>& value) {
    auto other = value ? outcome{} : numbers.put("a", 10, 0);
    value = value.value_or(0) + 1;
    return other;
  });
  BOOST_REQUIRE(changed);
  BOOST_TEST(numbers.find("a").value() == 11);
}

BOOST_FIXTURE_TEST_CASE(a_batch_goes_on_after_an_outdated_change,
                        waiting_cluster) {
  const auto numbers = numbers_on(all, 1);
  std::string seen;
  numbers_on(all, 2).watch([&](const record_update& now) {
    seen += now.name + '=' + now.value.value_or("gone") + ' ';
  });
  BOOST_REQUIRE(numbers.put("a", 1, 0));
  BOOST_TEST(fails_with(
    numbers.texts().put_all({{"a", "2", 0}, {"b", "?", any_revision}}),
    error_kind::conflict));
  BOOST_TEST(numbers.size() == 2U);
  const auto readable = numbers.all();
  BOOST_REQUIRE(readable.size() == 1U);
  BOOST_TEST(readable.front().name == "a");
  BOOST_TEST(readable.front().value == 1);
  BOOST_REQUIRE(numbers.erase("b", any_revision));
  all.advance(1s);
  BOOST_TEST(seen == "a=1 b=? b=gone ");
}

BOOST_AUTO_TEST_SUITE_END()
