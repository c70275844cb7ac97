#pragma once
// The links of a node with all others.

#include "cluster/links/hello.hpp"
#include "cluster/links/link_end.hpp"
#include "cluster/links/node_tls.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::links {

/// A node that is to be dialed.
struct peer_address {
  node_id node = node_id::none;
  std::string address;           ///< `HOST:PORT`; empty: it dials this node
  std::uint64_t incarnation = 0; ///< the latest that was seen; 0: none
  bool lost = false; ///< it is not expected to answer, so that is not logged
};

struct hub_options {
  /// Cluster, node, names and incarnation; the rest is set by the hub.
  hello own;
  std::string bind; ///< `ADDRESS:PORT`; port 0: any that is free
  certificate_files certificates;
  link_limits limits;
  std::chrono::milliseconds connect_timeout{3'000};
  /// Pauses between attempts to reach a peer: doubled from the first to the
  /// second, and shortened by up to a half at random.
  std::chrono::milliseconds retry_min{50};
  std::chrono::milliseconds retry_max{2'000};
  /// Connections that have not introduced themselves; beyond it the oldest of
  /// them is closed.
  std::size_t strangers_max = 64;
  /// Waiting bytes for one peer above which `send` refuses in the bulk lane.
  std::size_t bulk_queue_max = 1'073'741'824;
};

/// A message on its way to a peer.
struct letter {
  node_id to = node_id::none;
  links::lane lane = lane::bulk;
  std::uint16_t channel = 0; ///< whatever the owner means by it
  std::string bytes;
};

struct lane_status {
  bool up = false;
  bool full = false;             ///< bulk lane; see `hub_events::on_full`
  std::uint64_t connections = 0; ///< that came up
  std::uint64_t failures = 0;    ///< attempts of this node that did not
  std::uint64_t bytes_sent = 0;  ///< with TLS, like `bytes_received`
  std::uint64_t bytes_received = 0;
  std::uint64_t messages_sent = 0;
  std::uint64_t messages_received = 0;
  std::uint64_t messages_dropped = 0; ///< for which `send` returned false, too
  std::uint64_t waiting = 0;          ///< bytes
  std::chrono::microseconds round_trip{0}; ///< 0: not measured yet
  ending last_end; ///< of the last connection or attempt; `unknown`: none
};

struct peer_status {
  node_id node = node_id::none;
  std::string name; ///< empty until it was met
  std::string address;
  std::uint64_t incarnation = 0;
  std::array<lane_status, lanes> of; ///< by `lane`
};

enum class severity : std::uint8_t { info, warning };

/// What the hub tells, one after the other, on its own thread; `on_full` on one
/// that sends, too. None of these may block, throw, or call `hub::stop`; all
/// else of the hub may be called.
class hub_events {
public:
  /// Whether a node that has introduced itself, with a certificate of its own,
  /// may be connected. @returns std::nullopt, or why not: see `not_a_member`
  /// and `removed`, whose texts are for both sides.
  virtual std::optional<ending> admit(const hello& own,
                                      const hello& theirs) = 0;
  /// A node with a certificate of its own is on the other side of a recovery
  /// (`supersedes` tells which side is the newer one). The link is refused.
  virtual void on_recovery(const hello& /*own*/, const hello& /*theirs*/) {}
  virtual void on_up(lane x, const hello& theirs) = 0;
  /// Messages that were on their way in this lane are lost, or not: nobody
  /// knows.
  virtual void on_down(node_id peer, lane x, const ending& why) = 0;
  /// An attempt of this node to reach a peer has failed; others follow.
  /// `cause::connection_refused` comes at once when the peer's process is dead
  /// or a firewall rejects it; a refusal lasts until its cause is fixed.
  virtual void on_unreachable(node_id peer, lane x, const ending& why) = 0;
  /// @param bytes  borrowed until this returns, unless they are `kept()`.
  /// @returns whether the owner is done with them; if not, it calls
  ///          `hub::release` later, and the peer has to hold back meanwhile.
  virtual bool on_message(node_id peer, lane x, std::uint16_t channel,
                          const base::shared_bytes& bytes) = 0;
  /// The bulk lane to a peer has more waiting than it should (then the owner
  /// had better send no more), or has not any more. It is not full when it
  /// comes up.
  virtual void on_full(node_id peer, bool full) = 0;
  virtual void log(severity how, std::string_view line) = 0;

protected:
  ~hub_events() = default;
};

/// The address cannot be used.
class listen_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Listens, dials all peers, and keeps a connection for each lane with each. It
/// has a thread of its own. Everything may be called from any thread.
class hub {
public:
  /// Listens; nothing is accepted or dialed before `start`.
  /// @param events  outlives the hub.
  /// @throws listen_error, net::tls_error  saying what to do.
  hub(const hub_options& options, hub_events& events);
  ~hub(); ///< stops
  hub(const hub&) = delete;
  hub& operator=(const hub&) = delete;

  /// @param senders_write  false: threads that send may have file tables of
  ///        their own, so only the links' thread may write to the sockets.
  void start(bool senders_write = true);
  /// Tells the peers, closes everything within a second or so, and waits for
  /// that. Nothing is told any more when it returns.
  void stop();

  std::uint16_t port() const noexcept;
  /// The nodes that are to be connected from now on. One that was among them
  /// and is not any more is disconnected as `removed`; `hub_events::admit` has
  /// to refuse it from then on.
  void set_peers(std::vector<peer_address> peers);
  /// Reads the certificate files again. Open links go on, unless the peer's
  /// certificate is now revoked or its CA is no longer trusted.
  /// @throws net::tls_error  the earlier ones stay in use.
  void reload_certificates(const certificate_files& files);
  /// Runs `work` later, as one of the `hub_events`, unless the hub stops first.
  void run_as_event(std::function<void()> work);
  /// Sets `hello::copy_entries` for the next handshakes.
  void set_copy_entries(std::uint64_t entries);
  /// Sets `hello::settings` for the next handshakes.
  void set_settings(std::string settings);

  /// @returns false: the message was dropped, since the lane is not up, too
  ///          much waits in it, or the peer takes none of that length.
  bool send(letter x);
  /// The same for all that one turn of a reactor has to send, with one lock and
  /// at most one wake-up. @returns how many were dropped; empties `all`.
  /// Either writes to the sockets at once, as far as they take it, unless the
  /// links' thread is busy with them.
  std::size_t send(std::vector<letter>& all);
  /// The owner is done with messages of the bulk lane of `bytes` bytes, for
  /// which `on_message` returned false.
  void release(node_id peer, std::size_t bytes);

  /// As it was within the last fraction of a second.
  std::vector<peer_status> status() const;

private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace troupe::cluster::links
