// Text as editors, spreadsheets and shells of several systems save it.

#include "base/ascii.hpp"
#include "base/text_file.hpp"
#include "base/utf8.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(text_file_test)

using namespace troupe;
using namespace std::string_literals;

namespace {

/// The encoding and the text, or the error.
std::string decoded(const std::string& bytes,
                    const base::text_encoding& named = {}) {
  const auto read = base::decode_text(bytes, named);
  return read ? read->encoding + ": " + read->text : read.error().message;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_byte_order_mark_decides_before_a_named_encoding) {
  for (const auto* name : {"", "gb18030"}) {
    BOOST_TEST(decoded("\xEF\xBB\xBFx,上", {name}) == "utf-8: x,上");
    BOOST_TEST(decoded("\xFF\xFEx\0\x0A\x4E"s, {name}) == "utf-16: x上");
    BOOST_TEST(decoded("\xFE\xFF\0x\x4E\x0A"s, {name}) == "utf-16: x上");
    BOOST_TEST(decoded("\xFF\xFE\0\0x\0\0\0"s, {name}) == "utf-32: x");
  }
  BOOST_TEST(
    decoded("\xEF\xBB\xBFx\n\xC9\xCF", {"gb18030"})
      .starts_with("line 2 is not valid UTF-8; the file's byte order"));
}

BOOST_AUTO_TEST_CASE(a_named_encoding_decides_before_utf8) {
  BOOST_TEST(decoded("a,上海") == "utf-8: a,上海");
  BOOST_TEST(decoded("a,\xC9\xCF\xBA\xA3", {"GB18030"}) == "gb18030: a,上海");
  BOOST_TEST(decoded("\x84\x31\x95\x33x", {"gb18030"}) == "gb18030: x");
  BOOST_TEST(decoded("\xAD\xBB\xB4\xE4", {"big5"}) == "big5: 香港");
  BOOST_TEST(decoded("Z\xFCrich", {"windows-1252"}) == "windows-1252: Zürich");
  BOOST_TEST(decoded("x\0"s, {"utf-16le"}) == "utf-16le: x");
  BOOST_TEST(decoded("\xC3\xA9", {"gb18030"}) == "gb18030: 茅");
  for (const auto* name : {"utf-7", "utf-8|gb18030", "utf"})
    BOOST_TEST(decoded("a", {name}).contains("has to be one of"));
}

BOOST_AUTO_TEST_CASE(a_text_longer_than_one_conversion_is_converted_whole) {
  std::string bytes;
  std::string expected = "gb18030: ";
  for (int i = 0; i < 20'000; ++i) {
    bytes += "x\xC9\xCF";
    expected += "x上";
  }
  BOOST_TEST((decoded(bytes, {"gb18030"}) == expected));
}

BOOST_AUTO_TEST_CASE(other_bytes_are_refused_with_their_line_and_a_remedy) {
  using enum base::named_with;
  const auto chinese = "a\r\n\r\n\xC9\xCF\xBA\xA3\r\n"s;
  BOOST_TEST(decoded(chinese).starts_with("line 3 is not valid UTF-8; "));
  BOOST_TEST(decoded(chinese).ends_with("iconv -f GB18030 -t UTF-8"));
  BOOST_TEST(decoded(chinese, {"", option}).ends_with("--encoding gb18030"));
  BOOST_TEST(decoded(chinese, {"", parameter}).ends_with("?encoding=gb18030"));
  BOOST_TEST(decoded("a\rb\r\xE9").starts_with("line 3 "));
  BOOST_TEST(decoded("a\n\xC9\xCF\n\xC9", {"gb18030"})
               .starts_with("line 3 is not valid GB18030"));
  BOOST_TEST(decoded("u\0s\0"s).starts_with("line 1 has a zero byte"));
  BOOST_TEST(decoded("PK\x03\x04...").ends_with("save its sheet as CSV"));
}

BOOST_AUTO_TEST_CASE(a_mark_and_carriage_returns_are_no_text) {
  BOOST_TEST(base::text_of_lines("\xEF\xBB\xBF"
                                 "a\r\n\r\nb\rc\r\n")
             == "a\n\nb\rc\n");
  BOOST_TEST(base::text_of_lines("a\nb\r") == "a\nb\r");
  BOOST_TEST(base::text_of_lines("") == "");
  BOOST_TEST(base::text_of_lines("\xEF\xBB\xBF") == "");
}

BOOST_AUTO_TEST_CASE(bytes_of_a_password_stay) {
  for (const auto& bytes :
       {"a\r\nb\0\xFF\xE9"s, "\0\0\0\0"s, "a\0"s, "\xFF\xFEx"s, "a\r\nb"s})
    BOOST_TEST(base::decode_secret(bytes) == bytes);
  BOOST_TEST(base::decode_secret("\xEF\xBB\xBF\xE9") == "\xE9");
  BOOST_TEST(base::decode_secret("\xFF\xFEx\0"s) == "x");
}

BOOST_AUTO_TEST_CASE(a_text_and_a_character_are_validated_alike) {
  std::size_t valid = 0;
  for (unsigned pair = 0x8000; pair <= 0xFFFF; ++pair)
    for (const auto* rest : {"", "\x80", "\xBF\xBF", "a", "\x80\xC0"}) {
      const auto text =
        std::string{static_cast<char>(pair >> 8U), static_cast<char>(pair)}
        + rest;
      std::string_view left = text;
      while (!left.empty() && base::utf8_character_size(left) != 0)
        left.remove_prefix(base::utf8_character_size(left));
      BOOST_REQUIRE(base::is_utf8(text) == left.empty());
      valid += left.empty() ? 1 : 0;
    }
  BOOST_TEST(valid == 2U * 1'920U + 960U + 256U);
  BOOST_TEST(base::is_utf8("\0"s));
}

BOOST_AUTO_TEST_CASE(case_and_blanks_are_those_of_ascii) {
  BOOST_TEST(base::lower_case("@AZ[Ä") == "@az[Ä");
  BOOST_TEST(base::upper_case("`az{ä") == "`AZ{ä");
  BOOST_TEST(base::equal_ignoring_case("Bearer", "bEARER"));
  BOOST_TEST(!base::equal_ignoring_case("@", "`"));
  BOOST_TEST(!base::equal_ignoring_case("a", "ab"));
  BOOST_TEST(base::contains_ignoring_case("wifiPassword", "password"));
  BOOST_TEST(base::trimmed(" \ta b\t ") == "a b");
  BOOST_TEST(base::trimmed(" \ta", " ") == "\ta");
  BOOST_TEST(base::trimmed("  ").empty());
}

BOOST_AUTO_TEST_SUITE_END()
