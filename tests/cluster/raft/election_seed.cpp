// The Raft core draws its election timeouts from the time of day. A test
// program that contains this file gets the same timeouts in every run of a test
// case instead, and other ones with TROUPE_TEST_SEED.

#include "cluster/raft/raft_engine.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

namespace {

struct election_seeder final : boost::unit_test::global_configuration {
  void test_unit_start(const boost::unit_test::test_unit&) override {
    troupe::cluster::raft_engine::seed(troupe::test::given_seed().value_or(1));
  }
};

election_seeder seeder_of_elections; // registers itself with Boost.Test

} // namespace
