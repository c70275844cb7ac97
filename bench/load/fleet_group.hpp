#pragma once
// Clients of one kind that are spread over the nodes of a cluster.

#include "bench/load/event_loop.hpp"
#include "bench/load/histogram.hpp"
#include "bench/load/options.hpp"

#include <atomic>
#include <deque>
#include <functional>
#include <optional>

namespace troupe::bench {

/// The schedule of a run, in stamps. The main thread writes `begin` last.
struct fleet_schedule {
  static constexpr std::int64_t never = INT64_MAX;

  std::atomic<std::int64_t> begin{never}; ///< of the warm-up
  std::atomic<std::int64_t> measured_from{never};
  std::atomic<std::int64_t> end{never};
  std::atomic<bool> is_over{false}; ///< the clients are to disconnect

  bool is_loading(instant now) const {
    return to_stamp(now) >= begin && to_stamp(now) < end;
  }
  bool measures(std::int64_t stamp) const {
    return stamp >= measured_from && stamp < end;
  }
};

/// Makes the topic or the filter with a number.
using topic_maker = std::function<std::string(std::uint64_t)>;

struct group_plan {
  std::string prefix; ///< of the client identifiers, before their numbers
  std::uint32_t count = 0;
  bool durable = false;
  bool will = false;
  topic_maker filter{}; ///< by client; empty if the clients do not subscribe
};

/// Connects and subscribes its clients, and keeps them alive. A durable client
/// that loses its connection returns. `run()` has a thread of its own, so that
/// a busy group does not delay the others; other threads read only the atomic
/// members until it has returned.
class fleet_group : protected event_handler {
public:
  fleet_group(const options& o, const fleet_schedule& schedule,
              group_plan plan);

  /// Returns when the schedule is over, or after setting `has_failed`.
  void run();

  const group_plan& plan() const { return plan_; }

  std::atomic<bool> is_ready{false}; ///< every client has been served once
  std::atomic<bool> has_failed{false};
  std::string failure;
  std::uint32_t disconnected = 0; ///< clients that lost a connection
  std::uint32_t absent = 0;       ///< CONNACKs without the expected session
  histogram arrival_latency;      ///< from the TCP connect to the SUBACK
  instant ready_at;

protected:
  /// Queues what is due, and returns when it wants to be called again.
  virtual instant advance(instant) { return instant::max(); }
  /// Queues a PINGREQ.
  virtual void ping(client& c);
  /// Whether the client has written only a part of a control packet.
  virtual bool is_within_packet(const client&) const { return false; }
  /// Disconnects all clients. They return at `until`.
  void leave(instant until);

  void greet(client& c) override;
  void connected(client& c, const connack& answer) override;
  void subscribed(client& c, bytes_view reasons) override;
  void delivered(client&, const arrival&) override {}
  void foreign(client&) override {}
  void acknowledged(client&, std::uint16_t, std::uint8_t) override {}
  void fill(client&) override {}
  void closed(client& c, const std::string& why) override;

  const options& options_;
  const fleet_schedule& schedule_;
  std::deque<client> clients_;
  std::optional<link_layers> layers_; ///< only if there is more than TCP
  std::optional<event_loop> loop_;

private:
  struct history {
    instant opened_at;
    bool was_served = false;
    bool was_disconnected = false;
  };

  std::string client_id(const client& c) const;
  void open(client& c);
  void open_due(instant now);
  void ping_due(instant now);
  void served(client& c);
  void disconnect_all();

  const group_plan plan_;
  std::vector<address> nodes_;
  std::vector<address> sources_;
  std::vector<history> histories_;                    ///< by client
  std::deque<std::pair<instant, client*>> to_return_; ///< by time
  std::uint32_t opened_ = 0;
  std::uint32_t served_ = 0;
  instant began_at_;
  std::uint64_t pings_ = 0;
};

} // namespace troupe::bench
