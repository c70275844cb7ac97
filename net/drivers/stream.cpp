#include "net/drivers/stream.hpp"

#include "net/drivers/failure.hpp"
#include "net/openssl.hpp"

#include <climits>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace troupe::net::drivers {
namespace {

int at_most_int(std::size_t size) {
  return static_cast<int>(std::min<std::size_t>(size, INT_MAX));
}

} // namespace

stream::stream(std::string peer, int socket)
  : peer_{std::move(peer)},
    socket_{socket} {}

// It delegates, so that the destructor runs if the handshake throws.
stream::stream(const endpoint& to, const tls_options& tls,
               const patience& limit)
  : stream{to.text(), connect_socket(to, limit)} {
  if (tls.enable)
    shake_hands(tls.server_name.empty() ? to.host : tls.server_name, tls,
                limit);
}

stream::~stream() {
  SSL_free(tls_);
  ::close(socket_);
}

void stream::shake_hands(const std::string& name, const tls_options& tls,
                         const patience& limit) {
  ERR_clear_error();
  tls_ = SSL_new(tls.context.get());
  if (tls_ == nullptr || SSL_set_fd(tls_, socket_) != 1
      || SSL_set1_host(tls_, name.c_str()) != 1)
    throw unavailable("cannot start TLS: " + net::openssl_error());
  SSL_set_options(tls_, SSL_OP_IGNORE_UNEXPECTED_EOF);
  if (!is_address(name)) // RFC 6066, 3
    SSL_ctrl(tls_, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
             std::string{name}.data());
  for (int result = SSL_connect(tls_); result != 1; result = SSL_connect(tls_))
    if (!wait_after(result, POLLIN, limit))
      time_out();
}

void stream::write(std::string_view bytes, const patience& limit) {
  ERR_clear_error();
  while (!bytes.empty()) {
    const long result =
      tls_ != nullptr
        ? SSL_write(tls_, bytes.data(), at_most_int(bytes.size()))
        : ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (result > 0)
      bytes.remove_prefix(result);
    else if (!wait_after(result, POLLOUT, limit))
      time_out();
  }
}

std::size_t stream::read(std::span<char> into, const patience& limit) {
  // A peer that never pauses must not keep the caller for ever either.
  const auto size = limit.over() ? 0 : read_if_any(into, limit);
  if (size == 0)
    time_out();
  return size;
}

std::size_t stream::read_if_any(std::span<char> into, const patience& limit) {
  ERR_clear_error();
  for (;;) {
    const long result =
      tls_ != nullptr ? SSL_read(tls_, into.data(), at_most_int(into.size()))
                      : ::recv(socket_, into.data(), into.size(), 0);
    if (result > 0)
      return result;
    if (!wait_after(result, POLLIN, limit))
      return 0;
  }
}

bool stream::wait_after(long result, short events, const patience& limit) {
  bool blocked = result < 0 && (errno == EAGAIN || errno == EINTR);
  if (tls_ != nullptr) {
    const int error = SSL_get_error(tls_, static_cast<int>(result));
    if (error == SSL_ERROR_SSL)
      fail_in_tls();
    blocked = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
    events = error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
  }
  if (!blocked)
    throw unavailable("the connection to " + peer_ + " has ended");
  return wait_for(socket_, events, limit) != 0;
}

void stream::fail_in_tls() const {
  const auto code = ERR_GET_REASON(ERR_peek_last_error());
  const auto reason = "TLS with " + peer_ + ": " + net::openssl_error();
  if (code == SSL_R_CERTIFICATE_VERIFY_FAILED)
    throw misconfigured(
      reason + ": "
      + X509_verify_cert_error_string(SSL_get_verify_result(tls_)));
  // Higher codes are alerts: the peer has refused us.
  throw code > SSL_AD_REASON_OFFSET ? misconfigured(reason)
                                    : unavailable(reason);
}

void stream::time_out() const {
  throw unavailable(peer_ + " does not answer in time");
}

} // namespace troupe::net::drivers
