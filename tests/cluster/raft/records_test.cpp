// What a replica has on its disk beside the shard's commands.

#include "cluster/raft/log_history.hpp"
#include "shard/log/raft_records.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(records_test)

using namespace troupe::cluster;
using namespace troupe::shard;

namespace {

std::span<const std::uint8_t> bytes_of(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

constexpr node_id n(std::uint64_t x) { return node_id{x}; }

} // namespace

BOOST_AUTO_TEST_SUITE(raft_records)

BOOST_AUTO_TEST_CASE(hard_states_are_read_as_they_were_written) {
  const hard_state x{1, 2, 0x1234'5678'9abc'def0};
  const auto bytes = encode_hard_state(x);
  const auto all = bytes_of(bytes);
  BOOST_CHECK(decode_hard_state(all) == x);
  for (std::size_t size = 0; size < all.size(); ++size)
    BOOST_CHECK_THROW(decode_hard_state(all.first(size)), record_error);
  const std::string entry_bytes =
    encode_raft_entry({7, entry_type::members, std::span{all}.first(5)});
  const auto stored = bytes_of(entry_bytes);
  const auto read = decode_raft_entry(stored);
  BOOST_TEST(read.term == 7U);
  BOOST_CHECK((read.type == entry_type::members));
  BOOST_TEST(read.bytes.size() == 5U);
  BOOST_CHECK_THROW(decode_raft_entry(stored.first(8)), record_error);
  auto of_another_type = entry_bytes;
  of_another_type[8] = 2;
  BOOST_CHECK_THROW(decode_raft_entry(bytes_of(of_another_type)), record_error);
}

BOOST_AUTO_TEST_CASE(the_start_of_a_log_is_read_as_it_was_written) {
  const log_start x{41, 7, {{n(1), n(2), n(3)}, {n(0x1234'5678'9abc)}}};
  const auto bytes = encode_log_start(x);
  BOOST_CHECK(decode_log_start(bytes_of(bytes)) == x);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    BOOST_CHECK_THROW(decode_log_start(bytes_of(bytes).first(size)),
                      record_error);
}

BOOST_AUTO_TEST_CASE(a_change_of_members_is_read_and_carried_out) {
  // id 0, type 3 (a learner), node 300
  const std::string bytes{"\x08\x00\x10\x03\x18\xac\x02", 7};
  const auto x = decode_member_change(bytes_of(bytes));
  BOOST_CHECK((x.kind == member_change::what::add_learner));
  BOOST_CHECK(x.node == n(300));
  for (std::size_t size = 0; size < bytes.size(); ++size)
    BOOST_CHECK_THROW(decode_member_change(bytes_of(bytes).first(size)),
                      record_error);
  log_members members{{n(1), n(2)}, {}};
  change_members(members, x);
  BOOST_CHECK((members == log_members{{n(1), n(2)}, {n(300)}}));
  change_members(members, {member_change::what::promote, n(300)});
  BOOST_CHECK((members == log_members{{n(1), n(2), n(300)}, {}}));
  change_members(members, {member_change::what::remove, n(1)});
  BOOST_CHECK((members == log_members{{n(2), n(300)}, {}}));
}

BOOST_AUTO_TEST_CASE(a_history_knows_terms_and_members_since_its_start) {
  const log_members two{{n(1), n(2)}, {}};
  const log_members three{{n(1), n(2), n(3)}, {}};
  log_history all{{10, 2, two}};
  all.add(11, 2);
  all.add(12, 3);
  all.add(13, 3, &three);
  all.add(14, 3);
  BOOST_CHECK((all.at(10) == log_start{10, 2, two}));
  BOOST_CHECK((all.at(11) == log_start{11, 2, two}));
  BOOST_CHECK((all.at(12) == log_start{12, 3, two}));
  BOOST_CHECK((all.at(14) == log_start{14, 3, three}));
  all.trim(12);
  BOOST_TEST(all.first() == 12U);
  BOOST_CHECK((all.at(12) == log_start{12, 3, two}));
  all.trim(14);
  BOOST_CHECK((all.at(14) == log_start{14, 3, three}));
  BOOST_CHECK(all.members() == three);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
