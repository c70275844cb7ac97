#include "net/input_age.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace troupe::net {

std::chrono::milliseconds input_age(int fd, bool has_more) noexcept {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
    return {};
  const std::chrono::milliseconds received{info.tcpi_last_data_recv};
  // The kernel knows only when the last bytes came. Earlier ones came after the
  // connection was established, or after our last part of a handshake.
  const std::chrono::milliseconds sent{info.tcpi_last_data_sent};
  if (sent <= received)
    return received;
  int unread = 0;
  ::ioctl(fd, FIONREAD, &unread);
  return has_more || unread != 0 || info.tcpi_state != TCP_ESTABLISHED
           ? sent
           : received;
}

} // namespace troupe::net
