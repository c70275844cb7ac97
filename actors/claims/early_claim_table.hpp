#pragma once
// The claims that a shard's leader has granted and not applied yet.

#include "actors/routing/claim_read.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Knows every claim that is granted early or is in the log and not applied, so
/// that it grants only a Client Identifier that nobody else has or is about to
/// get. Clients are named by `hash64` of their identifier; a collision only
/// sends a claim through the log. The caller supplies the time. Not
/// thread-safe.
class early_claim_table {
public:
  /// A claim is logged after this time at the latest.
  static constexpr std::chrono::milliseconds log_delay{5};
  /// So many applied grants are remembered, for `claim_read::since`.
  static constexpr std::size_t grants_max = 4'096;

  enum class verdict : std::uint8_t {
    granted,      ///< It was free, and the claim is in the table now.
    held,         ///< The claim was in the table before.
    withdrawn,    ///< The claim was in the table, and will never be logged.
    not_possible, ///< The claim is not in the table, and does not enter it.
  };

  // On every replica:
  /// The replica has a new state, as of that entry.
  void restart(shard::log_index applied);
  /// The entry at `index` has granted a session.
  void note_grant(std::uint64_t client, shard::log_index index);

  // On the leader:
  /// Forgets the claims of an earlier term. Their nodes claim again.
  void begin_term();
  /// @param has_row  the applied state has a session of that identifier.
  /// @param may_withdraw  false keeps a claim whose client has left.
  verdict decide(const claim_read& read, bool has_row, shard::time_point now,
                 bool may_withdraw = true);
  /// Whether `take_entry` must be logged before this entry.
  bool must_precede(const shard::log_entry& entry) const;
  /// Notes the claims of an entry that goes to the log. They count until the
  /// entry is destroyed, which happens once it has been applied or lost.
  void note_logged(const shard::entry_ptr& entry);
  /// When `take_entry` must be logged; `never` if no claim waits.
  shard::time_point due() const noexcept {
    return unlogged_.empty() ? shard::never : due_;
  }
  /// Makes an entry of the unlogged claims, and notes it as logged.
  shard::entry_ptr take_entry();

private:
  struct logged_claims {
    shard::client_ref early; ///< the client of `early_entry`
    std::weak_ptr<shard::log_entry> early_entry;
    std::weak_ptr<shard::log_entry> last_entry; ///< with any claim
  };

  bool was_granted_since(std::uint64_t client, shard::log_index index) const;
  void forget_applied();

  std::unordered_map<std::uint64_t, shard::claim_command> unlogged_;
  shard::time_point due_ = shard::never;
  std::unordered_map<std::uint64_t, logged_claims> logged_;
  /// The keys of `logged_`, in the order of the log.
  std::deque<std::pair<std::weak_ptr<shard::log_entry>, std::uint64_t>> order_;
  std::deque<std::pair<shard::log_index, std::uint64_t>> grants_; ///< ascending
  shard::log_index grants_after_ = 0; ///< `grants_` has all after this entry
};

} // namespace troupe::actors
