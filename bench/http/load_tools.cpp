#include "load_tools.hpp"

#include "base/secrets.hpp"

#include <arpa/inet.h>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdexcept>
#include <sys/socket.h>
#include <unistd.h>

int connect_to(int port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_port = htons(static_cast<std::uint16_t>(port));
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&at), sizeof at) != 0)
    throw std::runtime_error("no connection to port " + std::to_string(port));
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return fd;
}

void write_all(int fd, std::string_view data) {
  while (!data.empty()) {
    const auto size = ::write(fd, data.data(), data.size());
    if (size > 0) {
      data.remove_prefix(static_cast<std::size_t>(size));
      continue;
    }
    if (errno != EAGAIN)
      throw std::runtime_error("a connection has ended");
    pollfd room{fd, POLLOUT, 0};
    ::poll(&room, 1, -1);
  }
}

double cpu_of(int pid) {
  std::ifstream in("/proc/" + std::to_string(pid) + "/stat");
  std::string text((std::istreambuf_iterator<char>(in)), {});
  text.erase(0, text.rfind(')') + 2);
  unsigned long long user = 0;
  unsigned long long system = 0;
  // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion)
  std::sscanf(text.c_str(),
              "%*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %llu %llu", &user,
              &system);
  return static_cast<double>(user + system)
         / static_cast<double>(::sysconf(_SC_CLK_TCK));
}

bool read_some(int fd, std::string& to) {
  char part[262'144];
  const auto size = ::read(fd, part, sizeof part);
  if (size < 0 && errno == EAGAIN)
    return false;
  if (size <= 0)
    throw std::runtime_error("the broker has closed a connection");
  to.append(part, static_cast<std::size_t>(size));
  return true;
}

std::size_t answer_size(const std::string& in) {
  const auto end = in.find("\r\n\r\n");
  if (end == std::string::npos)
    return 0;
  auto at = in.find("Content-Length: ");
  if (at == std::string::npos)
    at = in.find("content-length: ");
  const auto length =
    at < end ? std::strtoul(in.c_str() + at + 16, nullptr, 10) : 0;
  return in.size() >= end + 4 + length ? end + 4 + length : 0;
}

std::string post_of(std::string_view path, std::string_view key,
                    std::string_view body) {
  std::string made{"POST "};
  made += path;
  made += " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic ";
  made += troupe::base::to_base64(key, troupe::base::base64::padded);
  made += "\r\nContent-Type: application/json\r\nContent-Length: ";
  made += std::to_string(body.size());
  made += "\r\n\r\n";
  made += body;
  return made;
}
