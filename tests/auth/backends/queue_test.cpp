// The cache, the queue and the workers of a back end.

#include "auth/backends/jwt_key_set.hpp"
#include "auth/backends/request_queue.hpp"
#include "auth/backends/worker_pool.hpp"

#include <boost/test/unit_test.hpp>

#include <future>

BOOST_AUTO_TEST_SUITE(queue_test)

using namespace troupe;
using namespace std::chrono_literals;
namespace backends = auth::backends;

namespace {

/// A queue with a simulated clock, whose results are collected as text.
struct simulated_queue {
  explicit simulated_queue(const backends::link_options& options = {},
                           std::size_t queue_max = 100)
    : queue{options, queue_max} {}

  static std::string text_of(const backends::query_result& result) {
    if (result.answer)
      return std::string{result.answer->cause};
    return result.queue_full ? "full" : "failed";
  }

  /// @returns the result, or "later".
  std::string ask(std::uint64_t key, bool connected = false) {
    const auto result = queue.submit(
      {{key, 0, 0, 0}, {}}, connected,
      [this](const backends::query_result& x) { late += text_of(x) + " "; },
      now);
    return result ? text_of(*result) : "later";
  }

  /// @returns the results that the handlers got.
  std::string deliver(const backends::request_queue::deliveries& due) {
    for (const auto& one : due)
      one.then(one.result);
    return std::exchange(late, {});
  }

  std::string succeed(const backends::query_key& key, std::string_view label,
                      auth::validity lifetime = auth::validity::max()) {
    return deliver(
      queue.succeed(key,
                    std::make_shared<const backends::reply>(
                      backends::reply{auth::decision::allow, label}),
                    lifetime, now));
  }
  std::string answer_next(std::string_view label) {
    BOOST_REQUIRE(queue.has_job());
    return succeed(queue.take_job().key, label);
  }
  std::string fail_next() {
    BOOST_REQUIRE(queue.has_job());
    return deliver(queue.fail(queue.take_job().key, "down", true));
  }
  std::string advance(auth::validity by) {
    now += by;
    return deliver(queue.expire(now));
  }
  void fill(std::uint64_t key, std::string_view label) {
    BOOST_TEST(ask(key) == "later");
    answer_next(label);
  }

  backends::request_queue queue;
  backends::request_queue::clock::time_point now{1h};
  std::string late;
};

/// A back end whose query says what it does.
class scripted_backend final : public backends::backend {
public:
  std::vector<std::string>
  render(const backends::client_values&) const override {
    return {};
  }
  std::unique_ptr<backends::backend_connection>
  connect(const std::stop_token&) const override {
    return std::make_unique<open_connection>(*this, ++opened);
  }
  std::vector<std::string> secrets() const override { return {"hush"}; }

  mutable std::atomic<int> opened = 0;
  std::atomic<int> dead_up_to = 0; ///< connections that the server has closed
  mutable std::promise<void> hanging;

private:
  struct open_connection final : backends::backend_connection {
    open_connection(const scripted_backend& of, int count)
      : owner{of},
        number{count} {}

    void check(const std::stop_token&) override {}
    backends::reply ask(const backends::query& asked,
                        const std::stop_token& stop) override {
      if (number <= owner.dead_up_to)
        throw net::drivers::unavailable("closed");
      if (asked.values.at(0) == "echo")
        throw net::drivers::rejected("bad hush " + asked.values.at(1));
      if (asked.values.at(0) == "hang") {
        owner.hanging.set_value();
        while (!stop.stop_requested())
          std::this_thread::sleep_for(1ms);
        throw net::drivers::unavailable("stopped");
      }
      return {auth::decision::allow, "known"};
    }

    const scripted_backend& owner;
    int number;
  };
};

struct running_pool {
  running_pool() = default;
  running_pool(const running_pool&) = delete;
  running_pool& operator=(const running_pool&) = delete;
  ~running_pool() { threads.stop(); }

  /// @param words  the values of the query, separated by spaces.
  std::future<backends::query_result> ask(std::string_view words,
                                          const std::string& password = {}) {
    backends::query asked{.password = password};
    for (const auto word : net::drivers::split(words, ' '))
      asked.values.emplace_back(word);
    const auto result =
      std::make_shared<std::promise<backends::query_result>>();
    auto future = result->get_future();
    pool->ask_and_call(std::move(asked),
                       [result](const auto& x) { result->set_value(x); });
    return future;
  }

  std::shared_ptr<scripted_backend> target =
    std::make_shared<scripted_backend>();
  backends::thread_group threads;
  std::shared_ptr<backends::worker_pool> pool =
    backends::worker_pool::start(threads, target, {.queue_max = 10});
};

} // namespace

