// The rows that sweeps read, and that returns and checkpoints write, do not
// grow with the fleet.

#include "shard/sink_names.hpp"
#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

#include <random>

BOOST_AUTO_TEST_SUITE(background_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

constexpr troupe::base::cluster_version last_release{12};

struct fleet : durable_shard {
  explicit fleet(const shard_options& options = {.shard = 0, .shards = 1})
    : durable_shard(options) {}

  lines operator()(const command& x) override {
    auto results = durable_shard::operator()(x);
    history.append_range(results);
    return results;
  }
  lines history;

  void hold(const std::string& who, const std::string& filter,
            bool holds = true) {
    hold_command x{who, {}, holds, {}, 0};
    x.subscription.filter = filter;
    x.subscription.options.maximum_qos = qos::at_least_once;
    (*this)(x);
  }
  void add_devices(int count) {
    for (int i = 0; i < count; ++i) {
      hold(text("d", i), text("to/d", i, "/#"));
      hold(text("d", i), "all");
    }
  }
  void store(const std::string& topic) {
    publish(make_message(topic, "x", {.at = now, .publisher = "p"}));
    snapshot();
  }
  /// Sweeps once. @returns the rows that it has not read by key.
  std::uint64_t scanned_rows() {
    snapshot(); // The pages that cursors have passed are found,
    snapshot(); // and deleted.
    state.sweep(now);
    BOOST_REQUIRE(reads.size() == 1U);
    find_next();
    const auto count = std::get<clean_finds>(found.front()).scanned_rows;
    answer_next();
    snapshot();
    return count;
  }
  std::string slowest() const { return state.pins().at(0).client_id; }

  void connect(std::chrono::seconds will_delay = 0s) {
    std::shared_ptr<will_record> will;
    if (will_delay != 0s) {
      will = std::make_shared<will_record>();
      will->message = make_message("will", "gone");
      will->delay = will_delay;
    }
    (*this)(claim_command{"c", {1, 1, 0}, false, 100, will});
  }
  void disconnect(std::uint32_t expiry = 100) {
    (*this)(release_command{"c",
                            {1, 1, 0},
                            effects.grants.back().epoch,
                            std::make_shared<session_record>(),
                            expiry,
                            release_command::will_fate::publish});
  }
  /// Flushes. @returns how many rows of the family that has written or deleted.
  std::ptrdiff_t written_rows(row_family family) {
    flush();
    const auto count =
      std::ranges::count(flushed.back().rows, static_cast<std::uint8_t>(family),
                         &troupe::storage::row::family);
    snapshot();
    return count;
  }
};

} // namespace

BOOST_AUTO_TEST_CASE(a_sweep_finds_the_holders_of_a_backlog_by_key) {
  fleet shard;
  shard.add_devices(50);
  for (const auto* name : {"left", "billing", "archive"})
    shard.hold(name, "to/d7/#");
  shard.hold("left", "to/d7/#", false);
  shard.store("to/d7/open");
  shard(advance_command{"d7", 1});
  shard(advance_command{"archive", 1});
  BOOST_TEST(shard.scanned_rows() == 0U);
  BOOST_TEST(shard.slowest() == "billing");
  BOOST_TEST(shard.state.stored_count() == 1U);
}

BOOST_AUTO_TEST_CASE(holders_that_no_row_lists_are_searched_once) {
  fleet shard{{.shard = 0, .shards = 1, .max_version = last_release}};
  shard.add_devices(50);
  shard.hold("billing", "to/d7/#");
  shard.store("to/d7/open");
  shard(advance_command{"d7", 1});
  BOOST_TEST(shard.scanned_rows() > 150U);
  BOOST_TEST(shard.scanned_rows() == 0U);
  BOOST_TEST(shard.slowest() == "billing");
  // The count shows that the known holders are not all.
  shard.hold("late", "to/d7/#");
  shard.store("to/d7/close");
  shard(advance_command{"d7", 2});
  shard(advance_command{"billing", 2});
  BOOST_TEST(shard.scanned_rows() > 100U);
  BOOST_TEST(shard.slowest() == "late");
  BOOST_TEST(shard.state.stored_count() == 1U);
}

