#pragma once
// The program that `storage.encryption_key_command` names.

#include "storage/error.hpp"

#include <chrono>
#include <string>
#include <string_view>

namespace troupe::server {

/// The key store has refused the command's credential. Frequent attempts would
/// lock its account.
class refused_key_login : public storage::unavailable_error {
public:
  using unavailable_error::unavailable_error;
};

/// Talks to a key store. Keys pass only through its standard input and output.
struct key_command {
  /// A pipe takes this much without blocking.
  static constexpr std::size_t input_size_max = 4096;

  std::string program;
  std::chrono::milliseconds timeout;

  /// Runs the program with the one argument `action`, and returns its output,
  /// which is not empty. No process that it starts outlives the call or this
  /// process, unless it leaves its process group. No error quotes a key.
  /// @throws storage::unavailable_error  another attempt may succeed.
  /// @throws std::runtime_error  the operator has to fix something first.
  std::string run(const std::string& action, std::string_view input = {}) const;
};

} // namespace troupe::server
