#pragma once
// The data that the clients of all reactors share.

#include "actors/clients/access/admission.hpp"
#include "actors/clients/client_news.hpp"
#include "actors/clients/connection/drain_gate.hpp"
#include "actors/clients/discard_log.hpp"
#include "actors/devices/device_shared.hpp"
#include "actors/routing/exclusive_filters.hpp"

namespace troupe::actors {

class client_reactor;
class stream_budget;
class suspect_table;

/// Makes room for a login whose tenant is at `max_sessions`. Thread-safe.
class place_finder {
public:
  /// Does not block. If it returns true, the connection gets `claim_late` when
  /// a session of the tenant has ended for it, or else `claim_refused`.
  virtual bool ask_for_place(const std::string& tenant, client_ref who) = 0;

protected:
  ~place_finder() = default;
};

struct client_shared : device_shared {
  client_shared(caf::actor_system& actors, const node_options& settings,
                log_sink sink);
  ~client_shared();

  std::vector<client_reactor*> reactors; ///< by index
  actors::admission admission;
  client_news news;
  discard_log discards;
  drain_gate drain;
  exclusive_filters exclusive;
  const std::shared_ptr<stream_budget> stream_memory;
  const std::unique_ptr<suspect_table> suspects;
  /// Null: no session is ended for a login. It must outlive the reactors' run.
  std::atomic<place_finder*> places{nullptr};

  std::atomic<std::size_t> connections{0};
  std::atomic<bool> takes_clients{true}; ///< else those that come wait
  /// From then on nobody new is taken, unless a majority answers again. A node
  /// that wakes up from a pause reads CONNECTs before it finds itself
  /// `cut_off`.
  std::atomic<shard::time_point> claims_until{shard::never};
  /// The process has more memory than it should: nobody new is taken.
  std::atomic<bool> memory_high{false};
  std::atomic<bool> relieves_queues{false}; ///< see `relieve_queues`

  /// Ends all clients, or those that `by` is for, on their reactors. Any
  /// thread.
  void end_clients(const kick& by);
};

} // namespace troupe::actors
