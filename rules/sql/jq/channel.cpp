#include "rules/sql/jq/channel.hpp"

#include <cerrno>
#include <sys/socket.h>

namespace troupe::rules::sql::jq {

bool send_all(int socket, std::string_view bytes) {
  while (!bytes.empty()) {
    const auto sent = ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent >= 0)
      bytes.remove_prefix(sent);
    else if (errno != EINTR)
      return false;
  }
  return true;
}

bool receive_all(int socket, void* into, std::size_t size) {
  for (std::size_t have = 0; have < size;) {
    const auto received =
      ::recv(socket, static_cast<char*>(into) + have, size - have, 0);
    if (received > 0)
      have += received;
    else if (received == 0 || errno != EINTR)
      return false;
  }
  return true;
}

} // namespace troupe::rules::sql::jq
