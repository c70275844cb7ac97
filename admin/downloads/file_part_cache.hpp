#pragma once
// The parts of firmware files that were sent recently.

#include <chrono>
#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <string>

namespace troupe::admin {

/// Drops the least recently used parts first. A key always has the same bytes,
/// because each upload has an identifier of its own. For one thread.
class file_part_cache {
public:
  using time_point = std::chrono::steady_clock::time_point;
  using part = std::shared_ptr<const std::string>;

  explicit file_part_cache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// @returns null if the part is missing.
  part find(const std::string& key, time_point now);
  void add(const std::string& key, part bytes, time_point now);
  void drop_unused_since(time_point limit);
  std::size_t size_in_bytes() const noexcept { return bytes_; }

private:
  struct entry {
    std::string key;
    part bytes;
    time_point used_at;
  };

  void drop_oldest();

  const std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::list<entry> entries_; ///< the least recently used first
  std::map<std::string, std::list<entry>::iterator> by_key_;
};

} // namespace troupe::admin
