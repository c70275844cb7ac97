// Durable wildcard filters whose rows are on the disk and not in memory.

#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(wildcard_rows_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();

hold_command hold(const std::string& who, const std::string& filter,
                  bool holds = true) {
  hold_command x{who, {}, holds, {}, 0};
  x.subscription.filter = filter;
  x.subscription.options.maximum_qos = qos::at_least_once;
  return x;
}

/// Lets every row leave memory that may.
void rest(durable_shard& shard) {
  for (int i = 0; i < 4; ++i)
    shard.snapshot();
}

lines payloads_for(test_shard& shard, const std::string& who) {
  lines found;
  std::uint64_t after = 0;
  for (bool complete = false; !complete;) {
    shard(fetch_read{who, {1, 1, 0}, after, 50});
    const auto& page = shard.effects.pages.back();
    for (const auto& x : page.messages)
      found.push_back(payload_of(*x.message));
    after = page.up_to;
    complete = page.complete;
  }
  return found;
}

/// The filter rows that a publication to `topic` would wait for.
lines reads_for(durable_shard& shard, const std::string& topic) {
  row_wants wants;
  shard.state.want(publish_command{make_message(topic, ""), {}}, shard.now,
                   wants);
  std::erase(wants.filters, topic); // the exact filter
  return wants.filters;
}

} // namespace

BOOST_AUTO_TEST_CASE(the_filters_of_absent_devices_leave_memory) {
  durable_shard shard{{.shard = 3, .resident_wildcards = 5}};
  for (int i = 0; i < 100; ++i) {
    shard(hold(text("d", i), text("cmd/", i, "/#")));
    shard(hold(text("d", i), text("set/+/", i)));
  }
  rest(shard);
  BOOST_TEST(shard.state.resident_count() == 5U);
  const auto again = shard.started_again();
  BOOST_TEST(again->state.resident_count() == 5U);
  for (auto* one : {&shard, again.get()}) {
    one->publish(make_message("cmd/70/reboot/now", "a"));
    one->publish(make_message("set/x/70", "b"));
    one->publish(make_message("cmd/70", "c"));
    one->publish(make_message("set/x/70/y", "for nobody"));
    rest(*one);
    BOOST_TEST(one->state.resident_count() == 5U);
    BOOST_TEST(payloads_for(*one, "d70") == (lines{"a", "b", "c"}), each);
    BOOST_TEST(payloads_for(*one, "d7").empty());
  }
}

BOOST_AUTO_TEST_CASE(a_publication_reads_only_the_filters_that_match_it) {
  durable_shard shard{{.shard = 3}};
  for (const auto* filter : {"cmd/1/#", "cmd/2/#", "cmd/+/on", "+/1/#"})
    shard(hold("d", filter));
  rest(shard);
  BOOST_TEST(reads_for(shard, "cmd/1/off") == lines{"cmd/1/#"}, each);
  BOOST_TEST(reads_for(shard, "cmd/3/on") == lines{"cmd/+/on"}, each);
  BOOST_TEST(reads_for(shard, "cmd/3/off").empty());
  BOOST_TEST(reads_for(shard, "log/1/on").empty());
  shard(hold("d", "cmd/1/#", false));
  rest(shard);
  BOOST_TEST(reads_for(shard, "cmd/1/off").empty());
}

BOOST_AUTO_TEST_CASE(a_filter_on_the_disk_has_an_unlogged_publication_logged) {
  approximate_set exact; // without it, any topic may have an exact filter
  durable_shard shard{{.shard = 3, .exact_filters = &exact}};
  shard(hold("d", "cmd/1/#"));
  rest(shard);
  std::vector<command> next;
  for (const auto* topic : {"cmd/1/on", "cmd/2/on"})
    next.emplace_back(
      publish_command{make_message(topic, ""), {}, 0, 0, false});
  shard.state.log_what_is_held(next);
  BOOST_TEST(needs_log(next[0]));
  BOOST_TEST(!needs_log(next[1]));
}

