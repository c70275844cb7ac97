#pragma once
// The large messages that both ends of a connection still have.

#include "base/shared_bytes.hpp"
#include "cluster/links/frames.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace troupe::cluster::links {

/// Lets a sender refer to bytes that have crossed the connection in either
/// direction, such as a proposal's payload in an append or in a feed.
///
/// Both ends add the same messages, and number those of each direction from 0.
/// An end refers to a message until it *retires* it, and frees it when the peer
/// has retired it too. A reference therefore never fails, whatever the timing.
/// The caller supplies the time. Not thread-safe.
class message_history {
public:
  using time_point = std::chrono::steady_clock::time_point;
  enum class direction : std::uint8_t { sent, received };

  /// A message is added if so many of its bytes were not references. This
  /// number is part of the wire format.
  static constexpr std::size_t new_bytes_min = 32'768;
  static constexpr std::chrono::seconds age_max{1};

  /// A run of an outgoing message that the peer has.
  struct match {
    std::size_t at = 0; ///< in the outgoing message
    earlier_bytes source;
  };

  /// @param bytes_max  of the messages that are not retired, except the newest.
  explicit message_history(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  void add(direction way, const base::shared_bytes& message, time_point now);
  /// Retires the messages that are older than `age_max`.
  void tick(time_point now);

  /// Looks for the next long run from `begin` on. It may miss runs below 32
  /// KiB.
  std::optional<match> find(bytes_view message, std::size_t begin) const;
  /// Whether the source of a match has not been retired since `find`.
  bool may_refer_to(const earlier_bytes& source) const noexcept;
  /// The bytes that a reference of the peer stands for.
  /// @throws frame_error  if there are none.
  bytes_view resolve(const earlier_bytes& source) const;

  /// Whether the peer has to be told of newly retired messages.
  bool has_notice() const noexcept { return has_notice_; }
  retired take_notice() noexcept;
  /// @throws frame_error  if the peer names messages that never were.
  void receive(const retired& notice);

  /// Of all messages that it keeps, retired or not.
  std::size_t kept_bytes() const noexcept;

private:
  struct kept_message {
    base::shared_bytes bytes;
    time_point added_at;
  };
  /// The messages of one direction.
  struct sequence {
    std::deque<kept_message> kept;
    std::uint64_t freed = 0;   ///< the number of the first in `kept`
    std::uint64_t retired = 0; ///< at least `freed`

    std::uint64_t end() const noexcept { return freed + kept.size(); }
    const kept_message& at(std::uint64_t number) const {
      return kept[number - freed];
    }
  };
  /// Only a hint where bytes with some hash begin: each match is compared.
  struct anchor {
    std::uint32_t number = 0; ///< the low bits
    std::uint32_t block : 20 = 0;
    std::uint32_t way : 1 = 0;
    std::uint32_t tag : 11 = 0; ///< further bits of the hash
  };

  std::optional<earlier_bytes> look_up(const std::uint8_t* bytes) const;
  const sequence& sequence_of(bool is_sent) const noexcept {
    return ways_[is_sent ? 0 : 1];
  }
  /// Null if all messages are retired.
  sequence* oldest() noexcept;
  void retire_first(sequence& from) noexcept;

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;        ///< of the messages that are not retired
  std::array<sequence, 2> ways_; ///< by `direction`
  std::vector<anchor> anchors_;  ///< by hash; empty while the link is idle
  bool has_notice_ = false;
};

} // namespace troupe::cluster::links
