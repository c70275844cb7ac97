#include "actors/clients/connection/publish_gate.hpp"

#include "actors/clients/connection/connection.hpp"
#include "protocol/hash.hpp"

#include <algorithm>
#include <limits>

namespace troupe::actors {

namespace {

constexpr std::chrono::seconds reservation_period{1};
/// See `publish_window::take_trickle`.
constexpr std::size_t trickle_turns = 8;
constexpr std::uint32_t trickle_bytes = 1'024;

} // namespace

publish_gate::publish_gate(client_reactor& on, const overload_options& options)
  : reactor_(on),
    window_(options, on.dials().reactors) {
  set_options(options);
}

void publish_gate::set_options(const overload_options& options) {
  window_.set_options(options);
  ahead_budget_.bytes_max =
    options.max_inflight_bytes / reactor_.dials().reactors;
  input_bytes_max_ =
    options.enable ? 2 * options.max_inflight_bytes / reactor_.dials().reactors
                   : std::numeric_limits<std::size_t>::max();
}

publish_window::figures publish_gate::read_figures() const {
  constexpr auto relaxed = std::memory_order_relaxed;
  auto& node = reactor_.shared();
  const auto own = reactor_.index();
  auto credit = node.credits.to_shards(own).used();
  publish_window::figures all;
  auto& is_congested =
    node.clustered() ? all.cluster_is_behind : all.consumers_are_starved;
  for (const auto& other : node.reactors) {
    const auto& numbers = other->numbers();
    all.commit_load += numbers.commit_load.load(relaxed);
    all.uncommitted_bytes += numbers.uncommitted_bytes.load(relaxed);
    is_congested |= numbers.congested_shards.load(relaxed) != 0;
    credit = std::max(credit, node.credits.between(own, other->index()).used());
  }
  // Without any credit, the reactor would not read its consumers either.
  all.lacks_credit = credit >= (reactor_.tuning().credit + 1) / 2;
  all.storage_is_behind = reactor_.is_storage_behind();
  all.has_many_sockets = reactor_.has_many_sockets();
  return all;
}

void publish_gate::begin_turn() {
  const auto now = reactor_.now();
  if (has_waiting() || window_.is_due(now))
    window_.begin_turn(read_figures(), !publishers_.empty(), now);
  if (now >= period_ends_) {
    period_ends_ = now + reservation_period;
    reserved_[++period_ % reserved_.size()] = 0;
  }
}

bool publish_gate::is_ready() const noexcept {
  return (!publishers_.empty()
          && (window_.has_budget() || window_.is_turn_limited()
              || window_.has_trickle()))
         || (!receivers_.empty() && has_input_room());
}

void publish_gate::count_wait(slowed_by cause) {
  auto& numbers = reactor_.numbers();
  count(numbers.overload_slowed);
  count(numbers.publishers_slowed[static_cast<std::size_t>(cause)]);
  count(numbers.publishers_waiting, std::int64_t{1});
}

void publish_gate::wait(shard::client_ref who, std::string_view tenant,
                        gate_pass& pass, std::size_t packet,
                        std::size_t buffered) {
  const auto bytes = std::max(packet, std::min<std::size_t>(buffered, quantum));
  waiting_bytes_ += bytes > large_packet ? bytes : 0;
  publishers_.add(protocol::hash64(tenant),
                  {who, static_cast<std::uint32_t>(bytes), pass.served_until,
                   static_cast<std::uint32_t>(bytes - packet)});
  count_wait(window_.cause());
}

void publish_gate::serve() {
  auto& clients = reactor_.clients();
  auto& slice = reactor_.slice();
  // A client that is served may wait again, and then has its next turn later.
  auto trickle = window_.take_trickle() ? trickle_turns : 0;
  for (auto left = publishers_.size(); left != 0 && !slice.over(); --left) {
    if (!window_.has_budget()
        && (trickle-- == 0 || publishers_.next_bytes() > trickle_bytes))
      break;
    ++turns_;
    const auto next = publishers_.take();
    count(reactor_.numbers().publishers_waiting, std::int64_t{-1});
    waiting_bytes_ -= next.bytes > large_packet ? next.bytes : 0;
    slice.did(1);
    if (auto* client = clients.connection_of(next.who)) {
      auto& pass = client->pass();
      pass.served_until = next.served_until;
      pass.allowance = next.bytes;
      client->admitted();
    }
  }
  while (!receivers_.empty() && has_input_room()) {
    const auto next = receivers_.take();
    ++turns_;
    count(reactor_.numbers().publishers_waiting, std::int64_t{-1});
    if (auto* client = clients.connection_of(next.who)) {
      client->pass().received_until = next.served_until;
      add_reservation(client->pass(), next.bytes);
      client->admitted();
    }
  }
}

// ---- large packets ---------------------------------------------------------

bool publish_gate::has_input_room() const noexcept {
  return waiting_bytes_ + reserved_[0] + reserved_[1] < input_bytes_max_;
}

void publish_gate::add_reservation(gate_pass& pass,
                                   std::uint32_t bytes) noexcept {
  release(pass);
  pass.reserved = bytes;
  pass.reserved_in = period_;
  reserved_[period_ % reserved_.size()] += bytes;
}

bool publish_gate::reserve(shard::client_ref who, std::string_view tenant,
                           gate_pass& pass, std::size_t packet) {
  const auto bytes = static_cast<std::uint32_t>(packet);
  if (receivers_.empty() && has_input_room()) {
    add_reservation(pass, bytes);
    return true;
  }
  receivers_.add(protocol::hash64(tenant), {who, bytes, pass.received_until});
  count_wait(publishers_.empty() ? slowed_by::input : window_.cause());
  return false;
}

void publish_gate::release(gate_pass& pass) noexcept {
  if (period_ - pass.reserved_in < reserved_.size())
    reserved_[pass.reserved_in % reserved_.size()] -= pass.reserved;
  pass.reserved = 0;
}

} // namespace troupe::actors
