#include "cluster/links/connection.hpp"

#include "net/tcp.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>

namespace troupe::cluster::links {

namespace asio = boost::asio;

namespace {

using clock = std::chrono::steady_clock;

/// Of strangers, and of nodes.
constexpr std::size_t small_read = 4'096;
constexpr std::size_t large_read = 262'144;
/// Bytes that one connection writes before others have their turn.
constexpr std::size_t write_at_once = 262'144;

/// One thread reads one connection at a time.
std::span<std::uint8_t> plain_room() {
  alignas(8) thread_local std::array<std::uint8_t, large_read> room;
  return room;
}

} // namespace

connection::connection(connection_owner& owner, links::turns& turns,
                       asio::ip::tcp::socket socket,
                       std::shared_ptr<const node_tls> tls,
                       const connection_options& options)
  : owner_(owner),
    turns_(turns),
    socket_(std::move(socket)),
    address_(net::endpoint::peer_of(socket_.native_handle()).to_string()),
    tls_(std::move(tls), options.role == link_end::role::dials),
    link_(*this, options.limits, options.own, options.role, options.expected,
          clock::now()),
    patience_(std::min<std::chrono::milliseconds>(options.limits.silence_max,
                                                  std::chrono::seconds{1})),
    in_(small_read) {
  boost::system::error_code ignored;
  socket_.non_blocking(true, ignored);
  net::set_no_delay(socket_.native_handle());
}

connection::~connection() = default;

void connection::start() {
  read();
  flush();
}

// ---- reading ----------------------------------------------------------------

void connection::read() {
  if (reading_ || !socket_.is_open())
    return;
  reading_ = true;
  socket_.async_read_some(
    asio::buffer(in_),
    turns_.wait([self = shared_from_this()](boost::system::error_code error,
                                            std::size_t size) {
      self->reading_ = false;
      if (self->socket_.is_open())
        self->has_read(error, size);
    }));
}

void connection::has_read(boost::system::error_code error, std::size_t size) {
  if (error) {
    link_.lost(cause::closed, error == asio::error::eof
                                ? address_ + " has closed the connection"
                                : "the connection with " + address_
                                    + " broke: " + error.message());
    return close();
  }
  bytes_received_ += size;
  if (link_.has_ended()) // only the end of the stream is still of interest
    return read();
  const auto now = clock::now();
  tls_.feed(bytes_view{in_}.first(size));
  const auto room = plain_room();
  for (auto got = room.size(); got == room.size();) {
    got = tls_.read(room);
    link_.receive(room.first(got), now);
  }
  tls_.feed({}); // `in_` may move
  check_tls();
  if (tls_.established() && in_.size() != large_read)
    in_.resize(large_read);
  flush();
  read();
}

void connection::check_tls() {
  if (!tls_.trouble().empty())
    link_.lost(tls_.is_refusal() ? cause::wrong_certificate : cause::closed,
               address_ + ": " + tls_.trouble());
  else if (tls_.ended())
    link_.lost(cause::closed, address_ + " has closed the connection");
}

// ---- writing ----------------------------------------------------------------

void connection::flush() {
  std::size_t sent = 0;
  while (socket_.is_open() && !writing_ && write()) {
    if (!tls_.established() || !link_.has_output())
      break;
    if (sent >= write_at_once) {
      // Others first; what they do may bring this here again before.
      if (!std::exchange(more_posted_, true))
        asio::post(socket_.get_executor(),
                   turns_.wait([self = shared_from_this()] {
                     self->more_posted_ = false;
                     self->flush();
                   }));
      return;
    }
    plain_out_.clear();
    link_.output(plain_out_, write_at_once, clock::now());
    tls_.write(plain_out_);
    sent += plain_out_.size();
    if (!tls_.trouble().empty() || tls_.ended())
      asio::post(
        socket_.get_executor(),
        turns_.wait([self = shared_from_this()] { self->check_tls(); }));
  }
  if (link_.has_ended())
    close_when_told();
}

bool connection::write() {
  auto& out = tls_.out();
  while (written_ < out.size()) {
    boost::system::error_code error;
    const auto size = socket_.write_some(
      asio::buffer(out.data() + written_, out.size() - written_), error);
    written_ += size;
    bytes_sent_ += size;
    if (error == asio::error::would_block) {
      writing_ = true;
      socket_.async_wait(
        asio::ip::tcp::socket::wait_write,
        turns_.wait([self = shared_from_this()](boost::system::error_code) {
          self->writing_ = false;
          self->flush();
        }));
      return false;
    }
    if (error) {
      // Reading tells what the peer has said before, if anything.
      out.clear();
      written_ = 0;
      told_ = true;
      return false;
    }
  }
  out.clear();
  written_ = 0;
  return true;
}

/// The peer has to read why the link has ended before the socket is closed:
/// closing it with unread bytes resets the connection, and drops what is on its
/// way.
void connection::close_when_told() {
  if (!socket_.is_open() || writing_)
    return;
  if (!told_) {
    told_ = true;
    tls_.finish();
    if (!write())
      return;
  }
  boost::system::error_code ignored;
  socket_.shutdown(asio::ip::tcp::socket::shutdown_send, ignored);
}

// ---- the link ---------------------------------------------------------------

void connection::tick(time_point now) {
  if (close_at_ && now >= *close_at_)
    return close();
  link_.tick(now);
  flush();
}

void connection::end(cause why, const std::string& text) {
  link_.end(why, text);
  flush();
}

void connection::close() {
  if (!socket_.is_open())
    return;
  const auto self = shared_from_this(); // the owner may let go of it
  boost::system::error_code ignored;
  socket_.close(ignored);
  link_.lost(cause::closed, "closed");
  owner_.on_closed(*this);
}

std::optional<ending> connection::judge(const hello& theirs, hello& own) {
  return owner_.judge(*this, theirs, own);
}
void connection::on_up(const hello& theirs) { owner_.on_up(*this, theirs); }
bool connection::on_message(std::uint16_t channel,
                            const base::shared_bytes& bytes) {
  return owner_.on_message(*this, channel, bytes);
}
void connection::on_full(bool full) { owner_.on_full(*this, full); }
void connection::on_end(const ending& why) {
  close_at_ = clock::now() + patience_;
  owner_.on_end(*this, why);
}

} // namespace troupe::cluster::links
