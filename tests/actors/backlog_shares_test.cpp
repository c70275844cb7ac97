// Whose messages are refused first while the disk is getting full.

#include "actors/quotas/backlog_shares.hpp"
#include "actors/quotas/reply_credit.hpp"
#include "actors/quotas/reply_reserve.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(backlog_shares_test)

using namespace troupe::actors;

namespace {

using pin = troupe::shard::clean_finds::pin;

constexpr std::uint64_t megabyte = std::uint64_t{1} << 20;

/// What one session has to read of one filter that is its own.
pin own(std::uint32_t filter, std::string client_id, std::uint64_t megabytes,
        std::string user = {}) {
  pin x;
  x.filter = filter;
  x.client_id = std::move(client_id);
  x.messages = 1;
  x.bytes = x.common_bytes = megabytes * megabyte;
  x.user = std::move(user);
  return x;
}

shard_backlog shard(std::vector<pin> pins) {
  shard_backlog made{std::move(pins), 0};
  for (const auto& x : made.pins)
    made.bytes += x.bytes;
  return made;
}

/// `shard/filter` of each, in order.
std::vector<std::string> full(const std::vector<shard_backlog>& shards,
                              std::uint64_t free_megabytes,
                              share_limits limits = {0.25, 0.5}) {
  std::vector<std::string> made;
  for (const auto& x : find_full(shards, free_megabytes * megabyte, limits))
    made.push_back(std::to_string(x.shard) + '/' + std::to_string(x.filter));
  return made;
}

using texts = std::vector<std::string>;
const boost::test_tools::per_element each;

} // namespace

BOOST_AUTO_TEST_CASE(a_client_beyond_its_share_is_cut_in_all_its_filters) {
  // 100 MB of room: 80 stored, 20 free.
  const std::vector<shard_backlog> shards{
    shard({own(1, "hog", 20), own(2, "fair", 25)}),
    shard({own(1, "hog", 6), own(2, "other", 24), own(3, "small", 5)})};
  BOOST_TEST(full(shards, 20) == (texts{"0/1", "1/1"}), each);
  BOOST_TEST(full(shards, 20, {0.26, 1.0}).empty());
  BOOST_TEST(full(shards, 200).empty()); // there is room for everybody
}

BOOST_AUTO_TEST_CASE(of_a_user_beyond_its_share_only_who_keeps_up_goes_on) {
  const std::vector<shard_backlog> shards{
    shard({own(1, "a", 0, "fleet"), own(2, "b", 24, "fleet"),
           own(3, "c", 15, "fleet"), own(4, "d", 15, "fleet"),
           own(5, "e", 24, "else")})};
  // 54 of 100 MB are the fleet's.
  BOOST_TEST(full(shards, 22) == (texts{"0/2", "0/3", "0/4"}), each);
  BOOST_TEST(full(shards, 32).empty());
  const auto found = find_full(shards, 22 * megabyte, {});
  BOOST_TEST(found.at(0).client_id == "b");
  BOOST_TEST(found.at(0).user == "fleet");
}

BOOST_AUTO_TEST_CASE(twenty_sessions_of_a_user_stop_at_its_share) {
  constexpr std::uint64_t room = 1'000;
  std::vector<pin> pins;
  pins.reserve(20);
  for (std::uint32_t i = 0; i < 20; ++i)
    pins.push_back(own(i, "c" + std::to_string(i), 0, "fleet"));
  std::uint64_t used = 0;
  for (int round = 0; round < 50; ++round) {
    const auto cut = full({shard(pins)}, room - used);
    for (auto& x : pins)
      if (std::find(cut.begin(), cut.end(), "0/" + std::to_string(x.filter))
          == cut.end()) {
        x.bytes += megabyte;
        ++used;
      }
  }
  BOOST_TEST(used == 520U);
}

BOOST_AUTO_TEST_CASE(clients_without_a_name_are_no_user) {
  std::vector<pin> pins;
  pins.reserve(10);
  for (std::uint32_t i = 0; i < 10; ++i)
    pins.push_back(own(i, "c" + std::to_string(i), 10));
  BOOST_TEST(full({shard(pins)}, 0).empty());
}

BOOST_AUTO_TEST_CASE(a_filter_of_several_is_charged_to_the_last_of_them) {
  auto both = own(1, "behind", 20);
  both.alone = false;
  both.common_bytes = 0; // The other one is up to date.
  BOOST_TEST(full({shard({both})}, 80).empty());
  backlog_shares shares{2, {}};
  shares.update(0, shard({both}), 60 * megabyte);
  shares.update(1, shard({own(2, "behind", 20)}), 60 * megabyte);
  BOOST_TEST(shares.full_in(0) == std::vector<std::uint32_t>{1}, each);
  // Skipping the filter would skip the other one too.
  BOOST_TEST(!shares.may_skip_in(0));
  BOOST_TEST(shares.full_in(0, true).empty());
  BOOST_TEST(shares.may_skip_in(1));
}

