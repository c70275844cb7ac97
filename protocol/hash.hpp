#pragma once
// Hashes of topics and client identifiers.

#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace troupe::protocol {

/// Returns a word that begins with these 1 to 7 bytes and ends with zeros. The
/// loads overlap, because reading a word that was just written in parts stalls
/// the CPU.
inline std::uint64_t partial_word(const char* at, std::size_t size) noexcept {
  if constexpr (std::endian::native != std::endian::little) {
    std::uint64_t word = 0;
    std::memcpy(&word, at, size);
    return word;
  }
  if (size >= 4) {
    std::uint32_t first = 0;
    std::uint32_t last = 0;
    std::memcpy(&first, at, 4);
    std::memcpy(&last, at + size - 4, 4);
    return first | std::uint64_t{last} << (8 * (size - 4));
  }
  const auto placed = [at](std::size_t i) {
    return std::uint64_t{static_cast<unsigned char>(at[i])} << (8 * i);
  };
  return placed(0) | placed(size / 2) | placed(size - 1);
}

/// A 64-bit hash by multiplying and folding. It is part of what is stored and
/// sent (a topic's shard, a publisher's identity), so it never changes; tables
/// whose keys strangers choose pass a seed of the process.
inline std::uint64_t hash64(std::string_view text,
                            std::uint64_t seed = 0) noexcept {
  constexpr std::uint64_t k = 0x9E37'79B9'7F4A'7C15;
  const auto fold = [](std::uint64_t a, std::uint64_t b) {
    __extension__ using wide = unsigned __int128;
    const auto product = static_cast<wide>(a) * b;
    return static_cast<std::uint64_t>(product)
           ^ static_cast<std::uint64_t>(product >> 64);
  };
  const auto* at = text.data();
  auto left = text.size();
  std::uint64_t h = seed ^ (left * k);
  std::uint64_t word = 0;
  while (left >= 8) {
    std::memcpy(&word, at, 8);
    h = fold(h ^ word, k) + 0xD6E8'FEB8'6659'FD93;
    at += 8;
    left -= 8;
  }
  if (left != 0)
    h = fold(h ^ partial_word(at, left), k) + 0xA076'1D64'78BD'642F;
  return fold(h ^ (h >> 32), k);
}

} // namespace troupe::protocol
