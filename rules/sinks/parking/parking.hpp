#pragma once
// Keeps the records for a failing destination or topic out of the others' way
// (ADR 54).

#include "rules/sinks/delivery/batch.hpp"
#include "rules/sinks/parking/parked_sender.hpp"

#include <map>

namespace troupe::rules::sinks {

struct progress;

/// The parked queues of one worker. It does nothing for a sink whose definition
/// has no subscriber for them. One thread at a time; all that it is given
/// outlives it.
class parking {
public:
  parking(const sink_plan& plan, sink_history& history, shard_port& port,
          sql::context& world, std::span<const std::uint16_t> shards,
          std::size_t workers, std::stop_token stop);

  /// Moves the records of parked destinations from the batch to the disk.
  /// Nothing of the batch may be sent unless this has succeeded.
  base::result<void> divert(batch& from);
  /// Opens queues for the destinations or the topic that a failure is due to.
  /// @param left  so many records have failed, with the batch's first one.
  /// @returns whether it has opened any.
  bool open_queues(const batch& failed, std::size_t left,
                   connectors::outcome::kind answer,
                   const retry_policy::evidence& seen);
  /// From when on a further failure needs less evidence to open a queue.
  clock::time_point doubt_ends_at() const { return watch_.doubt_ends_at(); }
  /// Whether probes can show that a destination or a topic fails alone.
  bool uses_probes() const { return infers_destinations() || parks_topics(); }
  /// Whether the first record should be sent again after a successful probe.
  bool wants_evidence() const { return watch_.wants_evidence(); }
  /// Whether a queue has to be served before the batch; see `parked_queue`.
  bool must_go_first() const;
  /// The places of records that can show whether other destinations or topics
  /// work. None of them overtakes a record of its topic.
  /// @param failed  the `subject_of` the probes that are not to be repeated.
  std::vector<std::size_t>
  probes_in(const batch& waiting,
            const std::set<std::uint64_t>& failed = {}) const;
  /// Names the destination or topic that a probe tells about.
  std::uint64_t subject_of(const connectors::record& probe) const;
  /// Notes the answer to a probe for the first record's destination.
  void note_sibling(bool has_succeeded) { watch_.note_sibling(has_succeeded); }

  /// Sends from the queue that is due first, if one is.
  /// @param is_idle  whether the worker has nothing else to send.
  /// @returns whether the batch has to wait for another call.
  bool serve(bool is_idle);
  /// Gives up the first failing records of the oldest queue.
  void skip(skip_request& request);
  clock::time_point due_at() const;
  progress look() const;

private:
  struct choice {
    parking_log* log = nullptr;
    parked_queue* queue = nullptr;
  };

  bool infers_destinations() const;
  bool parks_topics() const;
  blockage_watch::choices choices_for(const connectors::record& failed) const;
  bool open_topic_queue(const batch& failed);
  bool follow_leaders();
  std::uint64_t waiting_for(std::uint64_t destination) const;
  /// The queue with the lowest value.
  template <class Value>
  choice lowest(Value value_of);
  /// @returns whether the queue has moved. It may be gone then.
  bool send_page(choice from, skip_request* skip);

  const sink_plan& plan_;
  sink_history& history_;
  shard_port& port_;
  const std::stop_token stop_;
  std::vector<std::uint16_t> shards_; ///< empty if the sink parks nothing
  std::map<std::uint16_t, parking_log> logs_; ///< of the shards led here
  parked_sender sender_;
  blockage_watch watch_;
  clock::time_point pause_until_{}; ///< after a failure
  clock::time_point yield_until_{}; ///< to a worker that is not idle
  clock::time_point trim_at_{};
  bool is_diverting_ =
    false; ///< The batch has records that belong into a queue.
};

} // namespace troupe::rules::sinks
