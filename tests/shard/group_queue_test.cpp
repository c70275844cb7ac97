// Shared groups as work queues, with the whole state machine.

#include "shard/groups/group_queue.hpp"
#include "shard/state/row_codec.hpp"
#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

#include <deque>

BOOST_AUTO_TEST_SUITE(group_queue_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

group_taker member_at(std::uint32_t node, std::uint64_t connection = 1) {
  return {life_of(node, 1), connection};
}

/// A leader and a follower, or a single node, with members that the test moves.
/// It checks each lease: a message is with one taker at a time, is not leased
/// after its end, and follows the earlier ones of its topic if there is a hash.
class queue_world {
public:
  explicit queue_world(share_choice choice, bool is_single = false)
    : choice_(choice),
      is_single_(is_single) {
    watch();
    leader_->effects.members.clear();
    leader_->effects.strategy = choice;
    follower_->effects.leads = false;
    hold_command declared{"a", {}, true, {}, 0};
    declared.subscription.filter = "#";
    declared.subscription.share_name = "g";
    declared.subscription.options.maximum_qos = qos::at_least_once;
    apply(declared, life_of(1, 1));
  }

  /// The taker that gets the messages of a member.
  group_taker taker_of(group_taker member) const {
    return {is_single_ ? node_life::alone : member.life,
            is_hashed(choice_) ? member.member : 0};
  }
  void set_member(group_taker who, bool joins) {
    if (!is_single_)
      return apply(group_member_command{.share_name = "g",
                                        .filter = "#",
                                        .life = who.life,
                                        .joins = joins,
                                        .choice = choice_,
                                        .connection = who.member},
                   who.life);
    auto& all = leader_->effects.members;
    std::erase(all, who.member);
    if (joins)
      all.push_back(who.member);
    leader_->effects.live_groups.clear();
    if (!all.empty())
      leader_->effects.live_groups = {"g #"};
    apply(group_online_command{"g", "#", !joins}, who.life);
  }
  void publish(std::size_t count, std::size_t topics) {
    for (std::size_t i = 0; i < count; ++i) {
      const auto topic = text("t/", published_ % topics);
      topic_of_[++published_] = topic;
      unfinished_[topic].insert(published_);
      apply(publish_command{make_message(topic, "x"), {}}, life_of(1, 1));
    }
  }
  /// Finishes or returns a taker's oldest messages.
  std::size_t settle(group_taker who, std::size_t most, bool finishes = true) {
    std::size_t count = 0;
    for (auto& its = held[who]; count < most && !its.empty(); ++count) {
      const auto sequence = its.front();
      its.pop_front();
      holder_of_.erase(sequence);
      if (finishes) {
        unfinished_[topic_of_[sequence]].erase(sequence);
        ++finished;
        apply(group_done_command{"g", "#", sequence}, who.life);
      } else {
        apply(group_return_command{"g", "#", make_message("-", ""), sequence},
              who.life);
      }
    }
    return count;
  }
  /// Lets the takers finish messages until they get no more.
  void work_off(const std::vector<group_taker>& takers) {
    for (std::size_t count = 1; count != 0;) {
      count = 0;
      commit();
      for (const auto who : takers)
        count += settle(who, 1'000'000);
    }
  }
  void credit(group_taker who, std::uint32_t room, std::uint32_t recall = 0) {
    apply(group_credit_command{"g", "#", who.member, room, recall, false,
                               !is_single_},
          who.life);
  }
  /// Answers the leader's reads, and commits its proposals.
  /// @returns the number of offers.
  std::size_t commit(std::size_t most = 1'000'000) {
    std::size_t offers = 0;
    for (auto& proposed = leader_->effects.proposed; most != 0; --most) {
      if (!leader_->reads.empty()) {
        leader_->answer_next();
      } else if (proposed.empty()) {
        break;
      } else {
        const auto next = std::move(proposed.front());
        proposed.erase(proposed.begin());
        offers += std::holds_alternative<group_offer_command>(next) ? 1 : 0;
        apply(next, life_of(1, 1));
      }
    }
    return offers;
  }
  void wait() {
    leader_->now = follower_->now = leader_->now + 1s;
    apply(time_command{}, life_of(1, 1));
  }
  /// Moves the messages to the disk.
  void flush() {
    commit();
    leader_->disk_is_slow = false;
    leader_->snapshot();
    leader_->disk_is_slow = true;
  }
  /// The follower starts again, and has to have the leader's rows.
  void compare_replicas() {
    follower_->snapshot();
    follower_ = follower_->started_again();
    BOOST_REQUIRE(row_of(*follower_) == row_of(*leader_));
  }
  void swap_leader() {
    commit();
    std::swap(leader_, follower_);
    follower_->effects.leads = follower_->disk_is_slow = false;
    follower_->effects.on_lease = [](auto&&...) {};
    watch();
    wait();
  }
  std::size_t row_bytes() { return row_of(*leader_).size(); }
  std::size_t published() const { return published_; }

  std::map<group_taker, std::deque<std::uint64_t>, taker_order> held;
  std::map<group_taker, lease_terms, taker_order> last_terms;
  std::vector<std::uint32_t> recalls;
  std::size_t finished = 0;

private:
  std::string row_of(durable_shard& of) {
    if (&of == leader_.get())
      flush();
    const auto rows = static_cast<const row_source&>(of.disk).open(
      row_family::group, std::string{});
    rows->seek(std::string{});
    BOOST_REQUIRE(rows->valid());
    return std::string{rows->value()};
  }
  void watch() {
    leader_->effects.leads = leader_->disk_is_slow = true;
    leader_->effects.on_lease = [this](node_life to, const message_ptr& message,
                                       std::uint64_t sequence,
                                       const lease_terms& terms) {
      if (terms.recall != 0)
        return recalls.push_back(terms.recall);
      BOOST_REQUIRE(message || !is_single_);
      note_lease({to, terms.member}, sequence);
      last_terms[{to, terms.member}] = terms;
    };
  }
  void note_lease(group_taker to, std::uint64_t sequence) {
    const auto& of_topic = unfinished_[topic_of_.at(sequence)];
    if (!of_topic.contains(sequence)
        || !holder_of_.emplace(sequence, to).second)
      BOOST_FAIL("message " << sequence << " is leased twice");
    held[to].push_back(sequence);
    if (!is_hashed(choice_))
      return;
    for (auto at = of_topic.begin(); *at != sequence; ++at)
      if (!holder_of_.contains(*at) || holder_of_[*at] != to)
        BOOST_FAIL("message " << sequence << " has passed " << *at);
  }
  void apply(const command& x, node_life from) {
    if (!is_single_) {
      log_entry entry{leader_->now, from, ++numbers_[from], 0, {}};
      if (!leader_->state.begin_entry(entry)
          || !follower_->state.begin_entry(entry))
        BOOST_FAIL("an entry does not count");
      (*follower_)(x);
    }
    (*leader_)(x);
  }

  share_choice choice_;
  bool is_single_;
  std::unique_ptr<durable_shard> leader_ =
    std::make_unique<durable_shard>(shard_options{.shard = 0, .shards = 1});
  std::unique_ptr<durable_shard> follower_ =
    std::make_unique<durable_shard>(shard_options{.shard = 0, .shards = 1});
  std::map<node_life, std::uint64_t> numbers_;
  std::uint64_t published_ = 0;
  std::map<std::uint64_t, std::string> topic_of_;
  std::map<std::string, std::set<std::uint64_t>> unfinished_;
  std::map<std::uint64_t, group_taker> holder_of_;
};

void play_random_story(std::minstd_rand& random, share_choice choice,
                       bool is_single) {
  queue_world world{choice, is_single};
  std::set<group_taker, taker_order> members;
  for (int step = 0; step < 400; ++step) {
    const auto member = member_at(1 + random() % 2, 1 + random() % 3);
    const auto taker = world.taker_of(member);
    const auto dice = random() % 16;
    if (dice < 2) {
      const bool joins = members.insert(member).second;
      if (!joins)
        members.erase(member);
      world.set_member(member, joins);
    } else if (dice < 5) {
      world.publish(random() % 40, 23);
    } else if (dice < 9) {
      world.settle(taker, random() % 50);
    } else if (dice == 9) { // as after a recall
      world.credit(taker, 0);
      world.settle(taker, 1'000'000, false);
      world.credit(taker, 1 + random() % 9);
    } else if (dice < 13) {
      world.commit(1);
    } else if (dice == 13) {
      world.flush();
    } else if (!is_single && dice == 14) {
      world.commit();
      world.compare_replicas();
    } else if (!is_single) {
      world.swap_leader();
    }
  }
  world.set_member(member_at(3, 9), true);
  std::vector<group_taker> all{world.taker_of(member_at(3, 9))};
  for (const std::uint32_t node : {1, 2})
    for (const std::uint64_t connection : {1, 2, 3})
      all.push_back(world.taker_of(member_at(node, connection)));
  world.work_off(all);
  BOOST_REQUIRE(world.finished == world.published());
}

} // namespace

