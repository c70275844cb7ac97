#include "shard/state/login_marks.hpp"

#include <array>
#include <cassert>

namespace troupe::shard {

namespace {

constexpr std::string_view login_key_prefix = "logins/";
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
  return std::string{login_key_prefix} + std::to_string(entry >> 32);
}

std::string newest_logins_key(login_entry entry) {
  return login_bucket_key(entry) + "/new";
}

void append_login(std::string& added, login_entry entry) {
  assert(entry < login_entry_end);
  for (auto left = login_entry_size; left != 0; --left)
    added.push_back(static_cast<char>(entry >> (8 * (left - 1))));
}

void login_adder::add(table& records, const shared_record& added,
                      std::set<std::string>* changed) {
  const auto open = [&](table::value_type& record) -> std::string& {
    record.second.revision = added.revision;
    if (changed != nullptr)
      changed->insert(record.first);
    return record.second.value;
  };
  newest_.resize(login_entry_end >> 32);
  for (std::string_view rest = added.value; rest.size() >= login_entry_size;
       rest.remove_prefix(login_entry_size)) {
    const auto entry =
      number_in_login(rest.substr(0, login_entry_size)) % login_entry_end;
    auto*& known = newest_[entry >> 32];
    if (known == nullptr)
      known = &*records.try_emplace(newest_logins_key(entry)).first;
    auto& newest = open(*known);
    if (newest.size() >= newest_logins_max * login_mark_size) {
      auto& stored = open(*records.try_emplace(login_bucket_key(entry)).first);
      login_bucket bucket{stored};
      for (std::size_t at = 0; at < newest.size(); at += login_mark_size)
        bucket.add(static_cast<std::uint32_t>(
          number_in_login(newest.substr(at, login_mark_size))));
      stored = std::string{bucket.bytes()}; // without spare capacity
      newest.clear();
    }
    login_bucket marks{std::move(newest)};
    marks.add(static_cast<std::uint32_t>(entry));
    newest = std::move(marks).release();
  }
}

void login_adder::note_erased(std::string_view key) noexcept {
  if (key.starts_with(login_key_prefix))
    newest_.clear();
}

} // namespace troupe::shard
