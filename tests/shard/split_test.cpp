// The split of the only shard: its cut, the division of its rows, and the order
// of a group's messages across it.

#include "base/replayed_features.hpp"
#include "shard/alignment/mismatch_scan.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/split/row_division.hpp"
#include "shard/state/checksum_scan.hpp"
#include "shard/streams/stream_codec.hpp"
#include "storage/keys.hpp"
#include "tests/shard/device_support.hpp"
#include "tests/shard/random_commands.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(split_test)

using namespace troupe::shard;
using namespace troupe::test;
namespace devices = troupe::devices;
namespace storage = troupe::storage;
using troupe::protocol::reason_code;

namespace {

constexpr std::uint16_t count = 4;
const std::vector<std::string> patterns{"a/+"};
const troupe::protocol::topic_keys keys{patterns};

command split_request(std::uint16_t shards = count) {
  return put_record_command{std::string{split_record::key},
                            split_record{shards, patterns}.text(), 0, 1};
}

command ready_report() {
  return put_record_command{std::string{split_record::ready_key}, "",
                            put_record_command::any};
}

/// A name or topic that begins with `prefix`, and belongs to `shard`.
std::string name_in(std::uint16_t shard, const std::string& prefix) {
  for (int i = 0;; ++i)
    if (auto made = text(prefix, i); shard_of_topic(made, count, keys) == shard)
      return made;
}

memory_rows rows_of(const memory_rows& all, std::uint16_t shard) {
  memory_rows found;
  for (std::size_t i = 0; i < row_family_names.size(); ++i)
    for (const auto& row : all.rows(static_cast<row_family>(i)))
      if (storage::get<std::uint16_t>(row.first) == shard)
        found.put(static_cast<row_family>(i), row.first, row.second);
  return found;
}

family_checksums checksums_of(const memory_rows& disk, std::uint16_t shard) {
  checksum_scan scan{disk, shard};
  while (!scan.step(1U << 20U)) {
  }
  return scan.result();
}

/// One shard, and after `divide` all of them, with their outboxes.
class split_world {
public:
  explicit split_world(bool in_cluster = false)
    : split_world(device_shard_options(in_cluster)) {}
  explicit split_world(shard_options options) : options_(std::move(options)) {
    shards.push_back(std::make_unique<durable_shard>(options_));
    connect(0);
  }