BOOST_AUTO_TEST_CASE(a_new_member_on_another_node_gets_the_backlog) {
  queue_world world{share_choice::turn};
  const auto slow = world.taker_of(member_at(1));
  world.set_member(member_at(1), true);
  world.publish(1'000, 50);
  world.flush();
  BOOST_TEST(world.held[slow].size() == 64U);
  world.set_member(member_at(2), true);
  world.work_off({world.taker_of(member_at(2))});
  BOOST_TEST(world.finished == 1'000U - 64);
}

BOOST_AUTO_TEST_CASE(one_offer_fills_all_the_room_that_a_node_has_asked_for) {
  for (const bool is_single : {false, true}) {
    queue_world world{share_choice::turn, is_single};
    const auto node = world.taker_of(member_at(1));
    world.set_member(member_at(1), true);
    world.publish(6'000, 50);
    BOOST_TEST(world.last_terms[node].is_pressed);
    world.credit(node, 5'000);
    BOOST_TEST(world.commit() == (is_single ? 0U : 1U)); // It logs no offers.
    BOOST_TEST(world.held[node].size() == 5'064U);
  }
}

BOOST_AUTO_TEST_CASE(a_line_is_recalled_only_if_another_node_is_open) {
  queue_world world{share_choice::turn};
  const auto one = world.taker_of(member_at(1));
  const auto other = world.taker_of(member_at(2));
  world.set_member(member_at(1), true);
  world.set_member(member_at(2), true);
  world.publish(100, 5);
  world.credit(other, 0);
  world.credit(one, 0, 7);
  BOOST_TEST(world.recalls.empty());
  world.credit(other, 10);
  world.credit(one, 0, 8);
  BOOST_TEST(world.recalls == std::vector<std::uint32_t>{8});
  world.settle(one, 50, false);
  world.work_off({other});
  BOOST_TEST(world.finished == 100U);
}

BOOST_AUTO_TEST_CASE(a_member_that_joins_recalls_the_lines_of_other_nodes) {
  queue_world world{share_choice::turn};
  world.set_member(member_at(1), true);
  world.set_member(member_at(2), true);
  world.publish(100, 5);
  world.credit(world.taker_of(member_at(1)), 0);
  world.set_member(member_at(1, 2), true); // It shares the line there.
  BOOST_TEST(world.recalls.empty());
  world.set_member(member_at(3), true);
  BOOST_TEST(world.recalls == std::vector<std::uint32_t>{lease_terms::unasked});
}

BOOST_AUTO_TEST_CASE(shards_divide_the_first_limit_from_version_12_on) {
  for (const troupe::base::cluster_version version : {11, 12}) {
    test_shard shard{{.shard = 1, .shards = 4, .max_version = version}};
    std::size_t leases = 0;
    shard.effects.on_lease = [&](auto&&...) { ++leases; };
    shard(group_member_command{"g", "#", life_of(1, 1), true});
    for (int i = 0; i < 100; ++i)
      shard(publish_command{make_message("t", "x"), {}});
    BOOST_TEST(leases == (version == 11 ? 64U : 16U));
  }
}

BOOST_AUTO_TEST_CASE(a_topic_moves_when_its_former_member_has_none_of_it) {
  for (const bool is_single : {false, true}) {
    queue_world world{share_choice::topic, is_single};
    const auto former = world.taker_of(member_at(1, 1));
    const auto next = world.taker_of(member_at(2, 2));
    world.set_member(member_at(1, 1), true);
    world.publish(10, 1);
    world.credit(former, 0, 1);
    BOOST_TEST(world.recalls.empty());
    world.set_member(member_at(2, 2), true);
    world.set_member(member_at(1, 1), false);
    world.publish(10, 1);
    world.settle(former, 5);
    world.settle(former, 4, false);
    world.commit();
    BOOST_TEST(world.held[next].empty());
    world.settle(former, 1, false);
    world.commit();
    BOOST_TEST(world.held[next].size() == 15U);
  }
}

BOOST_AUTO_TEST_CASE(
  a_single_node_follows_a_new_strategy_with_its_next_message) {
  durable_shard shard{{.shard = 0, .shards = 1}};
  hold_command declared{"a", {}, true, {}, 0};
  declared.subscription.filter = "t";
  declared.subscription.share_name = "g";
  declared.subscription.options.maximum_qos = qos::at_least_once;
  shard(declared);
  std::vector<std::uint64_t> members;
  shard.effects.on_lease = [&](node_life, const message_ptr&, std::uint64_t,
                               const lease_terms& terms) {
    BOOST_TEST(terms.limit != 0U);
    members.push_back(terms.member);
  };
  shard.effects.live_groups = {"g t"};
  shard.effects.members = {7};
  for (const auto choice :
       {share_choice::turn, share_choice::topic, share_choice::turn}) {
    shard.effects.strategy = choice;
    shard(publish_command{make_message("t", "x"), {}});
  }
  BOOST_TEST(members == (std::vector<std::uint64_t>{0, 7, 0}));
}

BOOST_AUTO_TEST_CASE(a_hung_member_stops_only_its_topics_in_bounded_memory) {
  queue_world world{share_choice::topic};
  const auto hung = member_at(1);
  const auto quick = member_at(2);
  world.set_member(hung, true);
  world.set_member(quick, true);
  world.credit(quick, 1'000);
  const auto work = [&](int rounds) {
    for (int i = 0; i < rounds; ++i) {
      world.publish(1'000, 1'000);
      world.work_off({quick});
    }
    return world.row_bytes();
  };
  work(1);
  const auto in_a_round = world.finished;
  BOOST_TEST(in_a_round > 400U);
  const auto bytes = work(static_cast<int>(33'000 / in_a_round));
  BOOST_TEST(work(10) == bytes);
  BOOST_TEST(world.finished == world.published() / 1'000 * in_a_round);
  BOOST_TEST(world.held[hung].size() == 64U);
  world.compare_replicas();
  world.swap_leader();
  world.set_member(hung, false);
  world.settle(hung, 64, false);
  world.work_off({quick});
  BOOST_TEST(world.finished == world.published());
  BOOST_TEST(world.row_bytes() < 20'000U);
}

BOOST_AUTO_TEST_CASE(random_stories_finish_each_message_once_and_in_order) {
  std::minstd_rand random{test_seed()};
  for (int i = 0; i < 4; ++i)
    for (const auto choice : {share_choice::turn, share_choice::topic})
      for (const bool is_single : {false, true})
        play_random_story(random, choice, is_single);
}

BOOST_AUTO_TEST_SUITE_END()
