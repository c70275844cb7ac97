// The peer messages of a feed as bytes.

#include "devices/changes.hpp"
#include "tests/actors/feed_support.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

BOOST_AUTO_TEST_SUITE(feed_codec_test)

using namespace troupe::actors;
using namespace troupe::test;
namespace shard = troupe::shard;

namespace {

constexpr auto receiver = shard::life_of(2, 3);
constexpr client_ref somebody{4, 5, 1, receiver};

feed_request sample_request() {
  feed_request x{receiver, 2, 3, feed_attach{true, 99}, 40, 6};
  x.routes = {{11, true}, {12, false}};
  x.routes_complete = x.wants_frame = true;
  x.reads.push_back({1, barrier_read{false}});
  x.reads.push_back({2, shard::fetch_read{"c", {}, 7, 8, {9, 10}, "g", "f"}});
  x.reads.push_back(
    {3, shard::retained_read{"a/#", {}, 13, std::string{"a\0b", 3}, 14}});
  return x;
}

publication_batch sample_batch() {
  publication_batch x{receiver, 2, 3, 4, 5, true, 6, 7, 8};
  x.messages = {{9, feed_message("a")}, {11, feed_message("b", "payload")}};
  x.publishers = {12, 13};
  return x;
}

feed_frame sample_frame() {
  feed_frame x{receiver, 2, false, 9, 7, 3, true, true, 41, 38};
  auto& items = x.items;
  items.emplace_back(message_copy{feed_message("t", "payload"), {3, 17}});
  troupe::devices::reply reply;
  reply.outcomes.push_back(troupe::devices::outcome::conflict);
  reply.code = 409;
  reply.document = "{}";
  const std::vector<client_event> events{
    claim_superseded{},
    claim_late{},
    claim_refused{true},
    eviction{true},
    publish_acked{1, troupe::protocol::reason_code::quota_exceeded},
    subscription_committed{2},
    hold_committed{3, 4, 5},
    inbound_noted{6, false},
    inbound_surveyed{3, {{0}, {7, 0, 99}, {65'535}}},
    outbound_noted{},
    group_taken{7},
    exclusive_decided{8, "door", true},
    std::make_shared<troupe::devices::reply>(reply),
    device_revoked};
  for (const auto& event : events)
    items.emplace_back(client_answer{somebody, event});

  auto record = std::make_shared<shard::session_record>();
  record->cursors.push_back({1, 2});
  items.emplace_back(
    session_grant{somebody, 21,
                  std::make_shared<const shard::claim_granted>(
                    shard::claim_granted{22, 23, true, record, {somebody}})});
  auto backlog = std::make_shared<shard::fetched_page>();
  backlog->up_to = 30;
  backlog->complete = true;
  auto& stored = backlog->messages.emplace_back();
  stored.message = feed_message("stored");
  stored.position = {3, 29};
  stored.subscription_identifier = 31;
  items.emplace_back(read_answer{1, backlog});
  auto retained = std::make_shared<shard::retained_page>();
  retained->token = 32;
  retained->rows.push_back({feed_message("retained"), 33});
  retained->next = "next";
  items.emplace_back(read_answer{2, retained});

  items.emplace_back(group_message{"g", "f", feed_message("f"), {3, 34}, 2});
  items.emplace_back(group_message{"g", "f", {}, {3, 35}, 0, {7, 64, true}});
  items.emplace_back(
    group_message{"g", "f", {}, {}, 0, {.member = 7, .recall = 9}});
  items.emplace_back(unclaimed_message{{"g", "f", {1, 36}}});
  items.emplace_back(client_fenced{somebody});
  items.emplace_back(metadata_answer{1, true, 37});
  items.emplace_back(entry_outcome{41, 5, 2, true, false, feed_start});
  items.emplace_back(feed_reset{5, 2, true, false, {9, 8}, {{1, 40}}});
  auto records = std::make_shared<shard::shared_records::table>();
  (*records)["key"] = {38, "value"};
  troupe::base::packed_map users;
  users.put({"user/ann", 39, "ann:*"});
  items.emplace_back(metadata_snapshot{41, records, users});
  items.emplace_back(incarnation_seen{receiver});
  items.emplace_back(repeated_copy{{feed_message("t"), {3, 18}}, receiver, 4});
  items.emplace_back(
    relayed_copies{receiver, 3,
                   std::make_shared<const std::vector<numbered_message>>(
                     sample_batch().messages)});
  items.emplace_back(publications_finished{2, 9, {5, 6}, {7}});
  items.emplace_back(copies_missed{});
  items.emplace_back(doubted_lease{{"g", "f", {1, 37}}});
  items.emplace_back(delivery_note{2, 38, true});
  items.emplace_back(retained_presence{true});
  items.emplace_back(std::make_shared<const shard_totals>());
  items.emplace_back(awaited_forward{39, {1, 40}});
  items.emplace_back(outbox_confirmed{{1, 40}});
  items.emplace_back(forward_applied{{2, 42}});
  items.emplace_back(lost_connection{3, "client", "user"});
  items.emplace_back(
    metadata_change{41, 0, "key", shard::shared_record{1, ""}});
  items.emplace_back(metadata_change{41, 1, "key", std::nullopt});
  return x;
}

/// Every proper prefix is refused, and no changed byte leads to another error.
template <class Decode>
void check_damage(const std::string& bytes, Decode decode) {
  for (std::size_t size = 0; size < bytes.size(); ++size)
    BOOST_CHECK_THROW(
      decode(feed_bytes(std::string_view{bytes}.substr(0, size))),
      shard::record_error);
  std::size_t refused = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i)
    for (const int bits : {0x01, 0xFF}) {
      auto changed = bytes;
      changed[i] = static_cast<char>(changed[i] ^ bits);
      try {
        decode(feed_bytes(changed));
      } catch (const shard::record_error&) {
        ++refused;
      }
    }
  BOOST_TEST(refused != 0U);
}

} // namespace

BOOST_AUTO_TEST_CASE(a_request_survives_the_wire) {
  const auto bytes = encode_feed_request(sample_request());
  const auto x = decode_feed_request(feed_bytes(bytes));
  BOOST_TEST((encode_feed_request(x) == bytes));
  BOOST_TEST((x.life == receiver && x.stream == 2 && x.number == 3
              && x.position == 40 && x.delivered == 6));
  BOOST_TEST((x.attach && x.attach->is_first && x.attach->route_seed == 99));
  BOOST_TEST((x.routes_complete && x.wants_frame));
  BOOST_TEST((x.routes.at(1).route == 12 && !x.routes.at(1).adds));
  BOOST_TEST(!std::get<barrier_read>(x.reads.at(0).query).catches_up);
  const auto& fetch = std::get<shard::fetch_read>(x.reads.at(1).query);
  BOOST_TEST((fetch.client_id == "c" && fetch.after == 7 && fetch.limit == 8
              && fetch.only.size() == 2 && fetch.share_name == "g"
              && fetch.filter == "f"));
  const auto& scan = std::get<shard::retained_read>(x.reads.at(2).query);
  BOOST_TEST((scan.filter == "a/#" && scan.token == 13 && scan.after.size() == 3
              && scan.limit == 14));
}

BOOST_AUTO_TEST_CASE(an_early_claim_survives_the_wire) {
  claim_read sent{claim_read::step::withdraw, {}, 17, "$SYS/left"};
  sent.claim.client_id = "device";
  sent.claim.who = {3, 4, 1, shard::life_of(2, 1)};
  sent.claim.clean_start = false;
  sent.claim.arrival.order = {7, std::chrono::milliseconds{8}, -9};
  sent.claim.user = std::make_shared<const shard::session_user>(
    shard::session_user{"meter", "site/"});
  feed_request request;
  request.life = sent.claim.who.life;
  request.reads.push_back({1, sent});
  const auto decoded =
    decode_feed_request(feed_bytes(encode_feed_request(request)));
  const auto& x = std::get<claim_read>(decoded.reads.at(0).query);
  BOOST_TEST(
    (x.what == sent.what && x.since == 17 && x.event_topic == "$SYS/left"));
  BOOST_TEST((x.claim.client_id == "device" && x.claim.who == sent.claim.who
              && !x.claim.clean_start && x.claim.user->name == "meter"
              && x.claim.user->mountpoint == "site/"));
  const auto& order = x.claim.arrival.order;
  BOOST_TEST(
    (order.process == 7 && order.tick.count() == 8 && order.rank == -9));
}

BOOST_AUTO_TEST_CASE(a_frame_with_every_kind_of_item_survives_the_wire) {
  const auto frame = sample_frame();
  const auto bytes = encode_feed_frame(frame, feed_times);
  const auto x = decode_feed_frame(feed_bytes(bytes), feed_times);
  BOOST_TEST((encode_feed_frame(x, feed_times) == bytes));
  BOOST_TEST((x.number == 9 && x.previous == 7 && x.requests == 3 && x.partial
              && x.wants_confirmation && x.position == 41
              && x.confirmed == 38));
  BOOST_TEST_REQUIRE(x.items.size() == frame.items.size());
  std::set<std::size_t> kinds;
  for (std::size_t i = 0; i < x.items.size(); ++i) {
    kinds.insert(x.items[i].index());
    BOOST_TEST_REQUIRE(x.items[i].index() == frame.items[i].index());
    BOOST_TEST(item_bytes(x.items[i]) == item_bytes(frame.items[i]));
    if (const auto* answer = std::get_if<client_answer>(&x.items[i])) {
      BOOST_TEST((answer->who == somebody));
      BOOST_TEST(answer->what.index()
                 == std::get<client_answer>(frame.items[i]).what.index());
    }
  }
  BOOST_TEST(kinds.size() == std::variant_size_v<feed_item_variant>);
  BOOST_TEST(std::get<message_copy>(x.items[0]).position.sequence == 17U);
  BOOST_TEST(!std::get<metadata_change>(x.items.back()).record.has_value());
}

BOOST_AUTO_TEST_CASE(a_frame_that_outgrows_its_first_segment_is_read) {
  constexpr std::size_t count = 2'000;
  auto page = std::make_shared<shard::fetched_page>();
  for (std::size_t i = 0; i < count; ++i)
    page->messages.emplace_back().message = feed_message("stored");
  feed_frame frame{.life = receiver};
  frame.items.emplace_back(read_answer{1, page});
  frame.bytes = count * 100; // room for the list, but not for all messages
  const auto bytes = encode_feed_frame(frame, feed_times);
  const auto x = decode_feed_frame(feed_bytes(bytes), feed_times);
  const auto& answer = std::get<read_answer>(x.items.at(0));
  BOOST_TEST(std::get<fetched_page_ptr>(answer.what)->messages.size() == count);
}

BOOST_AUTO_TEST_CASE(a_survey_may_have_more_identifiers_than_its_frame_words) {
  inbound_surveyed found{3, {}};
  found.found.assign(1'000, {7});
  feed_frame frame{.life = receiver};
  frame.items.emplace_back(client_answer{somebody, found});
  const auto bytes = encode_feed_frame(frame, feed_times);
  const auto x = decode_feed_frame(feed_bytes(bytes), feed_times);
  BOOST_TEST((encode_feed_frame(x, feed_times) == bytes));
}

BOOST_AUTO_TEST_CASE(a_batch_of_publications_survives_the_wire) {
  const auto bytes = encode_publication_batch(sample_batch(), feed_times);
  const auto x = decode_publication_batch(feed_bytes(bytes), feed_times);
  BOOST_TEST((encode_publication_batch(x, feed_times) == bytes));
  BOOST_TEST((x.life == receiver && x.stream == 2 && x.sequence == 3
              && x.term == 4 && x.fences == 5 && x.is_urgent && x.heard == 6
              && x.floor == 7 && x.repeated == 8));
  BOOST_TEST(x.messages.at(1).number == 11U);
  BOOST_TEST(x.messages.at(1).message->topic() == "b");
}

BOOST_AUTO_TEST_CASE(damaged_messages_are_refused) {
  check_damage(encode_publication_batch(sample_batch(), feed_times),
               [](troupe::protocol::bytes_view bytes) {
                 return decode_publication_batch(bytes, feed_times);
               });
  check_damage(encode_feed_request(sample_request()), decode_feed_request);
  check_damage(encode_feed_frame(sample_frame(), feed_times),
               [](troupe::protocol::bytes_view bytes) {
                 return decode_feed_frame(bytes, feed_times);
               });
}

BOOST_AUTO_TEST_SUITE_END()
