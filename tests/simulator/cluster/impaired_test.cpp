// Stories of nodes with a thin line, a frozen clock, or slow or full disks.

#include "actors/shards/reactor.hpp"
#include "tests/simulator/cluster/stories.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

BOOST_AUTO_TEST_SUITE(impaired_test)

using namespace troupe::simulator;

namespace {

constexpr std::uint32_t edge = 3;
const nodes_shape with_an_edge{.settings_differ = false,
                               .short_logs = false,
                               .cluster =
                                 troupe::test::cluster_shape{.edges = 1}};

client& subscriber(stage& on, const client_shape& shape, std::uint32_t node,
                   const std::string& filter) {
  auto& made = on.add(shape);
  on.come(made, node);
  made.subscribe(filter, qos::at_least_once,
                 troupe::protocol::retain_handling::do_not_send);
  on.expect("SUBACK comes", [&] { return !made.awaits_answer(); });
  return made;
}

void a_viewer_overloads_its_line(stage& on) {
  subscriber(on, {.id = "viewer"}, edge, "pictures/+");
  subscriber(on, {.id = "ledger", .expiry = 3'600}, on.one_of(3), "paid/+");
  subscriber(on, {.id = "display"}, on.one_of(3), "status/+");
  auto& camera = on.add({.id = "camera"});
  auto& till = on.add({.id = "till"});
  const auto node = on.one_of(3);
  on.come(camera, node);
  on.come(till, node);
  till.record().answer_within = 2s;
  on.cluster().between().thin(edge, 625); // 5 Mbit/s
  for (int i = 0; i < 60 && on.sound() && till.connected(); ++i) {
    const auto level = std::to_string(on.one_of(8));
    if (camera.connected())
      camera.publish("pictures/" + level, {.padding = 200'000});
    till.publish((on.chance(50) ? "paid/" : "status/") + level, {});
    on.advance(100ms);
  }
  on.expect("the till is served",
            [&] { return till.connected() && till.under_way() == 0; });
  on.end(node);
}

/// Each read ends only after another entry that needs one has been committed.
void a_leader_always_waits_for_rows(stage& on) {
  constexpr auto reads = troupe::actors::node_storage::work::read;
  constexpr unsigned rounds = 150;
  on.lead(0, "paid");
  auto& till = on.add({.id = "till"});
  on.come(till, 0);
  const std::array devices{&on.add({.id = "first"}), &on.add({.id = "second"})};
  on.come(*devices[0], 1);
  on.come(*devices[1], 2);
  auto& leader = on.cluster().on(0);
  on.cluster().stall(0, reads, 1h);
  for (unsigned round = 0, level = 0; round < rounds && on.sound(); ++round) {
    for (auto* device : devices) {
      std::string topic;
      do
        topic = "state/" + std::to_string(++level);
      while (!stage::same_shard(topic, "paid"));
      device->publish(topic, {.retain = true});
    }
    if (round == rounds / 2)
      till.publish("paid", {.retain = true});
    on.advance(25ms);
    leader.step(reads);
    on.advance(25ms);
  }
  if (till.under_way() != 0)
    on.violated("live", "the leader's own client is not served");
  std::int64_t resident = 0;
  for (const auto& reactor : leader.node().shared().reactors)
    resident += reactor->numbers().resident_rows.load();
  if (resident > rounds)
    on.violated("live", std::to_string(resident) + " rows stay in memory");
  on.cluster().end_stalls();
  on.end(0);
}

void a_clock_stands_still_three_times(stage& on) {
  const auto node = on.one_of(4);
  auto& device =
    subscriber(on, {.id = "device", .expiry = 3'600}, (node + 1) % 4, "cmd/+");
  for (int i = 0; i < 3; ++i) {
    on.cluster().freeze(node);
    on.advance(4s);
    on.pause(node, false);
    on.advance(3s);
  }
  auto& backend = on.add({.id = "backend"});
  on.come(backend, node);
  for (int i = 0; i < 8; ++i)
    backend.publish("cmd/" + std::to_string(i), {.expiry = 10});
  on.expect("the commands arrive",
            [&] { return device.record().got.size() == 8; });
  on.end(node);
}

/// The others count the pause as silence, and publish the Will on time.
void a_frozen_node_is_cut_off(stage& on) {
  const auto node = on.one_of(3);
  const auto other = (node + 1) % 3;
  subscriber(on, {.id = "watcher", .expiry = 3'600}, other, "idle")
    .subscribe("will/+", qos::exactly_once,
               troupe::protocol::retain_handling::do_not_send);
  auto& device = on.add({.id = "device", .expiry = 3'600});
  on.come(device, node, 0);
  on.advance(1s);
  on.isolate(node);
  on.cluster().freeze(node);
  on.advance(4s);
  on.pause(node, false);
  on.advance(7s);
  on.expect("the Will comes",
            [&] { return on.seen().wills.front().came == 1; });
  on.end(other);
}

void a_wall_clock_is_set(stage& on) {
  const auto node = on.one_of(4);
  auto& device = on.add({.id = "device", .expiry = 3'600});
  on.come(device, node, 0);
  on.cluster().set_wrong_clock(node, 8h);
  on.advance(3s);
  on.pause(node, true); // The lease has its whole span again.
  on.advance(6s);
  on.pause(node, false);
  on.advance(1s);
  if (!device.connected())
    on.violated("test", "the device was disconnected");
}

/// The free space hovers at `storage.full_space`, and each node learns of a
/// change at another moment.
void the_disks_are_nearly_full(stage& on) {
  subscriber(on, {.id = "ledger", .expiry = 3'600}, on.one_of(4), "paid/#")
    .drop();
  subscriber(on, {.id = "auditor", .expiry = 3'600}, on.one_of(4), "paid/+");
  auto& till = on.add({.id = "till", .expiry = 3'600});
  on.come(till, on.one_of(4));
  till.record().may_be_refused = true;
  const auto set_full = [&](std::uint32_t node, bool is_full) {
    on.cluster().on(node).node().shared().disk_full = is_full;
  };
  for (int i = 0; i < 200; ++i) {
    const auto node = on.one_of(4);
    set_full(node, on.chance(50));
    const auto level = on.one_of(8);
    till.publish("paid/" + std::to_string(level),
                 {.qos = static_cast<qos>(1 + level % 2)});
    on.work(on.one_of(6));
    if (till.under_way() > 12)
      on.advance(50ms);
  }
  for (std::uint32_t node = 0; node < 4; ++node)
    set_full(node, false);
  on.end(0);
  const auto& sent = on.seen().publications;
  if (std::none_of(sent.begin(), sent.end(),
                   [](const publication& x) { return x.is_refused; }))
    on.violated("test", "no message was refused");
}

} // namespace

BOOST_AUTO_TEST_CASE(nearly_full_disks_keep_or_refuse_each_message) {
  BOOST_TEST(ends_well(the_disks_are_nearly_full, with_an_edge).judged.durable
             > 0U);
}

BOOST_AUTO_TEST_CASE(a_thin_line_holds_up_no_client_of_another_node) {
  ends_well(a_viewer_overloads_its_line, with_an_edge);
}

BOOST_AUTO_TEST_CASE(the_drift_of_an_idle_edge_refuses_no_quick_reconnect) {
  const auto story = [](stage& on) {
    auto& device = on.add({.id = "device", .expiry = 3'600});
    on.come(device, edge);
    device.drop();
    on.advance(120s);
    for (const auto node : {0U, edge}) {
      on.come(device, node);
      device.drop();
    }
  };
  auto shape = with_an_edge;
  ends_well(story, shape);
  shape.version = released_version;
  ends_well(story, shape);
}

BOOST_AUTO_TEST_CASE(a_busy_leader_serves_its_clients_and_releases_rows) {
  ends_well(a_leader_always_waits_for_rows);
}

BOOST_AUTO_TEST_CASE(a_frozen_clock_expires_no_fresh_message) {
  ends_well(a_clock_stands_still_three_times, with_an_edge);
}

BOOST_AUTO_TEST_CASE(a_frozen_clock_prolongs_no_lease) {
  ends_well(a_frozen_node_is_cut_off, with_an_edge);
}

BOOST_AUTO_TEST_CASE(a_step_of_the_wall_clock_disconnects_nobody) {
  ends_well(a_wall_clock_is_set, with_an_edge);
}

BOOST_AUTO_TEST_SUITE_END()
