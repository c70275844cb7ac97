// HOCON and Erlang terms, as EMQX's files have them.

#include "cli/import/erlang_terms.hpp"
#include "cli/import/hocon.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(emqx_formats_test)

using namespace troupe::cli;

namespace {

hocon_value hocon(std::string_view text) {
  auto read = parse_hocon(text, "emqx.conf");
  const auto* const wrong = std::get_if<hocon_mistake>(&read);
  BOOST_REQUIRE_MESSAGE(wrong == nullptr, (wrong ? wrong->text : ""));
  return std::get<hocon_value>(std::move(read));
}

std::string mistake_in(std::string_view text) {
  const auto read = parse_hocon(text, "emqx.conf");
  const auto* const wrong = std::get_if<hocon_mistake>(&read);
  return wrong ? std::to_string(wrong->line) + ": " + wrong->text : "none";
}

std::vector<erlang_term> terms(std::string_view text) {
  auto read = parse_erlang_terms(text);
  const auto* const wrong = std::get_if<erlang_mistake>(&read);
  BOOST_REQUIRE_MESSAGE(wrong == nullptr, (wrong ? wrong->text : ""));
  return std::get<std::vector<erlang_term>>(std::move(read));
}

std::string mistake_in_terms(std::string_view text) {
  const auto read = parse_erlang_terms(text);
  const auto* const wrong = std::get_if<erlang_mistake>(&read);
  return wrong ? std::to_string(wrong->line) + ": " + wrong->text : "none";
}

} // namespace

BOOST_AUTO_TEST_CASE(hocon_without_and_with_quotes_commas_and_braces) {
  const auto read = hocon("## x\n"
                          "node { name = \"emqx@127.0.0.1\", cookie: a b // c\n"
                          "}\n"
                          "listeners.tcp.default.bind = 0.0.0.0:1883\n"
                          "\"a.b\".c = [1, \"two\"\n three]\n");
  BOOST_TEST(read.find("node", "name")->text == "emqx@127.0.0.1");
  BOOST_TEST(read.find("node", "cookie")->text == "a b");
  const auto* const bind = read.find("listeners", "tcp", "default", "bind");
  BOOST_TEST(bind->text == "0.0.0.0:1883");
  BOOST_TEST(bind->line == 4U);
  BOOST_TEST(*bind->file == "emqx.conf");
  const auto* const list = read.find("a.b", "c");
  BOOST_REQUIRE(list->items.size() == 3U);
  BOOST_TEST(list->items[2].text == "three");
  BOOST_TEST(read.find("node", "nothing", "there") == nullptr);
}

BOOST_AUTO_TEST_CASE(json_is_hocon) {
  const auto read = hocon(R"({"a": {"b": "\u00e4\n"}, "c": [true, null]})");
  BOOST_TEST(read.find("a", "b")->text == "ä\n");
  BOOST_TEST(read.find("c")->items.size() == 2U);
}

BOOST_AUTO_TEST_CASE(later_values_of_hocon_count_and_objects_are_merged) {
  auto read = hocon("a { x = 1, y = 1 }\na.x = 2\na { z = 3 } { w = 4 }\n"
                    "l = [1]\nl += 2\n");
  BOOST_TEST(read.find("a", "x")->text == "2");
  BOOST_TEST(read.find("a", "y")->text == "1");
  BOOST_TEST(read.find("a", "w")->text == "4");
  BOOST_TEST(read.find("l")->items.size() == 2U);
}

BOOST_AUTO_TEST_CASE(texts_between_three_quotes_mean_themselves) {
  const auto read =
    hocon("sql = \"\"\"~\n  SELECT \"x\" \\n\n~\"\"\"\nnext = 1\n");
  BOOST_TEST(read.find("sql")->text == "SELECT \"x\" \\n\n");
  BOOST_TEST(read.find("next")->line == 4U);
  BOOST_TEST(hocon("f = \"${EMQX_ETC_DIR}/a\"").find("f")->text
             == "${EMQX_ETC_DIR}/a");
  BOOST_TEST(hocon("f = ${HOME}/a").find("f")->text == "${HOME}/a");
  BOOST_TEST(hocon("include \"more.conf\"\na=1").find("include")->text
             == "more.conf");
}

BOOST_AUTO_TEST_CASE(mistakes_of_hocon_are_told_with_their_line) {
  BOOST_TEST(mistake_in("a {\n b = 1\n").starts_with("3: the brace of line 1"));
  BOOST_TEST(mistake_in("a = \"x\nb = 1").starts_with("1: the quote"));
  BOOST_TEST(mistake_in("a = 1\nlistener 1883\n")
               .starts_with("2: a key is not followed"));
  BOOST_TEST(mistake_in("a =\n").find("missing") != std::string::npos);
  BOOST_TEST(mistake_in("a = 1 }").find("missing") != std::string::npos);
  BOOST_TEST(mistake_in("a = [1").find("bracket") != std::string::npos);
  BOOST_TEST(mistake_in(std::string(100'000, '[')).find("none") != 0U);
  BOOST_TEST(mistake_in("a = " + std::string(100'000, '[')).find("more than")
             != std::string::npos);
}

BOOST_AUTO_TEST_CASE(every_beginning_of_a_file_is_read_or_refused) {
  const std::string text =
    "a { b = \"x\\u00e4\", c = [${d}, \"\"\"~\ne~\"\"\"] "
    "}\ninclude \"f\"\ng += 1 // h\n";
  for (std::size_t size = 0; size != text.size(); ++size)
    (void)parse_hocon(std::string_view{text}.substr(0, size), "");
  const std::string rules =
    "%% x\n{allow, {'and', [{a, <<\"b\"/utf8>>}, -1]}, [\"c\\\"\"]}.\n";
  for (std::size_t size = 0; size != rules.size(); ++size)
    (void)parse_erlang_terms(std::string_view{rules}.substr(0, size));
}

BOOST_AUTO_TEST_CASE(erlang_terms_of_all_kinds) {
  const auto all = terms("%% comment\n{allow, all}.\n"
                         "{deny, {username, {re, \"^a\"}}, 'pub sub',\n"
                         "  [<<\"b/#\">>, \"c\" \"d\", 12]}. % more");
  BOOST_REQUIRE(all.size() == 2U);
  BOOST_TEST(all[0].line == 2U);
  BOOST_TEST(all[0].items[1].is_atom("all"));
  BOOST_TEST(all[1].items[1].items[1].items[1].text == "^a");
  BOOST_TEST(all[1].items[2].text == "pub sub");
  const auto& topics = all[1].items[3].items;
  BOOST_REQUIRE(topics.size() == 3U);
  BOOST_TEST(topics[0].text == "b/#");
  BOOST_TEST(topics[1].text == "cd");
  BOOST_TEST(topics[2].text == "12");
}

BOOST_AUTO_TEST_CASE(mistakes_of_erlang_terms_are_told_with_their_line) {
  BOOST_TEST(mistake_in_terms("{allow, all}\n{deny, all}.")
             == "2: a full stop is missing after the term of line 1");
  BOOST_TEST(mistake_in_terms("{a\n b}.").starts_with("2: a comma"));
  BOOST_TEST(mistake_in_terms("{a, \"b}.").starts_with("1: the quote"));
  BOOST_TEST(mistake_in_terms("{a, ").find("ends") != std::string::npos);
  BOOST_TEST(mistake_in_terms(std::string(100'000, '{')).find("more than")
             != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
