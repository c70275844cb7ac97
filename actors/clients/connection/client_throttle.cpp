#include "actors/clients/connection/client_throttle.hpp"

#include "actors/clients/access/client_access.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/devices/device_hub.hpp"
#include "protocol/repair.hpp"

#include <algorithm>
#include <limits>
#include <sys/socket.h>

namespace troupe::actors {

namespace {

/// How long a publisher is not read before it is looked whether it may be:
/// when commits are late, and when queues are long.
constexpr std::chrono::milliseconds commits_every{100};
constexpr std::chrono::milliseconds queues_every{1'000};
/// While queues are long a client may publish so much in that time.
constexpr std::size_t bytes_meanwhile = 65'536;
/// With this many waiting publishers, each gets only a small share of a node.
constexpr std::int64_t crowded_gate = 32;

/// Linux enlarges the buffer of a socket that is read in large bursts.
/// Thousands of full ones exhaust its memory for TCP, and then all clients lose
/// packets.
void keep_receive_buffer_small(int fd) noexcept {
  constexpr int small_max = 256 << 10; // Shrinking a buffer would drop data.
  int size = 0;
  socklen_t length = sizeof size;
  if (::getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, &length) != 0
      || size > small_max)
    return;
  size /= 2; // The kernel doubles it.
  ::setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
}

bool commits_late(const client_reactor& on,
                  const client_publisher* publisher) noexcept {
  return publisher != nullptr
         && commit_bound::exceeded(publisher->uncommitted_bytes(),
                                   on.overload_limits(), true);
}

} // namespace

// ---- the pace --------------------------------------------------------------

pace& client_throttle::ensure_pace(time_point now) {
  if (!pace_)
    pace_ = std::make_unique<pace>(now);
  return *pace_;
}

bool client_throttle::charge(const client_link& client, std::uint64_t messages,
                             std::uint64_t bytes) {
  const auto now = client.here().now();
  return ensure_pace(now).charge(client.scope().options(), messages, bytes,
                                 now);
}

bool client_throttle::charge_tenant(const client_link& client,
                                    std::size_t bytes, bool may_wait) {
  auto& on = client.here();
  const auto due =
    client_access::publish_delay(on, client.account(), bytes, may_wait);
  if (due)
    ensure_pace(on.now()).put_off(*due);
  return due.has_value();
}

bool client_throttle::charge_request(const client_link& client,
                                     std::string_view client_id,
                                     std::string_view device) {
  const auto now = client.here().now();
  auto& hub = *client.here().shared().devices;
  if (device != client_id)
    ensure_pace(now).serve_others();
  const auto due = hub.limiter.charge(
    {client.tenant_name(), client_id, pace_ && pace_->serves_others()}, device,
    now);
  if (!due)
    return false;
  hub.count(devices::counter::requests_throttled);
  if (*due <= now)
    return false;
  auto& paced = ensure_pace(now);
  paced.put_off(std::max(*due, paced.go_on_at()));
  return true;
}

void client_throttle::slow_down(client_reactor& on,
                                const client_publisher& publisher,
                                std::size_t bytes) {
  // Only what is committed gets less by itself. What is queued may wait for
  // acknowledgements behind what this client publishes: it is read a little.
  const auto part = std::chrono::duration_cast<std::chrono::milliseconds>(
    queues_every * std::min(bytes, bytes_meanwhile) / bytes_meanwhile);
  const auto time = commits_late(on, &publisher) ? commits_every : part;
  ensure_pace(on.now()).slow_down(on.now() + time);
}

bool client_throttle::end_pace(client_reactor& on,
                               const client_publisher* publisher) {
  if (pace_->waits_for_load() && commits_late(on, publisher)) {
    pace_->put_off(on.now() + commits_every);
    return false;
  }
  pace_->go_on();
  return true;
}

// ---- the gate --------------------------------------------------------------

gate_pass& client_throttle::pass() {
  if (!pass_)
    pass_ = std::make_unique<gate_pass>();
  return *pass_;
}

bool client_throttle::waits_for_gate(const client_link& client,
                                     session* publisher,
                                     const protocol::frame& in,
                                     std::size_t buffered, duration& waited) {
  auto& on = client.here();
  auto& gate = on.gate();
  if (pass_) {
    gate.release(*pass_);
    // The packets that pass in one turn have waited together.
    if (pass_->waited.count() != 0 || pass_->changed_at != on.now())
      waited = std::exchange(pass_->waited, {});
    if (pass_->allowance >= in.size) {
      pass_->allowance -= static_cast<std::uint32_t>(in.size);
      return false;
    }
    pass_->allowance = 0;
  }
  if (gate.is_open() || publisher == nullptr)
    return false;
  if (const auto packet = protocol::decode_publish(in, client.version());
      !packet
      || publisher->publisher().needs_no_shard(*publisher, packet.value()))
    return false;
  gate.wait(client.self(), client.tenant_name(), pass(), in.size, buffered);
  // A large packet has waited for its reservation already.
  if (in.size > publish_gate::large_packet)
    pass_->waited = waited;
  pass_->changed_at = on.now();
  return true;
}

bool client_throttle::waits_for_memory(const client_link& client, int socket,
                                       protocol::bytes_view begun,
                                       duration& waited) {
  if (pass_ && pass_->reserved != 0)
    return false;
  // The connection has accepted as much of the header as there is.
  const auto length = protocol::decode_padded_integer(begun.subspan(1)).value();
  if (!length || length->value <= publish_gate::large_packet)
    return false;
  auto& on = client.here();
  const bool waits =
    !on.gate().reserve(client.self(), client.tenant_name(), pass(),
                       1 + length->size + length->value);
  pass_->changed_at = on.now();
  waited = {};
  if (waits
      && on.numbers().publishers_waiting.load(std::memory_order_relaxed)
           >= crowded_gate)
    keep_receive_buffer_small(socket);
  return waits;
}

std::size_t client_throttle::read_limit(const publish_gate& gate,
                                        std::size_t buffered) const noexcept {
  if (gate.is_open() && !gate.has_waiting())
    return std::numeric_limits<std::size_t>::max();
  const std::size_t reserved = pass_ ? pass_->reserved : 0;
  const auto missing = reserved - std::min(reserved, buffered);
  return std::max<std::size_t>(missing, publish_gate::quantum);
}

void client_throttle::admitted(time_point now) noexcept {
  pass_->waited += now - std::exchange(pass_->changed_at, now);
}

} // namespace troupe::actors
