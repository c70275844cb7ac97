#pragma once
// Who may come in.

#include "actors/clients/client_reactor.hpp"
#include "net/tcp.hpp"
#include "net/unix_socket.hpp"

#include <string>

namespace troupe::actors {

/// One listening socket of one reactor; the reactors share the address. Takes
/// connections, or puts them off when a limit is reached.
class listener final : public pinned_on<client_reactor>,
                       private net::socket_handler,
                       private net::timing_wheel::timer {
public:
  /// Opens the socket, on the reactor's thread. An error is in `error()`.
  listener(caf::actor_config& config, client_reactor& on,
           const listener_state& of, const net::endpoint& address);
  ~listener() override;

  const char* name() const override { return "listener"; }
  const std::error_code& error() const noexcept { return error_; }
  /// With the port that the kernel chose, if none was given.
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method)
  net::endpoint address() const { return net::endpoint::local_of(fd_); }

private:
  /// Runs on the reactor of the only shard, which all messages pass.
  struct load_timer final : net::timing_wheel::timer {
    explicit load_timer(listener& of) : owner(of) {}
    void on_timer() override { owner.review_load(); }
    listener& owner;
  };

  void receive(caf::type_erased_tuple&) override {}
  void on_end() override;
  void on_ready(std::uint32_t events) override;
  void on_timer() override;
  /// Stops accepting for a moment: the backlog holds who comes meanwhile.
  void pause(std::chrono::milliseconds time);
  /// Whether `max_conn_rate` allows another connection now.
  bool in_time(listener_intake& of);
  bool admitted(const net::endpoint& peer);
  /// Leaves new clients to the other reactors while this one is the limit.
  void review_load();
  void close();

  const listener_state& scope_;
  int fd_ = -1;
  net::socket_file file_; ///< of a Unix socket
  std::error_code error_;
  bool paused_ = false;
  bool is_spared_ = false;
  load_timer load_timer_{*this};
};

} // namespace troupe::actors
