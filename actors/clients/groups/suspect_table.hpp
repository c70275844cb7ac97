#pragma once
// Decides whether a message is the reason why a receiver's connections end.

#include "actors/clients/groups/failing_receivers.hpp"
#include "protocol/message.hpp"
#include "shard/client_ref.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

namespace troupe::actors {

/// A message that is to become a dead letter.
struct poison_message {
  suspect_id id;
  protocol::message_ptr message;
  shard::client_ref who; ///< waits until the letter is stored
  std::string client_id;
  std::string share_name; ///< empty: the message is the session's own
  std::string filter;
  bool is_by_topic = false; ///< see `suspect_table::ruling`
  /// See `skipped_downtime`. Only the last letter of a batch has a `who`.
  bool is_withheld = false;
};

/// A message that was unacknowledged at the end of several connections is only
/// a suspect, because a flaky line or a restarting backend looks the same. In a
/// *trial*, it is withheld until the connection has outlived the earlier ones,
/// and then sent alone. A failed trial counts only if the connection has just
/// taken another message, a *witness*, because a backend without its database
/// fails on all messages. Several such failures make it poison (ADR 64).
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
    /// False at first and after a witness has failed: it may pass without one.
    bool wants_witness = false;
  };
  /// How a connection has ended.
  struct loss {
    time_point at;
    duration age;
    /// The client has closed it, so the line worked. Otherwise it fell silent.
    bool is_hang_up = true;
  };

  struct failed_trial {
    suspect_id suspect;
    suspect_id sent_as; ///< A session's own message gets its identifier late.
    bool had_witness = false;   ///< that the receiver has taken
    bool has_odd_topic = false; ///< see `is_odd_topic`
  };

  failing_receivers& failing() noexcept { return failing_; }

  /// A disabled table forgets its suspects, and begins no trials.
  void set_enabled(bool enabled);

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
  /// @returns whether the oldest has outlasted several connections.
  bool blame(std::span<const suspect_id> unacknowledged, bool is_own,
             const loss& end);
  /// The connection has ended while only the suspect was in flight.
  void fail_trial(const failed_trial& trial, const loss& end);
  /// The receiver has not taken the witness of this `witness::origin`.
  void fail_witness(const suspect_id& id, std::uint64_t origin);
  /// Those origins, oldest first.
  std::vector<std::uint64_t> failed_witnesses(const suspect_id& id);
  /// An operator has decided that the message is poison. This works in a
  /// disabled table too.
  void condemn(const suspect_id& id, time_point now);
  void forget(const suspect_id& id);
  /// A connection has ended without any message, so none of them is to blame.
  void acquit_all(std::uint64_t receiver);
  /// Messages on the topic of `id` are no longer poison without a trial.
  void pardon_topic(const suspect_id& id);
  /// Forgets old suspects. Call it every few seconds.
  void expire(time_point now);

  /// Queues a message of the stage `poison` for `take_letters`.
  void set_aside(poison_message&& what);
  /// Queues withheld messages, which `take_letters` returns together.
  void set_withheld_aside(std::vector<poison_message>&& batch);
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
    std::vector<std::uint64_t> failed_witnesses{};
  };
  /// An odd topic, of which the receiver's last tried message was poison.
  struct suspect_topic {
    duration reaction{};
    time_point poison_until; ///< Until then, its messages need no trial.
    time_point forgotten_at;
  };
  using suspects = std::map<suspect_id, suspect>;

  void count_active(std::uint64_t topic, int by) noexcept;
  void begin_trials(const suspect_id& id, suspect& x);
  void convict_topic(const suspect_id& id, const suspect& x, time_point now);
  suspects::iterator erase(suspects::iterator at);
  /// Erases the receiver's suspects that are not proved to be poison.
  void erase_unproved(std::uint64_t receiver);

  alignas(64) std::atomic<int> active_{0};
  std::array<std::atomic<int>, 1'024> by_topic_{};
  failing_receivers failing_;
  std::mutex mutex_; ///< guards the rest
  bool is_enabled_ = false;
  suspects suspects_;
  /// By receiver and topic.
  std::map<std::pair<std::uint64_t, std::uint64_t>, suspect_topic> topics_;
  std::vector<poison_message> letters_;
  std::condition_variable_any has_letters_;
};

/// Whether a topic has a character that client libraries reject: a control
/// character, a noncharacter or one beyond U+FFFF.
bool is_odd_topic(std::string_view topic) noexcept;
/// Whether the topic has such a character, or else one of the properties.
bool has_odd_text(const protocol::message& message,
                  bool with_properties) noexcept;
/// Replaces each such character of valid UTF-8 by `_`.
std::string without_odd_characters(std::string_view text);

} // namespace troupe::actors
