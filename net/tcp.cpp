#include "net/tcp.hpp"

#include "net/number_text.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <cstring>
#include <limits>
#include <linux/filter.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <utility>

namespace troupe::net {

namespace {

std::error_code last_error() { return {errno, std::generic_category()}; }

/// As inet_ntop, whose sprintf is slow for reactors that list their clients.
std::string dotted_decimal(std::uint32_t address) {
  auto text = std::to_string(address >> 24);
  for (const int shift : {16, 8, 0})
    text.append(1, '.').append(std::to_string((address >> shift) & 0xFFU));
  return text;
}

/// The number of an interface that has one as its name, or this name; 0: there
/// is none.
unsigned zone_of(const std::string& text) {
  if (const auto known = ::if_nametoindex(text.c_str()); known != 0)
    return known;
  unsigned number = 0;
  return read_number(text, number) ? number : 0;
}

/// "%eth0", as `parse` reads it, or nothing.
std::string zone_text(const sockaddr_in6& of) {
  if (of.sin6_scope_id == 0)
    return {};
  std::array<char, IF_NAMESIZE> name{};
  return '%'
         + (::if_indextoname(of.sin6_scope_id, name.data()) != nullptr
              ? std::string{name.data()}
              : std::to_string(of.sin6_scope_id));
}

} // namespace

std::optional<endpoint> endpoint::parse(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos)
    return std::nullopt;
  auto host = text.substr(0, colon);
  std::uint16_t port = 0;
  if (!read_number(text.substr(colon + 1), port))
    return std::nullopt;
  endpoint made;
  if (host.size() >= 2 && host.front() == '[' && host.back() == ']') {
    auto& v6 = made.storage_.v6;
    v6.sin6_family = AF_INET6;
    v6.sin6_port = htons(port);
    made.size_ = sizeof v6;
    std::string name{host.substr(1, host.size() - 2)};
    if (const auto mark = name.find('%'); mark != name.npos) {
      v6.sin6_scope_id = zone_of(name.substr(mark + 1));
      if (v6.sin6_scope_id == 0)
        return std::nullopt;
      name.resize(mark);
    }
    if (::inet_pton(AF_INET6, name.c_str(), &v6.sin6_addr) != 1)
      return std::nullopt;
    return made;
  }
  auto& v4 = made.storage_.v4;
  v4.sin_family = AF_INET;
  v4.sin_port = htons(port);
  made.size_ = sizeof v4;
  const std::string name{host.empty() ? std::string_view{"0.0.0.0"} : host};
  if (::inet_pton(AF_INET, name.c_str(), &v4.sin_addr) != 1)
    return std::nullopt;
  return made;
}

std::optional<endpoint>
endpoint::from_bytes(std::span<const std::uint8_t> address,
                     std::uint16_t port) {
  endpoint made;
  in6_addr v6{};
  if (address.size() == sizeof v6) {
    std::memcpy(&v6, address.data(), sizeof v6);
    if (!IN6_IS_ADDR_V4MAPPED(&v6)) {
      made.storage_.v6.sin6_family = AF_INET6;
      made.storage_.v6.sin6_port = htons(port);
      made.storage_.v6.sin6_addr = v6;
      made.size_ = sizeof made.storage_.v6;
      return made;
    }
    address = address.last(sizeof(in_addr));
  }
  auto& v4 = made.storage_.v4;
  if (address.size() != sizeof v4.sin_addr)
    return std::nullopt;
  v4.sin_family = AF_INET;
  v4.sin_port = htons(port);
  std::memcpy(&v4.sin_addr, address.data(), sizeof v4.sin_addr);
  made.size_ = sizeof v4;
  return made;
}

endpoint endpoint::peer_of(int fd) {
  endpoint made;
  made.size_ = sizeof made.storage_;
  if (::getpeername(fd, &made.storage_.any, &made.size_) != 0)
    return {};
  return made;
}

endpoint endpoint::local_of(int fd) {
  endpoint made;
  made.size_ = sizeof made.storage_;
  if (::getsockname(fd, &made.storage_.any, &made.size_) != 0)
    return {};
  return made;
}

std::string endpoint::address() const {
  char text[INET6_ADDRSTRLEN] = "";
  if (storage_.any.sa_family == AF_INET6)
    ::inet_ntop(AF_INET6, &storage_.v6.sin6_addr, text, sizeof text);
  else if (storage_.any.sa_family == AF_INET)
    return dotted_decimal(ntohl(storage_.v4.sin_addr.s_addr));
  return text;
}

std::string endpoint::to_string() const {
  if (storage_.any.sa_family == AF_UNIX)
    return "unix";
  const auto host = address();
  const auto port_text = std::to_string(port());
  return storage_.any.sa_family == AF_INET6
           ? '[' + host + zone_text(storage_.v6) + "]:" + port_text
           : host + ':' + port_text;
}

std::uint16_t endpoint::port() const noexcept {
  if (storage_.any.sa_family == AF_UNIX)
    return 0;
  return ntohs(storage_.any.sa_family == AF_INET6 ? storage_.v6.sin6_port
                                                  : storage_.v4.sin_port);
}

void endpoint::set_port(std::uint16_t port) noexcept {
  if (storage_.any.sa_family == AF_INET6)
    storage_.v6.sin6_port = htons(port);
  else
    storage_.v4.sin_port = htons(port);
}

