#include "tests/actors/manual_node.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/node.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <stdexcept>
#include <sys/socket.h>

namespace troupe::test {

using actors::reactor;

struct manual_node::parts {
  explicit parts(const actors::node_options& options)
    : node(options, [](const actors::log_line&) {}) {}

  actors::node node;
  std::chrono::steady_clock::time_point now;
  std::vector<std::unique_ptr<client>> clients;
  std::vector<caf::actor> watchers;
  bool shut_down = false;

  auto& reactors() { return node.shared().reactors; }
  std::vector<actors::connection*> connections(reactor& on) {
    std::vector<actors::connection*> all;
    on.clients().for_each_connection([&](auto& x) { all.push_back(&x); });
    return all;
  }
  actors::connection& connection_of(const client& who) {
    for (auto& on : reactors())
      for (auto* x : connections(*on))
        if (const auto known = x->describe();
            known && known->client_id == who.id)
          return *x;
    throw std::runtime_error("no connection of " + who.id);
  }
  template <class F>
  auto sum(F&& f) {
    decltype(f(*reactors().front())) total{};
    for (auto& x : reactors())
      total += f(*x);
    return total;
  }
  template <class F>
  std::int64_t sum_sessions(F&& f) {
    return sum([&](reactor& on) {
      std::int64_t total = 0;
      on.clients().for_each_connection([&](actors::connection& x) {
        if (const auto* its = x.its_session())
          total += static_cast<std::int64_t>(f(*its));
      });
      return total;
    });
  }
};

manual_node::manual_node(const actors::node_options& options)
  : parts_(std::make_unique<parts>(options)) {
  for (auto& x : parts_->reactors()) {
    x->adopt_this_thread();
    parts_->now = std::max(parts_->now, x->now());
  }
  for (auto& x : parts_->reactors()) {
    x->turn(parts_->now);
    x->housekeeping().start();
  }
  auto& first = *parts_->reactors().front();
  first.shared().has_started.store(true); // as `node::start` does
  for (std::size_t i = 0; i < options.actors.shards; ++i)
    first.outboxes().to_shard(static_cast<std::uint16_t>(i),
                              shard::version_command{options.max_version});
  settle();
}

manual_node::~manual_node() {
  if (!parts_->shut_down)
    shut_down();
}

bool manual_node::take_turns() {
  bool worked = false;
  for (auto& on : parts_->reactors()) {
    for (auto& x : parts_->clients)
      worked |= x->pump();
    worked |= on->turn(parts_->now);
  }
  return worked;
}

void manual_node::run_until_idle() {
  // A few idle rounds: credit and what was retired need turns to pass.
  for (int idle = 0, rounds = 0; idle < 4; ++rounds) {
    idle = take_turns() ? 0 : idle + 1;
    if (rounds == 1'000'000)
      throw std::runtime_error("the node never becomes idle");
  }
}

void manual_node::advance(std::chrono::milliseconds time) {
  const auto target = parts_->now + time;
  run_until_idle();
  while (parts_->now < target) {
    auto next = target;
    for (auto& x : parts_->reactors())
      next = std::min(next, x->wheel().next());
    parts_->now = std::min(
      target,
      std::max(next, parts_->now + parts_->node.options().actors.wheel_tick));
    run_until_idle();
  }
}

void manual_node::settle() {
  run_until_idle();
  // What is sent at QoS 2 takes a few commits for each window of messages.
  if (parts_->node.options().actors.log_commit_delay != 0ms)
    advance(100 * parts_->node.options().actors.log_commit_delay);
}

client& manual_node::attach(std::size_t on, int send_buffer) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends)
      != 0)
    throw std::runtime_error("no socket pair");
  if (send_buffer != 0)
    ::setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &send_buffer,
                 sizeof send_buffer);
  auto& shared = parts_->node.shared();
  auto made = actors::spawn_pinned<actors::connection>(
    shared.system, *shared.reactors[on], actors::client_stream{ends[0]},
    shared.reactors[on]->scope(listener));
  made.self->begin(made.handle);
  parts_->clients.push_back(std::make_unique<client>(ends[1]));
  return *parts_->clients.back();
}

std::function<void()>
manual_node::attach_transport(std::size_t on,
                              std::unique_ptr<net::transport> transport) {
  auto& home = *parts_->reactors()[on];
  auto made = actors::spawn_pinned<actors::connection>(
    home.shared().system, home, actors::client_stream{std::move(transport)},
    home.scope(listener));
  made.self->begin(made.handle);
  return [&home, who = made.self->self()] {
    home.post([&home, who] {
      if (auto* x = home.clients().connection_of(who))
        x->on_ready(EPOLLIN);
    });
  };
}

client& manual_node::connect(std::size_t on, const connect_shape& shape) {
  auto& made = attach(on);
  made.connect(shape);
  settle();
  if (made.connacks != 1)
    throw std::runtime_error("no CONNACK for " + shape.id);
  return made;
}

void manual_node::subscribe(client& who, const std::string& filter,
                            const subscribe_shape& shape) {
  const auto before = who.subacks.size();
  who.subscribe(filter, shape);
  settle();
  if (who.subacks.size() != before + 1)
    throw std::runtime_error("no SUBACK for " + filter);
}

