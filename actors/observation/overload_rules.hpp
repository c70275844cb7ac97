#pragma once
// The steps that a node takes when more data waits in it than it can carry.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::actors {

/// What a copy takes in a queue beside its message, with the spare capacity.
inline constexpr std::size_t queue_place_bytes = 64;

/// `[overload]`.
struct overload_options {
  bool enable = true;
  /// Bytes that may wait in the queues of connected clients. As many may wait
  /// to be committed, and for sockets that take no more.
  std::uint64_t node_bytes = std::uint64_t{512} << 20;
  /// The most that `charged_queue_bytes` leaves to the connections.
  std::uint64_t free_places_bytes = std::uint64_t{512} << 20;
  /// Bytes of one client's publications that may wait to be committed.
  std::uint64_t connection_bytes = std::uint64_t{16} << 20;
  /// The same for all clients together; see `publish_window`.
  std::uint64_t max_inflight_bytes = std::uint64_t{32} << 20;
  /// The part of `node_bytes` from which QoS 0 to slow readers is dropped.
  double shed_part = 0.5;
};

/// The part of the queues' `bytes` that counts against `node_bytes`. Each
/// connection brings 1,000 places, so that a few messages to a large fleet do
/// not use the bound up.
std::uint64_t charged_queue_bytes(std::uint64_t bytes, std::uint64_t copies,
                                  std::uint64_t connections,
                                  const overload_options& how) noexcept;

/// In the order in which they are taken; each has those before it.
enum class overload_level : std::uint8_t {
  none,
  shedding, ///< slow readers lose QoS 0, and their stored copies stay on disk
  slowing,  ///< sockets of publishers are not read
  refusing, ///< new clients are told to come later
};
inline constexpr std::array<std::string_view, 4> overload_level_names{
  "none", "shedding", "slowing", "refusing"};

/// Why admission control lets a publisher wait.
enum class slowed_by : std::uint8_t {
  commits,   ///< enough messages wait to be committed
  storage,   ///< this node's state database is behind its log
  cluster,   ///< another node is behind with its state database or a feed
  consumers, ///< consumers are catching up, and are served first
  input,     ///< enough large packets are arriving
};
inline constexpr std::array<std::string_view, 5> slowed_by_names{
  "commits", "storage", "cluster", "consumers", "input"};

/// Looks at figures and says what to do. A step that was taken is left when the
/// figure is a fifth below where it was taken, so that it does not flicker. Not
/// thread-safe.
class overload_rules {
public:
  struct figures {
    std::uint64_t uncommitted = 0; ///< bytes
    std::uint64_t queued = 0;      ///< see `charged_queue_bytes`
    std::uint64_t unsent = 0;      ///< for sockets that take no more
    bool memory_high = false;
  };
  struct verdict {
    overload_level level = overload_level::none;
    bool memory_high = false; ///< why connections are refused
    friend bool operator==(const verdict&, const verdict&) = default;
  };

  explicit overload_rules(const overload_options& how) : how_(how) {}
  void set_options(const overload_options& how) noexcept { how_ = how; }
  const overload_options& options() const noexcept { return how_; }

  /// Whether the sessions that hold the most must end. It does not depend on
  /// `enable`, because nothing else bounds the queues.
  /// @param already  some have just been ended.
  static bool are_queues_full(const figures& now, const overload_options& how,
                              bool already) noexcept;

  const verdict& look(const figures& now) noexcept;
  const verdict& last() const noexcept { return last_; }

private:
  overload_options how_;
  verdict last_;
};

/// Whether a client whose publications of so many bytes wait to be committed
/// has to wait itself.
class commit_bound {
public:
  /// @param waits  whether it does already.
  static bool exceeded(std::uint64_t bytes, const overload_options& how,
                       bool waits) noexcept {
    return how.enable
           && bytes > (waits ? how.connection_bytes / 2 : how.connection_bytes);
  }
};

} // namespace troupe::actors
