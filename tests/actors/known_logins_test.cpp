// The marks of known logins in one record.

#include "shard/state/login_marks.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(known_logins_test)

using namespace troupe::shard;

namespace {

/// A copy of the metadata, to which entries of bucket 7 are added.
struct login_records {
  static constexpr login_entry bucket = login_entry{7} << 32;

  /// @returns the bytes of the records that have changed.
  std::size_t add(std::uint32_t mark) {
    shared_record added{++revision, {}};
    append_login(added.value, bucket | mark);
    std::set<std::string> changed;
    adder.add(all, added, &changed);
    std::size_t bytes = 0;
    for (const auto& key : changed)
      bytes += all.at(key).value.size();
    return bytes;
  }
  login_bucket older() { return login_bucket{all["logins/7"].value}; }
  login_bucket newest() { return login_bucket{all["logins/7/new"].value}; }
  bool has(std::uint32_t mark) {
    return newest().has(mark) || older().has(mark);
  }

  login_adder::table all;
  login_adder adder;
  std::uint64_t revision = 0;
};

} // namespace

BOOST_AUTO_TEST_CASE(a_mark_does_not_match_across_two_others) {
  login_bucket bucket{{}};
  bucket.add(0x6162'6364);
  bucket.add(0x6566'6768);
  BOOST_TEST(bucket.bytes() == "abcdefgh");
  BOOST_TEST((bucket.has(0x6566'6768) && !bucket.needs(0x6162'6364)));
  BOOST_TEST(!bucket.has(0x6364'6566));
}

BOOST_AUTO_TEST_CASE(a_full_bucket_keeps_the_clients_that_come_back) {
  login_bucket bucket{{}};
  constexpr std::uint32_t regular = 1'000'000;
  std::size_t writes = 0;
  for (std::uint32_t once = 1; once <= 5'000; ++once) {
    if (once % 50 == 1 && bucket.needs(regular)) {
      bucket.add(regular);
      ++writes;
    }
    bucket.add(once);
    BOOST_TEST_REQUIRE(bucket.has(regular));
  }
  BOOST_TEST(writes <= 6U);
  BOOST_TEST(bucket.bytes().size() == 4 * login_bucket::marks_max);
  BOOST_TEST((!bucket.has(1) && bucket.has(4'000)));
}

BOOST_FIXTURE_TEST_CASE(added_marks_rarely_rewrite_their_bucket,
                        login_records) {
  constexpr std::uint32_t marks = 5'000;
  std::size_t written = 0;
  for (std::uint32_t mark = 1; mark <= marks; ++mark)
    written += add(0x8000'0000 + mark);
  BOOST_TEST(written / marks < 200U);
  BOOST_TEST(all.size() == 2U);
  for (auto mark = marks - 1'023; mark <= marks; ++mark)
    BOOST_TEST_REQUIRE(has(0x8000'0000 + mark));
  BOOST_TEST(!has(0x8000'0001));
}

BOOST_FIXTURE_TEST_CASE(added_marks_keep_the_clients_that_come_back,
                        login_records) {
  constexpr std::uint32_t regular = 1'000'000;
  std::size_t writes = 0;
  for (std::uint32_t once = 1; once <= 5'000; ++once) {
    if (once % 50 == 1 && !newest().has(regular) && older().needs(regular)) {
      add(regular);
      ++writes;
    }
    add(once);
    BOOST_TEST_REQUIRE(has(regular));
  }
  BOOST_TEST(writes <= 6U);
}

BOOST_AUTO_TEST_CASE(an_erased_record_of_logins_begins_again) {
  login_records records;
  records.add(1);
  records.all.erase("logins/7/new");
  records.adder.note_erased("logins/7/new");
  records.add(2);
  BOOST_TEST((records.has(2) && !records.has(1)));
}

BOOST_AUTO_TEST_SUITE_END()
