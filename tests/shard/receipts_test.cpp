// Receipts and idempotency keys in the state machines of shards.

#include "base/replayed_features.hpp"
#include "tests/shard/device_support.hpp"
#include "tests/shard/test_cluster.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(receipts_test)

using namespace troupe::devices;
using namespace troupe::test;
namespace protocol = troupe::protocol;
namespace shard = troupe::shard;

namespace {

using news = receipt_report::kind;

constexpr std::uint32_t retention_s = 600;

tracking tracking_in(std::uint16_t number, std::uint64_t key,
                     std::string client_id) {
  tracking asked;
  asked.id = {std::uint64_t{number} << 48U, key};
  asked.client_id = std::move(client_id);
  asked.fingerprint = 1;
  asked.retention_s = retention_s;
  asked.rows_max = 10'000;
  return asked;
}

shard::command tracked_publish(const tracking& asked, message_ptr message) {
  shard::publish_command publish;
  publish.message = std::move(message);
  publish.publisher = {7, 1, 0};
  publish.tracking = std::make_shared<const tracking>(asked);
  return publish;
}

std::size_t count_lines(const lines& all, std::string_view start) {
  return static_cast<std::size_t>(
    std::count_if(all.begin(), all.end(), [start](const std::string& line) {
      return line.starts_with(start);
    }));
}

lines answered_with(protocol::reason_code reason) {
  return {text("ack 7 0 ", static_cast<unsigned>(reason))};
}

/// A device's session is in shard 0, and the topic of its commands in shard 1.
struct commanded_device {
  explicit commanded_device(troupe::base::cluster_version version =
                              troupe::base::newest_cluster_version)
    : shards(2, 1, version) {
    connect(true);
    subscribe(topic, true);
  }

  void send(std::uint16_t number, const shard::command& command) {
    shards.send(number, command);
    shards.settle();
  }
  void connect(bool clean_start) {
    shard::claim_command claim;
    claim.client_id = name;
    claim.who = {1, 1, 0};
    claim.clean_start = clean_start;
    claim.expiry_interval = 100;
    send(0, claim);
    epoch = shards[0].effects.grants.back().epoch;
  }
  /// The session's cursor passes all messages, as it does those in flight.
  void disconnect(bool passes_messages = false) {
    shard::release_command release;
    release.client_id = name;
    release.epoch = epoch;
    release.expiry_interval = 100;
    release.record = std::make_shared<shard::session_record>();
    if (passes_messages)
      release.record->cursors = {{1, shards[1].state.last_sequence()}};
    send(0, release);
  }
  void subscribe(const std::string& filter, bool subscribes) {
    shard::subscribe_command command;
    command.client_id = name;
    command.epoch = epoch;
    command.subscription.filter = filter;
    command.subscription.options.maximum_qos = qos::at_least_once;
    command.subscribes = subscribes;
    send(0, command);
  }
  tracking asking(std::uint64_t key) const { return tracking_in(1, key, name); }
  lines publish(const tracking& asked,
                std::optional<std::uint32_t> expiry = std::nullopt) {
    return shards.send(
      1, tracked_publish(
           asked, make_message(topic, "open",
                               {.expiry = expiry, .at = shards[1].now})));
  }
  void report(std::uint64_t key, news what,
              receipt_reason reason = receipt_reason::none) {
    send(0, device_change(
              report_receipts{name, {{asking(key).id, what, reason, 0}}}));
  }
  void wait(std::chrono::seconds time) {
    shards.wait(time);
    shards.settle();
  }

  /// The rows that a shard has on its disk, after all have left its memory.
  const std::map<std::string, std::string>& rows_of(std::uint16_t number) {
    shards[number].snapshot();
    for (int i = 0; i < 3; ++i)
      shards[number].give_memory_back();
    return shards[number].rows.device_values;
  }
  /// The state and the reason, or `none`.
  std::string outcome(std::uint64_t key) {
    const auto& rows = rows_of(1);
    const auto at =
      rows.find(row_key(row_kind::receipt, asking(key).id.text()));
    if (at == rows.end())
      return "none";
    const auto found = shard::decode_device_row<receipt>(at->second);
    if (found.is_waiting() || found.reason == receipt_reason::none)
      return std::string{name_of(found.state)};
    return text(name_of(found.state), ' ', name_of(found.reason));
  }

