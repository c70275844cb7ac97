#include "actors/clients/access/known_logins.hpp"

#include "actors/routing/cluster_versions.hpp"
#include "actors/routing/shared_state.hpp"
#include "base/features/logins.hpp"
#include "base/secrets.hpp"

#include <array>
#include <cassert>
#include <utility>
#include <vector>

namespace troupe::actors {

namespace {

constexpr std::size_t login_mark_size = 4;
constexpr std::uint64_t login_buckets = 4'096;
/// Beyond this, as without a quorum, a login is noted when it is repeated.
constexpr std::size_t unwritten_logins_max = 262'144;

std::array<char, login_mark_size> bytes_of_mark(std::uint32_t mark) noexcept {
  return {static_cast<char>(mark >> 24), static_cast<char>(mark >> 16),
          static_cast<char>(mark >> 8), static_cast<char>(mark)};
}

/// The result is stored, so its calculation never changes.
std::uint64_t login_entry(const auth::login& who, bool with_client) {
  auto text = std::to_string(who.address.size()) + ':'
              + std::to_string(who.user_name.size()) + ':';
  text.append(who.address).append(who.user_name);
  if (with_client)
    text.append(":").append(who.client_id);
  const auto hash = base::sha256(text);
  std::uint64_t entry = 0;
  for (std::size_t i = 0; i < sizeof entry; ++i)
    entry = entry << 8 | hash[i];
  return entry % (login_buckets << 32);
}

std::string login_record_key(std::uint64_t entry) {
  return "logins/" + std::to_string(entry >> 32);
}

login_bucket stored_bucket(const record_board& records, std::uint64_t entry) {
  auto found = records.find(login_record_key(entry));
  return login_bucket{found ? std::move(found->value) : std::string{}};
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

bool known_logins::has(entry wanted) const {
  return stored_bucket(node_.records, wanted)
    .has(static_cast<std::uint32_t>(wanted));
}

bool known_logins::has_user(const auth::login& who) const {
  return has(login_entry(who, false));
}

bool known_logins::has_client(const auth::login& who) const {
  return has(login_entry(who, true));
}

void known_logins::add(const auth::login& who) {
  for (const bool with_client : {true, false}) {
    const auto made = login_entry(who, with_client);
    if (!stored_bucket(node_.records, made)
           .needs(static_cast<std::uint32_t>(made))
        || node_.disk_full.load(std::memory_order_relaxed)
        || !has_feature(node_, base::features::known_logins))
      continue;
    const std::lock_guard lock(mutex_);
    if (unwritten_.size() < unwritten_logins_max)
      unwritten_.insert(made);
    if (!is_writing_)
      write_next();
  }
}

void known_logins::write_next() {
  assert(!is_writing_);
  if (unwritten_.empty())
    return;
  auto at = unwritten_.lower_bound(next_);
  if (at == unwritten_.end())
    at = unwritten_.begin();
  next_ = ((*at >> 32) + 1) << 32;
  std::vector<entry> batch{at, unwritten_.lower_bound(next_)};
  auto key = login_record_key(*at);
  const auto found = node_.records.find(key);
  login_bucket bucket{found ? found->value : std::string{}};
  for (const auto one : batch)
    bucket.add(static_cast<std::uint32_t>(one));
  is_writing_ = true;
  node_.records.put(
    std::move(key), bucket.bytes(), found ? found->revision : 0,
    [this, batch = std::move(batch)](record_board::answer answer) {
      const std::lock_guard lock(mutex_);
      if (answer.what == record_board::outcome::done)
        for (const auto one : batch)
          unwritten_.erase(one);
      is_writing_ = false;
      write_next();
    });
}

} // namespace troupe::actors