BOOST_AUTO_TEST_CASE(equal_requests_are_sent_once_and_cached_for_the_ttl) {
  simulated_queue q;
  BOOST_TEST(q.ask(1) == "later");
  const auto sent = q.queue.take_job();
  BOOST_TEST(q.ask(1) == "later");
  BOOST_TEST(!q.queue.has_job());
  BOOST_TEST(q.succeed(sent.key, "a") == "a a ");
  q.advance(59s);
  BOOST_TEST(q.ask(1) == "a");
  q.advance(1s);
  BOOST_TEST(q.ask(1) == "later");
}

BOOST_AUTO_TEST_CASE(failures_and_expired_logins_are_not_cached) {
  simulated_queue q;
  q.ask(1);
  BOOST_TEST(q.fail_next() == "failed ");
  BOOST_TEST(q.ask(1) == "later");
  q.succeed(q.queue.take_job().key, "a", 5s);
  q.advance(5s);
  BOOST_TEST(q.ask(1) == "later");
}

BOOST_AUTO_TEST_CASE(a_full_cache_drops_its_oldest_answer) {
  simulated_queue q{backends::link_options{.max_count = 2}};
  q.fill(1, "a");
  q.fill(2, "b");
  q.fill(3, "c");
  BOOST_TEST(q.ask(2) == "b");
  BOOST_TEST(q.ask(1) == "later");
  q.advance(11min);
  q.queue.sweep_cache(q.now);
  backends::link_stats stats;
  q.queue.add_to(stats);
  BOOST_TEST(stats.cached == 0U);
}

BOOST_AUTO_TEST_CASE(the_queue_is_bounded_in_length_and_in_time) {
  simulated_queue q{{}, 2};
  BOOST_TEST(q.ask(1) == "later");
  BOOST_TEST(q.ask(1) == "later");
  BOOST_TEST(q.ask(2) == "full");
  BOOST_TEST(q.advance(9s).empty());
  BOOST_TEST(q.advance(1s) == "failed failed ");
  BOOST_TEST(q.queue.idle());
  BOOST_TEST(q.ask(2) == "later");
}

BOOST_AUTO_TEST_CASE(a_healthy_back_end_replaces_an_expired_answer) {
  simulated_queue q;
  q.fill(1, "old");
  q.advance(1min);
  BOOST_TEST(q.ask(1, true) == "later");
  BOOST_TEST(q.answer_next("new") == "new ");
  BOOST_TEST(q.advance(1s).empty());
}

BOOST_AUTO_TEST_CASE(connected_clients_use_old_answers_for_ten_minutes) {
  simulated_queue q;
  q.fill(1, "old");
  q.advance(1min);
  q.ask(1, true);
  q.ask(1, false);
  BOOST_TEST(q.fail_next() == "old failed ");
  q.advance(10min - 1s);
  BOOST_TEST(q.ask(1, true) == "old");
  BOOST_TEST(q.fail_next().empty());
  q.advance(1s);
  BOOST_TEST(q.ask(1, true) == "later");
  BOOST_TEST(q.fail_next() == "failed ");
}

BOOST_AUTO_TEST_CASE(only_the_first_connected_client_waits_for_a_hang) {
  simulated_queue q;
  q.fill(1, "a");
  q.fill(2, "b");
  q.advance(1min);
  BOOST_TEST(q.ask(1, true) == "later");
  const auto hanging = q.queue.take_job();
  BOOST_TEST(q.advance(250ms) == "a ");
  BOOST_TEST(q.ask(2, true) == "b");
  BOOST_TEST(q.succeed(hanging.key, "new").empty());
  BOOST_TEST(q.ask(1, true) == "new");
  BOOST_TEST(q.ask(2, true) == "later");
}

BOOST_AUTO_TEST_CASE(a_reset_also_forgets_the_answers_on_their_way) {
  simulated_queue q;
  q.fill(1, "a");
  q.ask(2);
  q.queue.reset_cache();
  BOOST_TEST(q.answer_next("b") == "b ");
  BOOST_TEST(q.ask(1, true) == "later");
  BOOST_TEST(q.ask(2, true) == "later");
}

BOOST_AUTO_TEST_CASE(a_passing_check_does_not_hide_failing_requests) {
  using kind = net::drivers::outcome::kind;
  const backends::link_health::clock::time_point start{1h};
  for (const auto failure : {kind::unavailable, kind::rejected}) {
    backends::link_health health{5min};
    health.request_ended({failure, "bad"}, start);
    health.check_ended({}, start + 2s);
    health.check_ended({}, start + 5min - 1s);
    BOOST_TEST(health.status().error == "bad");
    health.check_ended({}, start + 5min);
    BOOST_TEST(health.status().error.empty());
    health.request_ended({failure, "bad"}, start + 6min);
    health.request_ended({}, start + 6min);
    BOOST_TEST(health.status().error.empty());
    BOOST_TEST(!health.has_failed_request());
  }
}

