// What nodes ask each other, without links.
#include "cluster/members/questions.hpp"
#include "shard/record_error.hpp"

#include <boost/test/unit_test.hpp>

#include <deque>
#include <memory>

BOOST_AUTO_TEST_SUITE(questions_test)

using namespace troupe;
using namespace troupe::cluster::members;
using namespace std::chrono_literals;

namespace {

using cluster::links::node_id;

constexpr questions::time_point start{1h};

/// Three nodes that answer with their number and the question, and letters
/// between them that wait to be delivered.
class three {
public:
  struct node final : post {
    void send(std::vector<cluster::links::letter>& all) override {
      for (auto& x : all)
        in->on_its_way.emplace_back(self, std::move(x));
    }
    three* in = nullptr;
    node_id self{};
    std::unique_ptr<questions> its;
    std::vector<questions::reply> held;
  };

  explicit three(const question_limits& limits = {}) {
    for (std::uint64_t i = 1; i <= 3; ++i) {
      auto& x = nodes[i - 1];
      x.in = this;
      x.self = node_id{i};
      x.its = std::make_unique<questions>(
        x,
        [this, &x](node_id from, const std::string& text,
                   questions::reply done) {
          if (holds)
            x.held.push_back(std::move(done));
          else
            done(cluster::links::to_string(x.self) + " to "
                 + cluster::links::to_string(from) + ": " + text);
        },
        limits);
      for (std::uint64_t other = 1; other <= 3; ++other)
        if (other != i)
          x.its->up(node_id{other});
    }
  }
  void deliver() {
    while (!on_its_way.empty()) {
      const auto next = std::move(on_its_way.front());
      on_its_way.pop_front();
      at(next.second.to)
        .its->take(
          next.first, kind_in(next.second.channel),
          {reinterpret_cast<const std::uint8_t*>(next.second.bytes.data()),
           next.second.bytes.size()});
    }
  }
  node& at(node_id x) { return nodes.at(static_cast<std::size_t>(x) - 1); }
  void ask(const std::string& text) {
    nodes[0].its->ask({node_id{2}, node_id{3}}, text, start + 2s,
                      [this](const std::vector<node_answer>& all) {
                        ++told;
                        said.clear();
                        for (const auto& x : all)
                          said += (x.came ? "" : "no: ") + x.text + '\n';
                      });
  }

  std::array<node, 3> nodes;
  std::deque<std::pair<node_id, cluster::links::letter>> on_its_way;
  bool holds = false;
  int told = 0;
  std::string said;
};

} // namespace

BOOST_AUTO_TEST_CASE(all_nodes_answer_in_the_order_in_which_they_were_named) {
  three x;
  x.ask("how many?");
  BOOST_TEST(x.nodes[0].its->open());
  std::swap(x.on_its_way.front(), x.on_its_way.back());
  x.deliver();
  BOOST_TEST(x.said == "2 to 1: how many?\n3 to 1: how many?\n");
  BOOST_TEST(x.told == 1);
  BOOST_TEST(!x.nodes[0].its->open());
}

BOOST_AUTO_TEST_CASE(a_node_that_is_not_connected_holds_up_nobody) {
  three x;
  x.nodes[0].its->down(node_id{3});
  x.ask("?");
  x.deliver();
  BOOST_TEST(x.said == "2 to 1: ?\nno: it is not connected\n");
  x.nodes[0].its->down(node_id{2});
  x.ask("?"); // nobody is left
  BOOST_TEST(x.told == 2);
}

BOOST_AUTO_TEST_CASE(a_link_that_breaks_ends_the_wait_for_its_node) {
  three x;
  x.holds = true;
  x.ask("?");
  x.deliver();
  x.at(node_id{2}).held.front()("yes");
  x.deliver();
  BOOST_TEST(x.told == 0);
  x.nodes[0].its->down(node_id{3});
  BOOST_TEST(x.said == "yes\nno: its connection broke before it answered\n");
}

BOOST_AUTO_TEST_CASE(who_takes_too_long_is_named_and_its_answer_dropped) {
  three x;
  x.holds = true;
  x.ask("?");
  x.deliver();
  x.at(node_id{3}).held.front()("yes");
  x.deliver();
  x.nodes[0].its->expire(start + 1'999ms);
  BOOST_TEST(x.told == 0);
  x.nodes[0].its->expire(start + 2s);
  BOOST_TEST(x.said == "no: it did not answer in time\nyes\n");
  x.at(node_id{2}).held.front()("late");
  x.deliver();
  BOOST_TEST(x.told == 1);
}

BOOST_AUTO_TEST_CASE(what_is_too_long_or_too_much_is_refused) {
  three x{{.question_max = 10, .answer_max = 20, .at_once = 2}};
  x.ask("a long question");
  BOOST_TEST(x.said
             == "no: the request is too large\n"
                "no: the request is too large\n");
  x.holds = true;
  x.ask("a");
  x.ask("b");
  x.ask("c");
  x.deliver();
  BOOST_TEST(x.said
             == "no: it has too many pending requests\n"
                "no: it has too many pending requests\n");
  for (const auto i : {2, 3})
    x.at(node_id{static_cast<std::uint64_t>(i)})
      .held.front()(std::string(21, 'x'));
  x.deliver();
  BOOST_TEST(x.said.find("its reply is too large") != std::string::npos);
  x.holds = false;
  x.ask("d"); // one of two places is free again
  x.deliver();
  BOOST_TEST(x.said == "2 to 1: d\n3 to 1: d\n");
}

BOOST_AUTO_TEST_CASE(a_truncated_question_or_reply_is_refused) {
  three x;
  x.ask("?");
  const auto whole = x.on_its_way.front().second.bytes;
  x.on_its_way.clear();
  const auto* bytes = reinterpret_cast<const std::uint8_t*>(whole.data());
  for (const auto kind : {letter_kind::question, letter_kind::reply})
    for (std::size_t size = 0; size < whole.size(); ++size)
      BOOST_CHECK_THROW(x.nodes[0].its->take(node_id{2}, kind, {bytes, size}),
                        shard::record_error);
  BOOST_TEST(x.on_its_way.empty());
  BOOST_TEST(x.told == 0);
}

BOOST_AUTO_TEST_SUITE_END()
