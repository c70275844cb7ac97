#pragma once
// Where one publisher stands in the rounds of shared groups.

#include "shard/client_ref.hpp"

#include <cstdint>
#include <vector>

namespace troupe::actors {

struct shared_group;

/// Groups come and go, so only the newest 64 are remembered. Not thread-safe.
class group_cursors {
public:
  struct entry {
    const shared_group* group = nullptr;
    std::uint32_t next = 0;
    bool started = false;
    shard::client_ref favourite;
  };

  entry& of(const shared_group& group) {
    for (auto& x : entries_)
      if (x.group == &group)
        return x;
    if (entries_.size() >= 64)
      entries_.erase(entries_.begin());
    entries_.push_back({&group, 0, false, {}});
    return entries_.back();
  }
  bool empty() const noexcept { return entries_.empty(); }

private:
  std::vector<entry> entries_;
};

} // namespace troupe::actors
