#pragma once
// Answers for clients that the log does not name.

#include "actors/feed/feed_items.hpp"

namespace troupe::actors {

/// On a replica, before it applies `entry`: gives each command whose waiter is
/// not logged a reference that names the command. The token of a
/// `put_record_command` becomes its index plus one.
void name_waiters(shard::log_entry& entry);

/// Whether `name_waiters` has made this reference.
bool names_command(client_ref who) noexcept;

/// On the proposing node: addresses an answer that `names_command` to the
/// client that waits for the command, with that client's token.
/// @returns false if nobody waits, or the answer is not for `pending`.
bool resolve_waiter(const shard::log_entry& pending, client_answer& answer);

/// The answers that follow from the mere fact that the node's entry has
/// counted. A publish that the shard may have refused fails, and above QoS 0
/// it ends its connection.
std::vector<client_answer> implied_answers(const shard::log_entry& entry);

} // namespace troupe::actors
