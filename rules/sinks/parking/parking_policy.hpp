#pragma once
// Decides when records are parked, and when parked ones are sent again. It has
// no clock and no I/O.

#include "rules/sinks/delivery/retry_policy.hpp"
#include "rules/sinks/delivery/sink_history.hpp"

namespace troupe::rules::sinks {

/// Tells a failing topic or destination from a failing target. Parking during
/// an outage of the whole target would reorder and copy records for nothing.
class blockage_watch {
public:
  /// After this time, less evidence will do.
  static constexpr std::chrono::seconds doubt_max{10};

  enum class scope : std::uint8_t { nothing, topic, destination };
  /// What can be parked, and what is parked already.
  struct choices {
    bool has_topics = false;
    bool has_destinations = false;
    bool is_destination_parked = false; ///< in another shard
    std::size_t parked_topics = 0;      ///< of the record's destination
  };

  /// Notes that a worker's first record has failed alone.
  /// @returns what is parked with it.
  scope failed(const sink_history::message_key& message,
               connectors::outcome::kind answer,
               const retry_policy::evidence& seen, const choices& possible);
  /// Notes the answer to a *sibling*: a record of another topic for the same
  /// destination.
  void note_sibling(bool has_succeeded) {
    (has_succeeded ? has_good_sibling_ : has_bad_sibling_) = true;
  }
  bool has_good_sibling() const { return has_good_sibling_; }
  /// Whether a further failure beside a success would tell something new.
  bool wants_evidence() const { return failures_beside_others_ < proof; }
  std::chrono::steady_clock::time_point doubt_ends_at() const {
    return since_ + doubt_max;
  }

private:
  /// So many failures, each after another record's success, leave no doubt.
  static constexpr unsigned proof = 3;

  std::optional<sink_history::message_key> message_;
  std::chrono::steady_clock::time_point since_{};
  std::uint64_t successes_ = 0;
  unsigned failures_beside_others_ = 0;
  bool has_good_sibling_ = false;
  bool has_bad_sibling_ = false;
};

/// The retries of one parked queue. Its records wait for their destination,
/// unless the first one seems to be at fault itself.
class parked_retries {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// How many records are sent next, if the batch size allows it.
  std::size_t window() const { return window_; }
  time_point due_at() const { return due_at_; }

  /// The first record has failed beside others before it was parked.
  void suspect() { has_failed_beside_others_ = true; }
  void succeeded();
  /// @param is_stray  no other record waits for this destination, or the action
  ///                  has no destination that could be at fault.
  /// @param seen  If nothing else is `failing`, an earlier success counts.
  /// @returns whether the first record becomes a dead letter.
  bool failed(std::size_t sent, connectors::outcome::kind answer, bool is_stray,
              const retry_policy::evidence& seen, const retry_options& options);

private:
  std::size_t window_ = 1;
  time_point due_at_{};
  time_point failing_since_{};
  std::uint64_t successes_ = 0;           ///< of the sink, at the last failure
  unsigned failures_ = 0;                 ///< of the first record
  unsigned rejections_ = 0;               ///< among them
  unsigned given_up_ = 0;                 ///< since the last success
  bool has_failed_beside_others_ = false; ///< the first record
};

} // namespace troupe::rules::sinks
