#include "auth/address_key.hpp"

#include "auth/address.hpp"

namespace troupe::auth {

std::string address_key(const net::endpoint& of) {
  constexpr address loopback{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1},
                             true};
  const auto peer = address::of(of);
  if (!peer)
    return {};
  const std::size_t size = !peer->v6 ? 4 : *peer == loopback ? 16 : 8;
  return {reinterpret_cast<const char*>(peer->bytes.data()), size};
}

} // namespace troupe::auth