  durable_shard& first() { return *shards.front(); }
  /// Applies an entry of the node `from`, and leaves its forwards on their way.
  lines entry(std::uint16_t to, const command& what,
              node_life from = node_life::alone) {
    auto& shard = *shards.at(to);
    log_entry head;
    head.from = from;
    for (const auto& node : shard.state.proposers())
      head.number = node.life == from ? node.number : head.number;
    ++head.number;
    head.fences = shard.state.fences_of(from);
    auto made = shard.state.begin_entry(head) ? shard(what) : lines{};
    shard.state.end_entry();
    shard.effects.take();
    return made;
  }
  /// Likewise, but it returns the effects in all shards, once they have
  /// settled.
  lines send(std::uint16_t to, const command& what,
             node_life from = node_life::alone) {
    auto made = entry(to, what, from);
    while (!network_.empty()) {
      const auto next = std::move(network_.front());
      network_.pop_front();
      for (auto& line : entry(next.first, next.second, from))
        made.push_back(std::move(line));
    }
    return made;
  }
  void cut() {
    send(0, split_request());
    if (!options_.in_cluster)
      send(0, ready_report());
    for (const auto& node : std::vector{first().state.proposers()})
      if (node.number != 0)
        send(0, ready_report(), node.life);
    BOOST_TEST_REQUIRE(first().state.awaits_division());
    first().snapshot();
  }
  void divide() {
    auto& parent = first();
    all = parent.disk;
    for (std::uint8_t i = 0; i < std::uint8_t{row_family_names.size()}; ++i)
      if (const auto lost = divided_prefix(row_family{i}); !lost.empty())
        all.put({i, lost, storage::end_of_prefix(lost), true});
    std::map<std::pair<row_family, std::uint16_t>, std::string> last;
    const auto counts = divide_rows(
      parent.disk,
      options_.in_cluster ? std::optional{log_members{{node_id{1}}, {}}}
                          : std::nullopt,
      [&](row_family family, std::string_view key, std::string_view value) {
        auto& before = last[{family, storage::get<std::uint16_t>(key)}];
        BOOST_REQUIRE(std::exchange(before, key) < key); // as files need
        all.put(family, std::string{key}, std::string{value});
      });
    parent.disk = rows_of(all, 0);
    parent.state.finish_division(counts.applied, counts.device_totals);
    for (std::uint16_t shard = 1; shard < count; ++shard) {
      auto options = options_;
      options.shard = shard;
      options.shards = count;
      options.topic_keys = keys;
      durable_shard stored{options};
      stored.disk = rows_of(all, shard);
      stored.now = parent.now;
      shards.push_back(stored.started_again());
      connect(shard);
    }
  }
  void split() {
    cut();
    divide();
  }
  lines publish(const std::string& topic, const std::string& payload,
                node_life from = node_life::alone) {
    return send(shard_of_topic(topic, shards.size(), keys),
                publish_command{make_message(topic, payload), {}}, from);
  }
  /// Lets the leader of shard 0 look at the gates.
  lines review(node_life leader) {
    first().state.gates().review(first().now);
    lines made;
    for (const auto& next : std::exchange(first().effects.proposed, {}))
      for (auto& line : send(0, next, leader))
        made.push_back(std::move(line));
    return made;
  }
  row_store rows(std::uint16_t shard) {
    shards.at(shard)->snapshot();
    return shards.at(shard)->rows;
  }

  std::vector<std::unique_ptr<durable_shard>> shards;
  memory_rows all; ///< right after the division

private:
  void connect(std::uint16_t shard) {
    auto& effects = shards[shard]->effects;
    effects.on_forward = [this](std::uint16_t to, forward_command&& what) {
      network_.emplace_back(to, std::move(what));
    };
    effects.on_forwarded = [this, shard](std::uint16_t from, std::uint64_t at) {
      network_.emplace_back(from, forwarded_command{shard, at});
    };
  }

