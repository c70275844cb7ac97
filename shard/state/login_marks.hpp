#pragma once
// The metadata records of the logins that lockouts spare (ADR 78).

#include "shard/state/shared_records.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::shard {

/// The value of one record: marks of four bytes, the oldest first.
class login_bucket {
public:
  static constexpr std::size_t marks_max = 1'024;

  explicit login_bucket(std::string bytes) : bytes_(std::move(bytes)) {}

  bool has(std::uint32_t mark) const noexcept { return find(mark) != none; }
  /// Whether the mark is missing, or among the next that will be dropped.
  bool needs(std::uint32_t mark) const noexcept;
  /// Makes it the newest mark. A full bucket drops its oldest.
  void add(std::uint32_t mark);
  const std::string& bytes() const noexcept { return bytes_; }

private:
  static constexpr auto none = std::string::npos;
  std::size_t find(std::uint32_t mark) const noexcept;

  std::string bytes_;
};

/// The number of a bucket in the upper half, and a mark in the lower one.
using login_entry = std::uint64_t;
inline constexpr login_entry login_entry_end = login_entry{4'096} << 32;

std::string login_bucket_key(login_entry entry);
/// The bucket's newest marks gather in this small record, so that a login does
/// not rewrite the whole bucket on the disk.
std::string newest_logins_key(login_entry entry);

/// A `put_record_command` with this key stores no record, but has entries for
/// `add_logins`. It is reported like the change of a record, and each copy of
/// the metadata adds the entries itself.
inline constexpr std::string_view added_logins_key = "logins/add";
void append_login(std::string& added, login_entry entry);
/// The records that change get the revision of `added`.
/// @param changed  receives their keys; may be null.
void add_logins(shared_records::table& records, const shared_record& added,
                std::set<std::string>* changed);

} // namespace troupe::shard
