// The parts of the Kafka producer that need no broker.

#include "rules/connectors/kafka/topic_table.hpp"
#include "rules/connectors/kafka/wire/codec.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(kafka_test)

namespace wire = troupe::rules::connectors::kafka;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_CASE(a_broker_that_lags_takes_no_partitions_away) {
  wire::topic_table table;
  const auto after_seeing = [&](std::size_t count, std::chrono::seconds at) {
    wire::topic_layout shown;
    shown.leaders.resize(count);
    return table.update("t", shown, wire::topic_table::clock::time_point{at})
      ->leaders.size();
  };
  BOOST_TEST(after_seeing(2, 1s) == 2U);
  BOOST_TEST(after_seeing(7, 2s) == 7U);
  BOOST_TEST(after_seeing(2, 3s) == 7U);
  BOOST_TEST(after_seeing(2, 13s) == 2U); // The topic was created again.
}

BOOST_AUTO_TEST_CASE(the_lowest_limit_of_a_topic_is_remembered_for_an_hour) {
  wire::topic_table table;
  const wire::topic_table::clock::time_point start{1s};
  table.limit_batches("t", 100'000, start);
  table.limit_batches("t", 400'000, start);
  BOOST_TEST(table.batch_bytes_max("t", start + 59min) == 100'000U);
  BOOST_TEST(table.batch_bytes_max("t", start + 60min) == SIZE_MAX);
  BOOST_TEST(table.batch_bytes_max("other", start) == SIZE_MAX);
}

BOOST_AUTO_TEST_CASE(a_truncated_or_changed_response_is_never_read_as_intact) {
  const std::string name(200, 'n');
  for (const bool is_compact : {false, true}) {
    const auto is_intact = [&](const std::string& bytes) {
      wire::decoder in{bytes};
      in.set_compact(is_compact);
      try {
        return in.count() == 3 && in.text() == name && in.int64() == -2;
      } catch (const troupe::net::drivers::failure&) {
        return false;
      }
    };
    const auto whole =
      wire::encoder{is_compact}.count(3).text(name).int64(-2).bytes();
    BOOST_TEST(is_intact(whole));
    for (std::size_t at = 0; at < whole.size(); ++at) {
      auto changed = whole;
      changed[at] = static_cast<char>(~changed[at]);
      BOOST_TEST(!is_intact(changed));
      BOOST_TEST(!is_intact(whole.substr(0, at)));
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
