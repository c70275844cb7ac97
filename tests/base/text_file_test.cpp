// Text as editors, spreadsheets and shells of several systems save it.

#include "base/text_file.hpp"
#include "base/utf8.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(text_file_test)

using namespace troupe;
using namespace std::string_literals;

namespace {

/// `text` of ASCII in UTF-16.
std::string wide(std::string_view text, bool little_endian) {
  std::string made;
  for (const auto c : text)
    made += little_endian ? std::string{c, '\0'} : std::string{'\0', c};
  return made;
}

std::string refusal(const std::string& bytes) {
  try {
    base::without_mark(bytes);
  } catch (const base::wrong_encoding& why) {
    return why.what();
  }
  return "it was taken";
}

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != text.npos;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_mark_and_carriage_returns_are_no_text) {
  BOOST_TEST(base::text_of_lines("\xEF\xBB\xBF"
                                 "a\r\n\r\nb\rc\r\n")
             == "a\n\nb\rc\n");
  BOOST_TEST(base::text_of_lines("a\nb\r") == "a\nb\r");
  BOOST_TEST(base::text_of_lines("") == "");
  BOOST_TEST(base::text_of_lines("\xEF\xBB\xBF") == "");
}

BOOST_AUTO_TEST_CASE(bytes_of_a_password_stay) {
  const auto bytes = "a\r\nb\0\xFF\xE9"s;
  BOOST_TEST(base::without_mark(bytes) == bytes);
  BOOST_TEST(base::without_mark("\0\0\0\0"s) == "\0\0\0\0"s);
  BOOST_TEST(base::without_mark("a\0"s) == "a\0"s);
}

BOOST_AUTO_TEST_CASE(other_encodings_are_named_with_their_conversion) {
  BOOST_TEST(has(refusal("\xFF\xFE" + wide("a", true)), "is UTF-16,"));
  BOOST_TEST(
    has(refusal("\xFE\xFF" + wide("a", false)), "iconv -f UTF-16 -t UTF-8"));
  BOOST_TEST(has(refusal(wide("user", true)), "iconv -f UTF-16LE -t UTF-8"));
  BOOST_TEST(has(refusal(wide("user", false)), "iconv -f UTF-16BE -t UTF-8"));
  BOOST_TEST(has(refusal("\xFF\xFE\0\0a\0\0\0"s), "is UTF-32,"));
}

BOOST_AUTO_TEST_CASE(the_first_line_that_is_not_utf8_is_found) {
  BOOST_TEST(base::line_not_utf8("caf\xC3\xA9\n\xF0\x9F\x98\x80") == 0U);
  BOOST_TEST(base::line_not_utf8("a\nb\ncaf\xE9\n\xE9") == 3U);
  for (const std::string bad :
       {"\xC0\x80", "\xED\xA0\x80", "\xF4\x90\x80\x80", "\xE2\x82", "\x80"})
    BOOST_TEST(!troupe::base::is_utf8(bad));
  BOOST_TEST(troupe::base::is_utf8("\0"s));
}

BOOST_AUTO_TEST_SUITE_END()
