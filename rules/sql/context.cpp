#include "rules/sql/context.hpp"

#include <openssl/rand.h>

#include <cstdlib>
#include <ctime>
#include <stdexcept>

namespace troupe::rules::sql {

namespace {

std::size_t entry_size(const std::string& key, const std::string& bytes) {
  constexpr std::size_t node_size = 128;
  return node_size + key.size() + bytes.size();
}

} // namespace

std::optional<std::string> key_value_store::get(const std::string& key) const {
  const std::lock_guard lock{mutex_};
  const auto found = entries_.find(key);
  if (found == entries_.end())
    return std::nullopt;
  return found->second;
}

bool key_value_store::put(const std::string& key, const std::string& bytes) {
  const std::lock_guard lock{mutex_};
  const auto found = entries_.find(key);
  const auto freed =
    found == entries_.end() ? 0 : entry_size(key, found->second);
  const auto total = bytes_ - freed + entry_size(key, bytes);
  if (total > bytes_max_)
    return false;
  // Assigning would keep the capacity of a larger value, which is not counted.
  std::string{bytes}.swap(entries_[key]);
  bytes_ = total;
  return true;
}

void key_value_store::erase(const std::string& key) {
  const std::lock_guard lock{mutex_};
  if (const auto entry = entries_.extract(key))
    bytes_ -= entry_size(key, entry.mapped());
}

std::chrono::system_clock::time_point system_context::now() {
  return std::chrono::system_clock::now();
}

std::chrono::seconds system_context::local_offset(std::chrono::sys_seconds at) {
  const std::time_t seconds = at.time_since_epoch().count();
  std::tm local{};
  ::localtime_r(&seconds, &local);
  return std::chrono::seconds{local.tm_gmtoff};
}

std::chrono::nanoseconds system_context::processor_time() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::seconds{used.tv_sec}
         + std::chrono::nanoseconds{used.tv_nsec};
}

std::uint64_t system_context::random() {
  std::uint64_t bits = 0;
  if (RAND_bytes(reinterpret_cast<unsigned char*>(&bits), sizeof bits) != 1)
    throw std::runtime_error{"OpenSSL has no random bytes"};
  return bits;
}

std::optional<std::string> system_context::getenv(const std::string& name) {
  const char* text = std::getenv(name.c_str());
  if (text == nullptr)
    return std::nullopt;
  return text;
}

} // namespace troupe::rules::sql