BOOST_AUTO_TEST_CASE(a_broadcast_is_searched_only_when_something_changes) {
  fleet shard{{.shard = 0, .shards = 1, .stored_age_max = 60s}};
  shard.add_devices(1'100);
  shard.store("all");
  BOOST_TEST(shard.scanned_rows() >= 2'200U);
  BOOST_TEST(shard.scanned_rows() == 0U);
  BOOST_TEST(shard.slowest() == "d0");
  shard(advance_command{"d0", 1});
  BOOST_TEST(shard.scanned_rows() >= 2'200U);
  BOOST_TEST(shard.slowest() == "d1");
  shard(advance_command{"d5", 1});
  BOOST_TEST(shard.scanned_rows() == 0U);
  // A loss is counted from the rows, and not from the summary.
  shard.wait(61s);
  shard.sweep();
  const auto reason = troupe::protocol::drop_reason::expired;
  BOOST_TEST(std::ranges::contains(
    shard.effects.take(),
    text("dropped ", static_cast<unsigned>(reason), " 1098")));
}

BOOST_AUTO_TEST_CASE(a_summary_does_not_hide_a_new_rule_from_expiry) {
  fleet shard;
  shard.add_devices(1'100);
  shard.store("all");
  shard.scanned_rows();
  shard.hold(sink_holder("rule", "sink"), "all");
  shard.publish(make_message("all", "x", {.expiry = 1, .at = shard.now}));
  shard.wait(60s);
  shard.scanned_rows();
  BOOST_TEST(shard.state.stored_count() == 2U);
}

BOOST_AUTO_TEST_CASE(a_sweep_that_is_due_during_another_is_left_out) {
  fleet shard;
  shard.state.sweep(shard.now);
  shard.state.sweep(shard.now);
  shard.answer_next();
  shard.give_memory_back();
  BOOST_TEST(shard.reads.empty());
}

BOOST_AUTO_TEST_CASE(returns_leave_one_timer_row_and_the_expiry_is_punctual) {
  fleet shard;
  shard.connect();
  shard.disconnect();
  BOOST_TEST(shard.written_rows(row_family::timer) == 1);
  for (int i = 0; i < 3; ++i) {
    shard.wait(10s);
    shard.connect();
    BOOST_TEST(shard.written_rows(row_family::timer) == 0);
    shard.disconnect();
    BOOST_TEST(shard.written_rows(row_family::timer) == 0);
  }
  const auto again = shard.started_again();
  again->wait(99s);
  again->snapshot();
  BOOST_TEST(again->state.session_count() == 1U);
  BOOST_TEST(again->disk.size(row_family::timer) == 1U);
  again->wait(1s);
  again->snapshot();
  BOOST_TEST(again->state.session_count() == 0U);
  BOOST_TEST(again->disk.size(row_family::timer) == 0U);
}

BOOST_AUTO_TEST_CASE(
  a_return_deletes_no_timer_row_of_a_will_with_a_long_delay) {
  for (const std::uint32_t expiry : {3'600U, 9'000U, never_expires}) {
    fleet shard;
    shard.connect(1h);
    shard.disconnect(expiry);
    shard.snapshot();
    const auto timers = shard.disk.rows(row_family::timer);
    for (int i = 0; i < 3; ++i) {
      shard.wait(10s);
      shard.connect(1h);
      BOOST_TEST(shard.written_rows(row_family::timer) == 0);
      shard.disconnect(expiry);
      shard.snapshot();
      BOOST_TEST((shard.disk.rows(row_family::timer) == timers));
    }
  }
}

BOOST_AUTO_TEST_CASE(lasting_timers_change_no_result_and_do_not_pile_up) {
  constexpr std::array delays{0s, 60s, 600s, 900s, 1'800s};
  constexpr std::array expiries{60U, 600U, 900U, 3'000U, never_expires};
  for (unsigned seed = 0; seed < 30; ++seed) {
    std::mt19937 random{seed};
    fleet old{{.shard = 0, .shards = 1, .max_version = last_release}};
    fleet often;
    fleet seldom; // It flushes at other times.
    bool is_connected = false;
    for (int step = 0; step < 60; ++step) {
      const auto choice = random() % delays.size();
      const bool waits = random() % 2 == 0;
      for (auto* shard : {&old, &often, &seldom})
        if (waits)
          shard->wait(delays.at(choice));
        else if (is_connected)
          shard->disconnect(expiries.at(choice));
        else
          shard->connect(delays.at(choice));
      is_connected = waits == is_connected;
      BOOST_REQUIRE(often.history == old.history);
      BOOST_REQUIRE(often.state.session_count() == old.state.session_count());
      often.snapshot();
      const auto& timers = often.disk.rows(row_family::timer);
      BOOST_REQUIRE(timers.size() <= 3 * often.state.session_count());
      if (random() % 4 == 0) {
        seldom.snapshot();
        BOOST_REQUIRE((seldom.disk.rows(row_family::timer) == timers));
      }
    }
    BOOST_TEST(std::ranges::any_of(
      old.history, [](const auto& line) { return line.contains("gone"); }));
  }
}

BOOST_AUTO_TEST_CASE(a_timer_row_follows_a_shorter_expiry_and_ends_with_it) {
  fleet shard;
  shard.connect();
  shard.disconnect();
  shard.connect();
  shard.disconnect(5);
  shard.wait(5s);
  BOOST_TEST(shard.state.session_count() == 0U);
  shard.connect();
  shard.disconnect();
  shard.connect();
  shard(release_command{"c",
                        {1, 1, 0},
                        shard.effects.grants.back().epoch,
                        nullptr,
                        0,
                        release_command::will_fate::publish});
  shard.snapshot();
  BOOST_TEST(shard.disk.size(row_family::timer) == 0U);
}

BOOST_AUTO_TEST_CASE(a_checkpoint_writes_the_cursor_but_not_the_session) {
  fleet shard;
  shard.connect();
  shard.hold("c", "t");
  shard.store("t");
  shard.store("t");
  shard(checkpoint_command{"c", 1, {}, {{0, 1}}});
  BOOST_TEST(shard.written_rows(row_family::session) == 0);
  BOOST_TEST(shard.rows.cursors.at("c") == 1U);
  shard.disconnect();
  shard.connect();
  shard(checkpoint_command{"c", 1, {}, {{0, 2}}}); // of the former owner
  shard.snapshot();
  BOOST_TEST(shard.rows.cursors.at("c") == 1U);
}

BOOST_AUTO_TEST_CASE(a_checkpoint_reads_its_session_only_if_it_may_change_it) {
  fleet shard;
  const client_ref owner{1, 1, 0, life_of(1, 1)};
  // Applies it while the session is on the disk only. Returns whether it is
  // read.
  const auto is_read_for = [&](const command& x) {
    for (int i = 0; i < 4; ++i)
      shard.snapshot();
    row_wants wants;
    shard.state.want(x, shard.now, wants);
    shard(x);
    shard.snapshot();
    return !wants.sessions.empty();
  };
  const auto checkpoint = [](std::uint64_t epoch, std::uint64_t sequence) {
    return checkpoint_command{"c", epoch, {}, {{0, sequence}}};
  };
  shard(claim_command{"c", owner, false, 100, nullptr});
  shard.hold("c", "t");
  for (int i = 0; i < 5; ++i)
    shard.store("t");
  BOOST_TEST(!is_read_for(checkpoint(1, 1)));
  BOOST_TEST(shard.rows.cursors.at("c") == 1U);

  auto keeping = checkpoint(1, 2);
  keeping.kept.resize(1);
  keeping.kept.front().what.message = make_message("t", "x");
  keeping.kept.front().what.qos = qos::at_least_once;
  BOOST_TEST(is_read_for(keeping));
  BOOST_TEST(shard.rows.sessions.at("c").record->kept.size() == 1U);
  BOOST_TEST(is_read_for(checkpoint(1, 3)));
  BOOST_TEST(shard.rows.sessions.at("c").record->kept.empty());
  BOOST_TEST(!is_read_for(checkpoint(1, 4)));

  shard.disconnect();
  BOOST_TEST(is_read_for(checkpoint(1, 5))); // of the former owner
  shard(claim_command{"c", owner, false, 100, nullptr});
  BOOST_TEST(is_read_for(checkpoint(1, 5)));
  BOOST_TEST(shard.rows.cursors.at("c") == 4U);
  BOOST_TEST(!is_read_for(checkpoint(2, 5)));
  BOOST_TEST(shard.rows.cursors.at("c") == 5U);
}

BOOST_AUTO_TEST_CASE(the_last_release_still_gets_its_own_rows) {
  fleet shard{{.shard = 0, .shards = 1, .max_version = last_release}};
  shard.connect();
  shard.disconnect();
  shard.snapshot();
  shard.connect();
  BOOST_TEST(shard.written_rows(row_family::timer) == 1);
  shard.hold("c", "t");
  shard.store("t");
  shard(checkpoint_command{"c", 2, {}, {{0, 1}}});
  BOOST_TEST(shard.written_rows(row_family::session) == 1);
  BOOST_TEST(shard.disk.rows(row_family::filter).begin()->second
             == encode_row(filter_row{1, 1}));
}

BOOST_AUTO_TEST_SUITE_END()
