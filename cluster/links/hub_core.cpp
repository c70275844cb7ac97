#include "cluster/links/hub_core.hpp"

#include "cluster/links/beginning.hpp"
#include "cluster/links/refusals.hpp"
#include "net/tcp.hpp"

#include <boost/asio/ip/v6_only.hpp>

#include <algorithm>
#include <cstring>
#include <ranges>

namespace troupe::cluster::links {

namespace asio = boost::asio;
using asio::ip::tcp;
using namespace std::chrono_literals;

hub_core::hub_core(asio::io_context& io, const hub_options& options,
                   hub_events& events, mailbox& mail,
                   std::shared_ptr<const node_tls> tls)
  : io_(io),
    options_(options),
    events_(events),
    mail_(mail),
    tls_(std::move(tls)),
    acceptor_(io),
    accept_again_(io),
    ticks_(io) {
  const auto& limits = options_.limits;
  tick_interval_ =
    std::max(5ms, std::min({limits.ping_interval, limits.silence_max / 4,
                            limits.handshake_timeout / 4})
                    / 2);
  listen(options_.bind);
}

hub_core::~hub_core() = default;

void hub_core::listen(const std::string& address) {
  const auto at = net::endpoint::parse(address);
  if (!at)
    throw listen_error("\"" + address
                       + "\" is not an address to listen on: it must be "
                         "ADDRESS:PORT, such as 192.0.2.1:7000");
  tcp::endpoint where;
  std::memcpy(where.data(), at->data(), at->size());
  where.resize(at->size());
  boost::system::error_code error;
  const auto step = [&](auto&& f) {
    if (!error)
      f();
  };
  step([&] { acceptor_.open(where.protocol(), error); });
  step(
    [&] { acceptor_.set_option(tcp::acceptor::reuse_address{true}, error); });
  if (where.protocol() == tcp::v6())
    step([&] { acceptor_.set_option(asio::ip::v6_only{true}, error); });
  step([&] { acceptor_.bind(where, error); });
  step([&] { acceptor_.listen(tcp::acceptor::max_listen_connections, error); });
  if (error)
    throw listen_error("cannot listen for the other nodes of the cluster on "
                       + address + ": " + error.message());
}

std::uint16_t hub_core::port() const {
  return acceptor_.local_endpoint().port();
}

void hub_core::start() {
  accept();
  tick();
}

std::vector<std::shared_ptr<connection>> hub_core::all_connections() const {
  return {std::from_range, connections_ | std::views::values
                             | std::views::transform(&entry::its)};
}

void hub_core::stop() {
  stopping_ = true;
  boost::system::error_code ignored;
  acceptor_.close(ignored);
  accept_again_.cancel();
  for (auto& [node, its] : peers_)
    for (auto& one : its.of) {
      one.retry.cancel();
      if (one.dialing)
        one.dialing->cancel();
    }
  for (const auto& x : all_connections())
    x->end(cause::stopped, who(options_.own) + " stops");
  if (connections_.empty())
    io_.stop();
}

void hub_core::use(std::shared_ptr<const node_tls> tls) {
  tls_ = std::move(tls);
  for (const auto& x : all_connections())
    if (const auto& theirs = x->link().peer(); theirs && !x->link().has_ended())
      if (const auto refused = distrust(*x, *theirs))
        x->end(refused->why, refused->text);
}

std::optional<ending> hub_core::distrust(const connection& x,
                                         const hello& theirs) const {
  const auto problem = x.tls().problem_under(*tls_);
  if (problem.empty())
    return std::nullopt;
  return ending{cause::wrong_certificate,
                who(options_.own)
                  + " no longer accepts the certificate with which "
                  + who(theirs) + " connected: " + problem
                  + ". That node can connect again with a valid certificate"};
}

// ---- connections ------------------------------------------------------------

void hub_core::accept() {
  acceptor_.async_accept(
    turns_.wait([this](boost::system::error_code error, tcp::socket socket) {
      if (stopping_)
        return;
      if (error) {
        // Mostly a lack of descriptors, which does not pass at once.
        log(node_id::none, {cause::unreachable, {}},
            "cannot accept connections from other nodes: " + error.message());
        accept_again_.expires_after(100ms);
        accept_again_.async_wait(
          turns_.wait([this](boost::system::error_code cancelled) {
            if (!cancelled)
              accept();
          }));
        return;
      }
      limit_strangers();
      connection_options how;
      how.own = options_.own;
      how.limits = options_.limits;
      const auto its = begin(std::move(socket), how).its;
      its->start();
      accept();
    }));
}

/// Room for one more that has not said who it is.
void hub_core::limit_strangers() {
  std::size_t strangers = 0;
  const entry* oldest = nullptr;
  for (const auto& [x, its] : connections_)
    if (its.node == node_id::none) {
      ++strangers;
      if (oldest == nullptr || its.number < oldest->number)
        oldest = &its;
    }
  if (oldest != nullptr && strangers >= options_.strangers_max)
    std::shared_ptr{oldest->its}->close();
}

hub_core::entry& hub_core::begin(tcp::socket socket,
                                 const connection_options& options) {
  auto how = options;
  how.limits.history_max /= std::max<std::size_t>(peers_.size(), 2);
  auto made =
    std::make_shared<connection>(static_cast<connection_owner&>(*this), turns_,
                                 std::move(socket), tls_, how);
  auto& its = connections_[made.get()];
  its.its = std::move(made);
  its.number = ++last_number_;
  its.node = options.expected;
  its.dials = options.role == link_end::role::dials;
  return its;
}

void hub_core::tick() {
  const auto now = std::chrono::steady_clock::now();
  for (const auto& x : all_connections())
    x->tick(now);
  publish();
  ticks_.expires_after(tick_interval_);
  ticks_.async_wait(turns_.wait([this](boost::system::error_code cancelled) {
    if (!cancelled)
      tick();
  }));
}

void hub_core::publish() {
  std::vector<peer_status> all;
  for (auto& [node, its] : peers_) {
    auto& one = all.emplace_back();
    one.node = node;
    one.name = its.name;
    one.address = its.address;
    one.incarnation = its.rules.incarnation();
    for (std::size_t i = 0; i < lanes; ++i) {
      auto& to = one.of[i];
      to = its.of[i].status;
      if (const auto& up = its.of[i].up) {
        add(to, *up);
        to.waiting = up->link().waiting();
        to.round_trip = up->link().counters().round_trip;
        mail_.set_waiting(node, static_cast<lane>(i), to.waiting);
      }
    }
  }
  mail_.publish(std::move(all));
}

void hub_core::add(lane_status& to, const connection& x) {
  const auto& counted = x.link().counters();
  to.bytes_sent += x.bytes_sent();
  to.bytes_received += x.bytes_received();
  to.messages_sent += counted.messages_sent;
  to.messages_received += counted.messages_received;
  to.messages_dropped += counted.messages_dropped;
}

void hub_core::log(node_id member, const ending& why, const std::string& line) {
  if (why.why == cause::start_taken || why.why == cause::not_ready
      || why.why == cause::stopped)
    return; // these are no faults
  // A peer may send any number as its cause.
  const auto kind = name_of(why.why) == "unknown" ? cause::unknown : why.why;
  const auto kept_back =
    gate_.pass(member, kind, std::chrono::steady_clock::now());
  if (!kept_back)
    return;
  events_.log(severity::warning,
              *kept_back == 0 ? line
                              : line + " (and " + std::to_string(*kept_back)
                                  + " more times since this was last logged)");
}

void hub_core::deliver_mail() {
  letters_.clear();
  mail_.take(letters_);
  std::vector<std::shared_ptr<connection>> written;
  const letter* last = nullptr;
  connection* to = nullptr;
  for (auto& x : letters_) {
    if (last == nullptr || last->to != x.to || last->lane != x.lane) {
      const auto& up = peer(x.to).at(x.lane).up;
      to = up.get();
      if (up && std::find(written.begin(), written.end(), up) == written.end())
        written.push_back(up);
    }
    last = &x;
    if (to != nullptr)
      to->send(x.channel, std::move(x.bytes));
  }
  for (const auto& x : written) {
    x->flush();
    if (!x->link().has_ended())
      mail_.set_waiting(x->link().peer()->node, x->lane(), x->link().waiting());
  }
}

void hub_core::release(node_id from, std::size_t bytes) {
  if (const auto its = peer(from).at(lane::bulk).up) {
    its->release(bytes);
    its->flush();
  }
}

// ---- what connections tell --------------------------------------------------

std::optional<ending> hub_core::judge(connection& x, const hello& theirs,
                                      hello& own) {
  // The files may have been reloaded during the TLS handshake.
  if (auto refused = distrust(x, theirs))
    return refused;
  const auto& names = x.names();
  if (std::find(names.begin(), names.end(), theirs.node_name) == names.end())
    return wrong_certificate(own, theirs, names);
  if (!are_one(own, theirs)) { // only after a recovery
    events_.on_recovery(own, theirs);
    return compare(own, theirs, node_id::none);
  }
  if (auto refused = events_.admit(own, theirs))
    return refused;
  auto& its = connections_.at(&x);
  auto& from = peer(theirs.node);
  its.node = theirs.node;
  if (!its.place)
    its.place = from.rules.begin(own);
  auto made = from.rules.judge(*its.place, own, theirs);
  close(theirs.node, made.give_way);
  // A node without data is no copy: it has only forgotten its earlier starts.
  if (made.refused && made.refused->why != cause::duplicate
      && !has_data(theirs))
    return start_taken(own, theirs, from.rules.incarnation() + 1);
  return made.refused;
}

void hub_core::on_up(connection& x, const hello& theirs) {
  auto& its = connections_.at(&x);
  auto& from = peer(theirs.node);
  close(theirs.node, from.rules.come_up(*its.place, theirs));
  auto& at = from.at(theirs.lane);
  if (its.dials)
    at.in_handshake = false;
  at.up = its.its;
  at.failures = 0;
  at.status.up = true;
  ++at.status.connections;
  from.name = theirs.node_name;
  gate_.forget(theirs.node);
  mail_.open(theirs.node, theirs.lane, theirs.message_max);
  events_.log(severity::info, who(theirs) + " at " + x.address()
                                + " is connected on the channel "
                                + std::string{name_of(theirs.lane)});
  events_.on_up(theirs.lane, theirs);
}

bool hub_core::on_message(connection& x, std::uint16_t channel,
                          const base::shared_bytes& bytes) {
  const auto& from = *x.link().peer();
  return events_.on_message(from.node, from.lane, channel, bytes);
}

void hub_core::on_full(connection& x, bool full) {
  const auto& to = *x.link().peer();
  peer(to.node).at(to.lane).status.full = full;
  events_.on_full(to.node, full);
}

void hub_core::on_end(connection& x, const ending& why) {
  const auto its = connections_.at(&x);
  if (its.node == node_id::none) {
    if (!stopping_)
      log(node_id::none, why,
          "a connection from " + x.address()
            + " was not accepted: " + why.text);
    return;
  }
  auto& from = peer(its.node);
  if (its.place)
    from.rules.end(*its.place);
  const auto lane = x.lane();
  auto& at = from.at(lane);
  if (at.up == its.its) {
    at.up.reset();
    add(at.status, x);
    at.status.up = at.status.full = false;
    at.status.last_end = why;
    mail_.close(its.node, lane);
    events_.log(why.why == cause::stopped ? severity::info : severity::warning,
                "the connection with node " + to_string(its.node) + " \""
                  + from.name + "\" on the channel "
                  + std::string{name_of(lane)} + " has ended: " + why.text);
    events_.on_down(its.node, lane, why);
    return plan(from, lane, 0ms);
  }
  if (its.dials) {
    at.in_handshake = false;
    return failed(from, lane, why);
  }
  if (why.why != cause::duplicate)
    log(its.node, why,
        "node " + to_string(its.node) + " at " + x.address()
          + " was not connected: " + why.text);
  plan(from, lane, pause_after(at.failures, false));
}

void hub_core::on_closed(connection& x) {
  connections_.erase(&x);
  if (stopping_ && connections_.empty())
    io_.stop();
}

} // namespace troupe::cluster::links
