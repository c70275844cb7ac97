#pragma once
// Whose a moving session is. A hand-over logs in at the other broker under the
// link's name, after which that broker no longer shows the client's. So the
// name waits in a metadata record until the session is here.

#include "admin/move/handover.hpp"

namespace troupe::admin::move {

/// Stores the users that the other broker shows, before their sessions are
/// resumed there. @throws net::drivers::failure
void note_users_there(const handover& batch, const clients& all);
/// Stores the users of sessions that go back. @throws net::drivers::failure
void note_users_here(const handover& batch, const clients& all);
/// The `username` and `mountpoint` of a session at the other broker, as far as
/// they are known. One that has gone back has its `tenant` instead of the last.
boost::json::object owner_there(const handover& batch,
                                const moved_client& client);
/// The user for a session that is made here. Without a name, the session is
/// that of the first user who logs in with its client ID.
shard::session_user_ptr user_of(const handover& batch,
                                const moved_client& client);
/// Removes the records once the sessions here have their users.
void forget_users(const handover& batch, const clients& all);

} // namespace troupe::admin::move
