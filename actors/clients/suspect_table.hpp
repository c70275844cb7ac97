#pragma once
// Decides whether a message is the reason why a receiver's connections end.

#include "protocol/message.hpp"
#include "shard/client_ref.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <compare>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

namespace troupe::actors {

/// Hashes that name one message on its way to one session or group.
struct suspect_id {
  std::uint64_t receiver = 0;
  std::uint64_t topic = 0;
  std::uint64_t message = 0;
  // NOLINTNEXTLINE(modernize-use-nullptr): the 0 that the compiler compares to
  friend auto operator<=>(const suspect_id&, const suspect_id&) = default;
};

/// A message that is to become a dead letter.
struct poison_message {
  suspect_id id;
  protocol::message_ptr message;
  shard::client_ref who; ///< waits until the letter is stored
  std::string client_id;
  std::string share_name; ///< empty: the message is the session's own
  std::string filter;
  bool is_by_topic = false; ///< see `suspect_table::ruling`
};

/// A message that was unacknowledged at the end of several connections is only
/// a suspect, because a flaky line or a restarting backend looks the same. In a
/// *trial*, it is withheld until the connection has outlived the earlier ones,
/// and then sent alone. It is poison if that ends the connection in each of
/// several trials. ADR 49 has the reasons.
///
/// A node has one table, in memory. Thread-safe.
class suspect_table {
public:
  using time_point = protocol::time_point;
  using duration = std::chrono::steady_clock::duration;
  static constexpr std::size_t suspects_max = 65'536;

  enum class stage : std::uint8_t { blamed, on_trial, poison, storing, stored };
  struct ruling {
    stage now = stage::blamed;
    duration min_age{}; ///< of the connection before a trial
    duration timeout{}; ///< A later end of the connection proves nothing.
    /// It had no trial, because its topic has proved to be poison.
    bool is_by_topic = false;
  };
  /// How a connection has ended.
  struct loss {
    time_point at;
    duration age;
    /// The client has closed it, so the line worked. Otherwise it fell silent.
    bool is_hang_up = true;
  };

  /// A disabled table forgets its suspects, and takes no new ones.
  void set_enabled(bool enabled);
  bool is_enabled() const noexcept { return is_enabled_; }

  // These two take no lock. If one is false, `find` returns nothing.
  bool is_active() const noexcept {
    return active_.load(std::memory_order_relaxed) != 0;
  }
  bool may_concern(std::uint64_t topic) const noexcept {
    return by_topic_[topic % by_topic_.size()] != 0;
  }
  /// Returns nothing if the message is to be sent like any other.
  std::optional<ruling> find(const suspect_id& id, time_point now);

  /// @param unacknowledged  oldest first.
  /// @param is_own  The oldest is a session's own message. That session has
  ///                made progress if its oldest was another one before.
  void blame(std::span<const suspect_id> unacknowledged, bool is_own,
             const loss& end);
  /// The connection has ended during a trial.
  /// @param has_odd_topic  see `is_odd_topic`.
  void fail_trial(const suspect_id& id, const loss& end, bool has_odd_topic);
  void forget(const suspect_id& id);
  /// A connection has ended without any message, so none of them is to blame.
  void acquit_all(std::uint64_t receiver);
  /// Messages on the topic of `id` are no longer poison without a trial.
  void pardon_topic(const suspect_id& id);
  /// Forgets old suspects. Call it every few seconds.
  void expire(time_point now);

  /// Queues a message of the stage `poison` for `take_letters`.
  void set_aside(poison_message&& what);
  /// Waits up to a second for messages. The caller stores them.
  std::vector<poison_message> take_letters(const std::stop_token& stop);
  void note_stored(const suspect_id& id);

private:
  struct suspect : ruling {
    time_point seen_at;
    /// The longest time that the message can have needed to end a connection.
    duration reaction{};
    unsigned points = 0; ///< towards the next stage
    bool was_oldest = false;
    bool is_repeated = false;
  };
  using suspects = std::map<suspect_id, suspect>;

  void count_active(std::uint64_t topic, int by) noexcept;
  suspects::iterator erase(suspects::iterator at);
  /// Erases the receiver's suspects that are not proved to be poison.
  void erase_unproved(std::uint64_t receiver);

  alignas(64) std::atomic<int> active_{0};
  std::atomic<bool> is_enabled_{false};
  std::array<std::atomic<int>, 1'024> by_topic_{};
  std::mutex mutex_; ///< guards the rest
  suspects suspects_;
  /// By receiver and topic: until when all messages are poison.
  std::map<std::pair<std::uint64_t, std::uint64_t>, time_point> topics_;
  std::vector<poison_message> letters_;
  std::condition_variable_any has_letters_;
};

/// Whether a topic has a character that client libraries reject: a control
/// character, a noncharacter or one beyond U+FFFF.
bool is_odd_topic(std::string_view topic) noexcept;

} // namespace troupe::actors
