#pragma once
// A socket with TLS and one end of a link on it.

#include "cluster/links/link_end.hpp"
#include "cluster/links/node_tls.hpp"
#include "cluster/links/turns.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::cluster::links {

class connection;

/// Who has connections. Everything comes on their thread.
class connection_owner {
public:
  /// As `link_events::judge`.
  virtual std::optional<ending> judge(connection& x, const hello& theirs,
                                      hello& own) = 0;
  virtual void on_up(connection& x, const hello& theirs) = 0;
  virtual bool on_message(connection& x, std::uint16_t channel,
                          const base::shared_bytes& bytes) = 0;
  virtual void on_full(connection& x, bool full) = 0;
  /// Once, however far it came. The connection may still have to tell its peer.
  virtual void on_end(connection& x, const ending& why) = 0;
  /// After `on_end`: the socket is closed, nothing follows.
  virtual void on_closed(connection& x) = 0;

protected:
  ~connection_owner() = default;
};

/// What it is made with.
struct connection_options {
  hello own;
  link_end::role role = link_end::role::is_dialed;
  node_id expected = node_id::none; ///< whom it has dialed
  link_limits limits;
};

/// Whoever has the turn may use it; its own handlers wait for theirs. The owner
/// outlives it, and so do the turns.
class connection final : public std::enable_shared_from_this<connection>,
                         private link_events {
public:
  /// @throws std::bad_alloc
  connection(connection_owner& owner, links::turns& turns,
             boost::asio::ip::tcp::socket socket,
             std::shared_ptr<const node_tls> tls,
             const connection_options& options);
  ~connection();

  void start();
  /// Notices what did not happen; see `link_end::tick`.
  void tick(time_point now);
  /// Has to be followed by `flush`, once for any number of messages.
  bool send(std::uint16_t channel, std::string bytes) {
    return link_.send(channel, std::move(bytes));
  }
  void release(std::size_t bytes) { link_.release(bytes); }
  /// Writes what waits, as far as the socket takes it. Tells the owner of
  /// nothing but `on_full`.
  void flush();
  /// Ends the link, tells the peer, and closes in the background.
  void end(cause why, const std::string& text);
  /// Closes at once.
  void close();

  const link_end& link() const noexcept { return link_; }
  /// Of the peer's certificate.
  const std::vector<std::string>& names() const noexcept {
    return tls_.peer_names();
  }
  const tls_session& tls() const noexcept { return tls_; }
  bool authenticated() const noexcept { return tls_.established(); }
  const std::string& address() const noexcept { return address_; }
  links::lane lane() const noexcept { return link_.lane(); }
  std::uint64_t bytes_sent() const noexcept { return bytes_sent_; }
  std::uint64_t bytes_received() const noexcept { return bytes_received_; }

private:
  std::optional<ending> judge(const hello& theirs, hello& own) override;
  void on_up(const hello& theirs) override;
  bool on_message(std::uint16_t channel,
                  const base::shared_bytes& bytes) override;
  void on_full(bool full) override;
  void on_end(const ending& why) override;

  void read();
  void has_read(boost::system::error_code error, std::size_t size);
  void check_tls();
  /// Writes `tls_.out()`. @returns false if some is left, or nothing can be.
  bool write();
  void close_when_told();

  connection_owner& owner_;
  links::turns& turns_;
  boost::asio::ip::tcp::socket socket_;
  std::string address_;
  tls_session tls_;
  link_end link_;
  std::chrono::milliseconds patience_; ///< for the end to be read by the peer
  std::vector<std::uint8_t> in_;
  std::vector<std::uint8_t> plain_out_;
  std::size_t written_ = 0; ///< of `tls_.out()`
  bool reading_ = false;
  bool writing_ = false; ///< the socket is full
  bool more_posted_ = false;
  bool told_ = false; ///< all was written, and the peer knows that it was
  std::optional<time_point> close_at_;
  std::uint64_t bytes_sent_ = 0;
  std::uint64_t bytes_received_ = 0;
};

} // namespace troupe::cluster::links