  shard_options options_;
  std::deque<std::pair<std::uint16_t, command>> network_;
};

subscription_record subscription_of(std::string filter,
                                    std::string share_name = {}) {
  subscription_record made{std::move(share_name), std::move(filter), {}};
  made.options.maximum_qos = qos::at_least_once;
  return made;
}

/// @returns the session's epoch.
std::uint64_t subscribe(split_world& in, const std::string& client_id,
                        const subscription_record& what) {
  in.send(0, claim_command{client_id, {1, 1, 0}, false, 100, {}});
  const auto epoch = in.first().effects.grants.back().epoch;
  in.send(0, subscribe_command{client_id, epoch, what, true, {}, 0});
  return epoch;
}

/// The payloads that groups got.
lines leased_in(const lines& effects) {
  lines found;
  for (const auto& line : effects)
    if (line.starts_with("group ")) {
      const auto end = line.rfind(' ');
      const auto begin = line.rfind(' ', end - 1) + 1;
      found.push_back(line.substr(begin, end - begin));
    }
  return found;
}

/// Whether a node with one shard could propose it.
bool fits_one_shard(const command& what) {
  const auto is_first = [](const auto& one) { return one.shard == 0; };
  if (const auto* x = std::get_if<release_command>(&what))
    return !x->record || is_first(x->record->cursors.front());
  if (const auto* x = std::get_if<checkpoint_command>(&what))
    return is_first(x->cursors.front());
  if (const auto* x = std::get_if<inbound_command>(&what))
    return is_first(*x);
  return !std::holds_alternative<forward_command>(what)
         && !std::holds_alternative<forwarded_command>(what)
         && !std::holds_alternative<hold_command>(what);
}

/// The lines of the dumps that begin with one of `kinds`.
std::multiset<std::string> lines_of(const std::vector<row_store>& stores,
                                    const lines& kinds) {
  std::multiset<std::string> found;
  for (const auto& store : stores)
    for (const auto& line : store.dump())
      for (const auto& kind : kinds)
        if (line.starts_with(kind))
          found.insert(line);
  return found;
}

void check_places(const row_store& rows, std::uint16_t shard) {
  std::size_t offline = 0;
  for (const auto& entry : rows.sessions) {
    BOOST_TEST(shard_of(entry.first, count) == shard);
    offline += entry.second.owned ? 0 : 1;
  }
  for (const auto& entry : rows.retained_messages)
    BOOST_TEST(shard_of_topic(entry.second.message->topic(), count, keys)
               == shard);
  std::size_t delayed = 0;
  for (const auto& timer : rows.timers)
    if (timer.second) {
      ++delayed;
      BOOST_TEST(shard_of_topic(timer.second->topic(), count, keys) == shard);
    } else if (timer.first.kind != timer_kind::retained) {
      BOOST_TEST(rows.sessions.contains(timer.first.of));
    }
  BOOST_TEST(rows.at.sessions == rows.sessions.size());
  BOOST_TEST(rows.at.offline == offline);
  BOOST_TEST(rows.owned.size() == rows.sessions.size() - offline);
  BOOST_TEST(rows.at.retained == rows.retained_messages.size());
  BOOST_TEST(rows.at.delayed == delayed);
}

/// Two replicas, of which only one writes and frees its rows along the way.
void split_after_random_commands(std::uint32_t seed, bool in_cluster) {
  split_world one{in_cluster};
  split_world other{in_cluster};
  random_commands next{seed, in_cluster ? 3U : 0U, in_cluster};
  // What a leader proposes depends on what it has in memory.
  one.first().effects.leads = other.first().effects.leads = !in_cluster;
  const auto from = in_cluster ? life_of(4, 1) : node_life::alone;
  for (int step = 0; step < 500; ++step) {
    const auto what = next(one.first().effects);
    if (!fits_one_shard(what))
      continue;
    other.first().now = one.first().now += 100ms;
    one.send(0, what, from);
    other.send(0, what, from);
    if (step % 37 == 0)
      other.first().snapshot();
  }
  one.cut();
  const auto before = one.first().rows;
  one.divide();
  other.split();
  std::vector<row_store> after;
  for (std::uint16_t shard = 0; shard < count; ++shard) {
    after.emplace_back(rows_of(one.all, shard), shard);
    check_places(after.back(), shard);
    BOOST_TEST(after.back().at.sequence == before.at.sequence + 1);
    BOOST_CHECK(checksums_of(one.all, shard) == checksums_of(other.all, shard));
  }
  const lines moved{"session ", "owned ",     "retained ", "timer ",
                    "message ", "exclusive ", "inbound "};
  BOOST_CHECK(lines_of({before}, moved) == lines_of(after, moved));
  BOOST_TEST(one.first().effects.retained_count == after.front().at.retained);
  repair_target ignored;
  const auto found =
    find_mismatches(one.all, {count, keys, in_cluster, test_times}, ignored);
  for (const auto kind :
       {mismatch::missing_subscription, mismatch::orphaned_subscription})
    BOOST_TEST(found.count(kind) == 0U);

  // A replica that has divided its rows goes on like one that has loaded them.
  one.first().snapshot();
  const auto loaded = one.first().started_again();
  BOOST_CHECK(checksums_of(one.first().disk, 0) == checksums_of(one.all, 0));
  one.first().effects.on_forward = loaded->effects.on_forward;
  one.first().effects.on_forwarded = loaded->effects.on_forwarded;
  BOOST_TEST(loaded->state.shard_count() == count);
  for (int step = 0; in_cluster && step < 300; ++step) {
    const auto what = next(one.first().effects);
    loaded->now = one.first().now += 100ms;
    log_entry head;
    one.first().state.begin_entry(head);
    one.first()(what);
    (*loaded)(what);
  }
  one.first().snapshot();
  loaded->snapshot();
  BOOST_TEST(one.first().rows.dump() == loaded->rows.dump(),
             boost::test_tools::per_element());
}

} // namespace

