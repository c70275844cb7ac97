#pragma once
// What the thread of a hub does. Internal to cluster/links/.

#include "cluster/links/connection.hpp"
#include "cluster/links/dialer.hpp"
#include "cluster/links/log_gate.hpp"
#include "cluster/links/mailbox.hpp"
#include "cluster/links/pairing.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <map>
#include <memory>
#include <random>

namespace troupe::cluster::links {

/// Whoever has the turn may use it; what its thread does later waits for one.
/// Made before the thread that runs `io`.
class hub_core final : private connection_owner {
public:
  /// @throws listen_error
  hub_core(boost::asio::io_context& io, const hub_options& options,
           hub_events& events, mailbox& mail,
           std::shared_ptr<const node_tls> tls);
  ~hub_core();

  links::turns& turns() noexcept { return turns_; }
  std::uint16_t port() const;
  void start();
  /// Stops `io` when the peers have been told.
  void stop();
  void set_peers(const std::vector<peer_address>& peers);
  /// Replaces the TLS context, and ends the links that it would not accept.
  void use(std::shared_ptr<const node_tls> tls);
  void deliver_mail();
  void set_copy_entries(std::uint64_t entries) {
    options_.own.copy_entries = entries;
  }
  void set_settings(const std::string& list) { options_.own.settings = list; }
  void release(node_id peer, std::size_t bytes);

private:
  struct lane_state {
    explicit lane_state(boost::asio::io_context& io) : retry(io) {}
    std::shared_ptr<connection> up;
    std::shared_ptr<dialer> dialing;
    bool in_handshake = false; ///< a connection that was dialed here
    unsigned failures = 0;     ///< since it was up
    boost::asio::steady_timer retry;
    lane_status status; ///< without what `up` has counted
  };
  struct peer_state {
    peer_state(boost::asio::io_context& io, node_id its_node)
      : node(its_node),
        of{lane_state{io}, lane_state{io}} {}
    lane_state& at(lane x) { return of[static_cast<std::size_t>(x)]; }
    node_id node;
    std::string name;
    std::string address; ///< empty: is not dialed
    bool listed = false; ///< by `set_peers`
    bool lost = false;   ///< see `peer_address`
    pairing rules;
    std::array<lane_state, lanes> of;
  };
  struct entry {
    std::shared_ptr<connection> its;
    std::uint64_t number = 0;     ///< in the order in which they began
    node_id node = node_id::none; ///< which it was dialed for, or has said
    std::optional<pairing::place> place;
    bool dials = false;
  };

  // Connections: hub_core.cpp.
  void listen(const std::string& address);
  void accept();
  void limit_strangers();
  /// A copy, because a connection that closes leaves `connections_`.
  std::vector<std::shared_ptr<connection>> all_connections() const;
  entry& begin(boost::asio::ip::tcp::socket socket,
               const connection_options& options);
  void tick();
  void publish();
  /// Returns why the current TLS context refuses the peer of `x`, or nothing.
  std::optional<ending> distrust(const connection& x,
                                 const hello& theirs) const;
  static void add(lane_status& to, const connection& x);
  void log(node_id member, const ending& why, const std::string& line);
  std::optional<ending> judge(connection& x, const hello& theirs,
                              hello& own) override;
  void on_up(connection& x, const hello& theirs) override;
  bool on_message(connection& x, std::uint16_t channel,
                  const base::shared_bytes& bytes) override;
  void on_full(connection& x, bool full) override;
  void on_end(connection& x, const ending& why) override;
  void on_closed(connection& x) override;

  // Peers: hub_peers.cpp.
  peer_state& peer(node_id node);
  void close(node_id node, const std::vector<pairing::place>& places);
  /// Dials after a pause if the lane has no connection then.
  void plan(peer_state& to, lane x, std::chrono::milliseconds pause);
  void dial(peer_state& to, lane x);
  void failed(peer_state& to, lane x, const ending& why);
  std::chrono::milliseconds pause_after(unsigned failures, bool refused);
  void forget(peer_state& gone);

  links::turns turns_;
  boost::asio::io_context& io_;
  hub_options options_;
  hub_events& events_;
  mailbox& mail_;
  std::shared_ptr<const node_tls> tls_;
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer accept_again_;
  boost::asio::steady_timer ticks_;
  std::chrono::milliseconds tick_interval_;
  std::map<connection*, entry> connections_;
  std::uint64_t last_number_ = 0;
  std::map<node_id, peer_state> peers_;
  std::vector<letter> letters_;
  log_gate gate_{std::chrono::seconds{30}};
  std::minstd_rand random_{std::random_device{}()};
  bool stopping_ = false;
};

} // namespace troupe::cluster::links
