// Which nodes know the keys of TLS session tickets.

#include "cluster/members/ticket_exchange.hpp"
#include "shard/record_error.hpp"

#include <boost/test/unit_test.hpp>

#include <deque>

BOOST_AUTO_TEST_SUITE(ticket_exchange_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;
using troupe::cluster::links::letter;
using troupe::cluster::links::node_id;
using troupe::net::ticket_keys;

namespace {

struct keyed_node final : post {
  explicit keyed_node(std::uint64_t number)
    : id(node_id{number}),
      exchange(id, keys, *this) {}

  void send(std::vector<letter>& all) override { outbox = std::move(all); }
  void follow(std::uint64_t revision, std::string_view numbers) {
    std::vector<known_node> list;
    list.reserve(numbers.size());
    for (const char digit : numbers)
      list.push_back({static_cast<node_id>(digit - '0'), {digit}, {}});
    exchange.follow(revision, std::move(list));
  }

  node_id id;
  ticket_keys keys;
  ticket_exchange exchange;
  std::vector<letter> outbox;
};

/// Nodes 3 and 4 are edge nodes, so they have no link with each other.
struct keyed_nodes {
  keyed_nodes() {
    for (std::uint64_t number = 1; number <= 4; ++number)
      nodes.emplace_back(number).follow(10, "1234");
  }

  keyed_node& node(std::size_t number) { return nodes.at(number - 1); }
  void deliver(node_id from, node_id to, std::string_view bytes) {
    node(static_cast<std::size_t>(to))
      .exchange.receive(
        from,
        {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()},
        now);
  }
  /// @returns the number of messages.
  std::size_t run(int seconds = 4) {
    std::size_t messages = 0;
    for (int i = 0; i < seconds; ++i) {
      now += 1s;
      for (auto& sender : nodes)
        sender.exchange.send_if_due(now);
      for (auto& sender : nodes)
        for (const auto& x : std::exchange(sender.outbox, {})) {
          ++messages;
          if (std::min(sender.id, x.to) < node_id{3})
            deliver(sender.id, x.to, x.bytes);
        }
    }
    return messages;
  }
  ticket_keys::key key_of(std::size_t number) {
    return node(number).keys.current({}, 100s, now);
  }
  std::string holders(const ticket_keys::key& key) {
    std::string found;
    for (std::size_t number = 1; number <= nodes.size(); ++number)
      if (const auto its = node(number).keys.find({}, key.name.data(), now);
          its && its->encrypt == key.encrypt && its->sign == key.sign)
        found += std::to_string(number);
    return found;
  }

  std::deque<keyed_node> nodes;
  ticket_keys::clock_time now{1h};
};

} // namespace

BOOST_FIXTURE_TEST_CASE(a_key_reaches_all_nodes_and_expires_on_all,
                        keyed_nodes) {
  const auto key = key_of(3);
  run();
  BOOST_TEST(holders(key) == "1234");
  BOOST_TEST(run(100) == 0U);
  const auto next = key_of(1);
  BOOST_TEST((next.name != key.name));
  run(96);
  BOOST_TEST(holders(key) == "");
  BOOST_TEST(holders(next) == "1234");
}

BOOST_FIXTURE_TEST_CASE(a_node_that_gets_the_list_late_gets_the_keys_then,
                        keyed_nodes) {
  for (const std::size_t number : {1, 2, 3})
    node(number).follow(11, "1234");
  const auto key = key_of(1);
  run();
  BOOST_TEST(holders(key) == "123");
  node(4).follow(11, "1234");
  run();
  BOOST_TEST(holders(key) == "1234");
}

BOOST_FIXTURE_TEST_CASE(no_key_of_a_removed_node_stays_valid, keyed_nodes) {
  const auto old = key_of(1);
  run();
  node(1).follow(11, "123");
  const auto fresh = key_of(1);
  node(2).exchange.link_came_up();
  run();
  BOOST_TEST(holders(old) == "234");
  BOOST_TEST(holders(fresh) == "1");
  node(2).follow(11, "123");
  node(3).follow(11, "123");
  node(4).follow(11, "1234"); // It does not admit its removal.
  run();
  BOOST_TEST(holders(old) == "4");
  BOOST_TEST(holders(fresh) == "123");
}

BOOST_FIXTURE_TEST_CASE(a_node_that_never_saw_the_removed_one_drops_its_keys,
                        keyed_nodes) {
  node(1).follow(11, "12");
  node(2).follow(11, "12");
  const auto old = key_of(1);
  run();
  node(1).follow(12, "123");
  node(1).follow(13, "12");
  node(2).follow(13, "12");
  BOOST_TEST(holders(old) == "2");
  run();
  BOOST_TEST(holders(old) == "");
}

BOOST_FIXTURE_TEST_CASE(a_message_that_is_cut_short_is_refused, keyed_nodes) {
  const auto key = key_of(1);
  node(1).exchange.send_if_due(now);
  const std::string_view bytes = node(1).outbox.at(0).bytes;
  for (std::size_t size = 0; size < bytes.size(); ++size)
    BOOST_CHECK_THROW(deliver(node_id{1}, node_id{2}, bytes.substr(0, size)),
                      troupe::shard::record_error);
  BOOST_TEST(holders(key) == "1");
}

BOOST_AUTO_TEST_SUITE_END()
