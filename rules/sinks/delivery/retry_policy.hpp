#pragma once
// Decides what follows from the answer of a target. It has no clock and no I/O.

#include "rules/connectors/connector.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

namespace troupe::rules::sinks {

struct retry_options {
  std::chrono::milliseconds first_wait{100};
  std::chrono::milliseconds longest_wait{30'000};
  /// A record whose error does not blame it is given up when it has failed for
  /// this long while other records succeeded.
  std::chrono::milliseconds dead_letter_after{30'000};
};

/// The retries of one worker, whose records leave from the front.
///
/// An error code cannot tell a bad record from a broken target, so the policy
/// also looks at what becomes of the sink's other records. A batch that fails
/// is narrowed until one record fails alone. That record is given up
///
/// - if it is rejected `tries` times, unless it is the third different message
///   in a row to fail, which stops the worker until any record succeeds;
/// - if it fails in another way for `dead_letter_after` while others succeed.
///
/// In all other cases it is sent again without end, with back-off.
class retry_policy {
public:
  static constexpr unsigned tries = 3;

  /// The circumstances of a send, mostly from the sink's `sink_history`.
  struct evidence {
    std::uint64_t successes_before = 0; ///< when the send began
    std::uint64_t successes_after = 0;  ///< with those of this send
    std::size_t failing = 1;            ///< as `sink_history::failed` returned
    bool reachable = true; ///< the connector's last health check succeeded
    /// The connector says that a part of the target is down, such as one Kafka
    /// broker. The records for that part are not at fault.
    bool partial_outage = false;
    std::chrono::steady_clock::time_point now{};
    /// Any random number, so that nodes do not retry in step.
    std::uint64_t chance = 0;
    /// Other records can go on once the one that fails is found.
    bool is_urgent = false;
  };

  enum class verdict : std::uint8_t {
    proceed, ///< Send what waits. A pause is no reason to report trouble.
    give_up, ///< The first record that is not acknowledged is a dead letter.
    wait,    ///< The target fails.
    stop,    ///< The target rejects every record.
  };
  struct step {
    verdict what = verdict::proceed;
    std::chrono::milliseconds wait{0}; ///< before the next send
  };

  retry_policy(std::size_t batch_size, const retry_options& options)
    : options_(options),
      batch_size_(batch_size),
      window_(batch_size) {}

  /// How many of the waiting records are sent next.
  std::size_t next(std::size_t waiting) const noexcept {
    return std::min(waiting, window_);
  }
  /// @param sent  the number of records, as `next` said.
  /// @param left  how many of them the target has not acknowledged.
  step answered(std::size_t sent, std::size_t left,
                connectors::outcome::kind answer,
                const evidence& seen) noexcept;
  /// The first record has left without an answer, for example by a skip.
  void forget_record() noexcept { record_.reset(); }
  /// The next send is so much earlier than the last step has said.
  void shorten_wait(std::chrono::milliseconds by) noexcept;

  /// Whether the last send of the first record failed.
  bool is_failing() const noexcept { return record_.has_value(); }
  /// Whether the first record has failed `tries` times in a row while the
  /// target was reachable, which a broken connection does not explain.
  bool fails_at_reachable_target() const noexcept {
    return record_ && record_->failures_while_reachable >= tries;
  }
  /// Whether a long wait should end now, since another record has succeeded.
  bool may_retry_early(std::uint64_t successes) const noexcept;
  /// Whether a record of another shard should be tried before the next retry,
  /// since nothing else shows whether the target works. True once for a retry.
  bool take_probe(std::uint64_t successes) noexcept;

private:
  /// The failures of the first record, alone or in a batch.
  struct failing_record {
    std::uint64_t successes_at_first = 0;
    std::uint64_t successes_at_last = 0;
    std::chrono::milliseconds next_wait{0};
    std::chrono::milliseconds failed_beside_others{0};
    unsigned failures = 0;
    unsigned failures_while_reachable = 0; ///< in a row
    unsigned rejections = 0;               ///< while it was alone
    bool stopped = false;
    bool awaits_success = false;
    bool wants_probe = false;
  };

  step rejected(std::size_t left, const evidence& seen) noexcept;
  step failed(std::size_t left, const evidence& seen) noexcept;
  step give_up(const evidence& seen) noexcept;
  std::chrono::milliseconds back_off(std::chrono::milliseconds longest,
                                     std::uint64_t chance) noexcept;

  retry_options options_;
  std::size_t batch_size_;
  std::size_t window_;
  /// So many of the next records were in a batch that is being narrowed.
  std::size_t suspects_ = 0;
  std::optional<failing_record> record_;
  std::optional<evidence> last_given_up_;
};

} // namespace troupe::rules::sinks
