// Retained messages of a filter, compared with a look at every topic.

#include "shard/state/retained_index.hpp"
#include "shard/state/retained_scan.hpp"
#include "tests/shard/row_find_support.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <map>

BOOST_AUTO_TEST_SUITE(retained_scan_test)

using namespace troupe::shard;
using namespace troupe::test;
using namespace std::chrono_literals;
using troupe::protocol::matches;

namespace {

/// Levels are few, and some of them are beginnings of others.
std::string random_level(record_source& random) {
  static constexpr const char* levels[] = {"",  "a",    "b",  "a!", "ab",
                                           "0", "\x01", "$a", "z"};
  return levels[random.below(9)];
}

std::string random_levels(record_source& random, bool wildcards) {
  std::string made;
  const auto count = 1 + random.below(4);
  for (std::uint32_t i = 0; i < count; ++i) {
    made += i == 0 ? "" : "/";
    if (wildcards && random.below(8) == 0)
      return made + "#";
    made += wildcards && random.below(3) == 0 ? "+" : random_level(random);
  }
  return made;
}

/// Indexes the rows as a replica does. @returns the number of steps.
std::size_t build_index(found_disk& on) {
  applied_row applied;
  applied.version = troupe::base::newest_cluster_version;
  applied.now = record_times.rounded(record_start);
  applied.retained = 1;
  on.write([&](auto& out) { out.applied(applied); });
  std::size_t steps = 0;
  for (; !has_retained_index(on.rows, found_shard); ++steps) {
    const auto rows = extend_retained_index(on.rows, found_shard);
    BOOST_REQUIRE(!rows.empty());
    on.rows.write(rows);
  }
  BOOST_TEST(extend_retained_index(on.rows, found_shard).empty());
  return steps;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_wildcard_finds_what_a_look_at_all_topics_finds) {
  const auto seed = test_seed();
  BOOST_TEST_MESSAGE("TROUPE_TEST_SEED=" << seed);
  record_source random{seed};
  for (auto round = 0; round < 40; ++round) {
    found_disk on;
    std::map<std::string, std::string> topics; // by key
    for (auto left = random.below(120); left != 0; --left)
      if (const auto topic = random_levels(random, false); !topic.empty())
        topics.emplace(retained_key(topic), topic);
    for (const auto& [key, topic] : topics) {
      const retained_row row{message_of(topic), 1};
      on.write([&, at = key](auto& out) { out.retained(at, &row); });
    }
    for (auto i = 0; i < 120; ++i) {
      if (i == 60)
        build_index(on);
      const auto filter = random_levels(random, true);
      if (filter.empty())
        continue;
      std::vector<std::string> wanted;
      for (const auto& [key, topic] : topics)
        if (matches(filter, topic))
          wanted.push_back(key);
      std::vector<std::string> found;
      retained_search wants{
        filter, {}, 1 + random.below(9), 1 + random.below(30)};
      do {
        const auto page = on.retained(wants);
        BOOST_REQUIRE(page.rows.size() <= wants.limit);
        BOOST_REQUIRE((page.next.empty() || page.next > wants.after));
        for (const auto& [key, row] : page.rows) {
          BOOST_TEST(retained_key(row.message->topic()) == key);
          found.push_back(key);
        }
        wants.after = page.next;
      } while (!wants.after.empty());
      BOOST_REQUIRE_MESSAGE(found == wanted, "filter " << filter);
    }
  }
}

namespace {

/// Counts how often it is moved.
class counting_cursor final : public row_source::cursor {
public:
  counting_cursor(std::unique_ptr<row_source::cursor> in, std::size_t& count)
    : moves(count),
      in_(std::move(in)) {}
  std::size_t& moves;
  void seek(std::string_view key) override {
    ++moves;
    in_->seek(key);
  }
  void next() override {
    ++moves;
    in_->next();
  }
  bool valid() const override { return in_->valid(); }
  std::string_view key() const override { return in_->key(); }
  std::string_view value() const override { return in_->value(); }

private:
  std::unique_ptr<row_source::cursor> in_;
};

std::size_t moves_of(const found_disk& on, const retained_search& search) {
  const auto prefix = troupe::storage::key_of(found_shard);
  std::size_t moves = 0;
  scan_retained(
    [&](const std::string&, const std::string&) {
      return std::make_unique<counting_cursor>(
        on.rows.open(row_family::retained, prefix), moves);
    },
    prefix, search, has_retained_index(on.rows, found_shard),
    [](auto, auto) { return true; });
  return moves;
}

} // namespace

BOOST_AUTO_TEST_CASE(what_does_not_match_is_passed_over) {
  found_disk on;
  const retained_row row{message_of("a"), 1};
  for (int i = 0; i < 20; ++i)
    for (int k = 0; k < 50; ++k)
      on.rows.put(
        row_family::retained,
        retained_row_key(found_shard, retained_key("s" + std::to_string(i)
                                                   + "/t" + std::to_string(k))),
        encode_row(row, record_times));
  const auto moves_for = [&](const std::string& filter) {
    return moves_of(on, {filter, {}, 1'000, 1'000'000});
  };
  BOOST_TEST(moves_for("s7/t7") <= 4U);
  BOOST_TEST(moves_for("none/+") <= 4U);
  BOOST_TEST(moves_for("s7/+") <= 54U);
  BOOST_TEST(moves_for("+/t7") <= 20U * 4);
  BOOST_TEST(moves_for("+") <= 20U * 2 + 2);
}

BOOST_AUTO_TEST_CASE(a_rare_level_costs_about_what_it_matches) {
  found_disk on;
  const auto put = [&](const std::string& topic) {
    const retained_row row{message_of(topic), 1};
    on.write([&](auto& out) { out.retained(retained_key(topic), &row); });
  };
  for (int i = 0; i < 3'000; ++i)
    put("site/" + std::to_string(i) + "/cmd/all");
  for (const auto* topic : {"site/17/cmd/own", "site/2900/cmd/own",
                            "site/5/rare/all", "other/7/cmd/all"})
    put(topic);
  BOOST_TEST(extend_retained_index(on.rows, found_shard).empty());
  BOOST_TEST(moves_of(on, {"site/+/cmd/own", {}, 10, 100}) == 100U);
  BOOST_TEST(!on.retained({"site/+/cmd/none", {}, 10, 100}).next.empty());
  BOOST_TEST(build_index(on) > 2U);
  for (const auto* filter :
       {"site/+/cmd/own", "site/+/cmd/none", "+/+/+/own", "+/+/rare/all",
        "+/+/rare/#", "+/7/#", "+/7/cmd/all", "other/+/cmd/all", "+/7/+/+"})
    BOOST_TEST(moves_of(on, {filter, {}, 10, 1'000'000}) <= 12U, filter);
}

BOOST_AUTO_TEST_SUITE_END()