  test_cluster shards;
  std::string name = shards.name_in(0, "atm-");
  std::string topic = shards.name_in(1, "cmd/");
  std::uint64_t epoch = 0;
};

/// Few keys, clients and filters, so that the commands of one entry meet.
class receipt_history {
public:
  explicit receipt_history(std::uint32_t seed) : random_(seed) {}

  shard::command next(time_point now, std::uint64_t sequence) {
    const auto key = random_() % 40;
    const auto client = text('c', random_() % 3);
    auto asked = tracking_in(0, key, key % 5 == 0 ? "" : text('c', key % 3));
    asked.tenant = key % 2 == 0 ? "" : "north";
    asked.retention_s = 60;
    switch (random_() % 10) {
    case 0:
    case 1:
    case 2: {
      message_shape shape{.at = now};
      if (random_() % 3 == 0)
        shape.expiry = 20;
      return tracked_publish(asked, make_message(text("cmd/", random_() % 2),
                                                 text("key", key, '.'), shape));
    }
    case 3:
    case 4: {
      shard::hold_command hold;
      hold.client_id = client;
      hold.subscription.filter = random_() % 2 == 0 ? "cmd/0" : "cmd/+";
      hold.subscription.options.maximum_qos = qos::at_least_once;
      hold.holds = random_() % 4 != 0;
      return hold;
    }
    case 5:
      return shard::advance_command{client, random_() % (sequence + 3)};
    case 6:
      return device_change(erase_receipts{{asked.id}});
    default:
      return device_change(
        report_receipts{client,
                        {{asked.id, static_cast<news>(random_() % 5),
                          receipt_reason::refused, 0}}});
    }
  }
  bool one_in(unsigned count) { return random_() % count == 0; }

private:
  std::minstd_rand random_;
};

/// Derives the index, the counts and the lists from the receipts.
/// @returns the receipts by key.
std::map<std::uint64_t, receipt> checked_receipts(const row_store& rows) {
  std::map<std::uint64_t, receipt> found;
  std::map<std::string, std::uint64_t> expected_counts;
  std::map<std::string, std::uint64_t> counts;
  std::vector<waiting_receipts> lists;
  std::size_t expected_index = 0;
  std::size_t index = 0;
  std::size_t timers = 0;
  std::size_t counted_lists = 0;
  for (const auto& [key, value] : rows.device_values) {
    const auto kind = static_cast<row_kind>(key.front());
    if (kind == row_kind::receipt) {
      const auto one = shard::decode_device_row<receipt>(value);
      found.emplace(one.asked.id.low, one);
      ++expected_counts[one.asked.tenant];
      if (one.has_client())
        expected_index += one.asked.tenant.empty() ? 1U : 2U;
      timers += one.timer_at_ms != 0 ? 1U : 0U;
    } else if (kind == row_kind::receipt_count) {
      counts.emplace(last_part(key),
                     shard::decode_device_row<device_counts>(value).total);
    } else if (kind == row_kind::waiting_receipts) {
      lists.push_back(shard::decode_device_row<waiting_receipts>(value));
    } else if (kind == row_kind::totals) {
      counted_lists =
        shard::decode_device_row<device_totals>(value).waiting_lists;
    }
    index += kind == row_kind::receipt_index ? 1U : 0U;
  }
  std::set<std::uint64_t> listed;
  for (const auto& list : lists)
    for (const auto& one : list.entries) {
      BOOST_TEST(found.at(one.id.low).is_waiting());
      listed.insert(one.id.low);
    }
  for (const auto& one : found) // Otherwise nothing would ever end it.
    BOOST_TEST((one.second.timer_at_ms != 0 || listed.contains(one.first)));
  BOOST_TEST((counts == expected_counts));
  BOOST_TEST(index == expected_index);
  BOOST_TEST(counted_lists == lists.size());
  BOOST_TEST(timers == rows.timers.size());
  return found;
}

} // namespace

