#include "shard/state/login_marks.hpp"

#include <array>
#include <cassert>

namespace troupe::shard {

namespace {

constexpr std::size_t login_mark_size = 4;
constexpr std::size_t login_entry_size = 6;
/// Fewer than the marks of which `login_bucket::needs` warns.
constexpr std::size_t newest_logins_max = 32;

std::uint64_t number_in_login(std::string_view bytes) noexcept {
  std::uint64_t number = 0;
  for (const unsigned char byte : bytes)
    number = number << 8 | byte;
  return number;
}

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

std::string login_bucket_key(login_entry entry) {
  return "logins/" + std::to_string(entry >> 32);
}

std::string newest_logins_key(login_entry entry) {
  return login_bucket_key(entry) + "/new";
}

void append_login(std::string& added, login_entry entry) {
  assert(entry < login_entry_end);
  for (auto left = login_entry_size; left != 0; --left)
    added.push_back(static_cast<char>(entry >> (8 * (left - 1))));
}

void add_logins(shared_records::table& records, const shared_record& added,
                std::set<std::string>* changed) {
  const auto open = [&](std::string key) -> std::string& {
    auto& record = records[key];
    record.revision = added.revision;
    if (changed != nullptr)
      changed->insert(std::move(key));
    return record.value;
  };
  for (std::string_view rest = added.value; rest.size() >= login_entry_size;
       rest.remove_prefix(login_entry_size)) {
    const auto entry =
      number_in_login(rest.substr(0, login_entry_size)) % login_entry_end;
    auto& newest = open(newest_logins_key(entry));
    if (newest.size() >= newest_logins_max * login_mark_size) {
      auto& stored = open(login_bucket_key(entry));
      login_bucket bucket{stored};
      for (std::size_t at = 0; at < newest.size(); at += login_mark_size)
        bucket.add(static_cast<std::uint32_t>(
          number_in_login(newest.substr(at, login_mark_size))));
      stored = std::string{bucket.bytes()}; // without spare capacity
      newest.clear();
    }
    login_bucket marks{newest};
    marks.add(static_cast<std::uint32_t>(entry));
    newest = marks.bytes();
  }
}

} // namespace troupe::shard
