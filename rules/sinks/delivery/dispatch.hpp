#pragma once
// Chooses the records of a batch that are sent next, and sends them.

#include "rules/sinks/delivery/batch.hpp"
#include "rules/sinks/delivery/bypass.hpp"
#include "rules/sinks/losses/delivery_ledger.hpp"

namespace troupe::rules::sinks {

/// With several workers, the batch has the records of a single shard, and they
/// leave as a `wave`. One thread at a time; all that it is given outlives it.
class dispatch {
public:
  /// What became of the request that had the batch's first record.
  struct result {
    std::size_t sent = 0;
    std::size_t left = 0; ///< so many of them are still in the batch
    connectors::outcome answer{};
    bool has_moved = false; ///< The target has taken any record.
  };

  dispatch(const sink_plan& plan, const shard_port& port, batch& records,
           delivery_ledger& ledger, std::size_t workers, std::stop_token stop)
    : plan_(plan),
      port_(port),
      batch_(records),
      ledger_(ledger),
      workers_(workers),
      stop_(std::move(stop)) {}

  /// Decides whether a newly filled batch is divided among the workers.
  void begin_batch();
  /// Sends records, and takes the acknowledged ones out of the batch.
  /// @param window  the most records of a request.
  /// @param is_failing  whether the first record's last request has failed.
  result send(std::size_t window, bool is_failing);

  /// The places of records that can show whether the target works.
  /// @param is_rejected  whether it has rejected the first record.
  std::vector<std::size_t> probes(bool is_rejected) const;
  /// Sends one record before its turn. @returns whether the target took it.
  bool probe(std::size_t place);
  /// Whether other topics can be written while the first record fails.
  bool has_slots() const;
  /// Like `probe`, but the request has the next passing records of that slot
  /// too, or of all slots if there are topic keys.
  /// @param count_max  the most records of the request.
  bool send_slot(std::size_t place, std::size_t count_max);

private:
  using overtaking = connectors::action::overtaking;

  overtaking overtakes() const { return plan_.action->templates->overtakes(); }
  /// Slots know no topic keys, so their order depends on one request at a time.
  bool has_keys_across_slots() const;
  std::vector<passing_record> passing() const;
  result send_in_order(std::size_t window, bool is_failing);
  result send_divided(std::size_t window, bool is_failing);
  /// Carries out the answers to the parts.
  result settle(std::span<wave::part> parts, bool were_ahead);

  const sink_plan& plan_;
  const shard_port& port_;
  batch& batch_;
  delivery_ledger& ledger_;
  const std::size_t workers_;
  const std::stop_token stop_;
  bool is_divided_ = false;
  bool is_slow_ = false; ///< The last send has taken long.
};

} // namespace troupe::rules::sinks
