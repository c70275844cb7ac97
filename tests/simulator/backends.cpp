#include "tests/simulator/backends.hpp"

#include "tests/simulator/machine.hpp"

#include <algorithm>

namespace troupe::simulator {

namespace {

constexpr auto backend_share = "books";
constexpr auto backend_filter = "pay/#";
constexpr std::uint32_t payment_topics = 16;
/// Several times the windows of all instances, and below the nodes' quotas.
constexpr std::size_t payments_max = 120;
/// After this time, an earlier fault has no effect any more.
constexpr milliseconds aftermath{12'000};

/// A member that has paused before keeps its unsent messages for 15 seconds.
constexpr milliseconds unsent_wait_max{16'000};

} // namespace

backends::backends(random_source& random, history& seen, bool is_durable,
                   const std::function<client&(const client_shape&)>& add,
                   std::function<void(client&)> dial)
  : draws(random),
    seen_(seen),
    dial_(std::move(dial)),
    till_(add({.id = "till", .expiry = 36'000})) {
  for (std::size_t i = 0; i + 1 < clients; ++i) {
    const auto window =
      static_cast<std::uint16_t>(chance(70) ? inflight_max : 1 + one_of(4));
    auto& made = add({.id = "backend" + std::to_string(i),
                      .expiry = is_durable && i % 2 == 0 ? 36'000U : 0U,
                      .receive_maximum = window,
                      .share = backend_share});
    made.record().window = window;
    instances_.push_back({&made, i == 0 ? state::well : state::away});
  }
}

// ---- single steps ----------------------------------------------------------

void backends::set_state(instance& x, state next) {
  x.now = next;
  if (next == state::well)
    x.its->be_slow(false);
  follow(x);
}

void backends::follow(instance& x) {
  auto& its = *x.its;
  if (x.now == state::leaving && !its.open())
    x.now = state::away;
  if (x.now == state::away || its.leaves())
    return;
  if (!its.open()) {
    steady_since_ = not_yet;
    dial_(its);
  }
  if (its.open() && (x.now == state::hung || x.now == state::throwing))
    its.be_slow(true);
  if (x.now == state::throwing && !its.record().open.empty())
    return its.drop();
  const bool is_subscribed = its.record().is_subscribed();
  if (its.awaits_answer() || (is_subscribed && x.now != state::leaving))
    return;
  steady_since_ = not_yet;
  if (x.now != state::leaving) {
    its.subscribe(backend_filter, qos::at_least_once,
                  protocol::retain_handling::do_not_send);
  } else if (is_subscribed) {
    its.unsubscribe(backend_filter);
  } else if (chance(30)) {
    its.be_slow(false);
    its.disconnect(reason_code::normal_disconnection);
    x.now = state::away;
  }
}

void backends::follow_all() {
  if (!till_.open())
    dial_(till_);
  for (auto& x : instances_)
    follow(x);
}

void backends::change() {
  const auto at = one_of(static_cast<std::uint32_t>(instances_.size()));
  auto& x = instances_[at];
  const auto dice = one_of(100);
  if (x.now == state::away || dice < 15) {
    set_state(x, state::well);
  } else if (dice < 25) {
    x.its->skip_puback();
  } else if (dice < 60 || at == 0) {
    set_state(x, state::hung);
  } else if (dice < 80) {
    set_state(x, state::leaving);
  } else {
    steady_since_ = not_yet;
    x.its->drop();
    x.now = state::away;
  }
}

void backends::publish() {
  if (!till_.connected()
      || seen_.backlog_of(backend_share).size() > payments_max)
    return;
  for (auto left = 1 + one_of(12); left != 0 && till_.under_way() <= 12; --left)
    till_.publish("pay/till/" + std::to_string(one_of(payment_topics)), {});
}

void backends::act() {
  follow_all();
  if (chance(4))
    set_state(instances_[one_of(2)], state::throwing);
  else if (chance(25))
    change();
  else
    publish();
  till_.pump();
  for (auto& x : instances_)
    if (chance(70))
      x.its->pump();
}

void backends::everybody_comes() {
  for (auto& x : instances_)
    set_state(x, state::well);
}

bool backends::is_settled() const {
  return till_.connected() && till_.under_way() == 0
         && std::all_of(
           instances_.begin(), instances_.end(), [](const instance& x) {
             return x.now == state::away
                      ? !x.its->open()
                      : x.now != state::leaving && !x.its->awaits_answer()
                          && x.its->record().is_subscribed();
           });
}

// ---- a shift ---------------------------------------------------------------

void backends::live(const host& on, milliseconds time, milliseconds tick) {
  for (; time > 0ms && seen_.sound(); time -= tick) {
    follow_all();
    on.advance(tick);
  }
}

void backends::burst(const host& on) {
  for (auto left = 1 + one_of(16); left != 0; --left) {
    publish();
    live(on, 10ms, 10ms);
  }
}

void backends::rest(const host& on) {
  for (int i = 0; i < 200 && !is_settled(); ++i)
    live(on, 50ms, 50ms);
  if (!is_settled() && seen_.sound())
    seen_.violated("live", "the backends are not served");
  on.advance(2s);
  // The power of a single node may have failed meanwhile.
  if (is_settled() && seen_.sound()
      && !(seen_.has_suspect(backend_share) && on.has_trial())) {
    steady_since_ = std::min(steady_since_, seen_.now);
    seen_.check_idle_members(backend_share, steady_since_);
    await_unsent(on);
  }
  ++seen_.now;
}

void backends::await_unsent(const host& on) {
  // The messages may fill the window of one hung instance after the other.
  const auto deadline =
    seen_.time + static_cast<int>(instances_.size()) * unsent_wait_max;
  while (seen_.sound() && is_settled() && !on.has_trial()
         && seen_.has_unsent_beside_idle(backend_share)) {
    if (seen_.time >= deadline)
      return seen_.check_unsent(backend_share);
    on.advance(500ms);
  }
}

void backends::catch_up(const host& on, const std::string& after) {
  for (auto& x : instances_)
    if (x.now != state::away)
      set_state(x, state::well);
  const auto deadline = seen_.time + 60s;
  while (!seen_.backlog_of(backend_share).empty() && seen_.sound()
         && (seen_.time < deadline
             || (seen_.time < deadline + trial_max && on.has_trial())))
    live(on, 500ms, 500ms);
  if (const auto left = seen_.backlog_of(backend_share);
      !left.empty() && seen_.sound())
    seen_.violated("I9", "after " + after + ", no member gets "
                           + std::to_string(left.size()) + " messages, such as "
                           + seen_.say(*left.front()));
}

void backends::work_at_two_speeds(const host& on) {
  set_state(instances_[1 + one_of(clients - 2)], state::well);
  catch_up(on, "a change of the members");
  rest(on);
  if (!is_settled())
    return;
  std::vector<client*> slow;
  for (auto& x : instances_)
    if (x.now != state::away && (slow.empty() || chance(30)))
      slow.push_back(x.its);
  for (auto* x : slow)
    x->be_slow(true);
  const milliseconds per_message{chance(70) ? 50 : 20 + one_of(130)};
  const auto bursts = 3 + one_of(6);
  seen_.order.begin_steady_work(backend_share, seen_.now++);
  // The power of a single node may fail meanwhile.
  for (std::uint32_t step = 0;
       step < 100 && seen_.sound() && till_.connected()
       && (step < bursts || !seen_.backlog_of(backend_share).empty());
       ++step) {
    for (int i = 0; i < 4 && step < bursts; ++i) {
      publish();
      on.advance(2ms);
    }
    for (auto* x : slow)
      x->acknowledge_one();
    on.advance(per_message);
  }
  seen_.order.end_steady_work();
  catch_up(on, "work at two speeds");
}

void backends::lose_database(const host& on) {
  ++seen_.judged.outages;
  for (auto& x : instances_)
    if (x.now != state::away)
      set_state(x, state::throwing);
  burst(on);
  live(on, milliseconds{10'000 + one_of(40'000)}, chance(50) ? 100ms : 500ms);
  catch_up(on, "an outage of the database");
}

void backends::lose_node(const host& on) {
  auto& first = instances_.front();
  const bool is_last = chance(70);
  for (auto& x : instances_)
    if (is_last && &x != &first && x.now != state::away)
      set_state(x, state::leaving);
  set_state(first, state::hung);
  burst(on);
  rest(on);
  if (!seen_.sound())
    return;
  seen_.judged.last_members += is_last && !first.its->durable() ? 1 : 0;
  on.end_node_of(*first.its);
  const milliseconds absence{one_of(15'000)};
  if (chance(50))
    live(on, absence, 250ms); // They return to other nodes at once.
  else
    on.advance(absence);
  on.heal();
  live(on, aftermath, 500ms);
  catch_up(on, "a drain or crash of a member's node");
}

void backends::work_shift(const host& on) {
  for (auto& x : instances_)
    if (x.now == state::throwing)
      set_state(x, state::well);
  steady_since_ = not_yet;
  live(on, aftermath, 500ms);
  rest(on);
  const bool is_durable = instances_.front().its->durable();
  if (!is_durable)
    seen_.transient_groups[backend_share] = {seen_.now++, backend_filter};
  for (auto left = 4 + one_of(8); left != 0 && seen_.sound(); --left) {
    if (on.end_node_of && chance(is_durable ? 4 : 12)) {
      lose_node(on);
    } else if (is_durable && chance(8)) {
      lose_database(on);
    } else if (chance(15)) {
      work_at_two_speeds(on);
    } else {
      change();
      burst(on);
      if (chance(50))
        change();
    }
    rest(on);
  }
  catch_up(on, "a shift");
  seen_.transient_groups.clear();
}

} // namespace troupe::simulator
