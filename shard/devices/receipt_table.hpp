#pragma once
// The rows of receipts, with all that is derived from them.

#include "shard/devices/device_rows.hpp"

#include <optional>
#include <string>

namespace troupe::shard {

/// Keeps the index, the tenants' counts and the timer in step with each
/// receipt's row, and owns the clients' lists of waiting receipts.
class receipt_table {
public:
  explicit receipt_table(device_rows& rows) : rows_(rows) {}

  /// Wants what `find` and `replace` need.
  void want(const devices::receipt_id& id, row_wants& to);
  /// Wants that, the tenant's count and the client's list.
  void want_all(const devices::tracking& asked, row_wants& to);
  /// The same for a receipt that may exist.
  void want_all(const devices::receipt_id& id, row_wants& to);
  /// Wants the client's list, and returns it if it is known already.
  devices::waiting_receipts want_waiting(const std::string& client_id,
                                         row_wants& to);

  std::optional<devices::receipt> find(const devices::receipt_id& id) const;
  std::uint64_t count_of(const std::string& tenant) const;
  void add(const devices::receipt& created);
  /// @param timer_was_ms  the receipt's `timer_at_ms` before the change
  void replace(const devices::receipt& changed, std::int64_t timer_was_ms);
  void erase(const devices::receipt& stored);

  bool has_waiting() const noexcept {
    return rows_.totals().waiting_lists != 0;
  }
  devices::waiting_receipts waiting_of(const std::string& client_id) const;
  /// The list must have been read with `waiting_of`, and have changed.
  void set_waiting(const std::string& client_id,
                   const devices::waiting_receipts& list);

private:
  void set_count(const std::string& tenant, std::uint64_t count);

  device_rows& rows_;
};

} // namespace troupe::shard
