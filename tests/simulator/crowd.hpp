#pragma once
// All model clients of a run, and what they do.

#include "tests/simulator/client.hpp"
#include "tests/simulator/draws.hpp"

#include <functional>
#include <memory>
#include <vector>

namespace troupe::simulator {

struct crowd_shape {
  bool groups = true; ///< some are members of shared groups
  /// Large messages to `l/#`, and a client that need not get all of them.
  bool large = false;
  /// Adds transient clients that seldom leave: subscribers at each QoS, and
  /// publishers. Durable filters for some of their topics come and go.
  bool transient = false;
};

/// Clients that publish, subscribe, are slow, and come and go as they like;
/// one that asks for retained messages, and one that is to get all Wills.
class crowd : private draws {
public:
  /// @param attach  the client's end of a new connection; -1: nobody listens.
  crowd(random_source& random, history& seen, trace& notes,
        const crowd_shape& shape, std::function<int(const client&)> attach);

  std::vector<std::unique_ptr<client>>& all() noexcept { return clients_; }
  client& watcher() noexcept { return *clients_[watcher_]; }
  /// One of them does something.
  void act();
  /// The clients of `crowd_shape::transient` connect unless they are connected.
  void transient_clients_come();
  /// It connects, perhaps while it is connected.
  void come(client& x);

private:
  void member_acts(client& x);
  void hoarder_acts(client& x);
  void reader_acts(client& x);
  void listener_acts(client& x);
  void sender_acts(client& x);
  void visitor_acts(client& x);
  void general_acts(client& x);
  void publish(client& x);
  void break_connection(client& x);

  history& seen_;
  trace& notes_;
  std::function<int(const client&)> attach_;
  std::vector<std::unique_ptr<client>> clients_;
  bool large_;
  std::size_t hoarder_ = 0; ///< it gets what is large; or the first client
  std::size_t watcher_ = 0;
  std::size_t reader_ = 0;
  std::size_t first_member_ = 0; ///< and up to `reader_`
  // The clients of `crowd_shape::transient` follow the watcher, in this order.
  std::size_t first_sender_ = 0;
  std::size_t visitor_ = 0;
};

} // namespace troupe::simulator
