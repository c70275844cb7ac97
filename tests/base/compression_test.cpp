#include "base/compression.hpp"

#include <boost/test/unit_test.hpp>

#include <string>

BOOST_AUTO_TEST_SUITE(compression_test)

using troupe::base::compress;
using troupe::base::decompress;
using troupe::base::uncompressed_bytes_max;

BOOST_AUTO_TEST_CASE(a_text_up_to_the_limit_comes_back) {
  std::string plain(uncompressed_bytes_max, 'x');
  const auto frame = compress(plain);
  BOOST_TEST(frame.size() < 1'000U);
  BOOST_TEST((decompress(frame) == plain));
  BOOST_TEST(compress(plain += 'x').empty());
}

BOOST_AUTO_TEST_CASE(a_text_that_would_not_shrink_is_not_compressed) {
  BOOST_TEST(compress("").empty());
  BOOST_TEST(compress("short").empty());
}

BOOST_AUTO_TEST_CASE(a_cut_frame_and_a_second_frame_are_refused) {
  const auto frame = compress(std::string(1'000, 'x'));
  for (std::size_t size = 0; size < frame.size(); ++size)
    BOOST_TEST(!decompress(frame.substr(0, size)));
  BOOST_TEST(!decompress(frame + frame));
}

BOOST_AUTO_TEST_CASE(a_frame_above_the_limit_is_refused) {
  // A frame of blocks that each repeat one byte 65,536 times.
  const auto frame_of = [](std::size_t size) {
    std::string frame = "\x28\xB5\x2F\xFD\xA0";
    for (unsigned shift = 0; shift < 32; shift += 8)
      frame += static_cast<char>(size >> shift);
    for (auto left = size >> 16U; left != 0; --left)
      frame += {left == 1 ? '\3' : '\2', '\0', '\x08', 'x'};
    return frame;
  };
  BOOST_TEST(decompress(frame_of(uncompressed_bytes_max)).has_value());
  BOOST_TEST(!decompress(frame_of(uncompressed_bytes_max + 65'536)));
}

BOOST_AUTO_TEST_SUITE_END()