void manual_node::set_access(
  const std::shared_ptr<const actors::access_control>& to) {
  for (auto& x : parts_->reactors())
    x->set_access(to);
  run_until_idle();
}

void manual_node::send(const client& who, const actors::connection_mail& mail) {
  const auto& to = parts_->connection_of(who);
  to.here().clients().send(to.self(), mail);
}

void manual_node::route(const client& who, actors::client_event&& event) {
  const auto& to = parts_->connection_of(who);
  to.here().router().to_client(to.self(), std::move(event));
}

void manual_node::take_over(const client& who, bool discard) {
  send(who, actors::eviction{discard});
}

void manual_node::kick(const client& who) {
  const auto to =
    caf::actor_cast<actors::actor_of<actors::connection_interface>>(
      parts_->connection_of(who).ctrl());
  caf::anon_send(to, actors::kick{});
}

std::size_t manual_node::reactors() const noexcept {
  return parts_->reactors().size();
}

std::uint64_t manual_node::operator[](std::string_view dotted) const {
  for (const auto& x : actors::counter_descriptions)
    if (x.dotted == dotted)
      return parts_->sum(
        [&](reactor& on) { return (on.numbers().*x.member).load(); });
  throw std::runtime_error("no counter " + std::string{dotted});
}

std::uint64_t manual_node::credit_stalls() const {
  return parts_->sum(
    [](reactor& on) { return on.numbers().credit_stalls.load(); });
}

std::uint64_t manual_node::client_mails() const {
  constexpr auto kind = static_cast<std::size_t>(actors::actor_kind::other);
  return parts_->sum(
    [](reactor& on) { return on.numbers().kinds[kind].mails.load(); });
}

std::int64_t manual_node::in_flight() const {
  return parts_->sum_sessions(
    [](auto& x) { return x.rules().in_flight_count(); });
}

std::int64_t manual_node::queued() const {
  return parts_->sum_sessions([](auto& x) { return x.queued(); });
}

std::int64_t manual_node::queued_bytes() const {
  return parts_->sum(
    [](reactor& on) { return on.numbers().queued_bytes.load(); });
}

std::int64_t manual_node::offline_sessions() const {
  return parts_->sum(
    [](reactor& on) { return on.numbers().offline_sessions.load(); });
}

std::int64_t manual_node::retained() const {
  return parts_->sum([](reactor& on) { return on.numbers().retained.load(); });
}

std::int64_t manual_node::stored() const {
  return parts_->sum([](reactor& on) { return on.numbers().stored.load(); });
}

std::int64_t manual_node::subscriptions() const {
  return parts_->sum(
    [](reactor& on) { return on.numbers().subscriptions.load(); });
}

std::size_t manual_node::filters() const {
  return parts_->node.shared().index.size();
}

std::size_t manual_node::largest_queue() const {
  std::size_t largest = 0;
  parts_->sum_sessions([&](auto& x) {
    largest = std::max(largest, x.rules().queued());
    return 0;
  });
  return largest;
}

std::size_t manual_node::running_actors() const {
  return parts_->node.shared().system.registry().running();
}

std::future<void> manual_node::end_of_shard(std::size_t shard) {
  auto heard = std::make_shared<std::promise<void>>();
  auto watching = std::make_shared<std::promise<void>>();
  auto& shared = parts_->node.shared();
  // Nobody else has a handle, and an actor without one ends.
  parts_->watchers.push_back(shared.system.spawn(
    [watching](caf::event_based_actor* self,
               const std::shared_ptr<std::promise<void>>& to,
               const caf::actor& of) {
      self->set_down_handler([=](const caf::down_msg&) {
        to->set_value();
        self->quit();
      });
      self->monitor(of);
      watching->set_value();
      return caf::behavior{[](int) {}};
    },
    heard, caf::actor_cast<caf::actor>(shared.shards.at(shard))));
  // An actor that has ended already would answer on the watcher's own thread.
  watching->get_future().wait();
  return heard->get_future();
}

void manual_node::shut_down() {
  auto& shared = parts_->node.shared();
  parts_->shut_down = true;
  shared.stopping.store(true);
  for (auto& on : parts_->reactors())
    on->clients().send_to_all(actors::kick{reason_code::server_shutting_down});
  settle();
  for (auto& x : shared.shards)
    caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
  for (auto& x : parts_->reactors())
    caf::anon_send_exit(x->dispatcher_handle, caf::exit_reason::user_shutdown);
  run_until_idle();
  shared.graveyard.drain();
}

actors::node_options options_with(std::size_t reactors,
                                  std::chrono::milliseconds log_delay) {
  actors::node_options made;
  made.actors.reactors = reactors;
  made.actors.shards = 16; // answers of several shards interleave
  made.actors.log_commit_delay = log_delay;
  made.actors.wheel_tick = 5ms;
  made.actors.match_cache = 64;
  made.actors.slice = {0us, 64}; // long work is cut by its steps, not by time
  return made;
}

} // namespace troupe::test
