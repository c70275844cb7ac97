// The timelines that a shard keeps for its devices.

#include "base/replayed_features.hpp"
#include "devices/timeline_events.hpp"
#include "tests/shard/device_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(timeline_test)

using namespace troupe::devices;
using namespace troupe::test;
namespace shard = troupe::shard;

namespace {

/// Reads the rows from the disk, and returns them without the creation, the
/// oldest first.
std::vector<timeline_event> events_of(device_shard& in) {
  const auto subject = in.find("a").value_or(troupe::devices::device{});
  std::vector<timeline_event> stored;
  for (const auto& row : in.replica->rows.device_values)
    if (row.first.starts_with(row_prefix(row_kind::timeline, "a")))
      stored.push_back(shard::decode_device_row<timeline_event>(row.second));
  auto ordered = order_timeline(subject, std::move(stored));
  return {ordered.rbegin() + 1, ordered.rend()};
}

lines described_events(device_shard& in) {
  lines all;
  for (const auto& event : events_of(in)) {
    std::string line{name_of(event.kind)};
    for (const auto* part :
         {&event.subject, &event.status, &event.reason, &event.address})
      line += part->empty() ? "" : ' ' + *part;
    for (const auto& detail : event.details)
      line += ' ' + detail.first + '=' + detail.second;
    all.push_back(std::move(line));
  }
  return all;
}

presence_change visit_at(device_shard& in, std::int64_t at_ms, bool online,
                         std::uint64_t order = 0) {
  return {"a",
          online,
          order,
          in.find("a").value().login_version,
          1,
          at_ms,
          online ? "192.0.2.1" : "tcp_closed"};
}

void propose_from(device_shard& in, shard::node_life life) {
  shard::log_entry entry;
  entry.from = life;
  entry.number = 1;
  BOOST_TEST_REQUIRE(in.replica->state.begin_entry(entry));
}

note_events note_for_a(timeline_event event, std::string tenant = {}) {
  note_events notes;
  notes.items.push_back({"a", std::move(event), std::move(tenant)});
  return notes;
}

const boost::test_tools::per_element in_order;

} // namespace

