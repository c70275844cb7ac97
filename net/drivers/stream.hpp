#pragma once
// A TCP connection, with TLS or without, whose calls block.

#include "net/drivers/endpoint.hpp"
#include "net/drivers/tls.hpp"

struct ssl_st;

namespace troupe::net::drivers {

/// For protocols whose bytes are our business. One thread at a time; SIGPIPE is
/// ignored by the process. All calls throw `failure`, after which the stream is
/// of no use: `misconfigured` for a certificate that is refused, else
/// `unavailable`, also when the peer has closed.
class stream {
public:
  stream(const endpoint& to, const tls_options& tls, const patience& limit);
  stream(const stream&) = delete;
  stream& operator=(const stream&) = delete;
  ~stream();

  /// Writes all of `bytes`.
  void write(std::string_view bytes, const patience& limit);
  /// Reads at least one byte. @returns how many.
  std::size_t read(std::span<char> into, const patience& limit);
  /// Likewise, but silence is no failure. What has come already is read even
  /// without patience. @returns 0 if nothing came.
  std::size_t read_if_any(std::span<char> into, const patience& limit);
  /// For a library that insists on knowing the socket.
  int descriptor() const { return socket_; }

private:
  stream(std::string peer, int socket);
  void shake_hands(const std::string& name, const tls_options& tls,
                   const patience& limit);
  /// After a call of the socket or of TLS has moved nothing: waits until it is
  /// worth repeating. @returns false if patience is over.
  bool wait_after(long result, short events, const patience& limit);
  [[noreturn]] void fail_in_tls() const;
  [[noreturn]] void time_out() const;

  std::string peer_; ///< for messages
  int socket_;
  ssl_st* tls_ = nullptr;
};

} // namespace troupe::net::drivers
