#include "cluster/links/message_history.hpp"
#include "tests/cluster/links/link_support.hpp"

#include <boost/test/unit_test.hpp>

#include <random>

BOOST_AUTO_TEST_SUITE(message_history_test)

using namespace troupe;
using namespace troupe::cluster::links;
using namespace std::chrono_literals;
using test::link_pair;
using test::node;
using test::noted_end;

namespace {

constexpr std::size_t picture_bytes = 200'000;
/// More than the frames and headers around a picture take.
constexpr std::size_t few_bytes = 1'000;

std::string noise(std::size_t size, std::uint64_t seed) {
  std::mt19937_64 random{seed};
  std::string made(size, '\0');
  for (auto& c : made)
    c = static_cast<char>(random());
  return made;
}

struct history_link : link_pair {
  explicit history_link(std::size_t history_max = 1'048'576)
    : link_pair(node(1, "a"), node(2, "b"), {.history_max = history_max}) {
    run();
  }
};

/// @returns the bytes that carry the message, which must arrive unchanged.
std::size_t cost(noted_end& from, noted_end& to, const std::string& message) {
  from.its.send(7, message);
  const auto bytes = from.output(std::size_t{4} << 20);
  to.received.clear();
  to.its.receive(bytes, {});
  BOOST_TEST_REQUIRE(to.received.size() == 1U);
  BOOST_TEST((to.received[0] == std::pair{std::uint16_t{7}, message}));
  return bytes.size();
}

} // namespace

BOOST_AUTO_TEST_CASE(a_payload_crosses_a_link_once_wherever_it_lies) {
  for (const std::size_t head : {0, 1, 33, 255, 257, 5'000, 70'001}) {
    history_link x;
    const auto picture = noise(picture_bytes, 1);
    BOOST_TEST(cost(x.dialer, x.dialed, "proposal" + picture) > picture_bytes);
    BOOST_TEST(cost(x.dialed, x.dialer, noise(head, 2) + picture + "end")
               < head + few_bytes);
    BOOST_TEST(cost(x.dialer, x.dialed, noise(head, 3) + picture)
               < head + few_bytes);
  }
}

BOOST_AUTO_TEST_CASE(a_message_refers_to_several_earlier_ones) {
  history_link x{std::size_t{8} << 20};
  const auto first = noise(1'500'000, 1);
  const auto second = noise(picture_bytes, 2);
  cost(x.dialer, x.dialed, first);
  cost(x.dialed, x.dialer, second);
  BOOST_TEST(cost(x.dialed, x.dialer, second + "and" + first + "and" + second)
             < few_bytes);
}

