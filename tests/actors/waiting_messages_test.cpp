#include "actors/observation/largest_queues.hpp"
#include "actors/observation/waiting_messages.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <thread>
#include <vector>

BOOST_AUTO_TEST_SUITE(waiting_messages_test)

using troupe::actors::count_waiting;
using troupe::actors::largest_queues;
using troupe::actors::metrics;
using troupe::actors::queue_place_bytes;
using namespace troupe::protocol;

namespace {

message_ptr of_size(std::size_t payload) {
  const std::vector<std::uint8_t> bytes(payload);
  message_options made;
  made.topic = "t";
  made.payload = bytes;
  return message::make(made);
}

} // namespace

BOOST_AUTO_TEST_CASE(a_message_counts_once_in_however_many_queues) {
  for (const std::size_t size : {10U, 1'000'000U}) {
    metrics all;
    const auto bytes = [&] {
      return static_cast<std::size_t>(all.queued_bytes.load());
    };
    const auto one = of_size(size);
    for (int i = 0; i < 60; ++i)
      count_waiting(all, *one, 1);
    BOOST_TEST(bytes() == one->memory() + 60 * queue_place_bytes);
    BOOST_TEST(all.queued_copies.load() == 60);
    for (int i = 0; i < 59; ++i)
      count_waiting(all, *one, -1);
    BOOST_TEST(bytes() == one->memory() + queue_place_bytes);
    count_waiting(all, *one, -1);
    BOOST_TEST(bytes() == 0U);
  }
}

// Shards limit what they store by `memory`, so a replay depends on this size.
static_assert(sizeof(message) == 48);

BOOST_AUTO_TEST_CASE(queues_on_several_threads_come_to_nothing_in_the_end) {
  const auto shared = of_size(8'192);
  std::array<metrics, 4> reactors;
  std::vector<std::jthread> threads;
  threads.reserve(reactors.size());
  for (auto& own : reactors)
    threads.emplace_back([&own, copy = shared] {
      for (int n = 0; n < 2'000; ++n) {
        count_waiting(own, *copy, 1);
        count_waiting(own, *copy, -1);
      }
    });
  threads.clear();
  std::int64_t bytes = 0;
  for (const auto& own : reactors)
    bytes += own.queued_bytes.load();
  BOOST_TEST(bytes == 0);
}

BOOST_AUTO_TEST_CASE(the_largest_queues_of_many_come_first) {
  largest_queues ranking{3};
  for (std::size_t i = 0; i < 100; ++i)
    ranking.add({{}, i * 37 % 100 * 1'000});
  std::vector<std::size_t> sizes;
  for (const auto& one : ranking.take())
    sizes.push_back(one.bytes);
  BOOST_TEST(sizes == (std::vector<std::size_t>{99'000, 98'000, 97'000}),
             boost::test_tools::per_element());
  ranking.add({{}, 0});
  BOOST_TEST(ranking.take().empty());
}

BOOST_AUTO_TEST_SUITE_END()
