#include "actors/observation/waiting_messages.hpp"

#include <boost/test/unit_test.hpp>

#include <thread>
#include <vector>

BOOST_AUTO_TEST_SUITE(waiting_messages_test)

using troupe::actors::waiting_messages;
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

BOOST_AUTO_TEST_CASE(a_large_message_counts_once_in_however_many_queues) {
  waiting_messages all;
  const auto large = of_size(1'000'000);
  BOOST_TEST(all.added(*large) == large->memory());
  for (int i = 0; i < 59; ++i)
    BOOST_TEST(all.added(*large) == 0U);
  const auto other = of_size(1'000'000);
  BOOST_TEST(all.added(*other) == other->memory());
  for (int i = 0; i < 59; ++i)
    BOOST_TEST(all.removed(*large) == 0U);
  BOOST_TEST(all.removed(*large) == large->memory());
  BOOST_TEST(all.removed(*other) == other->memory());
}

BOOST_AUTO_TEST_CASE(small_messages_count_in_each_queue) {
  waiting_messages all;
  const auto small = of_size(10);
  for (int i = 0; i < 3; ++i)
    BOOST_TEST(all.added(*small) == small->memory());
  for (int i = 0; i < 3; ++i)
    BOOST_TEST(all.removed(*small) == small->memory());
}

BOOST_AUTO_TEST_CASE(queues_on_several_threads_come_to_nothing_in_the_end) {
  waiting_messages all;
  const auto large = of_size(8'192);
  std::atomic<std::int64_t> bytes{0};
  std::vector<std::thread> threads(4);
  for (auto& one : threads)
    one = std::thread([&] {
      for (int n = 0; n < 2'000; ++n) {
        bytes += static_cast<std::int64_t>(all.added(*large));
        bytes -= static_cast<std::int64_t>(all.removed(*large));
      }
    });
  for (auto& x : threads)
    x.join();
  BOOST_TEST(bytes == 0);
}

BOOST_AUTO_TEST_SUITE_END()
