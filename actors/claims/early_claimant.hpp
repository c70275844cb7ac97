#pragma once
// A node's early claims in one shard, until they are committed.

#include "actors/routing/claim_read.hpp"
#include "actors/routing/messages.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

namespace troupe::actors {

/// Asks the leader for a session, tells the connection, and asks again until
/// the claim is committed. A connection has no epoch before that, so its
/// commands wait here, and so do later claims of its Client Identifier. Clients
/// are named by `hash64` of their identifier; a collision only delays a claim.
/// The caller supplies the time. Not thread-safe.
class early_claimant {
public:
  /// Further claims go through the log, whose credit slows the clients down.
  static constexpr std::size_t open_max = 16'384;
  /// A leader loses its entries during a transfer that it then gives up.
  static constexpr std::chrono::seconds repeat_interval{1};

  class actions {
  public:
    /// Sends the read to each leader until `answered` gets its answer.
    virtual void ask(claim_read&& what) = 0;
    virtual void propose(shard::command&& what) = 0;
    virtual void tell(client_ref who, client_event&& what) = 0;

  protected:
    ~actions() = default;
  };

  explicit early_claimant(actions& to) : actions_(to) {}

  /// Whether the claim is of a kind that may be granted early.
  static bool qualifies(const shard::claim_command& claim) noexcept {
    return claim.expiry_interval == 0 && claim.will == nullptr
           && claim.user != nullptr && !claim.tenant_has_limit;
  }
  /// Sees each command of a reactor first.
  /// @returns true if the command is consumed and must not be proposed.
  bool intercept(shard::command& command);
  /// Takes a claim that `qualifies` and was not intercepted.
  /// @param position  see `claim_read::since`.
  /// @returns false if there is no room; the claim is unchanged then.
  bool begin(shard::claim_command& claim, shard::log_index position);
  void take(const claim_note& note);

  /// @param grant  null if the leader has refused.
  /// @param may_tell  false while `connack_barrier` delays this client.
  void answered(const claim_read& asked, const claim_granted_ptr& grant,
                bool may_tell);
  /// The log has granted a session to a client of this node.
  /// @returns false if the client has had no grant yet, and must get this one.
  bool committed(std::uint64_t client, client_ref who,
                 const claim_granted_ptr& grant);
  /// Claims again what is not committed. A new leader has no unlogged claim.
  void repeat_all();
  void tick(shard::time_point now);

  /// The connection whose claim is open, or an empty reference.
  client_ref claimant_of(const std::string& client_id) const;
  std::size_t uncommitted() const;
  bool empty() const noexcept { return open_.empty(); }

private:
  enum class stage : std::uint8_t {
    asking,    ///< The client has no CONNACK yet.
    granted,   ///< It is connected, and the claim is not committed.
    left,      ///< Its release is among `own`.
    committed, ///< The connection has not confirmed the epoch yet.
  };
  struct open_claim {
    claim_read read; ///< Its step is the next one to ask for.
    stage at = stage::asking;
    bool is_asking = false;  ///< A read is open. There is one at a time.
    bool asks_again = false; ///< when that read has its answer
    std::uint64_t epoch = 0;
    std::vector<shard::command> own{};   ///< They need the epoch.
    std::vector<shard::command> later{}; ///< claims of other connections
  };
  using table = std::unordered_map<std::uint64_t, open_claim>;

  bool take_own(const std::string& client_id, client_ref who,
                shard::command& command);
  void ask(open_claim& open);
  void hurry(open_claim& open);
  void propose_own(open_claim& open);
  void finish(table::iterator at);

  actions& actions_;
  table open_;
  shard::time_point repeat_at_ = shard::time_point::min();
};

} // namespace troupe::actors
