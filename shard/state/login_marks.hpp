#pragma once
// The metadata records of the logins that lockouts spare (ADR 78).

#include "shard/state/rows.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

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
  std::string release() && noexcept { return std::move(bytes_); }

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
/// `login_adder`. It is reported like the change of a record, and each copy of
/// the metadata adds the entries itself.
inline constexpr std::string_view added_logins_key = "logins/add";
void append_login(std::string& added, login_entry entry);

/// Adds entries to one copy of the metadata. Every node does that for each new
/// login in the cluster, so it remembers where the records are.
class login_adder {
public:
  using table = std::map<std::string, shared_record, std::less<>>;

  /// The records that change get the revision of `added`.
  /// @param records  is the same in each call.
  /// @param changed  receives their keys; may be null.
  void add(table& records, const shared_record& added,
           std::set<std::string>* changed);
  /// Must be called for each record that is erased.
  void note_erased(std::string_view key) noexcept;

private:
  std::vector<table::value_type*> newest_; ///< by bucket; null: not known
};

} // namespace troupe::shard
