#include "tests/cluster/links/sockets.hpp"

#include "net/tcp.hpp"

#include <array>
#include <poll.h>
#include <stdexcept>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace troupe::test {

namespace {

net::endpoint local(std::uint16_t port) {
  return net::endpoint::parse("127.0.0.1:" + std::to_string(port)).value();
}

int connect_to(std::uint16_t port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const auto at = local(port);
  if (::connect(fd, at.data(), at.size()) != 0) {
    ::close(fd);
    return -1;
  }
  return fd;
}

} // namespace

relay::relay(std::uint16_t to) : to_(to) {
  if (net::listen(local(0), 16, listener_))
    throw std::runtime_error{"the test's relay cannot listen"};
  port_ = net::endpoint::local_of(listener_).port();
  thread_ = std::thread{[this] { run(); }};
}

relay::~relay() {
  ending_ = true;
  thread_.join();
  ::close(listener_);
}

void relay::run() {
  std::vector<pollfd> all{{listener_, POLLIN, 0}};
  std::vector<int> other{-1}; // of the one at the same place in `all`
  std::array<char, 65'536> room{};
  while (!ending_) {
    if (silent_) {
      std::this_thread::sleep_for(std::chrono::milliseconds{5});
      continue;
    }
    if (::poll(all.data(), all.size(), 10) <= 0)
      continue;
    if ((all[0].revents & POLLIN) != 0) {
      const int from = net::accept(listener_).fd;
      const int onward = connect_to(to_);
      if (onward < 0) {
        ::close(from);
      } else {
        all.insert(all.end(), {{from, POLLIN, 0}, {onward, POLLIN, 0}});
        other.insert(other.end(), {onward, from});
      }
      continue;
    }
    for (std::size_t i = 1; i < all.size(); ++i) {
      if (all[i].revents == 0)
        continue;
      const auto size =
        ::recv(all[i].fd, room.data(), room.size(), MSG_DONTWAIT);
      if (size <= 0) {
        ::shutdown(other[i], SHUT_WR);
        all[i].events = 0;
        all[i].fd = ~all[i].fd; // is not polled any more
        continue;
      }
      for (ssize_t sent = 0; sent < size && !ending_;) {
        const auto more =
          ::send(other[i], room.data() + sent,
                 static_cast<std::size_t>(size - sent), MSG_NOSIGNAL);
        if (more < 0 && errno != EAGAIN)
          break;
        sent += std::max<ssize_t>(more, 0);
      }
    }
  }
  for (std::size_t i = 1; i < all.size(); ++i)
    ::close(all[i].fd < 0 ? ~all[i].fd : all[i].fd);
}

stranger::stranger(std::uint16_t port) : fd_(connect_to(port)) {
  if (fd_ < 0)
    throw std::runtime_error{"nobody listens on the port of the node"};
}
stranger::~stranger() {
  if (fd_ >= 0)
    ::close(fd_);
}
stranger::stranger(stranger&& from) noexcept
  : fd_(std::exchange(from.fd_, -1)) {}

void stranger::say(const std::string& bytes) const {
  ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
}

bool stranger::is_closed_within(int seconds) const {
  pollfd one{fd_, POLLIN, 0};
  std::array<char, 4'096> room{};
  while (::poll(&one, 1, seconds * 1'000) == 1)
    if (::recv(fd_, room.data(), room.size(), 0) <= 0)
      return true;
  return false;
}

} // namespace troupe::test
