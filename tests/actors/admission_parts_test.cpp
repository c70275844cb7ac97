// The order of waiting publishers, and the budget that lets them go on.

#include "actors/clients/connection/publish_window.hpp"
#include "actors/clients/connection/publisher_queue.hpp"
#include "actors/clients/connection/read_ahead.hpp"

#include <boost/test/unit_test.hpp>

#include <map>

BOOST_AUTO_TEST_SUITE(admission_parts_test)

using namespace std::chrono_literals;
using namespace troupe::actors;

namespace {

troupe::shard::client_ref publisher(std::uint32_t number) {
  return {number, 1};
}

/// Serves clients that always have more to send, and returns their bytes.
std::map<std::uint32_t, std::size_t>
serve_flood(publisher_queue& queue, int turns,
            std::uint64_t (*tenant_of)(std::uint32_t)) {
  std::map<std::uint32_t, std::size_t> served;
  for (int i = 0; i < turns; ++i) {
    const auto next = queue.take();
    served[next.who.slot] += next.bytes;
    queue.add(tenant_of(next.who.slot), next);
  }
  return served;
}

std::uint64_t one_tenant(std::uint32_t) { return 0; }

struct window_rig {
  /// Begins an iteration. @returns the small messages that it may take.
  std::size_t turn() {
    now += 1ms;
    window.begin_turn(node, true, now);
    std::size_t taken = 0;
    for (; window.has_budget() && taken < 100'000; ++taken)
      window.spend(0);
    return taken;
  }
  /// The load that gathers before the window closes, if nothing commits.
  std::int64_t fill() {
    node.commit_load = 0;
    for (int idle = 0; idle < 2;) {
      const auto taken = static_cast<std::int64_t>(turn());
      node.commit_load += taken * publish_window::message_load;
      idle = taken == 0 ? idle + 1 : 0;
    }
    return node.commit_load;
  }
  /// Consumers with a backlog acknowledge this part of what is published.
  void consume(double part) {
    node.commit_load = 0;
    for (int i = 0; i < 1'000; ++i)
      for (auto acks =
             static_cast<std::size_t>(part * static_cast<double>(turn()));
           acks > 0; --acks)
        window.note_backlog_ack();
  }

  publish_window window{{}, 1};
  publish_window::figures node;
  publish_window::time_point now{1h};
};

} // namespace

BOOST_AUTO_TEST_CASE(clients_get_equal_bytes_whatever_their_packets_are) {
  publisher_queue queue;
  queue.add(0, {publisher(1), 200'000});
  queue.add(0, {publisher(2), 8'000});
  queue.add(0, {publisher(3), 8'000});
  auto served = serve_flood(queue, 5'100, one_tenant);
  BOOST_TEST(served[1] <= served[2] + 200'000);
  BOOST_TEST(served[2] <= served[1] + 200'000);
}

BOOST_AUTO_TEST_CASE(a_tenant_gets_no_more_for_having_more_clients) {
  publisher_queue queue;
  const auto tenant_of = [](std::uint32_t slot) -> std::uint64_t {
    return slot < 2 ? 1 : 2;
  };
  for (std::uint32_t i = 0; i < 1'000; ++i)
    queue.add(tenant_of(i), {publisher(i), 8'000});
  auto served = serve_flood(queue, 4'000, tenant_of);
  BOOST_TEST(served[0] + served[1] == 2'000U * 8'000);
}

BOOST_AUTO_TEST_CASE(a_tenant_with_one_client_pays_for_its_turns_too) {
  publisher_queue queue;
  const auto tenant_of = [](std::uint32_t slot) -> std::uint64_t {
    return slot == 0 ? 1 : 2;
  };
  for (std::uint32_t i = 0; i < 10; ++i)
    queue.add(tenant_of(i), {publisher(i), 8'000});
  BOOST_TEST(serve_flood(queue, 1'000, tenant_of)[0] == 500U * 8'000);
}

BOOST_AUTO_TEST_CASE(a_client_that_publishes_rarely_is_next_in_a_flood) {
  publisher_queue queue;
  for (std::uint32_t i = 0; i < 1'000; ++i)
    queue.add(0, {publisher(i), 8'000});
  publisher_queue::request rare{publisher(5'000), 300};
  for (const int turns : {0, 10, 10, 1'500, 480, 1'777}) {
    serve_flood(queue, turns, one_tenant);
    queue.add(0, rare);
    rare = queue.take();
    BOOST_TEST(rare.who.slot == 5'000U);
  }
}

BOOST_AUTO_TEST_CASE(a_rare_publisher_is_next_when_a_round_or_a_flood_ends) {
  // A device with 20 messages in flight sends less than it could save up.
  for (const std::uint32_t bytes : {2'000, 5'600, 8'192})
    for (const int rounds : {0, 5}) {
      publisher_queue queue;
      for (std::uint32_t i = 0; i < 1'000; ++i)
        queue.add(
          0, {.who = publisher(i), .bytes = bytes, .backlog = bytes - 280});
      publisher_queue::request rare{publisher(5'000), 280};
      int waits = 0;
      for (int turn = 1; !queue.empty(); ++turn) {
        const auto next = queue.take();
        if (turn <= 1'000 * rounds)
          queue.add(0, next);
        if (turn % 199 != 0)
          continue;
        queue.add(0, rare);
        for (rare = queue.take(); rare.who.slot != 5'000; rare = queue.take())
          ++waits;
      }
      BOOST_TEST(waits == 0, waits << " waits at " << bytes << ", " << rounds);
    }
}

BOOST_AUTO_TEST_CASE(the_window_closes_when_its_load_waits_for_commits) {
  window_rig rig;
  BOOST_TEST(rig.fill() == 512 << 10);
  BOOST_TEST((rig.window.cause() == slowed_by::commits));
  rig.consume(0); // commits are fast
  BOOST_TEST(rig.fill() == 4 << 20);
  rig.now += 1s;
  rig.turn();
  rig.now += 1s;
  BOOST_TEST(rig.fill() == 512 << 10);
}

BOOST_AUTO_TEST_CASE(each_queue_behind_the_window_closes_it) {
  for (const auto& [node, cause] :
       std::vector<std::pair<publish_window::figures, slowed_by>>{
         {{.uncommitted_bytes = 32 << 20}, slowed_by::commits},
         {{.lacks_credit = true}, slowed_by::commits},
         {{.storage_is_behind = true}, slowed_by::storage},
         {{.cluster_is_behind = true}, slowed_by::cluster},
         {{.consumers_are_starved = true}, slowed_by::consumers}}) {
    window_rig rig;
    rig.node = node;
    BOOST_TEST(rig.turn() == 0U);
    BOOST_TEST((rig.window.cause() == cause));
    BOOST_TEST(!rig.window.is_turn_limited());
    rig.window.set_options({.enable = false});
    BOOST_TEST(rig.turn() == 100'000U);
  }
}

BOOST_AUTO_TEST_CASE(a_shard_that_stays_away_does_not_stop_the_others) {
  window_rig rig;
  rig.node.uncommitted_bytes = 40 << 20;
  BOOST_TEST(rig.turn() == 0U);
  rig.now += 5s;
  BOOST_TEST(rig.turn() != 0U);
  rig.node.uncommitted_bytes = 256 << 20;
  BOOST_TEST(rig.turn() == 0U);
}

BOOST_AUTO_TEST_CASE(only_consumers_that_can_catch_up_are_favoured) {
  window_rig rig;
  rig.consume(0.01);
  BOOST_TEST(!rig.window.favours_consumers());
  rig.consume(0.6);
  BOOST_TEST(rig.window.favours_consumers());
  BOOST_TEST((rig.window.cause() == slowed_by::consumers));
  BOOST_TEST(rig.fill() >= 512 << 10); // They do not shrink the window.
  rig.consume(0);
  BOOST_TEST(rig.fill() == 4 << 20);
}

BOOST_AUTO_TEST_CASE(acknowledgements_and_pings_pass_however_the_input_is_cut) {
  const std::string publish{0x30, 3, 0, 1, 't'};
  const std::string puback{0x40, 2, 0, 1};
  const std::string pubrel{0x62, 2, 0, 1};
  const std::string ping{'\xC0', 0};
  const std::string disconnect{'\xE0', 0};
  const auto sent =
    publish + puback + pubrel + publish + ping + disconnect + ping;
  const auto text = [](const troupe::protocol::byte_buffer& bytes) {
    return std::string(bytes.view().begin(), bytes.view().end());
  };
  const auto waiting = publish + pubrel + publish + disconnect + ping;
  for (std::size_t step = 1; step <= sent.size(); ++step) {
    read_ahead_budget budget{1'000'000};
    read_ahead ahead{budget};
    troupe::protocol::byte_buffer input;
    std::string passed;
    for (std::size_t at = 0; at < sent.size(); at += step) {
      input.append(std::string_view{sent}.substr(at, step));
      passed += text(
        ahead.extract(input, troupe::protocol::protocol_version::mqtt_5_0, 100)
          .packets);
    }
    BOOST_TEST(passed == puback + ping);
    BOOST_TEST(text(input) == waiting);
    BOOST_TEST(ahead.room({}) == 0U);
  }
}

BOOST_AUTO_TEST_CASE(reading_ahead_is_bounded_and_leaves_room_for_consumers) {
  read_ahead_budget budget{4 * read_ahead::consumer_bytes_max};
  const auto fill = [&](const read_ahead::client& client) {
    read_ahead ahead{budget};
    while (const auto room = ahead.room(client))
      ahead.add(room);
    return ahead;
  };
  BOOST_TEST(fill({.unread = 100'000}).take_uncharged() == 0U);
  auto first = fill({});
  BOOST_TEST(first.take_uncharged() == read_ahead::publisher_bytes_max);
  first.release();
  BOOST_TEST(budget.used == 0U);
  for (int i = 0; i < 100; ++i)
    fill({});
  BOOST_TEST(budget.used == budget.bytes_max / 2);
  BOOST_TEST(fill({}).take_uncharged() == read_ahead::free_bytes);
  BOOST_TEST(fill({.unread = 5'000'000, .is_consumer = true}).take_uncharged()
             == read_ahead::consumer_bytes_max);
  BOOST_TEST(
    fill({.is_consumer = true, .has_bytes_rate = true}).take_uncharged()
    == read_ahead::publisher_bytes_max);
}

BOOST_AUTO_TEST_SUITE_END()