bool endpoint::is_loopback() const noexcept {
  if (storage_.any.sa_family == AF_INET6)
    return IN6_IS_ADDR_LOOPBACK(&storage_.v6.sin6_addr);
  return (ntohl(storage_.v4.sin_addr.s_addr) >> 24) == 127;
}

bool endpoint::overlaps(const endpoint& other) const noexcept {
  if (storage_.any.sa_family != other.storage_.any.sa_family
      || port() != other.port())
    return false;
  if (storage_.any.sa_family == AF_INET6) {
    const auto& a = storage_.v6.sin6_addr;
    const auto& b = other.storage_.v6.sin6_addr;
    const auto zone = storage_.v6.sin6_scope_id;
    const auto its_zone = other.storage_.v6.sin6_scope_id;
    if (zone != 0 && its_zone != 0 && zone != its_zone)
      return false;
    return IN6_IS_ADDR_UNSPECIFIED(&a) || IN6_IS_ADDR_UNSPECIFIED(&b)
           || IN6_ARE_ADDR_EQUAL(&a, &b);
  }
  const auto a = storage_.v4.sin_addr.s_addr;
  const auto b = other.storage_.v4.sin_addr.s_addr;
  return a == INADDR_ANY || b == INADDR_ANY || a == b;
}

namespace {

/// A socket that is bound to `at`.
std::error_code bind_to(const endpoint& at, bool shared, int& fd) {
  fd = ::socket(at.data()->sa_family,
                SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0)
    return last_error();
  const int on = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (shared)
    ::setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  if (at.data()->sa_family == AF_INET6)
    ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
  return ::bind(fd, at.data(), at.size()) == 0 ? std::error_code{}
                                               : last_error();
}

std::error_code give_up(int& fd, std::error_code error) {
  if (fd >= 0)
    ::close(std::exchange(fd, -1));
  return error;
}

} // namespace

std::error_code probe(const endpoint& at) {
  int fd = -1;
  const auto error = bind_to(at, false, fd);
  return give_up(fd, error);
}

std::error_code listen(const endpoint& at, int backlog, int& fd) {
  if (const auto error = bind_to(at, true, fd))
    return give_up(fd, error);
  if (::listen(fd, backlog) != 0)
    return give_up(fd, last_error());
  return {};
}

bool spare_first_listener(int fd, std::uint32_t others) noexcept {
  // The result is a socket's index. With an invalid one, the kernel chooses.
  constexpr auto random =
    static_cast<std::uint32_t>(SKF_AD_OFF + SKF_AD_RANDOM);
  std::array<sock_filter, 4> code{{{BPF_LD | BPF_W | BPF_ABS, 0, 0, random},
                                   {BPF_ALU | BPF_MOD, 0, 0, others},
                                   {BPF_ALU | BPF_ADD, 0, 0, 1},
                                   {BPF_RET | BPF_A, 0, 0, 0}}};
  sock_fprog program{code.size(), code.data()};
  if (others == 0) {
    code[0] = {BPF_RET, 0, 0, ~std::uint32_t{0}};
    program.len = 1;
  }
  return ::setsockopt(fd, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program,
                      sizeof program)
         == 0;
}

accepted accept(int listener) {
  accepted made;
  made.peer.size_ = sizeof made.peer.storage_;
  made.fd = ::accept4(listener, &made.peer.storage_.any, &made.peer.size_,
                      SOCK_NONBLOCK | SOCK_CLOEXEC);
  return made;
}

void set_no_delay(int fd) noexcept {
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

void set_keepalive(int fd, std::span<const int, 3> periods) noexcept {
  if (periods[0] == 0)
    return;
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, periods.data(), sizeof(int));
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &periods[1], sizeof(int));
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &periods[2], sizeof(int));
  ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

std::chrono::milliseconds
renew_user_timeout(int fd, std::span<const int, 3> periods) noexcept {
  // The C library's tcp_info may end before the kernel's tcpi_rwnd_limited.
  constexpr std::size_t rwnd_limited_index = 22;
  std::array<std::uint64_t, 64> words{};
  socklen_t size = sizeof words;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, words.data(), &size) != 0)
    return {};
  tcp_info info{};
  static_assert(sizeof info <= sizeof words);
  std::memcpy(&info, words.data(), sizeof info);
  const auto timeout_ms = std::min<std::int64_t>(
    std::int64_t{1'000} * (periods[0] + periods[1] * periods[2]),
    std::numeric_limits<int>::max());
  // The answer to a single probe may still be on its way.
  const bool is_silent =
    std::max(info.tcpi_retransmits, info.tcpi_probes) > 1
    && std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv)
         >= timeout_ms;
  const bool applies = words[rwnd_limited_index] == 0 || is_silent;
  const int value = applies ? static_cast<int>(timeout_ms) : 0;
  ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &value, sizeof value);
  return std::chrono::milliseconds{timeout_ms / 3};
}

std::uint32_t unacknowledged_bytes(int fd) noexcept {
  int bytes = 0;
  if (fd >= 0)
    ::ioctl(fd, SIOCOUTQ, &bytes);
  return static_cast<std::uint32_t>(bytes);
}

} // namespace troupe::net
