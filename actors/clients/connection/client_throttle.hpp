#pragma once
// The rate limits, backpressure and admission control of one client.

#include "actors/clients/connection/pace.hpp"
#include "actors/clients/connection/publish_gate.hpp"
#include "protocol/codec.hpp"

#include <chrono>
#include <memory>

namespace troupe::actors {

class client_link;
class client_publisher;
class session;

/// Decides whether a client has to wait for `wait_reason::pace` or
/// `wait_reason::gate`. It allocates nothing for a client that has no rate
/// limit and has never waited. For the reactor's thread.
class client_throttle {
public:
  using time_point = std::chrono::steady_clock::time_point;
  using duration = std::chrono::steady_clock::duration;

  // ---- the pace; true means that the client waits until `paced_until` ------

  /// Charges the rates of the client's listener.
  bool charge(const client_link& client, std::uint64_t messages,
              std::uint64_t bytes);
  /// Charges a PUBLISH to the rates of the client's tenant.
  bool charge_tenant(const client_link& client, std::size_t bytes,
                     bool may_wait);
  /// Charges a shadow or job request to `devices.request_rate`.
  bool charge_request(const client_link& client, std::string_view client_id,
                      std::string_view device);
  /// Always makes the client wait. See `client_link::slow_down`.
  void slow_down(client_reactor& on, const client_publisher& publisher,
                 std::size_t bytes);
  /// The next three are only for a client that waits.
  time_point paced_until() const noexcept { return pace_->go_on_at(); }
  void end_pace_at(time_point when) noexcept { pace_->put_off(when); }
  /// `paced_until` has come. It is put off while the client's commits are late.
  /// @param publisher  null during the login
  /// @returns whether the wait is over.
  bool end_pace(client_reactor& on, const client_publisher* publisher);

  // ---- the gate; true means that `connection::admitted` follows ------------

  gate_pass& pass();
  /// False if a PUBLISH passes without `waits_for_gate`.
  bool needs_gate(const publish_gate& gate) const noexcept {
    return pass_ || !gate.is_open();
  }
  /// @param publisher  null if the packet may not wait
  /// @param buffered  the bytes of the PUBLISH and those behind it
  /// @param waited  is `client_link::gate_wait`, which this updates.
  bool waits_for_gate(const client_link& client, session* publisher,
                      const protocol::frame& in, std::size_t buffered,
                      duration& waited);
  /// A large PUBLISH may have to wait before the rest of it is read.
  bool waits_for_memory(const client_link& client, int socket,
                        protocol::bytes_view begun, duration& waited);
  /// How many bytes the next read may take while no packet waits.
  std::size_t read_limit(const publish_gate& gate,
                         std::size_t buffered) const noexcept;
  void admitted(time_point now) noexcept;
  /// Returns the reservation of a connection that has ended.
  void release(publish_gate& gate) noexcept {
    if (pass_)
      gate.release(*pass_);
  }

private:
  pace& ensure_pace(time_point now);

  std::unique_ptr<pace> pace_;
  std::unique_ptr<gate_pass> pass_;
};

} // namespace troupe::actors