BOOST_AUTO_TEST_CASE(an_unchanged_certificate_adds_no_row_to_a_connect) {
  using shown = troupe::net::certificate_facts;
  device_shard in;
  in.put("a", settings_in("1"));
  const auto rows_changed_by = [&in](const std::optional<shown>& certificate) {
    auto start =
      visit_at(in, 1, true); // This also flushes the earlier changes.
    start.certificate = certificate;
    in.apply(report_presence{{start}});
    const auto changed = in.replica->state.change_count();
    in.apply(report_presence{{visit_at(in, 2, false)}});
    return changed;
  };
  const shown first{"aa", "CN=CA", "01", 5'000};
  const shown second{"bb", "CN=CA", "02", 9'000};
  const auto plain = rows_changed_by(std::nullopt);
  BOOST_TEST(rows_changed_by(first) == plain + 1);
  BOOST_TEST(rows_changed_by(first) == plain);
  const auto old_key = expiry_index_key(in.find("a").value());
  rows_changed_by(second);
  in.restart();
  const auto stored = in.find("a").value();
  BOOST_TEST((stored.certificate == second));
  BOOST_TEST(in.replica->rows.device_values.count(old_key) == 0U);
  BOOST_TEST(in.replica->rows.device_values.count(expiry_index_key(stored))
             == 1U);
}

BOOST_AUTO_TEST_CASE(connections_and_changes_survive_a_restart) {
  device_shard in;
  in.apply(put_kind{{"atm", 1, 60}});
  auto settings = settings_in("1");
  in.put("a", settings);
  in.apply(report_presence{{visit_at(in, 1, true), visit_at(in, 2, false)}});
  in.replica->wait(60s);
  settings.enabled = false;
  settings.attributes["floor"] = "2";
  settings.credentials.push_back({"id", credential_type::secret, "hash"});
  in.put("a", settings);
  in.restart();
  BOOST_TEST(
    described_events(in)
      == (lines{"connected 192.0.2.1", "disconnected tcp_closed 192.0.2.1",
                "missing",
                "changed attributes=floor credentials=added enabled=false"}),
    in_order);
}

BOOST_AUTO_TEST_CASE(a_late_report_and_a_dead_node_end_their_connections) {
  device_shard in{device_shard_options(true)};
  in.put("a", settings_in("1"));
  propose_from(in, shard::life_of(2, 1));
  in.apply(report_presence{{visit_at(in, 3, true, 6)}});
  propose_from(in, shard::life_of(1, 1));
  in.apply(
    report_presence{{visit_at(in, 1, true, 5), visit_at(in, 2, false, 5)}});
  propose_from(in, shard::life_of(2, 2));
  in.apply(report_presence{{visit_at(in, 4, true, 7)}});
  BOOST_TEST(
    described_events(in)
      == (lines{"connected 192.0.2.1", "disconnected tcp_closed",
                "connected 192.0.2.1", "disconnected node_down 192.0.2.1",
                "connected 192.0.2.1"}),
    in_order);
}

BOOST_AUTO_TEST_CASE(a_connection_has_one_row_unless_it_is_overtaken) {
  device_shard in{device_shard_options(true)};
  in.put("a", settings_in("1"));
  const auto row_count = [&in] { return in.find("a").value().timeline[0]; };
  propose_from(in, shard::life_of(1, 1));
  in.apply(report_presence{{visit_at(in, 1, true, 5)}});
  BOOST_TEST(row_count() == 0U);
  in.apply(
    report_presence{{visit_at(in, 1, false, 5), visit_at(in, 1, true, 6)}});
  BOOST_TEST(row_count() == 1U);
  in.apply(
    report_presence{{visit_at(in, 3, true, 7), visit_at(in, 2, false, 6)}});
  BOOST_TEST(
    described_events(in)
      == (lines{"connected 192.0.2.1", "disconnected tcp_closed 192.0.2.1",
                "connected 192.0.2.1", "disconnected tcp_closed",
                "connected 192.0.2.1"}),
    in_order);
}

BOOST_AUTO_TEST_CASE(only_a_change_of_the_desired_state_is_an_event) {
  device_shard in;
  in.put("a", settings_in("1"));
  for (const char* state :
       {R"({"reported":{"x":1}})", R"({"desired":{"x":1,"y":2}})",
        R"({"desired":{"x":1.0}})", R"({"desired":{"y":null}})"})
    in.apply(call_shadow{shadow_topic("a", "s", topic_kind::shadow_update),
                         text(R"({"state":)", state, '}')});
  in.apply(call_shadow{shadow_topic("a", "s", topic_kind::shadow_delete)});
  BOOST_TEST(
    described_events(in)
      == (lines{"desired_changed s keys=x, y", "desired_changed s keys=y",
                "desired_changed s keys=x"}),
    in_order);
}

BOOST_AUTO_TEST_CASE(each_attempt_of_a_job_has_its_events) {
  device_shard in;
  in.put("a", settings_in("1"));
  job_plan plan{.id = "fw", .revision = 1, .document = "{}", .retries = 1};
  in.apply(put_job{plan});
  in.apply(queue_executions{"fw", 0, "", "", {"a"}});
  for (const char* update :
       {R"({"status":"IN_PROGRESS"})", R"({"status":"IN_PROGRESS"})",
        R"({"status":"FAILED","statusDetails":{"reason":"jam"}})",
        R"({"status":"SUCCEEDED"})"}) {
    shard::publish_command request;
    request.message = make_message("$aws/things/a/jobs/fw/update", update);
    request.requester = std::make_shared<const requester>(requester{"a"});
    in.entry({request});
  }
  BOOST_TEST(
    described_events(in)
      == (lines{"job fw QUEUED", "job fw IN_PROGRESS", "job fw FAILED jam",
                "job fw QUEUED attempt=2", "job fw SUCCEEDED attempt=2"}),
    in_order);
}

BOOST_AUTO_TEST_CASE(a_flood_replaces_only_the_oldest_events_of_its_ring) {
  device_shard in;
  in.put("a", settings_in("1"));
  in.apply(note_for_a({.kind = timeline_kind::command, .at_ms = 1}));
  for (std::int64_t at_ms = 2; at_ms < 200; ++at_ms)
    for (const auto kind :
         {timeline_kind::login_refused, timeline_kind::connected})
      in.apply(note_for_a({.kind = kind, .at_ms = at_ms}));
  const auto events = events_of(in);
  BOOST_TEST_REQUIRE(events.size() == 1U + 64U + 16U);
  BOOST_TEST((events[0].kind == timeline_kind::command));
  BOOST_TEST(events[1].at_ms == 200 - 64);
  BOOST_TEST(events.back().at_ms == 199);

  BOOST_TEST(in.replica->state.device_state().rows().resident().empty());
  in.apply(delete_devices{{{"a"}}});
  BOOST_TEST(events_of(in).empty());
}

BOOST_AUTO_TEST_CASE(a_tenant_gets_no_events_of_another_one) {
  device_shard in;
  auto settings = settings_in("1");
  settings.tenant = "north";
  in.put("a", settings);
  const timeline_event command{.kind = timeline_kind::command};
  BOOST_TEST(in.apply(note_for_a(command, "south")).changed == 0U);
  BOOST_TEST(in.apply(note_for_a(command, "north")).changed == 1U);
  settings.tenant = "south";
  settings.group = "2";
  in.put("a", settings);
  BOOST_TEST(described_events(in) == lines{"changed group_id=2"}, in_order);
}

BOOST_AUTO_TEST_CASE(a_long_text_is_cut_between_characters) {
  device_shard in;
  in.put("a", settings_in("1"));
  const std::string start(timeline_event::text_bytes_max - 1, 'x');
  in.apply(note_for_a(
    {.kind = timeline_kind::command, .subject = start + "\xC3\xA9"}));
  BOOST_TEST(events_of(in).at(0).subject == start);
}

BOOST_AUTO_TEST_CASE(no_event_is_stored_before_the_cluster_version) {
  auto options = device_shard_options();
  options.max_version = troupe::base::features::devices.since;
  device_shard in{options};
  in.put("a", settings_in("1"));
  in.put("a", settings_in("2"));
  in.apply(report_presence{{visit_at(in, 1, true), visit_at(in, 2, false)}});
  in.apply(note_for_a({.kind = timeline_kind::command}));
  BOOST_TEST(events_of(in).empty());
  BOOST_TEST((in.find("a").value().timeline == timeline_counts{}));
}

BOOST_AUTO_TEST_SUITE_END()
