// Defaults are said twice: where settings are declared, for users, and in the
// structs that parts of the node are made with, for tests.

#include "server/settings/options.hpp"

#include <boost/pfr.hpp>
#include <boost/test/unit_test.hpp>

#include <concepts>

namespace troupe::protocol {

static bool operator==(const auto_subscription& x, const auto_subscription& y) {
  return boost::pfr::eq_fields(x, y);
}

} // namespace troupe::protocol

BOOST_AUTO_TEST_SUITE(options_test)

using namespace troupe;

namespace {

/// Field by field, but for functions.
template <class Options>
void compare(const Options& made, const Options& usual) {
  boost::pfr::for_each_field(made, [&](const auto& field, auto position) {
    if constexpr (std::equality_comparable<decltype(field)>)
      BOOST_TEST((field == boost::pfr::get<position>(usual)),
                 "field " << position << ", counted from 0, has two defaults");
  });
}

} // namespace

BOOST_AUTO_TEST_CASE(settings_and_options_have_the_same_defaults) {
  const config::settings none{};
  auto made = server::node_options_of(none);
  BOOST_TEST_CONTEXT("mqtt_options")
  compare(made.mqtt, {});
  made.actors.reactors = actors::actor_options{}.reactors; // by the machine
  BOOST_TEST_CONTEXT("actor_options")
  compare(made.actors, {});
  made.observation.overload.free_places_bytes = // by the machine
    actors::overload_options{}.free_places_bytes;
  BOOST_TEST_CONTEXT("overload_options")
  compare(made.observation.overload, {});
  BOOST_TEST_CONTEXT("slow_subs_options")
  compare(made.observation.slow_subs, {});
  BOOST_TEST_CONTEXT("health_options")
  compare(server::health_options_of(none), {});
  BOOST_TEST_REQUIRE(made.storage.has_value());
  made.storage->directory.clear();
  BOOST_TEST_CONTEXT("storage_options")
  compare(*made.storage, {});
}

BOOST_AUTO_TEST_SUITE_END()
