#pragma once
// A process that begins again by itself.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

/// When this process has begun again, which each of its programs tells the next
/// one in the environment.
class new_lives {
public:
  /// So often at most within `span`: who has to do it all the time has a
  /// problem that this does not solve.
  static constexpr std::size_t most = 5;
  static constexpr std::chrono::seconds span{600};

  new_lives() = default;
  /// @param text  as `next` made it; what cannot be read is passed over.
  explicit new_lives(std::string_view text);
  /// Takes it out of the environment, while there is one thread.
  static new_lives take();

  /// Whether this program was begun by an earlier one.
  bool again() const noexcept { return !began_.empty(); }
  /// @param now  seconds of a clock that outlives programs.
  /// @returns what to tell the next one; nullopt: it has to end instead.
  std::optional<std::string> next(std::int64_t now) const;

private:
  std::vector<std::int64_t> began_;
};

/// Replaces the program of this process by itself, with the arguments and the
/// environment that it was started with: same process, same service. Sockets,
/// locks and threads go, as if the process had been killed.
/// @returns why it cannot be done, or that it was done too often.
std::string begin_again(const new_lives& before);

} // namespace troupe::server
