// The cluster-wide changes that an earlier release has stored.

#include "server/settings/changed_settings.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(changed_settings_test)

BOOST_AUTO_TEST_CASE(removed_settings_are_dropped_and_the_others_stay) {
  const troupe::server::changed_settings stored{
    R"({"auth":{"is":"changed","values":{"test_method":true}},
        "durable":{"is":"changed","values":{"reorder_for_poison":true,
                                            "set_poison_aside":false}}})"};
  std::vector<std::string> problems;
  BOOST_TEST(!stored.laid_over({}, problems).durable.set_poison_aside);
  BOOST_TEST(problems.empty());
  BOOST_TEST(
    stored.to_record()
    == R"({"durable":{"is":"changed","values":{"set_poison_aside":false}}})");
}

BOOST_AUTO_TEST_SUITE_END()
