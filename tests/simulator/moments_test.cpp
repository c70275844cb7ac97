// Short stories of QoS 2 that a crash ends, at each of their moments in turn,
// and one in which the state database stalls.

#include "actors/shards/shard_actor.hpp"
#include "tests/simulator/client.hpp"
#include "tests/simulator/machine.hpp"

#include <boost/test/unit_test.hpp>

#include <functional>

BOOST_AUTO_TEST_SUITE(moments_test)

using namespace troupe::simulator;
using troupe::protocol::retain_handling;

namespace {

/// A node with somebody who publishes and somebody who subscribes.
class stage {
public:
  stage() {
    machine_.start();
    come(writer);
    come(reader);
    settle();
  }

  void subscribe(const std::string& filter, qos most = qos::exactly_once) {
    ++seen_.now;
    reader.subscribe(filter, most, retain_handling::do_not_send);
  }
  void unsubscribe(const std::string& filter) {
    ++seen_.now;
    reader.unsubscribe(filter);
  }
  void publish(const std::string& topic) {
    ++seen_.now;
    writer.publish(topic, {.qos = qos::exactly_once});
  }
  /// The smallest thing that can happen next.
  void go_on() {
    ++seen_.now;
    switch (steps_++ % 3) {
    case 0:
      writer.pump();
      reader.pump();
      break;
    case 1:
      machine_.turn(0);
      break;
    default:
      machine_.step(work::log);
    }
  }
  void settle() {
    for (int idle = 0; idle < 4; ++idle) {
      ++seen_.now;
      bool worked = writer.pump();
      worked |= reader.pump();
      worked |= machine_.turn(0);
      if (state_stalls)
        flush();
      for (const auto which : troupe::actors::node_storage::all_work)
        if (which != work::state || !state_stalls)
          worked |= machine_.step(which);
      idle = worked ? -1 : idle;
    }
  }
  void advance(std::chrono::milliseconds time) {
    const auto target = machine_.elapsed() + time;
    while (machine_.elapsed() < target) {
      machine_.pass(target - machine_.elapsed());
      settle();
    }
  }
  void come(client& x) {
    ++seen_.now;
    x.connect(machine_.attach(0), false, {});
  }
  /// Both come back to the next life of the node.
  /// @param reads  the reader has what was sent to it before.
  void crash(bool reads) {
    writer.cut(0, true);
    reader.cut(0, reads);
    machine_.crash();
    seen_.node_ended();
    machine_.start();
    for (auto* x : {&writer, &reader}) {
      x->node_starts();
      x->be_slow(false);
      come(*x);
    }
  }
  /// @returns what must not have happened.
  std::string wrong() {
    seen_.check_quiet();
    std::string all;
    for (const auto& x : seen_.violations)
      all += x + '\n';
    return all;
  }

private:
  using work = troupe::actors::node_storage::work;

  void flush() {
    for (auto* shard : machine_.node().shared().shard_actors)
      shard->flush();
  }

  random_source random_{1};
  machine machine_{{}, random_};
  history seen_;
  trace notes_{0};
  unsigned steps_ = 0;

public:
  /// The state database writes nothing, and the shards flush after each turn,
  /// as a leader may do at any time to send a snapshot.
  bool state_stalls = false;
  client writer{seen_, notes_, {.id = "writer", .expiry = 3'600}};
  client reader{seen_, notes_, {.id = "reader", .expiry = 3'600}};
};

/// @param begins  what is under way when the crash comes.
void crash_at_each_moment(const std::function<void(stage&)>& begins) {
  for (unsigned moment = 0; moment < 18; moment += 2) {
    stage on;
    begins(on);
    for (unsigned i = 0; i < moment; ++i)
      on.go_on();
    on.crash(moment % 4 == 0);
    on.settle();
    const auto wrong = on.wrong();
    BOOST_TEST(wrong.empty(), "after " << moment << " steps:\n" << wrong);
  }
}

} // namespace

BOOST_AUTO_TEST_CASE(a_message_that_comes_before_its_suback_is_completed) {
  crash_at_each_moment([](stage& on) {
    on.subscribe("t/+");
    on.publish("t/1");
  });
}

BOOST_AUTO_TEST_CASE(a_message_that_is_unsubscribed_under_way_comes_once) {
  crash_at_each_moment([](stage& on) {
    on.subscribe("t/+");
    on.subscribe("t/1");
    on.settle();
    on.reader.be_slow(true);
    on.publish("t/1");
    on.settle();
    on.unsubscribe("t/1"); // the other one has it stored still
    on.reader.be_slow(false);
  });
}

BOOST_AUTO_TEST_CASE(a_subscription_that_becomes_qos_0_takes_nothing_back) {
  crash_at_each_moment([](stage& on) {
    on.subscribe("t/1");
    on.settle();
    on.publish("t/1");
    for (int i = 0; i < 6; ++i)
      on.go_on();
    on.subscribe("t/1", qos::at_most_once);
  });
}

BOOST_AUTO_TEST_CASE(what_was_under_way_is_completed_after_two_crashes) {
  crash_at_each_moment([](stage& on) {
    on.subscribe("t/1");
    on.settle();
    on.reader.be_slow(true);
    on.publish("t/1");
    on.settle();
    on.crash(true);
    on.unsubscribe("t/1"); // before the node has read what it had sent
  });
}

/// Cleaning changes rows without a log entry, so a shard can flush twice at one
/// index. The second flush must not count earlier rows as written.
BOOST_AUTO_TEST_CASE(a_session_stays_in_memory_while_its_write_is_stalled) {
  stage on;
  const auto publish_to_all_shards = [&] {
    for (int i = 0; i < 12; ++i) {
      on.publish("t/" + std::to_string(i));
      on.settle();
    }
  };
  on.subscribe("t/+");
  on.settle();
  on.reader.be_slow(true);
  publish_to_all_shards();
  on.advance(2s);

  // The acknowledged messages are cleaned after the session has changed.
  on.state_stalls = true;
  on.reader.be_slow(false);
  on.subscribe("u");
  on.settle();
  on.reader.cut(0, true);
  on.settle();
  for (int i = 0; i < 6; ++i) {
    publish_to_all_shards();
    on.advance(500ms);
  }
  on.come(on.reader);
  on.settle();

  on.state_stalls = false;
  on.publish("u");
  on.advance(2s);
  BOOST_TEST(on.wrong() == "");
}

BOOST_AUTO_TEST_SUITE_END()
