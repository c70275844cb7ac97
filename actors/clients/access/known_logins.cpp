#include "actors/clients/access/known_logins.hpp"

#include <array>

namespace troupe::actors {

namespace {

constexpr std::size_t login_mark_size = 4;

std::array<char, login_mark_size> bytes_of_mark(std::uint32_t mark) noexcept {
  return {static_cast<char>(mark >> 24), static_cast<char>(mark >> 16),
          static_cast<char>(mark >> 8), static_cast<char>(mark)};
}

} // namespace

std::size_t login_bucket::find(std::uint32_t mark) const noexcept {
  const auto wanted = bytes_of_mark(mark);
  auto at = bytes_.find(wanted.data(), 0, wanted.size());
  while (at != none && at % login_mark_size != 0)
    at = bytes_.find(wanted.data(), at + 1, wanted.size());
  return at;
}

bool login_bucket::needs(std::uint32_t mark) const noexcept {
  const auto at = find(mark);
  return at == none
         || (bytes_.size() - at) / login_mark_size > marks_max - marks_max / 16;
}

void login_bucket::add(std::uint32_t mark) {
  if (const auto at = find(mark); at != none)
    bytes_.erase(at, login_mark_size);
  else if (bytes_.size() >= marks_max * login_mark_size)
    bytes_.erase(0, login_mark_size);
  bytes_.append(bytes_of_mark(mark).data(), login_mark_size);
}

} // namespace troupe::actors