BOOST_AUTO_TEST_CASE(a_changed_byte_is_not_taken_from_the_earlier_message) {
  history_link x;
  auto picture = noise(picture_bytes, 1);
  cost(x.dialer, x.dialed, picture);
  picture[123'456] ^= 1;
  BOOST_TEST(cost(x.dialer, x.dialed, picture) < few_bytes);
}

BOOST_AUTO_TEST_CASE(a_peer_without_a_history_gets_every_byte) {
  noted_end newer{node(1, "a"),
                  link_end::role::dials,
                  {.history_max = 1'048'576},
                  node_id{2}};
  noted_end older{node(2, "b"), link_end::role::is_dialed};
  older.its.receive(newer.output(), {});
  newer.its.receive(older.output(), {});
  older.its.receive(newer.output(), {});
  const auto picture = noise(picture_bytes, 1);
  for (int i = 0; i < 2; ++i) {
    BOOST_TEST(cost(newer, older, picture) > picture_bytes);
    BOOST_TEST(cost(older, newer, picture) > picture_bytes);
  }
  BOOST_TEST(newer.its.history_bytes() == 0U);
}

BOOST_AUTO_TEST_CASE(the_history_is_bounded_and_an_idle_link_frees_it) {
  history_link x;
  for (unsigned i = 0; i < 30; ++i) {
    x.dialer.its.send(1, noise(picture_bytes, i));
    x.run();
    for (const auto* end : {&x.dialer, &x.dialed}) {
      BOOST_TEST(end->its.history_bytes() >= picture_bytes);
      BOOST_TEST(end->its.history_bytes() <= 1'048'576U);
    }
  }
  x.pass(message_history::age_max + 100ms);
  BOOST_TEST(x.dialer.its.history_bytes() == 0U);
  BOOST_TEST(x.dialed.its.history_bytes() == 0U);
}

BOOST_AUTO_TEST_CASE(a_reference_on_its_way_outlives_the_receivers_retirement) {
  history_link x;
  const auto picture = noise(picture_bytes, 1);
  cost(x.dialer, x.dialed, picture);
  x.dialed.its.tick(x.now + message_history::age_max);
  BOOST_TEST(cost(x.dialer, x.dialed, picture) < few_bytes);
}

BOOST_AUTO_TEST_CASE(references_take_credit_for_their_bytes) {
  link_pair x{
    node(1, "a"), node(2, "b"), {.window = 500'000, .history_max = 1'048'576}};
  x.run();
  x.dialed.holds = true;
  for (int i = 0; i < 10; ++i)
    x.dialer.its.send(1, noise(picture_bytes, 1));
  x.run();
  BOOST_TEST(x.dialed.received.size() <= 4U);
  x.dialed.holds = false;
  x.dialed.its.release(x.dialed.received.size() * picture_bytes);
  x.run();
  BOOST_TEST(x.dialed.received.size() == 10U);
}

BOOST_AUTO_TEST_CASE(a_reference_to_nothing_ends_the_link) {
  constexpr auto huge = ~std::uint64_t{0};
  for (const auto& wrong : {frame{reference{1, 0, {true, 1, 0, 10}}},
                            frame{reference{1, 0, {false, 0, 0, 10}}},
                            frame{reference{1, 0, {true, 0, 199'999, 2}}},
                            frame{reference{1, 0, {true, 0, huge, 2}}},
                            frame{reference{1, 0, {true, 0, 2, huge}}},
                            frame{retired{2, 0}}, frame{retired{0, 1}}}) {
    history_link x;
    cost(x.dialer, x.dialed, noise(picture_bytes, 1));
    test::bytes bytes;
    write_frame(bytes, wrong);
    x.dialed.its.receive(bytes, {});
    BOOST_TEST_REQUIRE(x.dialed.endings.size() == 1U);
    BOOST_TEST((x.dialed.endings[0].why == cause::malformed));
  }
}

// Both ends send runs of the same bytes, and retire them while references and
// notices are delayed for a random time.
BOOST_AUTO_TEST_CASE(messages_arrive_unchanged_whatever_the_timing) {
  auto pool = noise(1'000'000, 1);
  pool.replace(300'000, 150'000, 150'000, 'x');
  std::size_t message_bytes = 0;
  std::size_t wire_bytes = 0;
  for (unsigned seed = 1; seed <= 20; ++seed) {
    std::minstd_rand random{seed};
    history_link x{200'000 + random() % 1'500'000};
    const std::array ends{&x.dialer, &x.dialed};
    std::array<decltype(noted_end::received), 2> sent;
    std::array<test::bytes, 2> in_flight;
    for (int step = 0; step < 400; ++step) {
      const auto side = random() % 2;
      auto& wire = in_flight[side];
      const auto action = random() % 10;
      if (action < 2) {
        auto message = noise(random() % 300, random());
        for (auto runs = random() % 3; runs != 0; --runs)
          message += pool.substr(random() % pool.size(), random() % 250'000);
        message_bytes += message.size();
        sent[side].emplace_back(step, message);
        ends[side]->its.send(static_cast<std::uint16_t>(step), message);
      } else if (action < 6) {
        const auto bytes = ends[side]->output(random() % 150'000, x.now);
        wire.append_range(bytes);
        wire_bytes += bytes.size();
      } else if (action < 9) {
        const auto size = std::min(wire.size(), random() % 400'000);
        ends[1 - side]->its.receive(bytes_view{wire}.first(size), x.now);
        wire.erase(wire.begin(),
                   wire.begin() + static_cast<std::ptrdiff_t>(size));
      } else {
        x.now += std::chrono::milliseconds{random() % 130};
        ends[side]->its.tick(x.now);
      }
    }
    x.dialed.its.receive(in_flight[0], x.now);
    x.dialer.its.receive(in_flight[1], x.now);
    for (const auto* end : ends)
      wire_bytes += end->its.waiting();
    x.run();
    BOOST_TEST_CONTEXT("seed " << seed) {
      BOOST_TEST((x.dialed.received == sent[0]));
      BOOST_TEST((x.dialer.received == sent[1]));
    }
  }
  BOOST_TEST(wire_bytes < message_bytes / 10 * 9);
}

BOOST_AUTO_TEST_CASE(only_borrowed_bytes_are_copied_to_be_kept) {
  const test::bytes frame_bytes(21, 5);
  const auto kept =
    base::shared_bytes{bytes_view{frame_bytes}.subspan(1)}.kept();
  BOOST_TEST(std::ranges::equal(kept, bytes_view{frame_bytes}.subspan(1)));
  BOOST_TEST(reinterpret_cast<std::uintptr_t>(kept.data()) % 8 == 0U);
  BOOST_TEST((kept.kept().data() == kept.data()));
}

BOOST_AUTO_TEST_SUITE_END()