BOOST_AUTO_TEST_CASE(only_one_valid_request_begins_a_split) {
  const auto is_refused = [](durable_shard& shard, const command& what) {
    return shard(what).back().starts_with("put 1 not done");
  };
  auto options = device_shard_options();
  durable_shard only{options};
  BOOST_TEST(is_refused(only, split_request(1)));
  BOOST_TEST(is_refused(only, split_request(split_record::shards_max + 1)));
  BOOST_TEST(is_refused(only, put_record_command{"split", "4", 0, 1}));
  BOOST_TEST(!only.state.split());
  BOOST_TEST(!is_refused(only, split_request()));
  BOOST_TEST(is_refused(only, split_request(8)));
  BOOST_TEST(is_refused(
    only, put_record_command{"split", {}, put_record_command::any, 1}));
  BOOST_TEST(only.state.split().value().shards == count);
  BOOST_TEST(only.state.split().value().topic_keys == patterns);

  options.shards = 16;
  durable_shard one_of_many{options};
  BOOST_TEST(is_refused(one_of_many, split_request()));
  options.shards = 1;
  options.max_version = troupe::base::features::online_split.since - 1;
  durable_shard older{options};
  BOOST_TEST(is_refused(older, split_request()));
}

BOOST_AUTO_TEST_CASE(the_cut_waits_for_each_running_node_and_for_the_outbox) {
  split_world world{true};
  const auto& state = world.first().state;
  for (const std::uint32_t node : {1, 2, 3})
    world.send(0, time_command{}, life_of(node, 1));
  world.send(0, split_request(), life_of(1, 1));
  world.send(0, ready_report(), life_of(1, 1));
  world.send(0, ready_report(), life_of(2, 1));
  world.send(0, node_ended_command{life_of(2, 2), {}}, life_of(2, 2));
  world.send(0, node_ended_command{life_of(3, 2), {}}, life_of(1, 1));
  BOOST_TEST(!state.awaits_division()); // Node 2 has started again.
  put_record_command rule{"rule", "", 0};
  rule.holds.push_back({"sink", subscription_of("t"), true, {}, 0});
  world.entry(0, rule, life_of(2, 2));
  world.entry(0, ready_report(), life_of(2, 2));
  BOOST_TEST(!state.awaits_division());
  world.send(0, time_command{}, life_of(1, 1));
  BOOST_TEST_REQUIRE(state.awaits_division());

  world.first().snapshot();
  BOOST_TEST(world.first().started_again()->state.awaits_division());
  BOOST_TEST(world.first().started_again()->state.shard_count() == 1U);
  world.divide();
  const auto& nodes = world.shards.back()->state.proposers();
  BOOST_TEST_REQUIRE(nodes.size() == 3U);
  BOOST_TEST((nodes[0].number == 1 && nodes[1].number == 1));
  BOOST_TEST(nodes[2].number == 0U);
  BOOST_TEST(world.shards.back()->state.is_over(life_of(3, 1)));
  BOOST_TEST(world.all.get(row_family::applied, start_key(3)).has_value());
}

BOOST_AUTO_TEST_CASE(a_single_node_that_starts_has_to_be_ready_again) {
  split_world world;
  world.send(0, split_request());
  put_record_command rule{"rule", "", 0};
  rule.holds.push_back({"sink", subscription_of("t"), true, {}, 0});
  world.entry(0, rule);
  world.entry(0, ready_report());
  world.send(0, restart_command{});
  BOOST_TEST(!world.first().state.awaits_division());
  world.send(0, ready_report());
  BOOST_TEST(world.first().state.awaits_division());
}

