#pragma once
// The PUBREL packets of a durable session that have no PUBCOMP yet.

#include <algorithm>
#include <cstdint>
#include <vector>

namespace troupe::actors {

/// Until a PUBREL has reached the topic's shard, that shard would drop a new
/// message with the same Packet Identifier as a duplicate. PUBCOMP therefore
/// waits until a shard says that the identifier is free. Not thread-safe.
class open_releases {
public:
  std::size_t size() const noexcept { return open_.size(); }
  bool contains(std::uint16_t identifier) const {
    return std::any_of(open_.begin(), open_.end(), [&](const release& x) {
      return x.identifier == identifier && x.now != state::reused;
    });
  }

  /// Notes that the session's shard is being asked about this identifier.
  /// @param is_repeated  The session no longer knew the identifier.
  void add(std::uint16_t identifier, bool is_repeated) {
    open_.push_back({identifier, is_repeated, state::asked});
  }
  /// The identifier is free. @returns whether its PUBREL was a repeated one.
  bool finish(std::uint16_t identifier) {
    const auto at = find(identifier);
    if (at == open_.end())
      return false;
    const bool is_repeated = at->is_repeated;
    open_.erase(at);
    return is_repeated;
  }
  /// A new message has this identifier, and no older PUBREL may release it.
  void note_reuse(std::uint16_t identifier) {
    std::erase_if(open_, [&](const release& x) {
      return x.identifier == identifier && x.now == state::postponed;
    });
    for (auto& x : open_)
      if (x.identifier == identifier)
        x.now = state::reused;
  }
  /// The session's shard says that the identifier is in use.
  /// @returns false if that answers a PUBLISH instead of a PUBREL.
  bool postpone(std::uint16_t identifier) {
    const auto at = find(identifier);
    if (at == open_.end() || (at->now == state::reused && !at->is_repeated))
      return false;
    if (at->now == state::reused)
      open_.erase(at);
    else
      at->now = state::postponed;
    return true;
  }
  /// Returns the postponed identifiers, which the caller must ask about again.
  std::vector<std::uint16_t> ask_again() {
    std::vector<std::uint16_t> due;
    for (auto& x : open_)
      if (x.now == state::postponed) {
        x.now = state::asked;
        due.push_back(x.identifier);
      }
    return due;
  }

private:
  enum class state : std::uint8_t { asked, postponed, reused };
  struct release {
    std::uint16_t identifier;
    bool is_repeated;
    state now;
  };

  std::vector<release>::iterator find(std::uint16_t identifier) {
    return std::find_if(open_.begin(), open_.end(), [&](const release& x) {
      return x.identifier == identifier;
    });
  }

  std::vector<release> open_; ///< oldest first
};

} // namespace troupe::actors
