#include "protocol/safe_text.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(safe_text_test)

using namespace troupe::protocol;

BOOST_AUTO_TEST_CASE(what_a_terminal_obeys_is_shown) {
  BOOST_TEST(printable("a\x1b[2J\n\x7f") == R"(a\x1b[2J\x0a\x7f)");
  BOOST_TEST(printable("\u009b2J") == R"(\x9b2J)");
}

BOOST_AUTO_TEST_CASE(what_a_reader_cannot_see_is_shown) {
  // NOLINTBEGIN(misc-misleading-bidirectional): they are the subject, as
  // escapes
  BOOST_TEST(printable("pay \u202e001$ \u202c") == R"(pay \u202e001$ \u202c)");
  for (const auto* const x : {"\u200b", "\u200e", "\u200f", "\u061c", "\u2028",
                              "\u2066", "\u2069", "\ufeff", "\U000e0041"})
    BOOST_TEST(printable(x).front() == '\\');
  // NOLINTEND(misc-misleading-bidirectional)
}

BOOST_AUTO_TEST_CASE(what_people_write_stays_as_it_is) {
  for (const std::string x :
       {"t\u00fcr", "\u6e29\u5ea6/7", "\u062d\u0631\u0627\u0631\u0629",
        "\U0001f469\u200d\U0001f527", "\u0646\u200c\u0645", ""}) {
    BOOST_TEST(printable(x) == x);
    BOOST_TEST(json_string(x) == '"' + x + '"');
  }
}

BOOST_AUTO_TEST_CASE(bytes_that_are_no_utf8_are_shown) {
  BOOST_TEST(printable("a\x9b\xff\xc3") == R"(a\x9b\xff\xc3)");
  BOOST_TEST(printable("\xc0\xaf\xed\xa0\x80") == R"(\xc0\xaf\xed\xa0\x80)");
  BOOST_TEST(json_string("\xff\u00fc") == "\"\\u00ff\u00fc\"");
}

BOOST_AUTO_TEST_CASE(json_has_the_same_value) {
  // NOLINTBEGIN(misc-misleading-bidirectional): they are the subject, as
  // escapes
  BOOST_TEST(json_string("a\"b\\c\x1b\u202e\U000e0041")
             == R"("a\"b\\c\u001b\u202e\udb40\udc41")");
  BOOST_TEST(printable_json("{\"\u202e\":\n\"\\u001b\x7f\"}\n")
             == "{\"\\u202e\":\n\"\\u001b\\u007f\"}\n");
  // NOLINTEND(misc-misleading-bidirectional)
}

BOOST_AUTO_TEST_CASE(a_word_is_quoted_if_it_could_be_several) {
  BOOST_TEST(one_word("dev-7") == "dev-7");
  BOOST_TEST(one_word("") == "\"\"");
  BOOST_TEST(one_word("x user=root \"") == R"("x user=root \"")");
}

BOOST_AUTO_TEST_CASE(long_texts_are_cut_between_characters) {
  BOOST_TEST(shortened("abc", 3) == "abc");
  BOOST_TEST(shortened("ab\u00fcc", 3) == "ab...");
}

BOOST_AUTO_TEST_SUITE_END()
