#pragma once
// Reads the rows of a state around its damage.

#include "storage/state_store.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::storage {

/// Keys whose rows cannot be read, if they have any.
struct unreadable_keys {
  std::string after; ///< the last readable row, or the scan's prefix
  std::string up_to; ///< inclusive; for a damaged large value, its key
};

/// Like `state_store::scan`, but skips what is damaged.
/// @throws storage_error  for other faults.
std::vector<unreadable_keys> scan_readable(const state_store& state,
                                           std::uint8_t family,
                                           std::string_view prefix,
                                           const state_store::row_reader& read);

} // namespace troupe::storage
