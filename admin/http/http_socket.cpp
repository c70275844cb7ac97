#include "admin/http/http_socket.hpp"

#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>

#include <cerrno>
#include <span>
#include <sys/socket.h>
#include <utility>

namespace troupe::admin {

namespace asio = boost::asio;

namespace {

boost::system::error_code last_error() {
  return {errno, boost::system::system_category()};
}

} // namespace

http_socket::http_socket(tcp::socket socket,
                         std::shared_ptr<const net::tls_context> context)
  : socket_(std::move(socket)) {
  if (context)
    tls_.emplace(socket_.native_handle(), std::move(context));
}

http_socket::greeting http_socket::look_at_greeting() {
  char first = 0;
  if (::recv(socket_.native_handle(), &first, 1, MSG_PEEK) != 1)
    return greeting::none;
  if (first < 'A' || first > 'Z') // a method of HTTP; TLS begins with 22
    return greeting::tls;
  tls_.reset();
  return greeting::plain;
}

void http_socket::read_tls(asio::mutable_buffer to, handler f) {
  if (!tls_->has_more())
    return wait_to_read(to, std::move(f));
  asio::post(socket_.get_executor(), [this, to, f = std::move(f)]() mutable {
    const auto got =
      tls_->read({static_cast<std::uint8_t*>(to.data()), to.size()});
    if (got > 0)
      return f({}, static_cast<std::size_t>(got));
    if (got < 0 && errno == EAGAIN) // a part of a record
      return wait_to_read(to, std::move(f));
    f(got == 0 ? asio::error::eof : last_error(), 0);
  });
}

void http_socket::wait_to_read(asio::mutable_buffer to, handler f) {
  // What the handshake has to say comes first: no answer comes without.
  const bool writes = tls_->wants_flush();
  socket_.async_wait(
    writes ? tcp::socket::wait_write : tcp::socket::wait_read,
    [this, to, writes, f = std::move(f)](const error_code& error) mutable {
      if (error)
        return f(error, 0);
      if (writes && !tls_->flush() && errno != EAGAIN)
        return f(last_error(), 0);
      tls_->begin_reading(false);
      const auto got =
        tls_->read({static_cast<std::uint8_t*>(to.data()), to.size()});
      if (got > 0)
        return f({}, static_cast<std::size_t>(got));
      if (got < 0 && errno == EAGAIN)
        return wait_to_read(to, std::move(f));
      f(got == 0 ? asio::error::eof : last_error(), 0);
    });
}

std::size_t http_socket::write_some(const parts& from, error_code& error) {
  if (!tls_)
    return socket_.write_some(from, error);
  if (tls_->wants_flush()) {
    error = asio::error::would_block;
    return 0;
  }
  std::array<iovec, 2> all{};
  for (std::size_t i = 0; i < from.size(); ++i)
    all[i] = {const_cast<void*>(from[i].data()), from[i].size()};
  const auto taken = tls_->write(all);
  if (taken < 0) {
    error = errno == EAGAIN ? asio::error::would_block : last_error();
    return 0;
  }
  if (!tls_->wants_flush())
    return static_cast<std::size_t>(taken);
  held_ = static_cast<std::size_t>(taken);
  error = asio::error::would_block;
  return 0;
}

void http_socket::write_aside(std::string_view what) {
  error_code ignored;
  const auto taken =
    write_some({asio::buffer(what.data(), what.size()), {}}, ignored);
  held_ = 0;
  if (taken != 0 && taken != what.size())
    socket_.shutdown(tcp::socket::shutdown_both, ignored);
}

void http_socket::write_tls(const parts& from, handler f) {
  socket_.async_wait(tcp::socket::wait_write, [this, from, f = std::move(f)](
                                                const error_code& error) {
    if (error)
      return f(error, 0);
    if (!tls_->flush())
      return f(errno == EAGAIN ? error_code{} : last_error(), 0);
    if (held_ != 0)
      return f({}, std::exchange(held_, 0));
    error_code wrong;
    const auto taken = write_some(from, wrong);
    f(wrong == asio::error::would_block ? error_code{} : wrong, taken);
  });
}

void http_socket::shutdown_send() {
  error_code ignored;
  if (tls_)
    tls_->end(tls_->trouble().empty());
  socket_.shutdown(tcp::socket::shutdown_send, ignored);
}

void http_socket::close() {
  error_code ignored;
  if (tls_ && socket_.is_open() && !tls_->wants_flush())
    tls_->end(tls_->trouble().empty());
  socket_.close(ignored);
}

} // namespace troupe::admin