// ---- idempotency keys -------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(a_key_publishes_once_until_its_retention_ends,
                        commanded_device) {
  auto asked = asking(1);
  asked.client_id.clear();
  BOOST_TEST(count_lines(publish(asked), "route") == 1U);
  shards.crash(1);
  BOOST_TEST((publish(asked) == answered_with(tracking_answer::repeated)));
  auto other = asked;
  other.fingerprint = 3;
  BOOST_TEST((publish(other) == answered_with(tracking_answer::key_reused)));
  wait(std::chrono::seconds{retention_s - 1});
  BOOST_TEST((publish(asked) == answered_with(tracking_answer::repeated)));
  wait(1s);
  BOOST_TEST(count_lines(publish(asked), "route") == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_receipt_without_a_key_is_not_looked_for_on_the_disk,
                        commanded_device) {
  publish(asking(1));
  auto keyless = asking(2);
  keyless.fingerprint = 0;
  shard::row_wants wants;
  shards[1].state.want(tracked_publish(keyless, make_message(topic, "open")),
                       shards[1].now, wants);
  BOOST_TEST(wants.device_keys.empty());
  publish(keyless);
  BOOST_TEST(outcome(2) == "waiting");
  report(2, news::acknowledged);
  BOOST_TEST(outcome(2) == "acknowledged");
  wait(std::chrono::seconds{retention_s});
  BOOST_TEST(outcome(2) == "none");
}

BOOST_FIXTURE_TEST_CASE(a_full_quota_refuses_only_new_keys_of_its_tenant,
                        commanded_device) {
  const auto limited = [this](std::uint64_t key, const char* tenant) {
    auto asked = asking(key);
    asked.tenant = tenant;
    asked.rows_max = 1;
    return publish(asked);
  };
  BOOST_TEST(count_lines(limited(1, "north"), "route") == 1U);
  BOOST_TEST(
    (limited(2, "north") == answered_with(tracking_answer::tenant_full)));
  BOOST_TEST((limited(1, "north") == answered_with(tracking_answer::repeated)));
  BOOST_TEST(count_lines(limited(3, "south"), "route") == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_client_has_a_limit_of_waiting_receipts,
                        commanded_device) {
  for (std::uint64_t key = 1; key <= waiting_receipts::entries_max; ++key)
    publish(asking(key));
  BOOST_TEST(
    (publish(asking(0)) == answered_with(tracking_answer::client_full)));
  report(1, news::acknowledged);
  BOOST_TEST(count_lines(publish(asking(0)), "route") == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_refused_message_leaves_its_key_free,
                        commanded_device) {
  shard::limits_command limits;
  limits.full_filters = {1};
  shards.send(1, limits);
  BOOST_TEST(count_lines(publish(asking(1)), "route") == 0U);
  BOOST_TEST(outcome(1) == "none");
  shards.send(1, shard::limits_command{});
  BOOST_TEST(count_lines(publish(asking(1)), "route") == 1U);
}

BOOST_AUTO_TEST_CASE(nothing_changes_before_the_cluster_version) {
  commanded_device old{troupe::base::first_cluster_version};
  BOOST_TEST(count_lines(old.publish(old.asking(1)), "route") == 0U);
  BOOST_TEST(old.rows_of(1).empty());
  old.disconnect();
  old.shards.wait(100s);
  const auto& forwarded =
    std::get<shard::forward_command>(old.shards.network.at(0).second);
  BOOST_TEST((std::get<shard::hold_command>(forwarded.what->what).cause
              == shard::hold_command::removal::unsubscribed));
}

// ---- states -----------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(only_a_report_of_its_client_acknowledges_a_receipt,
                        commanded_device) {
  publish(asking(1));
  publish(asking(2));
  send(0, device_change(report_receipts{
            "other", {{asking(2).id, news::acknowledged, {}, 0}}}));
  report(1, news::acknowledged);
  BOOST_TEST(outcome(2) == "waiting");
  send(0, shard::checkpoint_command{name, epoch, {}, {{1, 2}}});
  BOOST_TEST(outcome(1) == "acknowledged");
  BOOST_TEST(outcome(2) == "discarded skipped");
}

BOOST_FIXTURE_TEST_CASE(a_message_in_flight_waits_until_its_session_expires,
                        commanded_device) {
  publish(asking(1));
  report(1, news::kept);
  disconnect(true);
  wait(99s);
  BOOST_TEST(outcome(1) == "waiting");
  BOOST_TEST(shards[1].state.device_state().rows().resident().empty());
  wait(1s);
  BOOST_TEST(outcome(1) == "discarded session_expired");
  wait(std::chrono::seconds{retention_s});
  BOOST_TEST(outcome(1) == "none");
  BOOST_TEST(rows_of(1).size() == 1U); // the totals
}

BOOST_FIXTURE_TEST_CASE(the_last_filter_that_stores_a_message_discards_it,
                        commanded_device) {
  subscribe("cmd/+", true);
  publish(asking(1));
  subscribe(topic, false);
  BOOST_TEST(outcome(1) == "waiting");
  subscribe("cmd/+", false);
  BOOST_TEST(outcome(1) == "discarded unsubscribed");
  subscribe(topic, true);
  publish(asking(2));
  disconnect();
  connect(true);
  BOOST_TEST(outcome(2) == "discarded session_ended");
}

BOOST_FIXTURE_TEST_CASE(a_message_expires_by_its_interval_or_by_its_age,
                        commanded_device) {
  auto aging = asking(2);
  aging.max_age_s = 60;
  publish(asking(1), 10);
  publish(aging, 90);
  disconnect();
  wait(10s);
  BOOST_TEST(outcome(1) == "waiting"); // A report may be under way.
  wait(3s);
  BOOST_TEST(outcome(1) == "expired message_expired");
  BOOST_TEST(outcome(2) == "waiting");
  wait(50s);
  BOOST_TEST(outcome(2) == "expired max_age");
}

BOOST_FIXTURE_TEST_CASE(no_timer_ends_the_receipt_of_a_connected_client,
                        commanded_device) {
  publish(asking(1), 10);
  publish(asking(2), 10);
  rows_of(0); // The inquiry has to read the session from the disk.
  wait(20s);
  shards.crash(1);
  wait(20s);
  report(1, news::acknowledged);
  BOOST_TEST(outcome(1) == "acknowledged");
  BOOST_TEST(outcome(2) == "waiting");
  disconnect();
  wait(60s);
  BOOST_TEST(outcome(2) == "expired message_expired");
}

BOOST_FIXTURE_TEST_CASE(an_unstored_message_waits_while_it_may_arrive,
                        commanded_device) {
  subscribe(topic, false);
  disconnect();
  publish(asking(1));
  report(1, news::kept); // by a transient session, whose node then dies
  send(1, tracked_publish(asking(2),
                          make_message(topic, "open",
                                       {.retain = true, .at = shards[1].now})));
  wait(60s);
  BOOST_TEST(outcome(1) == "waiting");
  BOOST_TEST(outcome(2) == "waiting");
  wait(std::chrono::seconds{transient_receipt_wait_s});
  BOOST_TEST(outcome(1) == "discarded session_ended");
  BOOST_TEST(outcome(2) == "discarded no_durable_subscription");
}

BOOST_AUTO_TEST_CASE(version_9_lets_an_acknowledgement_replace_an_expiry) {
  commanded_device old{troupe::base::features::receipts.since};
  old.publish(old.asking(1), 10);
  old.wait(13s);
  BOOST_TEST(old.outcome(1) == "expired message_expired");
  old.report(1, news::acknowledged);
  BOOST_TEST(old.outcome(1) == "acknowledged");
}

BOOST_FIXTURE_TEST_CASE(no_report_changes_a_final_state, commanded_device) {
  subscribe(topic, false);
  publish(asking(1));
  wait(29s);
  BOOST_TEST(outcome(1) == "waiting");
  wait(1s);
  BOOST_TEST(outcome(1) == "discarded no_durable_subscription");
  report(1, news::dropped, receipt_reason::refused);
  BOOST_TEST(outcome(1) == "discarded no_durable_subscription");
  report(1, news::acknowledged);
  BOOST_TEST(outcome(1) == "discarded no_durable_subscription");
}

BOOST_FIXTURE_TEST_CASE(a_final_state_is_one_event_for_rules_and_the_timeline,
                        commanded_device) {
  send(0, device_change(put_devices{{{name, 0, 0, settings_in("1")}}}));
  shard::hold_command rule;
  rule.client_id = "rule";
  rule.subscription.filter = event_filter(device_event::receipt);
  rule.subscription.options.maximum_qos = qos::at_least_once;
  send(1, rule);
  auto foreign = asking(2);
  foreign.tenant = "north";
  publish(asking(1));
  publish(foreign);
  for (const std::uint64_t key : {1U, 1U, 2U})
    report(key, news::acknowledged);
  BOOST_TEST(count_lines(shards.history[1],
                         "route " + event_topic(device_event::receipt))
             == 2U);
  lines commands;
  for (const auto& row : rows_of(0))
    if (row.first.starts_with(row_prefix(row_kind::timeline, name)))
      if (const auto event =
            shard::decode_device_row<timeline_event>(row.second);
          event.kind == timeline_kind::command)
        commands.push_back(event.subject + ' ' + event.status);
  BOOST_TEST((commands == lines{topic + " acknowledged"}));
}

// ---- the invariant ----------------------------------------------------------

BOOST_AUTO_TEST_CASE(replicas_agree_and_neither_repeat_nor_invent_anything) {
  const auto seed = test_seed();
  BOOST_TEST_MESSAGE("TROUPE_TEST_SEED=" << seed);
  receipt_history history{seed};
  device_shard evicting; // Each entry finds all its rows on the disk.
  device_shard restarting;
  for (auto* one : {&evicting, &restarting})
    one->replica->effects.on_forward = [](auto, auto&&) {};
  std::map<std::uint64_t, receipt> before;
  for (int round = 0; round < 300; ++round) {
    const auto now = evicting.replica->now = restarting.replica->now += 3s;
    std::vector<shard::command> commands{shard::time_command{}};
    std::set<std::uint64_t> acknowledged;
    std::map<std::uint64_t, std::size_t> erasures;
    do {
      commands.push_back(
        history.next(now, evicting.replica->state.last_sequence()));
      const auto* sent = std::get_if<shard::device_command>(&commands.back());
      if (sent == nullptr)
        continue;
      if (const auto* erased = std::get_if<erase_receipts>(&sent->change->what))
        ++erasures[erased->ids.at(0).low];
      else if (const auto& reports =
                 std::get<report_receipts>(sent->change->what);
               reports.items.at(0).what == news::acknowledged
               && reports.client_id
                    == text('c', reports.items.at(0).id.low % 3))
        acknowledged.insert(reports.items.at(0).id.low);
    } while (!history.one_in(6));
    const auto effects = evicting.entry(commands);
    BOOST_TEST_REQUIRE((effects == restarting.entry(commands)));
    if (history.one_in(20))
      restarting.evict();
    else if (history.one_in(20))
      restarting.restart();
    evicting.evict();
    const auto after = checked_receipts(evicting.replica->rows);

    for (const auto& [key, one] : after) {
      const auto earlier = before.find(key);
      const bool was_kept =
        earlier != before.end()
        && (earlier->second.is_waiting()
            || earlier->second.timer_at_ms > test_times.to_stored(now));
      const auto payload = text(" key", key, '.');
      const auto routed = static_cast<std::size_t>(std::count_if(
        effects.begin(), effects.end(), [&payload](const std::string& line) {
          return line.find(payload) != std::string::npos;
        }));
      BOOST_TEST(routed <= erasures[key] + (was_kept ? 0U : 1U));
      if (was_kept && !earlier->second.is_waiting() && erasures[key] == 0)
        BOOST_TEST((one == earlier->second));
      const bool was_acknowledged =
        was_kept && earlier->second.state == receipt_state::acknowledged;
      if (one.state == receipt_state::acknowledged)
        BOOST_TEST((was_acknowledged || acknowledged.contains(key)));
      else
        BOOST_TEST((!was_acknowledged || erasures[key] != 0));
    }
    before = after;
  }
  restarting.evict();
  BOOST_TEST(
    (evicting.replica->rows.dump() == restarting.replica->rows.dump()));
}

BOOST_AUTO_TEST_SUITE_END()
