#include "net/drivers/endpoint.hpp"

#include "net/drivers/failure.hpp"
#include "net/drivers/settings.hpp"
#include "net/number_text.hpp"

#include <arpa/inet.h>
#include <future>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <thread>
#include <unistd.h>

namespace troupe::net::drivers {
namespace {

using address_list = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

address_list look_up(const std::string& host, std::uint16_t port) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(
        host.c_str(), std::to_string(port).c_str(), &wanted, &found))
    throw unavailable("cannot resolve " + host + ": " + ::gai_strerror(error));
  return {found, ::freeaddrinfo};
}

std::vector<std::string> addresses_of(const std::string& host) {
  std::vector<std::string> all;
  const auto found = look_up(host, 0);
  for (const auto* at = found.get(); at != nullptr; at = at->ai_next) {
    char text[NI_MAXHOST] = {};
    ::getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, nullptr, 0,
                  NI_NUMERICHOST);
    all.emplace_back(text);
  }
  return all;
}

/// @returns 0, or the number of the error.
int connect_to(int socket, const addrinfo& to, const patience& limit) {
  const int on = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  if (::connect(socket, to.ai_addr, to.ai_addrlen) != 0 && errno != EINPROGRESS)
    return errno;
  int error = ETIMEDOUT;
  socklen_t size = sizeof error;
  if (wait_for(socket, POLLOUT, limit) != 0)
    ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

bool is_host_name(std::string_view host) {
  return !host.empty() && host.size() <= 253
         && std::all_of(host.begin(), host.end(), [](unsigned char c) {
              return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_';
            });
}

} // namespace

std::string endpoint::text() const {
  return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":"
         + std::to_string(port);
}

bool is_address(const std::string& host) {
  in6_addr bytes{};
  return ::inet_pton(AF_INET, host.c_str(), &bytes) == 1
         || ::inet_pton(AF_INET6, host.c_str(), &bytes) == 1;
}

endpoint parse_endpoint(std::string_view text, std::uint16_t default_port,
                        std::string_view name) {
  endpoint made{{}, default_port};
  bool valid = true;
  const auto colon = text.rfind(':');
  if (colon != std::string_view::npos && !text.ends_with(']')) {
    valid = read_number(text.substr(colon + 1), made.port) && made.port != 0;
    text = text.substr(0, colon);
  }
  const bool in_brackets = text.starts_with('[') && text.ends_with(']');
  made.host = in_brackets ? text.substr(1, text.size() - 2) : text;
  if (!valid
      || !(in_brackets ? is_address(made.host) : is_host_name(made.host)))
    throw bad_setting{std::string{name}
                      + ": must be HOST, HOST:PORT or [IPV6]:PORT, such as "
                        "example.org:"
                      + std::to_string(default_port)};
  return made;
}

std::vector<std::string> resolve(const std::string& host,
                                 const patience& limit) {
  if (is_address(host))
    return {host};
  // The resolver cannot be interrupted, but its thread can be left behind.
  std::packaged_task<std::vector<std::string>()> task{
    [host] { return addresses_of(host); }};
  auto answer = task.get_future();
  std::thread{std::move(task)}.detach();
  while (answer.wait_for(limit.slice()) != std::future_status::ready)
    if (limit.over())
      throw unavailable("cannot resolve " + host + " in time");
  return answer.get();
}

int connect_socket(const endpoint& to, const patience& limit) {
  const auto addresses = resolve(to.host, limit);
  auto left = std::ssize(addresses);
  int error = 0;
  for (const auto& text : addresses) {
    const auto share = limit.share(left--);
    const auto address = look_up(text, to.port);
    const int socket = ::socket(address->ai_family,
                                SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    error = socket < 0 ? errno : connect_to(socket, *address, share);
    if (error == 0)
      return socket;
    if (socket >= 0)
      ::close(socket);
  }
  throw unavailable("cannot connect to " + to.text() + ": "
                    + std::generic_category().message(error));
}

} // namespace troupe::net::drivers
