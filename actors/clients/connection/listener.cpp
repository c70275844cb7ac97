#include "actors/clients/connection/listener.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/observation/reactor_load.hpp"
#include "net/first_input.hpp"

#include <cerrno>
#include <unistd.h>

namespace troupe::actors {

listener::listener(caf::actor_config& config, client_reactor& on,
                   const listener_state& of, const net::endpoint& address)
  : pinned_on(config, on),
    scope_(of) {
  const auto& x = of.options();
  error_ = x.kind == listener_kind::local
             ? net::listen_local(x.bind, x.mode, x.backlog, fd_)
             : net::listen(address, x.backlog, fd_);
  if (!error_ && x.kind == listener_kind::local)
    file_ = net::socket_file{x.bind};
  else if (!error_)
    net::stamp_input(fd_);
  if (!error_ && !on.watch(fd_, EPOLLIN, *this))
    error_ = {errno, std::generic_category()};
  if (!error_ && x.kind != listener_kind::local && on.index() == 0
      && on.dials().reactors > 1)
    on.wheel().arm(load_timer_, on.now() + std::chrono::seconds{1});
}

listener::~listener() { close(); }

void listener::close() {
  file_.remove();
  if (fd_ >= 0)
    ::close(fd_);
  fd_ = -1;
}

void listener::on_end() {
  net::timing_wheel::disarm(*this);
  net::timing_wheel::disarm(load_timer_);
  if (fd_ < 0)
    return;
  if (!paused_)
    here().unwatch(fd_, *this);
  close();
}

void listener::review_load() {
  const auto& all = here().shared().reactors;
  const auto others = static_cast<std::uint32_t>(all.size() - 1);
  std::uint32_t sum = 0;
  for (std::size_t i = 1; i < all.size(); ++i)
    sum += all[i]->numbers().busy_permille.load();
  const bool has_one_log = here().dials().shards == 1;
  const bool is_limit =
    has_one_log
    && reactor_load::is_limit(is_spared_, here().numbers().busy_permille.load(),
                              sum / others);
  if (is_limit != is_spared_
      && net::spare_first_listener(fd_, is_limit ? others : 0))
    is_spared_ = is_limit;
  if (has_one_log || is_spared_)
    here().wheel().arm(load_timer_, here().now() + std::chrono::seconds{1});
}

bool listener::admitted(const net::endpoint& peer) {
  auto& numbers = here().numbers();
  const auto most = scope_.options().max_connections;
  if (most != 0
      && scope_.connections().load(std::memory_order_relaxed) >= most) {
    count(numbers.accept_refused_limit);
    here().log({.level = log_level::warning,
                .cause = "accept.refused",
                .text = "the listener has reached max_connections",
                .peer = peer.to_string(),
                .listener = scope_.id()});
    return false;
  }
  return true;
}

bool listener::in_time(listener_intake& of) {
  const auto& rate = scope_.options().max_conn_rate;
  if (here().now() - of.window >= rate.per) {
    of.window = here().now();
    of.in_window = 0;
  }
  if (of.in_window < rate.count + rate.burst)
    return true;
  count(here().numbers().accept_refused_rate);
  here().log({.level = log_level::info,
              .cause = "accept.paced",
              .text = "connections arrive faster than max_conn_rate allows, so "
                      "they have to wait",
              .listener = scope_.id()});
  return false;
}

void listener::on_ready(std::uint32_t) {
  if (!here().shared().takes_clients.load()) {
    pause(std::chrono::milliseconds{10});
    return;
  }
  auto& numbers = here().numbers();
  auto& intake = scope_.intake();
  // A few at a time: clients that are connected already get their turn.
  for (int taken = 0; taken < 64; ++taken) {
    // Each reactor takes connections; a limit holds for all of them together.
    const bool paced = scope_.options().max_conn_rate.count != 0;
    std::unique_lock limits(intake.taking, std::defer_lock);
    if (paced || scope_.options().max_connections != 0)
      limits.lock();
    if (paced && !in_time(intake)) {
      pause(std::chrono::milliseconds{100});
      return;
    }
    auto fresh = net::accept(fd_);
    if (fresh.fd < 0) {
      if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS
          || errno == ENOMEM) {
        count(numbers.accept_failed);
        here().log({.level = log_level::error,
                    .cause = "accept.resources",
                    .text =
                      "a connection cannot be accepted because no file "
                      "descriptors or memory are left: raise the limit of open "
                      "files (ulimit -n) or set node.own_file_tables = true",
                    .listener = scope_.id()});
        pause(std::chrono::milliseconds{500});
      }
      return;
    }
    if (paced)
      ++intake.in_window;
    count(numbers.accept_total);
    if (!admitted(fresh.peer)) {
      ::close(fresh.fd);
      continue;
    }
    if (scope_.options().nodelay)
      net::set_no_delay(fresh.fd);
    net::set_keepalive(fresh.fd, scope_.options().tcp_keepalive);
    auto made =
      spawn_pinned<connection>(here().shared().system, here(),
                               client_stream{fresh.fd}, scope_, fresh.peer);
    if (limits.owns_lock())
      limits.unlock(); // it is counted
    made.self->begin(std::move(made.handle));
  }
}

void listener::pause(std::chrono::milliseconds time) {
  paused_ = true;
  here().unwatch(fd_, *this);
  here().wheel().arm(*this, here().now() + time);
}

void listener::on_timer() {
  if (fd_ < 0)
    return;
  paused_ = false;
  here().watch(fd_, EPOLLIN, *this);
}

} // namespace troupe::actors
