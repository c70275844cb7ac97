// Devices, shadows and executions in a shard's state machine.

#include "base/replayed_features.hpp"
#include "devices/requests.hpp"
#include "tests/shard/device_support.hpp"
#include "tests/shard/test_cluster.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(devices_test)

using namespace troupe::devices;
using namespace troupe::test;
namespace shard = troupe::shard;

namespace {

bool has_line(const lines& all, std::string_view start) {
  return std::any_of(all.begin(), all.end(), [start](const std::string& line) {
    return line.starts_with(start);
  });
}

shard::command request_of(const requester& sender, const std::string& topic,
                          std::string_view payload = "{}") {
  shard::publish_command request;
  request.message = make_message("$aws/things/" + topic, payload);
  request.publisher = {7, 1, 0};
  request.requester = std::make_shared<const requester>(sender);
  return request;
}

constexpr std::string_view report = R"({"state":{"reported":{"cash":1}}})";

presence_change presence_of(device_shard& in, const std::string& name,
                            bool online, std::uint64_t order = 0) {
  return {name,
          online,
          order,
          in.find(name).value().login_version,
          shard::connection_number({9, 1, 0}),
          1'000,
          online ? "192.0.2.1" : "normal"};
}

device_counts counts_in(device_shard& in, const std::string& group) {
  return in.row<device_counts>(row_key(row_kind::group_counts, group))
    .value_or(device_counts{});
}

job_plan plan_named(std::string id) {
  job_plan plan;
  plan.id = std::move(id);
  plan.revision = 1;
  plan.document = "{}";
  plan.timeout_s = 60;
  return plan;
}

execution_status status_of(device_shard& in, const std::string& name) {
  return in.row<execution>(row_key(row_kind::execution, name, "fw"))
    .value()
    .status;
}

put_job cancellation_of_fw(std::uint64_t revision, bool is_forced) {
  auto plan = plan_named("fw");
  plan.revision = revision;
  plan.state = job_state::canceled;
  return {plan, is_forced};
}

/// Registers the devices, and queues the job `fw` for them.
void queue_fw(device_shard& in, const std::vector<std::string>& names) {
  for (const auto& name : names)
    in.put(name, settings_in("1"));
  in.apply(put_job{plan_named("fw")});
  in.apply(queue_executions{"fw", 0, "", "next", names});
}

job_progress progress_of_fw(device_shard& in) {
  return in.row<job_progress>(row_key(row_kind::job_progress, "fw")).value();
}

/// The entries of this node follow.
void begin_entry_of(device_shard& in, shard::node_life life,
                    std::uint64_t number) {
  shard::log_entry entry;
  entry.from = life;
  entry.number = number;
  BOOST_TEST_REQUIRE(in.replica->state.begin_entry(entry));
}

/// Derives the indexes and counts from the devices and executions.
void check_derived_rows(const std::map<std::string, std::string>& rows) {
  std::set<std::string> expected_keys;
  std::set<std::string> index_keys;
  std::map<std::string, device_counts> expected_counts;
  std::map<std::string, device_counts> counts;
  std::uint64_t executions = 0;
  std::uint64_t counted_executions = 0;
  for (const auto& [key, value] : rows) {
    const auto kind = static_cast<row_kind>(key.front());
    if (value.empty()) {
      index_keys.insert(key);
    } else if (kind == row_kind::device) {
      const auto one = shard::decode_device_row<device>(value);
      const auto& of = one.settings;
      expected_keys.insert(row_key(row_kind::group_index, of.group, one.name));
      expected_keys.insert(row_key(row_kind::kind_index, of.kind, one.name));
      if (one.presence.status == presence_status::online)
        expected_keys.insert(row_key(row_kind::online_index,
                                     key_part(one.presence.node), one.name));
      for (const auto& at : {row_key(row_kind::group_counts, of.group),
                             row_key(row_kind::kind_counts, of.tenant, of.kind),
                             row_key(row_kind::pair_counts, of.kind, of.group)})
        expected_counts[at] += counts_of(one);
    } else if (kind == row_kind::execution) {
      const auto one = shard::decode_device_row<execution>(value);
      expected_keys.insert(row_key(row_kind::execution_index, one.job,
                                   key_part(one.status), one.device));
      ++executions;
    } else if (kind == row_kind::job_progress) {
      for (const auto& stage :
           shard::decode_device_row<job_progress>(value).stages)
        for (const auto count : stage.by_status)
          counted_executions += count;
    } else if (kind == row_kind::group_counts || kind == row_kind::kind_counts
               || kind == row_kind::pair_counts) {
      counts[key] = shard::decode_device_row<device_counts>(value);
    }
  }
  BOOST_TEST((index_keys == expected_keys));
  BOOST_TEST((counts == expected_counts));
  BOOST_TEST(counted_executions == executions);
}

/// Few names, so that the commands of one entry meet.
shard::command random_device_command(std::minstd_rand& random,
                                     device_shard& reference) {
  const auto pick = [&random](std::string_view prefix, unsigned count) {
    return text(prefix, random() % count);
  };
  const auto name = pick("d", 4);
  const auto job = pick("j", 2);
  const auto known = reference.find(name).value_or(device{});
  switch (random() % 12) {
  case 0:
  case 1: {
    auto settings = settings_in(pick("g", 3), pick("k", 2));
    settings.tenant = random() % 8 == 0 ? "north" : "";
    settings.gateway = random() % 4 == 0 ? "hub" : "";
    return device_change(
      put_devices{{{name, known.id, known.version, settings}}});
  }
  case 2:
    return device_change(delete_devices{{{random() % 3 == 0 ? name : "-"}}});
  case 3:
    return device_change(
      put_kind{{pick("k", 2), random() % 100, 20, pick("cash", 2)}});
  case 4:
  case 5:
    return device_change(report_presence{
      {{name, random() % 2 == 0, 0, known.login_version, 1, 1'000, "why"}}});
  case 6:
    return request_of({name},
                      name + pick("/shadow/name/s", 2)
                        + (random() % 4 == 0 ? "/delete" : "/update"),
                      report);
  case 7: {
    auto plan = plan_named(job);
    plan.retries = 1;
    plan.state = random() % 3 == 0 ? job_state::canceled : job_state::running;
    return device_change(put_job{plan, random() % 2 == 0});
  }
  case 8:
    return device_change(queue_executions{job, 0, {}, {}, {name}});
  case 9:
    return device_change(update_executions{
      job, static_cast<execution_action>(random() % 4), {name}});
  case 10:
    return request_of({name}, name + "/jobs/start-next");
  default:
    return request_of({name}, name + "/jobs/" + job + "/update",
                      R"({"status":"FAILED"})");
  }
}

} // namespace

// ---- the registry -----------------------------------------------------------

BOOST_AUTO_TEST_CASE(nothing_is_stored_before_the_cluster_version) {
  auto options = device_shard_options();
  options.max_version = troupe::base::first_cluster_version;
  durable_shard old{options};
  old(device_change(put_devices{{{"a", 0, 0, settings_in("1")}}}));
  old(shard::restart_command{});
  old.snapshot();
  BOOST_TEST(old.rows.device_values.empty());
}

BOOST_AUTO_TEST_CASE(a_write_needs_the_version_that_was_read) {
  device_shard in;
  BOOST_TEST((in.put("a", settings_in("1")) == outcome::done));
  const auto read = in.find("a").value();
  const auto reply =
    in.apply(put_devices{{{"a", 0, 0, settings_in("1")},
                          {"b", 1, 1, settings_in("1")},
                          {"a", read.id, 1, settings_in("1")},
                          {"a", read.id, 1, settings_in("2")},
                          {"a", read.id, 1, settings_in("3")}}});
  BOOST_TEST(
    (reply.outcomes
     == std::vector{outcome::exists, outcome::not_found, outcome::unchanged,
                    outcome::done, outcome::conflict}));
  BOOST_TEST(counts_in(in, "1").total == 0U);
  BOOST_TEST(counts_in(in, "2").total == 1U);
}

BOOST_AUTO_TEST_CASE(only_a_change_that_invalidates_logins_disconnects) {
  device_shard in;
  auto settings = settings_in("1");
  const auto disconnects = [&] {
    in.put("a", settings);
    return has_line(in.lines, "revoke a");
  };
  BOOST_TEST(disconnects()); // an ordinary client with the new device's name
  settings.credentials.push_back({"first"});
  settings.attributes["floor"] = "2";
  BOOST_TEST(!disconnects());
  settings.credentials.clear();
  BOOST_TEST(disconnects());
  settings.group = "2";
  BOOST_TEST(disconnects());
  settings.enabled = false;
  BOOST_TEST(disconnects());
  in.apply(delete_devices{{{"a"}}});
  BOOST_TEST(has_line(in.lines, "revoke a"));
}

BOOST_AUTO_TEST_CASE(a_deleted_device_leaves_only_the_totals) {
  device_shard in;
  in.put("a", settings_in("1"));
  in.apply(report_presence{{presence_of(in, "a", true)}});
  in.entry({request_of({"a"}, "a/shadow/name/screen/update", report)});
  in.evict();
  in.apply(delete_devices{{{"a"}}});
  const auto totals = in.row<device_totals>(row_key(row_kind::totals)).value();
  BOOST_TEST((totals.counts == device_counts{} && totals.nodes.empty()));
  BOOST_TEST(in.replica->rows.device_values.size() == 1U);
}

// ---- presence ---------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_login_that_raced_with_a_change_is_disconnected) {
  device_shard in;
  in.put("a", settings_in("1"));
  const auto late = presence_of(in, "a", true);
  in.put("a", settings_in("2"));
  in.apply(report_presence{{late}});
  BOOST_TEST((in.lines == lines{"revoke 9"}));
  BOOST_TEST(counts_in(in, "2").online == 0U);
}

BOOST_AUTO_TEST_CASE(a_late_disconnect_does_not_undo_a_newer_connect) {
  device_shard in{device_shard_options(true)};
  in.put("a", settings_in("1"));
  begin_entry_of(in, shard::life_of(2, 1), 1);
  in.apply(report_presence{{presence_of(in, "a", true, 6)}});
  begin_entry_of(in, shard::life_of(1, 1), 1);
  in.apply(report_presence{
    {presence_of(in, "a", true, 5), presence_of(in, "a", false, 5)}});
  BOOST_TEST(counts_in(in, "1").online == 1U);

  // Only the end of the node that has the connection releases the device.
  begin_entry_of(in, shard::life_of(1, 2), 1);
  BOOST_TEST(in.apply(release_lost{{"a"}}).changed == 0U);
  begin_entry_of(in, shard::life_of(2, 2), 1);
  BOOST_TEST(in.apply(release_lost{{"a"}}).changed == 1U);
  BOOST_TEST(in.find("a").value().presence.disconnect_reason == "node_down");
}

BOOST_AUTO_TEST_CASE(a_connection_without_an_epoch_yields_to_any_other) {
  device_shard in{device_shard_options(true)};
  in.put("a", settings_in("1"));
  begin_entry_of(in, shard::life_of(1, 1), 1);
  auto brief = presence_of(in, "a", false);
  in.apply(report_presence{{brief}});
  BOOST_TEST((counts_in(in, "1") == device_counts{1, 0, 1, 0, 0}));
  BOOST_TEST(in.find("a").value().presence.connected_at_ms == 1'000);

  brief.at_ms = 999;
  in.apply(report_presence{{brief}});
  BOOST_TEST(in.find("a").value().presence.disconnected_at_ms == 1'000);
  brief.at_ms = 2'000;
  in.apply(report_presence{{presence_of(in, "a", true, 1), brief}});
  BOOST_TEST((counts_in(in, "1") == device_counts{1, 1, 0, 0, 0}));
}

BOOST_AUTO_TEST_CASE(the_restart_of_a_single_node_loses_its_connections) {
  device_shard in;
  in.put("a", settings_in("1"));
  in.put("b", settings_in("1"));
  in.apply(
    report_presence{{presence_of(in, "a", true), presence_of(in, "b", true)}});
  in.evict();
  in.restart();
  in.entry({shard::restart_command{}});
  in.apply(report_presence{{presence_of(in, "b", true)}});
  const auto& presence = in.replica->state.device_state().presence();
  BOOST_TEST(presence.lost_nodes().size() == 1U);
  in.apply(release_lost{{std::string{"a"}, std::string{"b"}}});
  BOOST_TEST((counts_in(in, "1") == device_counts{2, 1, 1, 0, 0}));
  BOOST_TEST(presence.lost_nodes().empty());
}

BOOST_AUTO_TEST_CASE(a_device_goes_missing_and_a_rule_hears_of_it) {
  device_shard in;
  shard::hold_command rule;
  rule.client_id = "rule";
  rule.subscription.filter = event_filter(device_event::missing);
  in.entry({rule});
  in.apply(put_kind{{"atm", 1, 60}});
  in.put("a", settings_in("1"));
  in.apply(
    report_presence{{presence_of(in, "a", true), presence_of(in, "a", false)}});
  BOOST_TEST(in.lines.empty()); // No rule wants these events.
  in.evict();
  in.restart();
  BOOST_TEST(in.replica->wait(59s).empty());
  BOOST_TEST(has_line(in.replica->wait(1s),
                      "route " + event_topic(device_event::missing)));
  BOOST_TEST(counts_in(in, "1").missing == 1U);
  in.apply(report_presence{{presence_of(in, "a", true)}});
  BOOST_TEST(counts_in(in, "1").missing == 0U);
}

BOOST_AUTO_TEST_CASE(a_return_leaves_the_timer_row_but_moves_the_deadline) {
  device_shard in;
  in.apply(put_kind{{"atm", 1, 60}});
  in.put("a", settings_in("1"));
  const auto timers_after_visit = [&in] {
    in.apply(report_presence{
      {presence_of(in, "a", true), presence_of(in, "a", false)}});
    in.replica->snapshot();
    return in.replica->disk.rows(shard::row_family::timer);
  };
  const auto first = timers_after_visit();
  BOOST_TEST(first.size() == 1U);
  in.replica->wait(30s);
  BOOST_TEST((timers_after_visit() == first));
  in.restart();
  in.replica->wait(59s);
  BOOST_TEST(counts_in(in, "1").missing == 0U);
  in.replica->wait(1s);
  BOOST_TEST(counts_in(in, "1").missing == 1U);
  timers_after_visit();
  in.apply(report_presence{{presence_of(in, "a", true)}});
  in.replica->wait(60s);
  in.replica->snapshot();
  BOOST_TEST(counts_in(in, "1").missing == 0U);
  BOOST_TEST(in.replica->disk.size(shard::row_family::timer) == 0U);
}

// ---- requests ---------------------------------------------------------------

BOOST_AUTO_TEST_CASE(the_shard_checks_the_sender_of_a_request) {
  device_shard in;
  auto settings = settings_in("1");
  settings.tenant = "north";
  settings.gateway = "hub";
  in.put("a", settings);
  const auto is_served = [&in](const requester& sender) {
    const auto effects =
      in.entry({request_of(sender, "a/shadow/update", report)});
    const bool served =
      has_line(effects, "route $aws/things/a/shadow/update/accepted");
    BOOST_TEST(effects.back() == (served ? "ack 7 0 0" : "ack 7 0 135"));
    BOOST_TEST((served || effects.size() == 1));
    return served;
  };
  BOOST_TEST(is_served({"a", "north"}));
  BOOST_TEST(is_served({"hub", "north"}));
  BOOST_TEST(is_served({"", "north", true}));
  BOOST_TEST(is_served({"", "", true}));
  BOOST_TEST(!is_served({"hub", "south"}));
  BOOST_TEST(!is_served({"other", "north"}));
  BOOST_TEST(!is_served({"", "south", true}));
  BOOST_TEST(!is_served({"", "north"}));
}

BOOST_AUTO_TEST_CASE(only_a_device_or_its_gateway_gets_a_job_answer_directly) {
  device_shard in;
  auto settings = settings_in("1");
  settings.gateway = "hub";
  in.put("a", settings);
  const auto direct_topic = [&in](const requester& sender,
                                  const std::string& topic) {
    auto& replies = in.replica->effects.device_replies;
    replies.clear();
    in.entry({request_of(sender, topic)});
    return replies.empty() ? std::string{} : replies.back().topic;
  };
  BOOST_TEST(direct_topic({"a"}, "a/jobs/get")
             == "$aws/things/a/jobs/get/accepted");
  BOOST_TEST(direct_topic({"hub"}, "a/jobs/none/get")
             == "$aws/things/a/jobs/none/get/rejected");
  BOOST_TEST(direct_topic({"", "", true}, "a/jobs/get").empty());
  BOOST_TEST(direct_topic({"other"}, "a/jobs/get").empty());
  BOOST_TEST(direct_topic({"a"}, "a/shadow/get").empty());
}

BOOST_AUTO_TEST_CASE(a_rule_gets_the_requests_that_are_served_from_version_9) {
  for (const auto version : {troupe::base::features::devices.since,
                             troupe::base::newest_cluster_version}) {
    auto options = device_shard_options();
    options.max_version = version;
    device_shard in{options};
    shard::hold_command rule;
    rule.client_id = "rule";
    rule.subscription.filter =
      request_copy_filter("$aws/things/+/shadow/update");
    in.entry({rule});
    in.put("a", settings_in("1"));
    in.evict();
    const auto is_copied = [&in](const requester& sender,
                                 const std::string& topic) {
      return has_line(in.entry({request_of(sender, topic, report)}),
                      "route " + request_copy_topic("$aws/things/" + topic));
    };
    BOOST_TEST(is_copied({"a"}, "a/shadow/update")
               == (version != troupe::base::features::devices.since));
    BOOST_TEST(!is_copied({"other"}, "a/shadow/update"));
    BOOST_TEST(!is_copied({"a"}, "a/shadow/get"));
  }
}

BOOST_AUTO_TEST_CASE(a_repeated_qos_2_request_is_applied_once) {
  device_shard in;
  in.put("a", settings_in("1"));
  auto request = request_of({"a"}, "a/shadow/update", report);
  std::get<shard::publish_command>(request).inbound =
    shard::inbound_identity{"a", 1, 2};
  in.entry({request, request});
  BOOST_TEST(in.row<shadow>(row_key(row_kind::shadow, "a", "")).value().version
             == 1U);
}

BOOST_AUTO_TEST_CASE(the_versions_of_deleted_shadows_never_repeat) {
  device_shard in;
  in.put("a", settings_in("1"));
  const auto topic_of = [](std::size_t number, topic_kind kind) {
    return shadow_topic("a", text('s', number), kind);
  };
  const auto update = [&](std::size_t number) {
    return in
      .apply(call_shadow{topic_of(number, topic_kind::shadow_update),
                         std::string{report}})
      .code;
  };
  for (std::size_t i = 0; i < 3 * named_shadows_max; ++i) {
    BOOST_TEST(update(i) == 200);
    in.apply(call_shadow{topic_of(i, topic_kind::shadow_delete)});
  }
  BOOST_TEST(in.find("a").value().shadows.size() == named_shadows_max);
  for (std::size_t i = 0; i < named_shadows_max; ++i)
    BOOST_TEST(update(i) == 200);
  BOOST_TEST(update(named_shadows_max) != 200);
  BOOST_TEST(
    in.row<shadow>(row_key(row_kind::shadow, "a", "s0")).value().version > 1U);
}

BOOST_AUTO_TEST_CASE(patterns_change_their_meaning_with_the_logged_version) {
  auto options = device_shard_options();
  options.max_version = 10;
  options.compile_schema = [](const std::string&, bool has_ecma_patterns) {
    return [has_ecma_patterns](std::string_view) {
      return has_ecma_patterns ? std::nullopt
                               : std::optional<std::string>{"no"};
    };
  };
  device_shard in{options};
  in.put("a", settings_in("1"));
  in.apply(put_kind{{"atm", 1, 0, "any"}});
  const call_shadow update{shadow_topic("a", {}, topic_kind::shadow_update),
                           std::string{report}};
  BOOST_TEST(in.apply(update).code == 400);
  in.evict();
  in.entry({shard::version_command{11}});
  BOOST_TEST(in.apply(update).code == 200);
}

BOOST_AUTO_TEST_CASE(only_a_newer_copy_of_a_kind_changes_its_schema) {
  device_shard in;
  in.put("a", settings_in("1"));
  const call_shadow update{shadow_topic("a", {}, topic_kind::shadow_update),
                           std::string{report}};
  BOOST_TEST(in.apply(update).code == 200);
  in.apply(put_kind{{"atm", 2, 0, "cash"}});
  in.apply(put_kind{{"atm", 1}});
  BOOST_TEST(in.apply(update).code == 400);
}

BOOST_AUTO_TEST_CASE(
  a_timeout_keeps_its_length_when_the_wall_clock_is_corrected) {
  device_shard in;
  in.apply(set_clock_lead{86'400'000});
  in.put("a", settings_in("1"));
  BOOST_TEST(in.find("a").value().created_at_ms
             == test_times.to_stored(start_time) + 86'400'000);
  in.apply(put_job{plan_named("fw")});
  in.apply(queue_executions{"fw", 0, "", "a", {"a"}});
  in.entry({request_of({"a"}, "a/jobs/start-next")});
  in.apply(set_clock_lead{0});
  in.evict();
  in.replica->wait(59s);
  BOOST_TEST((status_of(in, "a") == execution_status::in_progress));
  in.replica->wait(1s);
  BOOST_TEST((status_of(in, "a") == execution_status::timed_out));
}

// ---- jobs -------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(an_execution_is_never_created_twice) {
  device_shard in;
  in.put("a", settings_in("1"));
  in.apply(put_job{plan_named("fw")});
  const queue_executions first{
    "fw", 0, "", "a", {std::string{"a"}, std::string{"unknown"}}};
  BOOST_TEST(in.apply(first).changed == 1U);
  BOOST_TEST(has_line(in.lines, "route $aws/things/a/jobs/notify-next"));
  in.restart();
  BOOST_TEST((in.apply(first).outcomes.at(0) == outcome::conflict));
  BOOST_TEST(in.apply(queue_executions{"fw", 1, "a", "b", {"a"}}).changed
             == 0U);

  in.apply(delete_devices{{{"a"}}});
  BOOST_TEST((status_of(in, "a") == execution_status::removed));
  in.put("a", settings_in("1"));
  BOOST_TEST(in.apply(queue_executions{"fw", 1, "b", "c", {"a"}}).changed
             == 0U);
  BOOST_TEST(has_line(in.entry({request_of({"a"}, "a/jobs/fw/get")}),
                      "route $aws/things/a/jobs/fw/get/rejected"));

  BOOST_TEST((in.apply(erase_job{"fw"}).outcomes.at(0) == outcome::conflict));
  in.apply(update_executions{"fw", execution_action::erase, {"a"}});
  BOOST_TEST((in.apply(erase_job{"fw"}).outcomes.at(0) == outcome::done));
}

BOOST_AUTO_TEST_CASE(a_cancellation_is_stored_when_a_command_needs_the_device) {
  device_shard in;
  queue_fw(in, {"asks", "connects", "deleted", "works"});
  in.entry({request_of({"works"}, "works/jobs/start-next")});
  const auto canceled_at_ms = test_times.to_stored(in.replica->now);
  in.apply(cancellation_of_fw(2, false));
  BOOST_TEST((status_of(in, "asks") == execution_status::queued));
  in.restart();
  in.replica->wait(1s);

  BOOST_TEST(has_line(in.entry({request_of({"asks"}, "asks/jobs/fw/update",
                                           R"({"status":"SUCCEEDED"})")}),
                      "route $aws/things/asks/jobs/fw/update/rejected"));
  in.apply(report_presence{{presence_of(in, "connects", true)}});
  BOOST_TEST(has_line(in.lines, "route $aws/things/connects/jobs/notify-next"));
  in.apply(report_presence{{presence_of(in, "connects", true)}});
  BOOST_TEST(!has_line(in.lines, "route $aws/things/connects/jobs/notify"));
  in.apply(delete_devices{{{"deleted"}}});
  for (const auto* name : {"asks", "connects", "deleted"}) {
    const auto row =
      in.row<execution>(row_key(row_kind::execution, name, "fw")).value();
    BOOST_TEST((row.status == execution_status::canceled), name);
    BOOST_TEST(row.updated_at_ms == canceled_at_ms, name);
    BOOST_TEST(row.version == 2U, name);
  }

  in.apply(report_presence{{presence_of(in, "works", true)}});
  BOOST_TEST((status_of(in, "works") == execution_status::in_progress));
  in.apply(cancellation_of_fw(3, true));
  in.evict();
  in.replica->wait(60s); // It does not time out.
  BOOST_TEST((status_of(in, "works") == execution_status::canceled));
  BOOST_TEST(progress_of_fw(in).cancellation.queued_at_ms == canceled_at_ms);
  check_derived_rows(in.replica->rows.device_values);
}

BOOST_AUTO_TEST_CASE(a_device_may_connect_in_the_entry_that_cancels_its_job) {
  device_shard in;
  queue_fw(in, {"a"});
  const auto connect = presence_of(in, "a", true);
  BOOST_TEST(has_line(in.entry({device_change(cancellation_of_fw(2, false)),
                                device_change(report_presence{{connect}})}),
                      "route $aws/things/a/jobs/notify-next"));
}

BOOST_AUTO_TEST_CASE(no_cancellation_is_derived_before_its_version) {
  auto options = device_shard_options();
  options.max_version = 12;
  device_shard in{options};
  queue_fw(in, {"a"});
  in.apply(cancellation_of_fw(2, true));
  in.apply(report_presence{{presence_of(in, "a", true)}});
  BOOST_TEST((status_of(in, "a") == execution_status::queued));
  BOOST_TEST((progress_of_fw(in).cancellation == job_cancellation{}));
  BOOST_TEST(!progress_of_fw(in).has_eager_roster);
}

BOOST_AUTO_TEST_CASE(a_desired_job_follows_the_shadow_from_the_disk) {
  device_shard in;
  auto plan = plan_named("loud");
  plan.document = R"({"volume":7})";
  plan.sets_desired = true;
  in.apply(put_job{plan});
  const std::vector<std::string> names{"obeys", "replaced", "ready"};
  for (const auto& name : names)
    in.put(name, settings_in("1"));
  const auto update = [&in](const std::string& name, const std::string& state) {
    in.evict();
    in.apply(call_shadow{shadow_topic(name, {}, topic_kind::shadow_update),
                         R"({"state":)" + state + '}'});
  };
  const auto status_of = [&in](const std::string& name) {
    return in.row<execution>(row_key(row_kind::execution, name, "loud"))
      .value()
      .status;
  };
  update("ready", R"({"reported":{"volume":7.0}})");
  queue_executions queued{"loud", 0, "", "next", names};
  BOOST_TEST(in.apply(queued).changed == 0U);
  queued.sets_desired = true;
  in.evict();
  BOOST_TEST(in.apply(queued).changed == 3U);
  BOOST_TEST((status_of("ready") == execution_status::succeeded));

  update("obeys", R"({"reported":{"volume":6},"desired":{"other":1}})");
  BOOST_TEST((status_of("obeys") == execution_status::in_progress));
  update("obeys", R"({"reported":{"volume":7},"desired":null})");
  BOOST_TEST((status_of("obeys") == execution_status::succeeded));
  update("replaced", R"({"desired":{"volume":8}})");
  BOOST_TEST((status_of("replaced") == execution_status::canceled));
  BOOST_TEST(in.find("replaced").value().open_jobs.empty());
}

BOOST_AUTO_TEST_CASE(a_job_stays_within_its_tenant) {
  device_shard in;
  auto settings = settings_in("1");
  in.put("outside", settings);
  settings.tenant = "north";
  in.put("a", settings);
  auto plan = plan_named("fw");
  plan.tenant = "north";
  in.apply(put_job{plan});
  BOOST_TEST(
    in.apply(queue_executions{
               "fw", 0, "", "", {std::string{"a"}, std::string{"outside"}}})
      .changed
    == 1U);
  settings.tenant = "south";
  in.put("a", settings);
  BOOST_TEST((status_of(in, "a") == execution_status::removed));
}

BOOST_AUTO_TEST_CASE(a_request_finds_the_ended_execution_of_its_own_tenant) {
  device_shard in;
  auto settings = settings_in("1");
  settings.tenant = "north";
  in.put("a", settings);
  auto plan = plan_named("fw/north");
  plan.tenant = "north";
  in.apply(put_job{plan});
  in.apply(queue_executions{"fw/north", 0, "", "", {"a"}});
  in.apply(update_executions{"fw/north", execution_action::cancel_open, {"a"}});
  const auto request_from = [](const std::string& tenant) {
    return request_of({"a", tenant}, "a/jobs/fw/get");
  };
  in.evict();
  BOOST_TEST(has_line(in.entry({request_from("north")}),
                      "route $aws/things/a/jobs/fw/get/accepted"));

  const auto known = in.find("a").value();
  settings.tenant = "south";
  in.evict();
  BOOST_TEST(has_line(in.entry({device_change(put_devices{
                                  {{"a", known.id, known.version, settings}}}),
                                request_from("south")}),
                      "route $aws/things/a/jobs/fw/get/rejected"));
}

// ---- subscriptions ----------------------------------------------------------

BOOST_AUTO_TEST_CASE(holds_of_answer_topics_reach_the_shard_of_the_device) {
  test_cluster shards{4, 1, troupe::base::first_cluster_version};
  std::string name;
  std::string topic;
  for (int i = 0; shards.shard_of(name) == shards.shard_of(topic); ++i) {
    name = text("atm-", i);
    topic = "$aws/things/" + name + "/shadow/update/delta";
  }
  const auto own = shards.shard_of(topic);
  const auto answering = shards.shard_of(name);
  const auto holders = [&] {
    shards.settle();
    shards[answering].snapshot();
    return shards[answering].rows.holders.size();
  };
  shard::hold_command hold;
  hold.client_id = "old";
  hold.subscription.filter = topic;
  hold.subscription.options.maximum_qos = qos::at_least_once;
  shards.send(own, hold);
  BOOST_TEST(holders() == 0U);

  shards.send(own,
              shard::version_command{troupe::base::features::devices.since});
  shards.send(own, device_change(
                     mirror_holds{{{"old", "", topic}, {"gone", "", topic}}}));
  BOOST_TEST(holders() == 1U);

  // SUBACK waits for the copy. The sender's confirmation is dropped.
  hold.client_id = "new";
  hold.who = {5, 1, 0};
  shards[own].effects.on_forwarded = [](auto, auto) {};
  BOOST_TEST(!has_line(
    shards.send(own,
                shard::forward_command{answering, 1,
                                       std::make_shared<shard::boxed_command>(
                                         shard::boxed_command{hold})}),
    "held 5"));
  BOOST_TEST(holders() == 2U);
  BOOST_TEST(has_line(shards.history[answering], "held 5"));

  hold.holds = false;
  shards.send(own, hold);
  BOOST_TEST(holders() == 1U);
}

BOOST_AUTO_TEST_CASE(a_dotted_name_changes_nothing_before_its_feature) {
  namespace features = troupe::base::features;
  test_cluster shards{4, 1, features::devices.since};
  std::string name;
  std::string topic;
  for (int i = 0; shards.shard_of(name) == shards.shard_of(topic); ++i) {
    name = text("atm.", i, "@east");
    topic = "$aws/things/" + name + "/shadow/update/delta";
  }
  const auto own = shards.shard_of(topic);
  const auto answering = shards.shard_of(name);
  const auto holders = [&] {
    shards.settle();
    shards[answering].snapshot();
    return shards[answering].rows.holders.size();
  };
  const auto is_created = [&] {
    shards.send(answering,
                device_change(put_devices{{{name, 0, 0, settings_in("1")}}}));
    return shards[answering].effects.device_replies.back().outcomes.at(0)
           == outcome::done;
  };
  shard::hold_command hold;
  hold.client_id = "old";
  hold.subscription.filter = topic;
  hold.subscription.options.maximum_qos = qos::at_least_once;
  shards.send(own, hold);
  BOOST_TEST(holders() == 0U);
  BOOST_TEST(!is_created());

  for (const auto number : {own, answering})
    shards.send(number, shard::version_command{features::dotted_names.since});
  shards.send(own, device_change(mirror_holds{{{"old", "", topic}}}));
  BOOST_TEST(holders() == 1U);
  BOOST_TEST(is_created());
}

// ---- determinism ------------------------------------------------------------

BOOST_AUTO_TEST_CASE(replicas_agree_whatever_they_have_in_memory) {
  const auto seed = test_seed();
  BOOST_TEST_MESSAGE("TROUPE_TEST_SEED=" << seed);
  std::minstd_rand random{seed};
  device_shard evicting; // Each entry finds all its rows on the disk.
  device_shard restarting;
  for (int round = 0; round < 600; ++round) {
    std::vector<shard::command> commands{shard::time_command{}};
    for (auto left = 1 + random() % 6; left != 0; --left)
      commands.push_back(random_device_command(random, evicting));
    evicting.replica->now = restarting.replica->now += 5s;
    BOOST_TEST_REQUIRE(
      (evicting.entry(commands) == restarting.entry(commands)));
    if (random() % 20 == 0)
      restarting.evict();
    else if (random() % 20 == 0)
      restarting.restart();
    evicting.evict();
    check_derived_rows(evicting.replica->rows.device_values);
  }
  restarting.evict();
  BOOST_TEST(
    (evicting.replica->rows.dump() == restarting.replica->rows.dump()));
}

BOOST_AUTO_TEST_SUITE_END()