BOOST_AUTO_TEST_CASE(a_check_that_saw_an_outage_also_sees_its_end) {
  using kind = net::drivers::outcome::kind;
  using state = backends::link_status::state;
  const backends::link_health::clock::time_point start{1h};
  backends::link_health health{5min};
  BOOST_CHECK(health.status().now == state::connecting);
  health.check_ended({kind::unavailable, "down"}, start);
  health.request_ended({kind::unavailable, "down"}, start + 1s);
  BOOST_CHECK(health.status().now == state::disconnected);
  health.check_ended({}, start + 2s);
  BOOST_CHECK(health.status().now == state::connected);
  BOOST_TEST(health.status().error.empty());
}

BOOST_AUTO_TEST_CASE(fetched_keys_are_not_used_after_their_expiry) {
  const backends::jwt_key_store::clock::time_point start{1h};
  backends::jwt_key_store store;
  BOOST_CHECK(store.current(start) == nullptr);
  store.replace(*backends::jwt_key_set::from_jwks(R"({"keys":[]})"),
                start + 15min);
  BOOST_CHECK(store.current(start + 15min - 1s) != nullptr);
  BOOST_CHECK(store.current(start + 15min) == nullptr);
}

BOOST_FIXTURE_TEST_CASE(the_cache_key_covers_each_value_and_the_password,
                        running_pool) {
  for (int round = 0; round < 2; ++round) {
    ask("ab c", "x").get();
    ask("a bc", "x").get();
    ask("a bc", "y").get();
  }
  backends::link_stats stats;
  pool->add_to(stats);
  BOOST_TEST(stats.requests == 3U);
  BOOST_TEST(stats.cache_hits == 3U);
  BOOST_TEST(target->opened.load() == 1);
}

BOOST_FIXTURE_TEST_CASE(a_connection_that_died_while_idle_is_replaced,
                        running_pool) {
  ask("a").get();
  target->dead_up_to = 1;
  BOOST_CHECK(ask("b").get().answer != nullptr);
  BOOST_TEST(target->opened.load() == 2);
  target->dead_up_to = 1'000;
  BOOST_TEST(ask("c").get().error == "closed");
}

BOOST_FIXTURE_TEST_CASE(an_error_has_neither_a_secret_nor_the_password,
                        running_pool) {
  BOOST_TEST(ask("echo pw-7", "pw-7").get().error == "bad ****** ******");
}

BOOST_FIXTURE_TEST_CASE(a_stop_interrupts_a_hang_and_fails_all_requests,
                        running_pool) {
  auto hangs = target->hanging.get_future();
  auto first = ask("hang");
  auto second = ask("a");
  hangs.wait();
  pool->retire();
  threads.stop();
  BOOST_TEST(first.get().error == "stopped");
  BOOST_CHECK(second.get().answer == nullptr);
  BOOST_CHECK(ask("a").get().answer == nullptr);
}

BOOST_AUTO_TEST_CASE(a_refusal_is_kept_briefly_and_is_new_only_once) {
  simulated_queue q{backends::link_options{.refusal_ttl = 4s}};
  const backends::query_key key{1, 0, 0, 0};
  BOOST_TEST(q.ask(1) == "later");
  BOOST_TEST(q.ask(1) == "later");
  const auto due =
    q.queue.succeed(q.queue.take_job().key,
                    std::make_shared<const backends::reply>(
                      backends::reply{auth::decision::deny, "denied"}),
                    auth::validity::max(), q.now);
  BOOST_REQUIRE(due.size() == 2U);
  BOOST_TEST(!due[0].result.is_repeated);
  BOOST_TEST(due[1].result.is_repeated);
  q.advance(3s);
  const auto cached = q.queue.submit({key, {}}, false, {}, q.now);
  BOOST_CHECK(cached && cached->is_repeated);
  q.advance(1s);
  q.fill(1, "allowed");
  q.advance(59s);
  BOOST_TEST(q.ask(1) == "allowed");
}

BOOST_AUTO_TEST_CASE(without_the_cache_a_connection_still_reuses_its_answer) {
  simulated_queue q{backends::link_options{.stores_answers = false}};
  BOOST_TEST(q.ask(1) == "later");
  const auto due = q.queue.succeed(q.queue.take_job().key,
                                   std::make_shared<const backends::reply>(),
                                   auth::validity::max(), q.now);
  BOOST_CHECK(due.at(0).result.valid_for == 1min);
  BOOST_TEST(q.ask(1) == "later");
}

BOOST_AUTO_TEST_SUITE_END()