BOOST_AUTO_TEST_CASE(a_filter_on_the_disk_keeps_its_number_holders_and_floor) {
  durable_shard shard{{.shard = 3, .in_cluster = true}};
  shard(hold("a", "cmd/1/#"));
  shard.publish(make_message("cmd/1/on", "too old"));
  rest(shard);
  shard(hold("b", "cmd/1/#"));
  rest(shard);
  shard(give_up_command{"", "cmd/1/#", 1, 1, 0});
  rest(shard);
  BOOST_TEST(shard.rows.filters.size() == 1U);
  BOOST_TEST(shard.rows.holder_counts.at(1) == 2U);
  BOOST_TEST(shard.rows.floors.at(1) == 1U);
  shard.sweep();
  BOOST_TEST(shard.disk.size(row_family::backlog) == 0U);
}

BOOST_AUTO_TEST_CASE(a_topic_with_a_wildcard_is_not_read_as_an_exact_filter) {
  durable_shard shard{{.shard = 3}};
  row_wants wants;
  shard.state.want(publish_command{make_message("cmd/+", ""), {}}, shard.now,
                   wants);
  BOOST_TEST(wants.empty());
}

BOOST_AUTO_TEST_CASE(shards_that_share_a_set_keep_their_filters_apart) {
  wildcard_set of_node;
  durable_shard first{{.shard = 1, .wildcard_filters = &of_node}};
  durable_shard second{{.shard = 2, .wildcard_filters = &of_node}};
  first(hold("d", "cmd/1/#"));
  second.publish(make_message("cmd/1/on", "too early"));
  second(hold("d", "cmd/1/#"));
  rest(first);
  rest(second);
  first(hold("d", "cmd/1/#", false));
  first.publish(make_message("cmd/1/on", "too late"));
  second.publish(make_message("cmd/1/on", "kept"));
  BOOST_TEST(payloads_for(first, "d").empty());
  BOOST_TEST(payloads_for(second, "d") == lines{"kept"}, each);
  second(hold("d", "cmd/1/#", false));
  BOOST_TEST(of_node.empty());
}

BOOST_AUTO_TEST_CASE(replicas_agree_whichever_filters_each_has_in_memory) {
  const auto seed = test_seed();
  BOOST_TEST_MESSAGE("TROUPE_TEST_SEED=" << seed);
  std::minstd_rand random{seed};
  for (int round = 0; round < 6; ++round) {
    durable_shard all_resident{{.shard = 3, .resident_wildcards = 10'000}};
    auto few = std::make_unique<durable_shard>(
      shard_options{.shard = 3, .resident_wildcards = random() % 3});
    // The model: for each client and filter, the messages that are owed.
    std::map<std::string, std::map<std::string, std::set<int>>> owed;
    lines filters;
    for (int i = 0; i < 40; ++i)
      filters.push_back(random_filter(random));
    for (int step = 0; step < 400; ++step) {
      command next;
      if (random() % 3 == 0) {
        const auto x =
          hold(text("d", random() % 3), filters[random() % filters.size()],
               random() % 3 != 0);
        auto& held = owed[x.client_id];
        if (x.holds)
          held.try_emplace(x.subscription.filter);
        else
          held.erase(x.subscription.filter);
        next = x;
      } else {
        const auto topic = random_topic(random);
        for (auto& [who, held] : owed)
          for (auto& [filter, steps] : held)
            if (troupe::protocol::matches(filter, topic))
              steps.insert(step);
        next = publish_command{make_message(topic, text(step)), {1, 1, 0}};
      }
      BOOST_REQUIRE_MESSAGE((*few)(next) == all_resident(next),
                            "step " << step << " seed " << seed);
      if (random() % 4 == 0) {
        few->flush();
        while (!few->flushed.empty())
          few->write_next();
        few->give_memory_back();
      }
      if (random() % 60 == 0)
        few->sweep();
      if (random() % 40 == 0)
        few = few->started_again();
    }
    few->snapshot();
    all_resident.snapshot();
    BOOST_TEST(few->rows.dump() == all_resident.rows.dump(), each);
    for (const auto& [who, held] : owed) {
      std::set<int> merged;
      for (const auto& [filter, steps] : held)
        merged.insert(steps.begin(), steps.end());
      lines expected;
      expected.reserve(merged.size());
      for (const auto step : merged)
        expected.push_back(text(step));
      BOOST_TEST(payloads_for(*few, who) == expected, each);
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
