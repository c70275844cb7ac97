#pragma once
// All model clients of a run, and what they do.

#include "tests/simulator/backends.hpp"
#include "tests/simulator/bad_lines.hpp"
#include "tests/simulator/client.hpp"
#include "tests/simulator/draws.hpp"
#include "tests/simulator/roamer.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace troupe::simulator {

struct crowd_shape {
  bool groups = true; ///< some are members of shared groups
  /// Large messages to `l/#`, and a client that need not get all of them.
  bool large = false;
  /// Adds transient clients that seldom leave: subscribers at each QoS, and
  /// publishers. Durable filters for some of their topics come and go.
  bool transient = false;
  /// The nodes have the `model_acl`, so the rights of clients can change.
  bool has_acl = false;
  std::size_t roamers = 4;
  /// The nodes have `machine_shape::short_queues`. Adds a group whose members
  /// read slowly and never leave.
  bool short_queues = false;
  /// Adds a group of `backends`.
  bool has_backends = false;
  /// Adds the devices of `bad_lines`.
  bool has_bad_lines = false;
  /// A group stores its messages even if all its members are transient.
  bool is_cluster = false;
};

/// Clients that publish, subscribe, are slow, and come and go as they like;
/// one that asks for retained messages, and one that is to get all Wills.
class crowd : private draws {
public:
  struct new_connection {
    int fd = -1;               ///< the client's end; -1: it has nowhere to go
    std::uint64_t process = 0; ///< see `machine::process`
  };

  crowd(random_source& random, history& seen, trace& notes,
        const crowd_shape& shape,
        std::function<new_connection(const client&)> attach);

  std::vector<std::unique_ptr<client>>& all() noexcept { return clients_; }
  client& watcher() noexcept { return *clients_[watcher_]; }
  /// Null without `crowd_shape::has_backends`.
  backends* backend_group() noexcept {
    return backends_ ? &*backends_ : nullptr;
  }
  /// Null without `crowd_shape::has_bad_lines`.
  bad_lines* doors() noexcept { return doors_ ? &*doors_ : nullptr; }
  /// One of them does something.
  void act();
  /// Each roamer takes a step, and some client publishes for them.
  void roam();
  /// All clients acknowledge again. Those with a session or an old socket
  /// connect, and so do those that seldom leave.
  void everybody_comes();
  /// Moves the bytes of all clients. @returns whether there were any.
  bool pump();
  /// Pumps the clients whose connections a node has closed, so that they know
  /// it before another client can receive their Wills.
  void notice_closes();
  /// It connects, perhaps while it is connected.
  void come(client& x);

private:
  void dial(client& x, bool clean_start);
  /// Connects, and may send more without waiting for CONNACK.
  void come_hastily(std::size_t at);
  void connected_acts(std::size_t at);
  /// Pumps the clients whose sockets have one of these events of poll(2).
  bool pump_ready(short events);
  void member_acts(client& x);
  void steady_group_acts();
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
  std::function<new_connection(const client&)> attach_;
  std::vector<std::unique_ptr<client>> clients_;
  std::vector<roamer> roamers_; ///< Their clients are the last ones.
  /// Its members and then its publisher, which precede the roamers.
  std::vector<client*> steady_group_;
  std::optional<backends> backends_; ///< Their clients follow `steady_group_`.
  std::optional<bad_lines> doors_;   ///< Their clients follow the backends.
  bool large_;
  bool has_acl_;
  std::size_t idler_ = 0;   ///< It only sends PINGREQ.
  std::size_t hoarder_ = 0; ///< it gets what is large; or the first client
  std::size_t watcher_ = 0;
  std::size_t reader_ = 0;
  std::size_t first_member_ = 0; ///< and up to `reader_`
  // The clients of `crowd_shape::transient` follow the watcher, in this order.
  std::size_t first_sender_ = 0;
  std::size_t visitor_ = 0;
};

} // namespace troupe::simulator