BOOST_AUTO_TEST_CASE(replicas_divide_any_state_alike_and_lose_nothing) {
  for (std::uint32_t seed = 1; seed <= 12; ++seed)
    BOOST_TEST_CONTEXT("seed " << seed)
  split_after_random_commands(seed, seed % 2 == 0);
}

BOOST_AUTO_TEST_CASE(a_session_reads_its_backlog_in_shard_0_and_leaves_it) {
  for (const bool has_backlog : {true, false}) {
    split_world world;
    const auto client_id = name_in(1, "client");
    const auto topic = name_in(2, "a/");
    const auto epoch = subscribe(world, client_id, subscription_of(topic));
    if (has_backlog)
      world.publish(topic, "old");
    world.split();
    const auto cut = world.first().state.split().value().sequence;
    world.publish(topic, "new");
    const fetch_read fetch{client_id, {1, 1, 0}};
    BOOST_TEST(world.send(0, fetch)
                 == lines{text("fetched 1 to ", cut, " complete",
                               has_backlog ? " 1:old" : "")},
               boost::test_tools::per_element());
    BOOST_TEST(
      world.send(2, fetch)
      == lines{text("fetched 1 to ", cut + 1, " complete ", cut + 1, ":new")});
    BOOST_TEST(world.rows(0).holders.size() == 1U);
    world.send(1, checkpoint_command{client_id, epoch, {}, {{0, cut}}});
    BOOST_TEST(world.rows(0).holders.empty());
    BOOST_TEST(world.rows(2).holders.size() == 1U);
  }
}

BOOST_AUTO_TEST_CASE(the_end_of_a_session_frees_its_filters_in_all_shards) {
  split_world world;
  const auto client_id = name_in(1, "client");
  std::uint64_t epoch = 0;
  for (int i = 0; i < 12; ++i)
    for (const auto& what :
         {subscription_of(text("t/", i)), subscription_of(text("t/", i), "g"),
          subscription_of(text("+/", i)),
          subscription_of(text("$aws/things/d", i, "/shadow/get/accepted"))})
      epoch = subscribe(world, client_id, what);
  world.split();
  world.send(1, release_command{client_id, {}, epoch, nullptr});
  world.review(node_life::alone);
  for (std::uint16_t shard = 0; shard < count; ++shard) {
    BOOST_TEST(world.rows(shard).holders.empty());
    BOOST_TEST(world.rows(shard).filters.empty());
  }
}

BOOST_AUTO_TEST_CASE(a_group_gets_new_messages_only_after_the_old_ones) {
  for (const auto node : {node_life::alone, life_of(1, 1)})
    for (const auto choice : {share_choice::turn, share_choice::topic}) {
      split_world world{node != node_life::alone};
      const auto topic = name_in(2, "t/");
      world.send(0, hold_command{"", subscription_of(topic, "g"), true, {}, 0},
                 node);
      world.publish(topic, "old", node);
      world.split();
      const auto join = [&](std::uint16_t shard) {
        world.shards[shard]->effects.live_groups = {"g " + topic};
        world.shards[shard]->effects.strategy = choice;
        return leased_in(world.send(
          shard,
          node == node_life::alone
            ? command{group_online_command{"g", topic}}
            : command{group_member_command{"g", topic, node, true, choice}},
          node));
      };
      const auto credit = [&](std::uint32_t room) {
        return group_credit_command{
          "g", topic, 0, room, 0, false, node != node_life::alone};
      };
      BOOST_TEST(join(2).empty());
      BOOST_TEST(leased_in(world.publish(topic, "new", node)).empty());
      world.first().now += 1h;
      BOOST_TEST(leased_in(world.review(node)).empty()); // "old" waits.
      BOOST_TEST(join(0).size() == 1U);
      BOOST_TEST(leased_in(world.review(node)).empty());
      if (!is_hashed(choice)) {
        // "old" waits on its node, where "new" would overtake it.
        world.send(0, credit(0), node);
        world.first().now += 1h;
        BOOST_TEST(leased_in(world.review(node)).empty());
        world.send(0, credit(2), node);
        BOOST_TEST(leased_in(world.review(node)).empty());
      }
      world.first().now += 6s; // Only a hashing group waits for a hung member.
      if (is_hashed(choice)) {
        BOOST_TEST(leased_in(world.review(node)).empty());
        world.send(0, group_done_command{"g", topic, 1}, node);
      }
      BOOST_TEST(leased_in(world.review(node)) == lines{"new"});
      BOOST_TEST(!world.first().state.gates().are_closed());
    }
}

