#pragma once
// What a session reports about messages that have a receipt (ADR 38).

#include "actors/clients/session/session_view.hpp"
#include "devices/receipt.hpp"
#include "protocol/client_session.hpp"

#include <memory>
#include <vector>

namespace troupe::actors {

/// Tells why the client must not get a message whose receipt may be final.
/// @param is_resent  an earlier connection has left it unacknowledged.
/// @returns `none` if the message may be sent, or has no receipt for the
/// client.
protocol::drop_reason receipt_withdrawal(const session_view& owner,
                                         const protocol::outbound& x,
                                         bool is_resent);

/// Collects a durable session's reports for its shard. Those of a transient
/// session go to the receipt's shard at once.
class receipt_reporter {
public:
  /// Does nothing unless the message has a receipt for this client.
  /// @returns whether the report waits for `send`.
  bool add(const session_view& owner, const protocol::message& message,
           devices::receipt_report::kind news, protocol::drop_reason why);
  /// Reports the messages that the session still has, and that no shard will
  /// store for it without `filter`.
  void keep_matching(const session_view& owner,
                     protocol::client_session& delivery,
                     std::string_view filter);
  /// Must precede every command that lets a shard forget a reported message.
  void send(const session_view& owner);
  /// If so, cursors pass the session's shard, so that they overtake no report.
  bool used() const noexcept { return unsent_ != nullptr; }

private:
  std::unique_ptr<std::vector<devices::receipt_report>> unsent_;
};

/// Whether a message with a receipt may still arrive as the copy for another
/// subscription, so that the dropped copy must not end the receipt.
bool has_other_copy(const session_view& owner,
                    const protocol::client_session& delivery,
                    const protocol::message& dropped,
                    protocol::drop_reason why);

} // namespace troupe::actors
