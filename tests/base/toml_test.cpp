// What people give where a TOML file is meant.

#include "base/toml.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(toml_test)

using namespace troupe;

namespace {

std::string mistake_in(std::string_view text) {
  const auto read = base::parse_toml(text, "file");
  const auto* const wrong = std::get_if<base::toml_mistake>(&read);
  return wrong ? std::to_string(wrong->line) + ": " + wrong->text : "none";
}

void says(std::string_view text, std::string_view what) {
  const auto said = mistake_in(text);
  BOOST_TEST(said.find(what) != said.npos, said << " says " << what);
}

} // namespace

BOOST_AUTO_TEST_CASE(a_text_without_quotes_is_explained_and_not_repeated) {
  says("bind = 0.0.0.0:1883 # all\n", "a text is in quotes");
  says("# x\nlistener 1883\n", "the file must be TOML");
  BOOST_TEST(mistake_in("password = hunter2\n").find("hunter2")
             == std::string::npos);
}

BOOST_AUTO_TEST_CASE(mistakes_of_toml_keep_their_own_text) {
  says("a = [1, 2\nb = 3\n", "rror while parsing array");
  says("a = 1\n# caf\xE9\n", "2: is not UTF-8");
  BOOST_TEST(mistake_in("a = 1\n") == "none");
}

BOOST_AUTO_TEST_SUITE_END()
