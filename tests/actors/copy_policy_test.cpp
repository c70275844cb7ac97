// What a session does with a copy, and the bundles of stored copies.

#include "actors/clients/session/copy_policy.hpp"
#include "protocol/copy_bundle.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <string>

BOOST_AUTO_TEST_SUITE(copy_policy_test)

using namespace troupe::actors;
using troupe::protocol::outbound;
using troupe::protocol::qos;

namespace {

constexpr auto qos0 = qos::at_most_once;
constexpr auto qos1 = qos::at_least_once;
constexpr auto qos2 = qos::exactly_once;

/// The copies as "IDENTIFIERS@QOS", with an "r" for RETAIN.
std::string text_of(const std::vector<outbound>& copies) {
  std::string text;
  for (const auto& x : copies) {
    text += std::to_string(x.subscription_identifier);
    if (x.more_identifiers)
      for (const auto more : *x.more_identifiers)
        text += '+' + std::to_string(more);
    text += '@' + std::to_string(static_cast<int>(x.qos));
    text += x.retain ? "r " : " ";
  }
  return text;
}

} // namespace

BOOST_AUTO_TEST_CASE(each_obstacle_has_its_fate) {
  using enum copy_fate;
  struct row {
    copy_facts facts;
    copy_fate at_qos0;
    copy_fate above_qos0;
  };
  const auto rows = std::to_array<row>({
    {{}, take, take},
    {{.is_local = true, .has_cursor = true, .is_full = true},
     drop_local,
     drop_local},
    {{.is_unlogged = true}, ignore, ignore},
    {{.is_unlogged = true, .owes_unlogged = true}, take, take},
    {{.is_unlogged = true, .owes_unlogged = true, .may_be_repeated = true},
     ignore,
     ignore},
    {{.may_be_repeated = true}, ignore, take},
    {{.has_cursor = true, .may_stage = true}, take, take},
    {{.has_cursor = true, .is_full = true}, leave_to_shard, leave_to_shard},
    {{.has_cursor = true, .is_behind = true}, leave_to_shard, leave_to_shard},
    {{.has_cursor = true, .is_behind = true, .may_stage = true}, stage, stage},
    {{.is_full = true, .is_behind = true}, take, take},
  });
  for (std::size_t i = 0; i < rows.size(); ++i)
    for (const auto level : {qos0, qos1, qos2}) {
      auto facts = rows[i].facts;
      facts.qos = level;
      const auto decided = decide_copy(facts);
      BOOST_TEST(
        (decided.fate == (level == qos0 ? rows[i].at_qos0 : rows[i].above_qos0)
         && decided.qos == (facts.is_unlogged ? qos0 : level)),
        "row " << i << " at QoS " << static_cast<int>(level));
    }
}

BOOST_AUTO_TEST_CASE(no_facts_lose_a_stored_copy_or_let_a_copy_overtake) {
  constexpr auto flags =
    std::to_array({&copy_facts::is_local, &copy_facts::may_be_repeated,
                   &copy_facts::has_cursor, &copy_facts::is_full,
                   &copy_facts::is_behind, &copy_facts::may_stage});
  for (unsigned bits = 0; bits < 1U << flags.size(); ++bits) {
    copy_facts facts{.qos = qos1};
    for (std::size_t i = 0; i < flags.size(); ++i)
      facts.*flags[i] = (bits >> i & 1U) != 0;
    const auto fate = decide_copy(facts).fate;
    const bool waits_in_shard =
      fate == copy_fate::stage || fate == copy_fate::leave_to_shard;
    BOOST_REQUIRE(fate != copy_fate::ignore);
    BOOST_REQUIRE((fate == copy_fate::drop_local) == facts.is_local);
    BOOST_REQUIRE(!waits_in_shard || facts.has_cursor);
    if (fate == copy_fate::take)
      BOOST_REQUIRE(!(facts.has_cursor && facts.is_behind));
  }
}

BOOST_AUTO_TEST_CASE(a_subscription_decides_the_qos_and_what_is_stored) {
  BOOST_TEST((delivery_qos(qos2, 1, false) == qos1));
  BOOST_TEST((delivery_qos(qos1, 2, false) == qos1));
  BOOST_TEST((delivery_qos(qos0, 2, true) == qos2));
  BOOST_TEST(is_stored_for(qos1, 2));
  BOOST_TEST(!is_stored_for(qos0, 2));
  BOOST_TEST(!is_stored_for(qos2, 0));
  BOOST_TEST(is_stored_for(qos0, keeps_qos0_option));
}

BOOST_AUTO_TEST_CASE(a_bundle_gives_its_copies_back_and_merges_the_surplus) {
  using namespace troupe::protocol;
  outbound bundle;
  bundle.subscription_identifier = 268'435'455;
  bundle.qos = qos1;
  BOOST_TEST(!is_bundle(bundle));
  bundle_copy(bundle, {0, qos0, true});
  bundle_copy(bundle, {7, qos2, false});
  bundle_copy(bundle, {8, qos1, true});
  BOOST_TEST((is_bundle(bundle) && bundle.qos == qos2));
  BOOST_TEST(text_of(split_bundle(bundle, 4)) == "7@2 268435455@1 8@1r 0@0r ");
  BOOST_TEST(text_of(split_bundle(bundle, 2)) == "7@2 268435455+8@1r ");

  auto entries = *bundle.more_identifiers;
  BOOST_TEST(is_valid_bundle(entries, qos2));
  BOOST_TEST(!is_valid_bundle(entries, qos1));
  BOOST_TEST(!is_valid_bundle(std::span{entries}.first(1), qos1));
  entries.push_back(9);
  BOOST_TEST(!is_valid_bundle(entries, qos2));
  entries.back() = 0xFFFF'FFFF;
  BOOST_TEST(!is_valid_bundle(entries, qos2));
}

BOOST_AUTO_TEST_SUITE_END()
