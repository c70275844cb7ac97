#pragma once
// The sessions whose Client Identifiers hash to a shard.

#include "shard/state/exclusive_table.hpp"
#include "shard/state/hashed_rows.hpp"
#include "shard/state/shard_outbox.hpp"
#include "shard/state/subscription_places.hpp"

#include <boost/unordered/unordered_flat_set.hpp>

#include <optional>
#include <string>
#include <vector>

namespace troupe::shard {

/// Owns the rows of family `session` and their timers, and applies what the
/// owner of a session changes. `session_owners` decides who that is.
class session_store {
public:
  session_store(shard_context& context, shard_outbox& outbox,
                exclusive_table& exclusive)
    : context_(context),
      outbox_(outbox),
      exclusive_(exclusive),
      rows_(context.options.has_disk) {}

  void on(subscribe_command& x, time_point now);
  void on(checkpoint_command& x, time_point now);
  void on(inbound_command& x, time_point now);
  void on(outbound_command& x, time_point now);
  void on(exclusive_command& x, time_point now);

  /// Null: the session does not exist, or its row is not in memory.
  const session_row* find(const std::string& client_id) const {
    return rows_.peek(client_id);
  }
  /// Returns the row to be changed, and makes it if there is none.
  session_row& change(const std::string& client_id) {
    return rows_.change(client_id);
  }
  /// Returns the row to be changed, if the owner of `epoch` still has it.
  session_row* owned_row(const std::string& client_id, std::uint64_t epoch);
  /// Whether the checkpoint is the owner's, and would change nothing in the row
  /// but the cursor, which the only shard's holder rows have too. It is
  /// mostly known without the row.
  bool moves_only_cursor(const checkpoint_command& x) const;
  /// See `claim_granted::holds_applied`.
  bool are_holds_applied(const std::string& client_id) const {
    return !outbox_.has_holds_of(client_id);
  }
  /// Stores the state that an owner hands over with its release.
  void take_over(const std::string& client_id, session_row& row,
                 session_record& from);
  /// Moves one deadline of a session: `expires`, `will_due` or `claim_due`.
  void arm(const std::string& client_id, session_row& row,
           time_point session_row::* of, time_point due);
  /// Moves `expires`. @param may_stay  lets an earlier timer row stay in place.
  void set_expiry(const std::string& client_id, session_row& row,
                  time_point due, bool may_stay);
  void publish_will(const std::string& client_id, session_row& row,
                    time_point now);
  /// Ends a session that is not in the `owner_index` any more.
  /// @param unread  see `release_command::unread`; null: unknown.
  void end(const std::string& client_id, time_point now,
           const std::vector<cursor>* unread);

  // See the functions of the same purpose in `shard_state_machine`.
  std::optional<bool> keeps(const std::string& client_id);
  std::optional<const session_row*>
  resident(const std::string& client_id) const;
  template <class F>
  void for_each_resident(F&& f) const {
    for (const auto& [id, x] : rows_.rows())
      f(id, x.row ? &*x.row : nullptr);
  }
  row_wants want_all(std::uint64_t token,
                     const std::vector<std::string>& client_ids);

  void want(const std::string& client_id, row_wants& to);
  void want(const checkpoint_command& x, row_wants& to);
  /// Takes this part's rows out of `found`.
  void supply(row_finds& found);
  void take_changes(std::uint64_t index, row_writer& to);
  void evict(std::uint64_t stored);
  /// For a split, which moves rows on the disk. None may have a change.
  void forget_rows() {
    rows_ = hashed_rows<session_row>{true};
    evicted_epochs_ = {};
    places_.forget();
  }
  std::size_t change_count() const noexcept { return rows_.change_count(); }
  std::size_t resident_count() const noexcept { return rows_.size(); }

private:
  void store(const std::string& client_id, session_record& to,
             const checkpoint_command& x);
  void move_cursors(const std::string& client_id, session_record& of,
                    const std::vector<cursor>& to);
  /// Removes a subscription from one of `session_record::former_backlogs`.
  void leave_former_shard(
    const std::string& client_id, const subscription_record& what,
    std::uint16_t shard, const hold_loss& loss,
    hold_command::removal cause = hold_command::removal::unsubscribed);
  /// Leaves the former shards in which the session has finished.
  void end_former_backlogs(const std::string& client_id, session_record& of);
  void forward_holds(
    const std::string& client_id, const subscription_record& what, bool holds,
    client_ref who, std::uint32_t token, const hold_loss& loss,
    hold_command::removal cause = hold_command::removal::unsubscribed);
  /// @param unread  as for `end`.
  hold_loss loss_of(const std::vector<cursor>* unread) const;

  shard_context& context_;
  shard_outbox& outbox_;
  exclusive_table& exclusive_;
  hashed_rows<session_row> rows_;
  /// Of owners whose rows have left the memory with nothing but cursors in
  /// their records. A row must return before it changes, so this is never
  /// outdated. It only spares reads, and replicas may differ in it.
  boost::unordered_flat_set<std::uint64_t> evicted_epochs_;
  subscription_places places_;
  std::uint64_t reading_ = 0;  ///< token of `want_all`
  bool evicted_since_ = false; ///< since it was called
};

} // namespace troupe::shard