BOOST_AUTO_TEST_CASE(a_gate_waits_for_the_line_of_a_slow_member) {
  const auto slow = life_of(1, 1);
  split_world world{true};
  const auto topic = name_in(2, "t/");
  for (const auto node : {slow, life_of(2, 1)})
    world.send(0, group_member_command{"g", topic, node, true}, node);
  for (int i = 0; i < 10; ++i)
    world.publish(topic, "old", slow);
  world.send(0, group_credit_command{"g", topic, 0, 0}, slow);
  world.split();
  for (std::uint64_t sequence = 1; sequence < 9; ++sequence) {
    world.review(slow);
    BOOST_TEST(world.first().state.gates().are_closed());
    world.first().now += 1s;
    world.send(0, group_done_command{"g", topic, sequence}, slow);
  }
  for (int silent = 0; silent < 7; ++silent) {
    world.review(slow);
    world.first().now += 1s;
  }
  BOOST_TEST(!world.first().state.gates().are_closed());
}

BOOST_AUTO_TEST_CASE(new_topic_keys_move_no_topic_that_a_member_still_has) {
  for (const bool is_returned : {false, true}) {
    const auto node = life_of(1, 1);
    split_world world{true};
    const auto topic = name_in(0, "t/");
    const auto join = [&](std::uint64_t connection) {
      group_member_command x{"g", topic, node, true, share_choice::topic};
      x.connection = connection;
      return leased_in(world.send(0, x, node));
    };
    world.send(0, hold_command{"", subscription_of(topic, "g"), true, {}, 0},
               node);
    join(1);
    BOOST_TEST(leased_in(world.publish(topic, "old", node)) == lines{"old"});
    world.split();
    BOOST_TEST(join(2).empty());
    BOOST_TEST(leased_in(world.publish(topic, "new", node)).empty());
    BOOST_TEST(leased_in(world.review(node)).empty());
    const auto end =
      is_returned
        ? command{group_return_command{"g", topic, make_message("-", ""), 1}}
        : command{group_done_command{"g", topic, 1}};
    const auto wanted = is_returned ? lines{"old", "new"} : lines{"new"};
    BOOST_TEST(leased_in(world.send(0, end, node)) == wanted);
  }
}

