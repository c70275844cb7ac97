#pragma once
// Notices that a target has lost what it had acknowledged, and supplies the
// kept messages again (ADR 55).

#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/delivery/sink_plan.hpp"
#include "rules/sinks/losses/target_loss.hpp"

#include <map>

namespace troupe::rules::sinks {

/// A worker reads, sends and moves its cursors through this class, which only
/// passes the calls on unless the target stores cursors. One thread at a time.
class delivery_ledger {
public:
  /// @param plan, port  outlive this object.
  delivery_ledger(const sink_plan& plan, shard_port& port,
                  std::span<const std::uint16_t> shards, std::stop_token stop);
  delivery_ledger(const delivery_ledger&) = delete;
  delivery_ledger& operator=(const delivery_ledger&) = delete;

  /// As `shard_port::read`. After a loss, the pages have the kept messages too.
  std::vector<shard_port::page> read(std::span<const shard_port::place> from,
                                     std::size_t limit,
                                     const std::stop_token& stop);
  /// As `shard_port::advance`. The shard first learns what the target has.
  void advance(std::uint16_t shard, std::uint64_t sequence, std::uint64_t term);
  /// Whether only the newest leader moves the cursor. Otherwise a successor
  /// that has repeated old messages could skip the newer ones (ADR 53).
  bool is_fenced() const;
  /// As `connection::send`. It writes nothing behind a gap in the target.
  connectors::outcome send(std::span<const connectors::record> records);
  /// Whether `send_ahead` may be given these records of one shard.
  bool may_send_ahead(std::span<const connectors::record> records) const;
  /// Sends records that overtake others, as `action::overtaking` describes.
  /// Several threads may call it at a time.
  connectors::outcome send_ahead(std::span<connectors::record> records) const;

  /// Reports the losses that were found. When that is due, it first asks the
  /// target about idle shards, and releases messages that were kept long
  /// enough.
  /// @param is_idle  whether no record waits, so that the worker has the time.
  /// @returns the places from which the worker has to read again.
  std::vector<shard_port::place> review(bool is_idle);
  clock::time_point review_at() const { return review_at_; }

private:
  struct account {
    /// The greatest position that the target has ever acknowledged. Only its
    /// sequence is known if another worker has sent it.
    connectors::position written{};
    std::uint64_t stored = 0; ///< the part of `written` that the shard has
    /// It is behind `written` after a loss was reported.
    connectors::expected_cursor expected{};
    std::uint64_t resend_up_to = 0;
    bool is_resending = false; ///< Kept messages remain to be read.
    bool is_loaded = false;    ///< since this node leads the shard
    bool is_confirmed = false; ///< by the target, since the last audit
  };

  void expect(account& shard, const connectors::position& at) const;
  void store(account& shard);
  /// Reads what earlier workers have written to the shards that this node
  /// leads.
  void load();
  void note_acknowledged(std::span<const connectors::record> records,
                         const connectors::outcome& answer);
  void audit();
  void release(std::span<const shard_port::place> confirmed);
  /// Returns nothing if the shard does not answer.
  std::optional<target_loss> assess(const account& shard,
                                    const connectors::position& found);
  /// When the subscriber's first message after a place was received; 0 if it
  /// has none, and nothing if the shard does not answer.
  std::optional<std::int64_t> next_received_ms(const std::string& holder,
                                               shard_port::place from);

  const sink_plan& plan_;
  shard_port& port_;
  const std::stop_token stop_;
  const std::string holder_;
  // These two are empty if the rule's definition has no such subscriber:
  std::string written_holder_;
  std::string kept_holder_;
  std::map<std::uint16_t, account> accounts_; ///< empty without cursors
  clock::time_point review_at_ = worker_pool::never;
};

} // namespace troupe::rules::sinks
