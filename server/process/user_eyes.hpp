#pragma once
// What another user of this machine may read.

#include <string>
#include <sys/types.h>

namespace troupe::server {

/// Gives the process the rights of the user that a broker will run as, to look
/// at its files. Only root can; for anybody else, and for a broker of root,
/// this does nothing. For a process with one thread.
class user_eyes {
public:
  /// @param data_directory  belongs to that user, as the service's does.
  explicit user_eyes(const std::string& data_directory);
  /// Gives back what the process had.
  ~user_eyes();
  user_eyes(const user_eyes&) = delete;
  user_eyes& operator=(const user_eyes&) = delete;

  /// The user's name; empty: the process looks with its own rights.
  const std::string& name() const noexcept { return name_; }

private:
  std::string name_;
};

} // namespace troupe::server