BOOST_AUTO_TEST_CASE(an_unfinished_message_stops_only_its_own_key) {
  const auto node = life_of(1, 1);
  for (const auto choice : {share_choice::topic, share_choice::publisher})
    for (const std::uint16_t shard : {std::uint16_t{0}, std::uint16_t{2}}) {
      // Only new topic keys make a message wait in shard 0.
      if (choice == share_choice::publisher && shard == 0)
        continue;
      split_world world{true};
      const auto publish = [&](const std::string& topic, const char* payload) {
        return world.publish(topic, payload, node);
      };
      const auto settle = [&](lines made) {
        for (int round = 0; round < 4; ++round)
          // NOLINTNEXTLINE(bugprone-too-small-loop-variable): a shard's number
          for (std::uint16_t at = 0; at < world.shards.size(); ++at) {
            if (at == 0)
              world.first().state.gates().review(world.first().now);
            world.shards[at]->answer_reads();
            for (const auto& next :
                 std::exchange(world.shards[at]->effects.proposed, {}))
              std::ranges::copy(world.send(at, next, node),
                                std::back_inserter(made));
          }
        return leased_in(made);
      };
      const auto stuck = name_in(shard, "a/stuck");
      const auto other = name_in(shard, "a/other");
      group_member_command join{"g", "a/#", node, true, choice};
      join.connection = 1;
      world.send(0, join, node);
      BOOST_TEST(leased_in(publish(stuck, "old")) == lines{"old"});
      world.split();
      BOOST_TEST(settle(publish(stuck, "later")).empty());
      // Both topics have the same publisher.
      const bool shares_key = choice == share_choice::publisher;
      BOOST_TEST(settle(publish(other, "free"))
                 == (shares_key ? lines{} : lines{"free"}));
      const auto rest =
        settle(world.send(0, group_done_command{"g", "a/#", 1}, node));
      BOOST_TEST(rest
                 == (shares_key ? lines{"later", "free"} : lines{"later"}));
      BOOST_TEST(!world.first().state.gates().are_closed());
    }
}

BOOST_AUTO_TEST_CASE(devices_get_the_rows_that_their_shards_would_have_made) {
  const auto fill = [](const auto& apply) {
    devices::job_plan plan{"fw", {}, 1};
    plan.document = "{}";
    for (std::uint16_t shard = 0; shard < count; ++shard)
      apply(shard, device_change(devices::put_job{plan}));
    for (int i = 0; i < 40; ++i) {
      const auto name = text("atm", i);
      const auto shard = shard_of(name, count);
      apply(shard, device_change(devices::put_devices{
                     {{name, 0, 0, settings_in(text("g", i % 7))}}}));
      apply(shard, device_change(devices::call_shadow{
                     "$aws/things/" + name + "/shadow/update",
                     R"({"state":{"reported":{"cash":1}}})"}));
      apply(shard, device_change(devices::queue_executions{
                     "fw", static_cast<std::uint16_t>(i % 2), {}, {}, {name}}));
      apply(static_cast<std::uint16_t>((shard_of("f", count) + i) % count),
            device_change(devices::put_file_part{
              "f", static_cast<std::uint32_t>(i), "bytes"}));
    }
  };
  split_world world;
  fill([&](std::uint16_t, const command& what) { world.send(0, what); });
  world.split();
  for (std::uint16_t shard = 0; shard < count; ++shard) {
    auto options = device_shard_options();
    options.shard = shard;
    options.shards = count;
    durable_shard founded{options};
    fill([&](std::uint16_t to, const command& what) {
      if (to == shard)
        founded(what);
    });
    founded.snapshot();
    auto expected = founded.rows.device_values;
    auto found = world.rows(shard).device_values;
    BOOST_TEST(expected.size() > 40U);
    for (auto* values : {&expected, &found})
      for (auto& row : *values) // These have the IDs that the shard gave out.
        if (std::string_view{"deth"}.find(row.first[0]) != std::string::npos)
          row.second.clear();
    BOOST_CHECK(found == expected);
    BOOST_CHECK(world.shards[shard]->state.device_state().rows().totals().counts
                == founded.state.device_state().rows().totals().counts);
  }
}

BOOST_AUTO_TEST_CASE(a_topics_new_shard_knows_its_idempotency_keys) {
  split_world world;
  const auto topic = name_in(2, "t/");
  const auto publish = [&](std::uint16_t shard, std::uint64_t fingerprint) {
    devices::tracking asked{devices::receipt_id{1, 2}.in_shard(shard)};
    asked.fingerprint = fingerprint;
    asked.retention_s = 60;
    asked.rows_max = 10;
    publish_command what{make_message(topic, "x"), {7, 1, 0}};
    what.tracking = std::make_shared<const devices::tracking>(asked);
    return world.send(shard, what).back();
  };
  const auto answer = [](reason_code reason) {
    return text("ack 7 0 ", static_cast<unsigned>(reason));
  };
  const auto accepted = publish(0, 1);
  world.split();
  BOOST_TEST(publish(2, 1)
             == answer(devices::tracking_answer::repeated_across_split));
  BOOST_TEST(publish(2, 3) == answer(devices::tracking_answer::key_reused));
  BOOST_TEST(world.rows(1).device_values.empty());
  world.shards[2]->wait(61s);
  BOOST_TEST(world.rows(2).device_values.empty());
  BOOST_TEST(publish(2, 3) == accepted);
}

