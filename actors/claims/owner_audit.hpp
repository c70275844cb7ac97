#pragma once
// Finds out which grants and evictions a node has missed in a gap of its feed.

#include "actors/routing/claim_read.hpp"
#include "actors/routing/messages.hpp"

#include <boost/unordered/unordered_flat_set.hpp>

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Makes the `claim_read`s with which a node asks one shard's leader after a
/// gap. `verify` is answered with an `eviction`, and `recall` with the grant or
/// `claim_superseded`. For both, `subscription_committed` means that nothing
/// was missed. Not thread-safe.
class owner_audit {
public:
  /// For all shards. The rest of `feed_client::sent_reads_max` is left to the
  /// clients.
  static constexpr std::size_t asked_max = 1'024;

  /// The feed has answered the claim of `who`.
  /// @param has_pending  the claim may be in an entry that is not finished.
  void note_answer(client_ref who, bool has_pending);
  /// The node's entry has been applied.
  void note_entry(const shard::log_entry& entry);
  /// Whether the claim is applied and has no answer.
  bool is_open(client_ref who) const {
    return open_claims_.contains(shard::connection_number(who));
  }

  /// Another shard answers the claims for which `has_moved(client_id)` holds.
  template <class F>
  void forget_claims(F has_moved) {
    std::erase_if(open_claims_,
                  [&](const auto& open) { return has_moved(open.second.id); });
  }

  /// Begins an audit with the open claims, and with the answers in `missed`
  /// that a shard gives only to the owner of a session.
  /// @param missed  the node's entry in the gap; may be null.
  void begin(const shard::log_entry* missed);
  void verify(client_ref who, std::string client_id);
  std::optional<claim_read> next_read(std::size_t shards = 16);
  /// Ends a read. @returns the answers that are due if the client is the owner.
  std::vector<client_event> finish(const claim_read& asked);
  /// The answers of later entries must not overtake these.
  bool holds_answers() const noexcept { return !answers_.empty(); }

private:
  struct client {
    client_ref who;
    std::string id;
  };
  void hold(const std::string& client_id, client_ref who, client_event answer);

  // All by `connection_number`.
  std::map<std::uint64_t, client> open_claims_;
  boost::unordered_flat_set<std::uint64_t> answered_; ///< in the pending entry
  std::map<std::uint64_t, std::vector<client_event>> answers_;
  std::map<std::uint64_t, client> unverified_;
  /// Clients wait for these.
  std::deque<std::pair<claim_read::step, client>> urgent_;
  std::size_t asked_ = 0;
};

} // namespace troupe::actors
