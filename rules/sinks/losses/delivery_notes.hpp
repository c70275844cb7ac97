#pragma once
// The losses of targets, the times of deliveries and the positions of archives,
// in the cluster metadata.

#include "rules/sinks/losses/target_loss.hpp"
#include "shard/state/rows.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <stop_token>

namespace troupe::rules::sinks {

class node_port;

/// Each sink and shard has records of its own, which the shard's leader writes.
/// Thread-safe; not for reactors.
class delivery_notes {
public:
  explicit delivery_notes(node_port& port) : port_(port) {}

  /// Raises the alarm unless the loss is known, and lets the time for which the
  /// messages are kept begin again. @returns whether that is committed.
  bool report(const std::string& sink, std::uint16_t shard, target_loss loss,
              const std::stop_token& stop);
  /// The target has reached `sequence`, so a later loss up to there is new.
  void confirm(const std::string& sink, std::uint16_t shard,
               std::uint64_t sequence);
  /// Notes that the sink is done up to `delivered`.
  /// @returns the sequence up to which messages need not be kept, or 0.
  std::uint64_t expire(const std::string& sink, std::uint16_t shard,
                       std::uint64_t delivered, std::chrono::milliseconds keep);

  /// The record of an `archive_note`; it is empty if there is none.
  shard::shared_record archive(const std::string& sink,
                               std::uint16_t shard) const;
  /// Replaces the record that has the revision of `next`.
  /// @returns the new revision, if that is known to be committed.
  std::optional<std::uint64_t> put_archive(const std::string& sink,
                                           std::uint16_t shard,
                                           shard::shared_record next,
                                           const std::stop_token& stop);
  /// Asks the archives of a rule to write their waiting messages now. `tidy`
  /// erases the request.
  void request_flush(const std::string& rule);
  /// Differs for each request, and is 0 without one.
  std::uint64_t flush_request(const std::string& rule) const;

  /// The losses that no operator has cleared, by connector.
  std::map<std::string, target_loss> losses() const;
  /// Clears the losses of disabled and deleted connectors, and erases the
  /// records of sinks that are gone.
  void tidy(const std::stop_token& stop);

private:
  node_port& port_;
};

} // namespace troupe::rules::sinks
