#pragma once
// What is done for the clients of a reactor once a second.

#include "net/timing_wheel.hpp"
#include "shard/client_ref.hpp"

#include <memory>
#include <vector>

namespace troupe::actors {

using shard::client_ref;
class connect_queue;
class client_reactor;
class reactor_load;
class shard_probes;
class stalled_requests;

/// Has sessions tell their shards how far they are, and quiet connections give
/// memory back. Closes connections whose requests get no answer. For the
/// reactor's thread.
class housekeeper final : private net::timing_wheel::timer {
public:
  explicit housekeeper(client_reactor& on);
  ~housekeeper() override;

  void start();
  /// Asks for `session::checkpoint` within a second.
  void checkpoint_later(client_ref who) { to_checkpoint_.push_back(who); }
  /// Asks for `session::resend_overdue` within a second.
  void resend_later(client_ref who) { to_resend_.push_back(who); }
  /// Asks for `connection::release_buffers` until it is quiet.
  void release_later(client_ref who) { to_release_.push_back(who); }
  connect_queue& connects() noexcept { return *connects_; }

private:
  void on_timer() override;
  void close_stalled();
  void measure_load();

  client_reactor& on_;
  std::vector<client_ref> to_checkpoint_;
  std::vector<client_ref> to_resend_;
  std::vector<client_ref> to_release_;
  std::unique_ptr<connect_queue> connects_;
  std::unique_ptr<stalled_requests> stalled_;
  std::unique_ptr<shard_probes> probes_;
  std::unique_ptr<reactor_load> load_;
  std::unique_ptr<reactor_load> load_with_reads_;
};

} // namespace troupe::actors
