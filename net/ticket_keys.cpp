#include "net/ticket_keys.hpp"

#include "net/openssl.hpp"
#include "net/tls_context.hpp"

#include <openssl/rand.h>

#include <algorithm>

namespace troupe::net {

namespace {

template <std::size_t N>
void fill(std::array<std::uint8_t, N>& to) {
  if (RAND_bytes(to.data(), static_cast<int>(N)) != 1)
    throw tls_error("no random bytes for session tickets: " + openssl_error());
}

} // namespace

const std::shared_ptr<ticket_keys>& ticket_keys::of_process() {
  static const auto keys = std::make_shared<ticket_keys>();
  return keys;
}

void ticket_keys::expire(clock_time now) {
  std::erase_if(keys_, [now](const key& x) { return x.expires_at <= now; });
}

ticket_keys::key ticket_keys::current(const base::digest& scope,
                                      std::chrono::seconds lifetime,
                                      clock_time now) {
  const std::lock_guard lock(mutex_);
  expire(now);
  // Another thread may have made the key with a slightly later `now`.
  const auto latest = now + 2 * lifetime + std::chrono::seconds{1};
  for (const auto& x : keys_)
    if (x.scope == scope && x.expires_at > now + lifetime
        && x.expires_at <= latest)
      return x;
  key made{{scope}, now + 2 * lifetime};
  fill(made.name);
  fill(made.encrypt);
  fill(made.sign);
  return keys_.emplace_back(made);
}

std::optional<ticket_keys::key> ticket_keys::find(const base::digest& scope,
                                                  const std::uint8_t* name,
                                                  clock_time now) {
  const std::lock_guard lock(mutex_);
  expire(now);
  for (const auto& x : keys_)
    if (x.scope == scope && std::equal(x.name.begin(), x.name.end(), name))
      return x;
  return std::nullopt;
}

std::vector<ticket_keys::key> ticket_keys::all(clock_time now) {
  const std::lock_guard lock(mutex_);
  expire(now);
  return keys_;
}

void ticket_keys::add(const std::vector<key>& keys) {
  const std::lock_guard lock(mutex_);
  for (const auto& x : keys)
    if (!std::ranges::contains(keys_, x.name, &key::name))
      keys_.push_back(x);
}

void ticket_keys::clear() {
  const std::lock_guard lock(mutex_);
  keys_.clear();
}

} // namespace troupe::net