BOOST_AUTO_TEST_CASE(a_group_is_charged_for_all_shards_and_no_client_for_it) {
  auto part = own(7, "", 15);
  part.group = "$share/g/#";
  BOOST_TEST(full({shard({part}), shard({part, own(8, part.group, 1)})}, 69)
               == (texts{"0/7", "1/7"}),
             each);
}

BOOST_AUTO_TEST_CASE(a_group_has_a_share_like_a_client) {
  BOOST_TEST(full({shard({own(7, "", 30)})}, 70) == texts{"0/7"}, each);
  BOOST_TEST(full({shard({own(7, "", 20)})}, 70).empty());
}

BOOST_AUTO_TEST_CASE(only_what_is_new_is_told_until_there_is_room_again) {
  backlog_shares shares{2, {}};
  const auto told = [&](std::uint16_t of, std::vector<pin> pins) {
    return shares.update(of, shard(std::move(pins)), 50 * megabyte).size();
  };
  BOOST_TEST(told(1, {own(3, "hog", 50)}) == 1U);
  BOOST_TEST(told(1, {own(3, "hog", 60)}) == 0U);
  BOOST_TEST(shares.full_in(1) == std::vector<std::uint32_t>{3}, each);
  BOOST_TEST(shares.full_in(0).empty());
  BOOST_TEST(told(0, {own(8, "hog", 1)}) == 1U);
  BOOST_TEST(told(1, {own(3, "hog", 2)}) == 0U); // it has read the most
  BOOST_TEST(shares.full_in(0).empty());
  BOOST_TEST(told(1, {own(3, "hog", 60)}) == 2U);
  shares.update(0, {}, std::nullopt);
  BOOST_TEST(shares.full_in(1).empty());
}

BOOST_AUTO_TEST_CASE(a_receiver_is_named_at_half_of_its_share) {
  backlog_shares shares{2, {}};
  shares.update(0, shard({own(1, "hog", 7), own(2, "fair", 12)}), std::nullopt);
  shares.update(1, shard({own(1, "hog", 6)}), std::nullopt);
  const auto found = shares.largest(75 * megabyte);
  BOOST_TEST_REQUIRE(found.size() == 1U);
  BOOST_TEST(found.front().receiver == "hog");
  BOOST_TEST(!found.front().is_over_quota);
}

BOOST_AUTO_TEST_CASE(
  replies_pass_until_they_have_grown_the_use_by_the_reserve) {
  reply_reserve reserve{100};
  BOOST_TEST(reserve.take("north", 30, 1'000));
  BOOST_TEST(reserve.take("north", 30, 5'000)); // The measurement was late.
  BOOST_TEST(reserve.take("north", 30, 5'049));
  BOOST_TEST(!reserve.take("north", 30, 5'050));
  BOOST_TEST(reserve.take("south", 30, 5'050));
  BOOST_TEST(reserve.take("north", 900, 4'000));
  reserve.renew([](const std::string&) { return true; });
  BOOST_TEST(!reserve.take("north", 30, 5'050));
  reserve.renew([](const std::string&) { return false; });
  BOOST_TEST(reserve.take("north", 30, 5'050));
}

BOOST_AUTO_TEST_CASE(only_a_client_with_an_overdue_message_has_credit) {
  using namespace std::chrono_literals;
  const reply_credit::time_point start{1h};
  reply_credit credit;
  BOOST_TEST(!credit.is_available(1, start, start + 999ms));
  BOOST_TEST(credit.is_available(1, start, start + 1s));
  BOOST_TEST(credit.is_available(1, start + 1s, start + 1'500ms));
  BOOST_TEST(!credit.is_available(1, start + 2s, start + 2s));
}

BOOST_AUTO_TEST_CASE(a_quota_waits_for_its_review_but_only_for_one_sweep) {
  backlog_shares shares{1, {0.25, 0.5}};
  int wakes = 0;
  shares.await_reviews([&] { ++wakes; });
  const auto sweep = [&] {
    return shares.update(
      0, shard({own(1, "a", 40), own(2, "b", 40), own(3, "c", 40)}), megabyte);
  };
  BOOST_TEST(sweep().empty());
  BOOST_TEST(!shares.has_full());
  BOOST_TEST(wakes != 0);
  shares.review({{{0, 1}, true}, {{0, 2}, false}});
  BOOST_TEST(shares.full_in(0) == std::vector<std::uint32_t>{2});
  BOOST_TEST(sweep().size() == 2U);
  BOOST_TEST(shares.full_in(0) == (std::vector<std::uint32_t>{2, 3}));
}

BOOST_AUTO_TEST_SUITE_END()
