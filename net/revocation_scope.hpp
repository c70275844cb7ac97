#pragma once
// The keys of `revocation_lists`, which tell the lists of one CA apart.
//
// A CA has a list for each scope, which is a signing key with a distribution
// point. The upper half of a list's key is that of `certificate_id::issuer`,
// whose lower half is 0. The lower half of the key is a hash of the scope.

#include <cstdint>

namespace troupe::net {

constexpr std::uint64_t scope_bits(std::uint64_t key) noexcept {
  return key & 0xFFFF'FFFFU;
}

constexpr std::uint64_t issuer_bits(std::uint64_t key) noexcept {
  return key - scope_bits(key);
}

} // namespace troupe::net
