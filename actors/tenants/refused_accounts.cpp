#include "actors/tenants/refused_accounts.hpp"

#include <algorithm>
#include <cassert>
#include <ranges>

namespace troupe::actors {

namespace {

/// Cuts a long name before a whole character.
std::string refused_key(const std::string& name) {
  auto size = std::min(name.size(), refused_accounts::name_bytes_max);
  while (size != 0 && (static_cast<unsigned char>(name[size]) & 0xC0U) == 0x80U)
    --size;
  return name.substr(0, size);
}

} // namespace

void refused_accounts::add(const std::string& name, time_point now) {
  const auto key = refused_key(name);
  const std::scoped_lock lock{mutex_};
  if (refused_at_.size() < names_max || refused_at_.contains(key))
    refused_at_[key] = now;
  assert(refused_at_.size() <= names_max);
  is_empty_ = false;
}

void refused_accounts::remove(const std::string& name) {
  const std::scoped_lock lock{mutex_};
  refused_at_.erase(refused_key(name));
  is_empty_ = refused_at_.empty();
}

std::vector<std::string> refused_accounts::list(time_point now) {
  const std::scoped_lock lock{mutex_};
  std::erase_if(refused_at_,
                [now](const auto& one) { return now - one.second > memory; });
  is_empty_ = refused_at_.empty();
  return refused_at_ | std::views::keys | std::ranges::to<std::vector>();
}

} // namespace troupe::actors
