// Which topics share a key, and which filters fix one.

#include "protocol/topic.hpp"
#include "protocol/topic_keys.hpp"

#include <boost/test/unit_test.hpp>

#include <string>
#include <vector>

BOOST_AUTO_TEST_SUITE(topic_keys_test)

using troupe::protocol::hash64;
using troupe::protocol::topic_keys;
using texts = std::vector<std::string>;

namespace {

/// All texts with one to four of these levels.
texts combinations_of(const texts& levels) {
  auto all = levels;
  for (std::size_t i = 0; troupe::protocol::level_count(all[i]) < 4; ++i)
    for (const auto& level : levels)
      all.push_back(all[i] + '/' + level);
  return all;
}

} // namespace

BOOST_AUTO_TEST_CASE(the_hash_of_a_key_never_changes) {
  const topic_keys keys{texts{"cmd/+", "spBv1.0/+/*/+", "payments"}};
  for (const auto* topic : {"cmd/7", "cmd/7/", "cmd/7/door/lock"})
    BOOST_TEST(keys.hash_of(topic) == hash64("7"));
  for (const auto* topic : {"spBv1.0/g/NBIRTH/n", "spBv1.0/g/DDATA/n/d"})
    BOOST_TEST(keys.hash_of(topic) == hash64("n", hash64("g")));
  BOOST_TEST(keys.hash_of("north/cmd/7/x") == hash64("7", hash64("north")));
  BOOST_TEST(keys.hash_of("payments/1") == hash64("payments"));
  for (const auto* topic :
       {"cmd", "cmds/7", "a/b/cmd/7", "$SYS/cmd/7", "spBv1.0/STATE/host"})
    BOOST_TEST(keys.hash_of(topic) == hash64(topic));
}

BOOST_AUTO_TEST_CASE(a_filter_fixes_a_key_if_it_names_its_levels) {
  const topic_keys keys{texts{"cmd/+", "spBv1.0/+/*/+"}};
  for (const auto* filter :
       {"cmd/7/#", "cmd/7/+", "north/cmd/7/#", "spBv1.0/g/+/n/#"})
    BOOST_TEST(keys.key_of(filter).has_value(), filter);
  for (const auto* filter :
       {"#", "cmd/#", "cmd/+/lock", "+/7/#", "+/cmd/7", "spBv1.0/g/#"})
    BOOST_TEST(!keys.key_of(filter).has_value(), filter);
}

BOOST_AUTO_TEST_CASE(all_topics_of_a_filter_have_the_key_that_it_fixes) {
  const auto topics = combinations_of({"a", "b", ""});
  std::size_t compared = 0;
  for (const auto& patterns : {texts{"a/+"}, texts{"a/*/+", "a/+"},
                               texts{"+/b", "a"}, texts{"*/+/b", "b/+"}}) {
    const topic_keys keys{patterns};
    for (const auto& filter : combinations_of({"a", "b", "", "+", "#"})) {
      const auto key = keys.key_of(filter);
      if (!key || !troupe::protocol::is_valid_topic_filter(filter))
        continue;
      for (const auto& topic : topics)
        if (!topic.empty() && troupe::protocol::matches(filter, topic)) {
          BOOST_TEST((keys.key_of(topic) == key), filter << " and " << topic);
          ++compared;
        }
    }
  }
  BOOST_TEST(compared > 500U);
}

BOOST_AUTO_TEST_CASE(invalid_patterns_are_refused) {
  BOOST_TEST(topic_keys::problem_of(texts{"cmd/+", "/+", "*/+/x"}).empty());
  for (const auto* pattern : {"", "cmd/#", "cmd/+/", "cmd/*", "cmd/a+", "a*/+",
                              "$SYS/+", "a b/+", "a\n/+", "a\"/+", "\xFF/+"})
    BOOST_TEST(!topic_keys::problem_of(texts{pattern}).empty(), pattern);
  BOOST_TEST(!topic_keys::problem_of(texts(33, "a")).empty());
  BOOST_TEST(!topic_keys::problem_of(texts{std::string(1'025, 'a')}).empty());
}

BOOST_AUTO_TEST_SUITE_END()
