#pragma once
// Errors of databases.

#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe::storage {

/// A database cannot be opened or read. The text names the fault, its place,
/// and the remedy.
class storage_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Stored data is lost or wrong. A missing key, a lack of rights or resources,
/// and a failed write are no damage.
class damage_error : public storage_error {
public:
  explicit damage_error(const std::string& what, bool is_of_state = false)
    : storage_error(what),
      is_of_state_(is_of_state) {}
  /// Whether the files of the state are damaged, and not those of the log.
  bool is_of_state() const noexcept { return is_of_state_; }

private:
  bool is_of_state_;
};

/// Files cannot be had, by this user or at all; this says nothing about their
/// content.
class unavailable_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Whether an error message of a database says that the disk or the user's disk
/// quota is full. RocksDB passes the system's error on as text only.
bool is_out_of_space(std::string_view message);

/// Is called after each read of a search for damage, and may wait.
/// @returns false to end the search.
using scrub_pace = std::function<bool(std::uint64_t bytes)>;

/// Prints `what` to standard error and aborts. After a failed write the content
/// of the disk is unknown, so that going on would break promises.
[[noreturn]] void abort_with(std::string_view what);

} // namespace troupe::storage
