#pragma once
// How Redis Cluster assigns keys to slots, and redirects commands.

#include "net/drivers/endpoint.hpp"

#include <optional>

namespace troupe::net::drivers {

inline constexpr std::size_t redis_slot_count = 16'384;

/// Only the hash tag counts, if the key has one: `user` in `{user}:7`.
std::uint16_t redis_slot_of(std::string_view key);

/// The error `MOVED 3999 10.0.0.7:6379`, or the same with `ASK`.
struct redis_redirection {
  bool is_lasting = false; ///< `MOVED`; with `ASK` the slot is being migrated
  std::uint16_t slot = 0;
  endpoint to{};
};

/// @param from  the node that has sent `error`. A missing host is its host.
/// @returns nothing for other errors, and if the address is not usable.
std::optional<redis_redirection> redis_redirection_in(std::string_view error,
                                                      const endpoint& from);

} // namespace troupe::net::drivers
