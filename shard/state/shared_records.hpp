#pragma once
// Small records that all nodes of a cluster have alike.

#include "base/packed_map.hpp"
#include "shard/command.hpp"
#include "shard/state/login_marks.hpp"
#include "shard/state/rows.hpp"

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace troupe::shard {

/// Who is in the cluster, who is banned, and the like: part of the state of
/// `shared_records::shard`, and in memory as a whole. Not thread-safe.
class shared_records {
public:
  /// Whose log they are changed by.
  static constexpr std::uint16_t shard = 0;
  // In bytes:
  static constexpr std::size_t key_max = 512;
  static constexpr std::size_t value_max = std::size_t{256} << 10;

  using table = std::map<std::string, shared_record, std::less<>>;

  /// The built-in users and ACL rules, of which there may be millions, are in
  /// `packed` instead of `all`.
  static bool is_packed(std::string_view key) noexcept;

  explicit shared_records(bool has_disk) : has_disk_(has_disk) {}
  shared_records(const shared_records&) = delete; // `logins_` has pointers.
  shared_records& operator=(const shared_records&) = delete;

  enum class outcome : std::uint8_t {
    changed,
    same,  ///< it is as the command wants it already: it stays as it is
    other, ///< it has another revision than the command expects
  };
  /// @param revision  that the record is to have: greater than all before.
  outcome put(const put_record_command& x, std::uint64_t revision);
  /// See `login_adder`.
  void add_logins(const shared_record& added);
  /// From the disk.
  void load(std::string&& key, shared_record&& x);

  /// Null: there is none. A packed record is valid until the next call.
  const shared_record* find(std::string_view key) const;
  const table& all() const noexcept { return all_; }
  const base::packed_map& packed() const noexcept { return packed_; }

  /// Calls `f(key, record)` for those that changed since the last call; a null
  /// record is gone.
  template <class F>
  void take_changes(F&& f) {
    for (const auto& key : changed_)
      f(key, find(key));
    changed_.clear();
  }
  std::size_t change_count() const noexcept { return changed_.size(); }

private:
  bool has_disk_;
  table all_;
  login_adder logins_;
  base::packed_map packed_;
  mutable shared_record unpacked_; ///< the last result of `find`
  std::set<std::string> changed_;  ///< with a disk
};

} // namespace troupe::shard
