#pragma once
// Lists of clients by page, for the HTTP API: of one node at a time.

#include "actors/operations/operations.hpp"
#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

/// The names are those of EMQX's client objects where the thing is the same.
boost::json::object object_of(const actors::client_info& x,
                              const std::string& node);
boost::json::object object_of(const actors::operations::offline_session& x);

/// What is asked, in `with.query`, as JSON: `clientid` and `username` (arrays),
/// `like_clientid`, `like_username`, `ip_address`, `listener`, `clean_start`,
/// `proto_ver`, `connected_most`, `connected_least` (seconds); `skip` and
/// `most` rows; `away`: sessions without a client; `count`: all that pass.
/// @returns `{"data":[…],"passed":N,"more":false}` and perhaps `count`.
ctl_answer clients_page(actors::node& of, const boost::json::object& with);

/// Likewise without `data`: `take` gets each row, which lasts for that call.
using client_row_taker = std::function<void(const boost::json::object&)>;
boost::json::object clients_page(actors::node& of,
                                 const boost::json::object& query,
                                 const client_row_taker& take);

/// What the client `id` is to have still: `with.messages` is `mqueue_messages`
/// or `inflight_messages`, beside `position`, `limit`, `payload` and
/// `max_payload_bytes` as the API has them.
ctl_answer client_messages(actors::node& of, const boost::json::object& with);

} // namespace troupe::admin
