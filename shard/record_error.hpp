#pragma once
// Errors in stored bytes.

#include <stdexcept>

namespace troupe::shard {

/// A record is damaged, or was written by a newer program. The text names the
/// fault.
class record_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

} // namespace troupe::shard