BOOST_AUTO_TEST_CASE(copied_keys_do_not_use_up_a_shards_part_of_the_receipts) {
  split_world world;
  const auto topic = name_in(2, "t/");
  const auto publish = [&](std::uint16_t shard, std::uint64_t key) {
    devices::tracking asked{devices::receipt_id{1, key}.in_shard(shard)};
    asked.fingerprint = 1;
    asked.retention_s = 60;
    asked.rows_max = 12 / world.shards.size();
    publish_command what{make_message(topic, "x"), {7, 1, 0}};
    what.tracking = std::make_shared<const devices::tracking>(asked);
    return world.send(shard, what).back();
  };
  const auto accepted = publish(0, 0);
  for (std::uint64_t key = 1; key < 11; ++key)
    publish(0, key);
  world.split();
  BOOST_TEST(publish(2, 11) == accepted);
  BOOST_TEST(publish(2, 12) != accepted);
}

BOOST_AUTO_TEST_CASE(a_stream_keeps_its_limit_and_loses_its_oldest_messages) {
  split_world world;
  const std::vector<stream_definition> streams{
    {7, "s", {}, "#", 3'600'000, 40'000}};
  world.send(0, put_record_command{std::string{streams_record},
                                   encode_stream_part(streams), 0});
  world.publish(name_in(0, "t/"), "old");
  world.split();
  world.first().now += 1s;
  world.publish(name_in(0, "t/"), "new");
  for (int i = 0; i < 200; ++i)
    world.publish(name_in(2, "t/"), "new");
  const auto split = world.shards[2]->state.split().value();
  BOOST_TEST((split.has_common_limit(7) && !split.has_common_limit(8)));
  const put_record_command floor{
    std::string{stream_floor::key},
    encode_stream_part(stream_floor{7, split.position}),
    put_record_command::any};
  for (const std::uint16_t shard : {0, 2}) {
    world.send(shard, floor);
    world.shards[shard]->snapshot();
    const auto usage =
      world.shards[shard]->started_again()->state.streams().usage({});
    BOOST_TEST(usage.rows.at(0).total.messages == (shard == 0 ? 1U : 200U));
  }
}

BOOST_AUTO_TEST_CASE(a_split_at_version_11_divides_a_streams_limit) {
  auto options = device_shard_options();
  options.max_version = troupe::base::features::lossless_split.since - 1;
  split_world world{options};
  const std::vector<stream_definition> streams{
    {7, "s", {}, "#", 3'600'000, 40'000}};
  world.send(0, put_record_command{std::string{streams_record},
                                   encode_stream_part(streams), 0});
  const auto topic = name_in(2, "t/");
  for (int i = 0; i < 200; ++i)
    world.publish(topic, "old");
  world.split();
  world.publish(topic, "new");
  world.first().wait(1s);
  const auto usage = [&](std::uint16_t shard) {
    return world.shards[shard]->state.streams().usage({}).rows.at(0).total;
  };
  const auto cut = world.first().state.split().value().position;
  BOOST_TEST(usage(0).messages == 200U);
  BOOST_TEST(usage(0).last <= cut);
  BOOST_TEST(usage(2).messages == 1U);
  BOOST_TEST(usage(2).first > cut);
  BOOST_TEST(world.shards[2]->state.streams().find(7)->row.definition.max_bytes
             == 10'000U);
}

BOOST_AUTO_TEST_SUITE_END()
