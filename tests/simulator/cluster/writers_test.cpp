// Stories of a source or rule whose node has lost the leadership of its shard.

#include "actors/operations/outside_messages.hpp"
#include "actors/shards/shard_actor.hpp"
#include "tests/simulator/cluster/stories.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(writers_test)

using namespace troupe::simulator;
namespace actors = troupe::actors;
namespace shard = troupe::shard;

namespace {

const std::string source_name = "kafka_consumer:commands";
const std::uint16_t home = shard::shard_of(source_name, nodes::shards);

/// Publishes as the thread of a source does, in the term of its node.
class model_source {
public:
  model_source(stage& on, std::uint32_t node)
    : node_(on.cluster().on(node).node()),
      leader_{home, node_.shared().shard_actors[home]->term()} {}

  void fence_others() {
    auto& reactor = *node_.shared().reactors.front();
    reactor.post([&reactor, leader = leader_] {
      for (std::uint16_t i = 0; i < nodes::shards; ++i)
        reactor.outboxes().to_shard(i, shard::term_command{leader});
    });
  }
  void publish(const std::string& topic) {
    const auto batch = std::make_shared<actors::outside_batch>();
    batch->items.push_back({.message = troupe::protocol::message::make(
                              {.topic = topic, .qos = qos::at_least_once}),
                            .writer = leader_});
    messages_.send(messages_.reactor_for(topic), batch);
  }
  /// Waits for the answer. A node that was declared dead gives none.
  bool is_accepted(stage& on) {
    std::optional<troupe::protocol::reason_code> reason;
    on.wait(10s, [&] {
      for (const auto& answer : messages_.fetch())
        reason = answer.first->items.front().reason;
      return reason.has_value();
    });
    return reason && static_cast<unsigned>(*reason) < 0x80;
  }

private:
  actors::node& node_;
  shard::leader_term leader_;
  actors::outside_messages messages_{node_, [] {}};
};

/// @param fences_all  the successor is a source, and not a rule.
void a_writer_returns(stage& on, bool fences_all) {
  const auto node = on.one_of(3);
  on.lead(node, source_name);
  model_source former{on, node};
  const auto topic = "cmd/" + std::to_string(on.one_of(16));
  former.publish(topic);
  if (!former.is_accepted(on))
    on.violated("live", "the first source is refused");

  const bool is_paused = on.chance(50);
  if (is_paused)
    on.pause(node, true);
  else
    on.isolate(node);
  former.publish(fences_all ? stage::in_another_shard("cmd/", topic) : topic);
  const auto other_leader = [&](std::uint16_t number) {
    for (const auto other : {(node + 1) % 3, (node + 2) % 3})
      if (on.cluster().leads(other, number))
        return std::optional{other};
    return std::optional<std::uint32_t>{};
  };
  for (std::uint16_t i = 0; i < nodes::shards; ++i)
    on.expect("another node leads",
              [&] { return other_leader(i).has_value(); });
  model_source successor{on, other_leader(home).value()};
  if (fences_all)
    successor.fence_others();
  successor.publish(topic);
  if (!successor.is_accepted(on))
    on.violated("live", "the successor is refused");
  on.advance(500ms);

  if (is_paused)
    on.pause(node, false);
  on.heal();
  if (former.is_accepted(on))
    on.violated("I17", "a superseded writer has published after its successor");
  on.end(node);
}

void a_source_returns(stage& on) { a_writer_returns(on, true); }
void a_rule_returns(stage& on) { a_writer_returns(on, false); }

} // namespace

BOOST_AUTO_TEST_CASE(every_shard_refuses_a_superseded_source) {
  ends_well(a_source_returns);
}

BOOST_AUTO_TEST_CASE(a_superseded_rule_does_not_follow_its_successor) {
  ends_well(a_rule_returns);
}

BOOST_AUTO_TEST_CASE(a_writer_without_a_fence_is_noticed) {
  notices(shard::rule::former_leaders_are_fenced, a_source_returns, "I17");
  notices(shard::rule::former_leaders_are_fenced, a_rule_returns, "I17");
}

BOOST_AUTO_TEST_SUITE_END()
