// Which commands of an outbox are sent again, and when.

#include "actors/shards/outbox_retry.hpp"

#include <boost/test/unit_test.hpp>

#include <deque>

BOOST_AUTO_TEST_SUITE(outbox_retry_test)

using namespace std::chrono_literals;
using troupe::actors::outbox_retry;

namespace {

/// A sender with a full outbox, and a receiver behind a queue.
struct forwarding {
  static constexpr std::uint64_t last = 200'000;

  void send(std::uint64_t end) {
    for (auto x = confirmed + 1; x < end && x <= last; ++x)
      queue.push_back(x);
  }

  /// Returns the seconds until all is confirmed, and gives up after an hour.
  /// @param round  the receiver takes `batch` commands in so many seconds.
  int run(int round, std::size_t batch) {
    int seconds = 0;
    for (; confirmed != last && seconds < 3'600; ++seconds) {
      const troupe::shard::time_point now{1h + seconds * 1s};
      send(retry.end_of_repetition({0, confirmed + 1}, now));
      longest_queue = std::max(longest_queue, queue.size());
      if (seconds % round == round - 1)
        receive(std::min(batch, queue.size()));
    }
    return seconds;
  }

  void receive(std::size_t count) {
    for (; count != 0; --count, queue.pop_front()) {
      if (queue.front() > applied + 1)
        continue;
      applied = std::max(applied, queue.front());
      confirmed = std::max(confirmed, queue.front());
    }
  }

  outbox_retry retry;
  std::deque<std::uint64_t> queue;
  std::uint64_t applied = 0;
  std::uint64_t confirmed = 0;
  std::size_t longest_queue = 0;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(a_slow_receiver_gets_few_repetitions, forwarding) {
  send(last + 1);
  BOOST_TEST(run(2, 8'000) == 50);
  BOOST_TEST(longest_queue <= last + outbox_retry::first_repeated_max);
}

BOOST_FIXTURE_TEST_CASE(lost_commands_are_all_sent_again, forwarding) {
  BOOST_TEST(run(1, last) == 3);
}

BOOST_FIXTURE_TEST_CASE(a_lost_confirmation_is_asked_for_again, forwarding) {
  applied = last;
  BOOST_TEST(run(1, last) == 3);
}

BOOST_AUTO_TEST_SUITE_END()
