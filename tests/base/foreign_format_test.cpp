// What people give where a TOML file is meant.

#include "base/toml.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(foreign_format_test)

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

BOOST_AUTO_TEST_CASE(files_of_other_programs_are_recognised) {
  says("# x\nlistener 1883\n", "2: this has the syntax of Mosquitto's files");
  says("user alice\ntopic read a/#\n", "Mosquitto");
  says("node {\n  name = \"a\"\n}\n", "HOCON, the syntax of emqx.conf");
  says("listeners.tcp.default {\n}\n", "HOCON, the syntax of emqx.conf");
  says("{allow, all}.\n", "EMQX's acl.conf");
  says("{\"mqtt\": {}}", "JSON");
  says("mqtt:\n  max_inflight: 4\n", "YAML");
  says("-----BEGIN CERTIFICATE-----\nMII\n", "PEM");
  says("0\x82\x03\xE9\x30\x82", "binary");
}

BOOST_AUTO_TEST_CASE(a_text_without_quotes_is_explained_and_not_repeated) {
  says("bind = 0.0.0.0:1883 # all\n", "must be in quotes");
  BOOST_TEST(mistake_in("password = hunter2\n").find("hunter2")
             == std::string::npos);
}

BOOST_AUTO_TEST_CASE(mistakes_of_toml_keep_their_own_text) {
  says("a = [1, 2\nb = 3\n", "rror while parsing array");
  says("a = 1\n# caf\xE9\n", "2: is not UTF-8");
  BOOST_TEST(mistake_in("a = 1\n") == "none");
}

BOOST_AUTO_TEST_SUITE_END()
