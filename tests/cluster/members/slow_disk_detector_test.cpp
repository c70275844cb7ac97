// When a disk counts as slow or stalled.
#include "cluster/members/slow_disk_detector.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(slow_disk_detector_test)

using namespace std::chrono_literals;
using troupe::cluster::members::slow_disk_detector;

namespace {

struct timed_disk {
  /// One write of this duration finishes in each second.
  std::string_view write(std::chrono::milliseconds duration, int seconds) {
    writes.pending = {};
    for (int i = 0; i < seconds; ++i) {
      ++writes.count;
      writes.total += duration;
      detector.sample(writes);
    }
    return name_of(detector.state());
  }
  std::string_view hang(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      writes.pending += 1s;
      detector.sample(writes);
    }
    return name_of(detector.state());
  }

  slow_disk_detector detector{200ms, 10s};
  troupe::storage::write_times writes;
};

} // namespace

BOOST_AUTO_TEST_CASE(a_disk_is_slow_after_three_seconds_and_well_after_ten) {
  timed_disk disk;
  BOOST_TEST(disk.write(200ms, 60) == "ok");
  BOOST_TEST(disk.write(300ms, 2) == "ok");
  BOOST_TEST(disk.write(300ms, 1) == "slow");
  BOOST_TEST(disk.write(300ms, 60) == "slow");
  BOOST_TEST(disk.write(1ms, 9) == "slow");
  BOOST_TEST(disk.write(300ms, 1) == "slow");
  BOOST_TEST(disk.write(1ms, 9) == "slow");
  BOOST_TEST(disk.write(1ms, 1) == "ok");
}

BOOST_AUTO_TEST_CASE(short_delays_and_a_paused_process_are_no_slow_disk) {
  timed_disk disk;
  for (int i = 0; i < 20; ++i) {
    BOOST_TEST(disk.write(900ms, 2) == "ok");
    disk.write(1ms, 1);
  }
  disk.write(60s, 1);
  for (int i = 0; i < 20; ++i) // without any write
    disk.detector.sample(disk.writes);
  BOOST_TEST(name_of(disk.detector.state()) == "ok");
}

BOOST_AUTO_TEST_CASE(a_write_that_hangs_stalls_the_disk_at_the_node_timeout) {
  timed_disk disk;
  BOOST_TEST(disk.hang(3) == "slow");
  BOOST_TEST(disk.hang(6) == "slow");
  BOOST_TEST(disk.hang(1) == "stalled");
  BOOST_CHECK(disk.detector.latency() == 10s);
  BOOST_TEST(disk.write(300ms, 10) == "slow");
}

BOOST_AUTO_TEST_CASE(writes_that_outlast_a_sample_keep_their_latency) {
  timed_disk disk;
  for (int i = 0; i < 3; ++i) {
    disk.write(3s, 1);
    disk.hang(2);
  }
  BOOST_TEST(name_of(disk.detector.state()) == "stalled");
}

BOOST_AUTO_TEST_CASE(a_threshold_of_zero_turns_the_detection_off) {
  timed_disk disk{{0ms, 10s}, {}};
  BOOST_TEST(disk.hang(60) == "ok");
}

BOOST_AUTO_TEST_SUITE_END()
