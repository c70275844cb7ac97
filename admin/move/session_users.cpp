#include "admin/move/session_users.hpp"

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "auth/identity.hpp"
#include "auth/tenant_name.hpp"
#include "base/features/grants.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>

namespace troupe::admin::move {

namespace {
namespace moving_users {

/// A longer client ID does not fit into the key of a record.
constexpr std::size_t id_bytes_max = 480;

actors::text_table table_of(const handover& batch) {
  return {batch.context().node.shared().records, "move-user/"};
}

/// The members of the other broker's row that say whose the session is.
boost::json::object user_in(const boost::json::object& row) {
  boost::json::object user;
  for (const auto* key : {"username", "mountpoint"})
    if (const auto text = server::text_in(row, key); row.contains(key))
      user[key] = text == "undefined" ? "" : text;
  // A token is a secret, and not the name that the client has here.
  const auto name = server::text_in(user, "username");
  auth::identity who;
  who.user_name = name;
  if (who.shown_user_name() != name)
    user.erase("username");
  return user;
}

/// Whether all filters of the client fit a mountpoint of this node.
bool may_be_mounted(const handover& batch, const moved_client& client) {
  return std::ranges::any_of(batch.mountpoints(), [&](const auto& mountpoint) {
    const auto start = auth::tenant_prefix(batch.tenant()) + mountpoint;
    return std::ranges::all_of(client.subscriptions, [&](const auto& one) {
      const auto parsed = protocol::parse_subscription_filter(one.filter);
      return parsed && parsed.value().filter.starts_with(start);
    });
  });
}

/// @param record_of  returns nothing to remove a client's record.
void store(const handover& batch, const clients& all,
           const std::function<std::optional<std::string>(const moved_client&)>&
             record_of) {
  if (!actors::has_feature(batch.context().node.shared(),
                           base::features::moved_session_users))
    return;
  std::vector<actors::record_update> updates;
  for (const auto* client : all)
    if (client->id.size() <= id_bytes_max)
      updates.push_back({client->id, record_of(*client), actors::any_revision});
  if (const auto stored = table_of(batch).put_all(std::move(updates)); !stored)
    throw net::drivers::unavailable(stored.error().message);
}

} // namespace moving_users
} // namespace

void note_users_there(const handover& batch, const clients& all) {
  moving_users::store(
    batch,
    open_of(all, [&](const auto& x) { return !batch.was_last_there(x); }),
    [](const moved_client& client) {
      return boost::json::serialize(
        moving_users::user_in(client.there.value()));
    });
}

void note_users_here(const handover& batch, const clients& all) {
  moving_users::store(batch, open_of(all), [](const moved_client& client) {
    return boost::json::serialize(
      boost::json::object{{"username", client.here.offline.value().user_name},
                          {"tenant", client.tenant}});
  });
}

boost::json::object owner_there(const handover& batch,
                                const moved_client& client) {
  if (!batch.was_last_there(client))
    return moving_users::user_in(client.there.value());
  return boost::json::parse(
           moving_users::table_of(batch).find(client.id).value_or("{}"))
    .as_object();
}

shard::session_user_ptr user_of(const handover& batch,
                                const moved_client& client) {
  const auto row = owner_there(batch, client);
  shard::session_user user{server::text_in(row, "username"),
                           auth::tenant_prefix(batch.tenant()), batch.tenant()};
  if (moving_users::may_be_mounted(batch, client)) {
    // A client could not resume the session behind a mountpoint that is
    // guessed.
    if (auto mountpoint = server::text_in(row, "mountpoint");
        mountpoint.size() > user.mountpoint.size()
        && mountpoint.starts_with(user.mountpoint))
      user.mountpoint = std::move(mountpoint);
    else if (!row.contains("mountpoint") || !client.subscriptions.empty())
      user.name.clear();
  }
  if (user.name.empty() && user.tenant.empty())
    return nullptr;
  return std::make_shared<const shard::session_user>(std::move(user));
}

void forget_users(const handover& batch, const clients& all) {
  const auto table = moving_users::table_of(batch);
  moving_users::store(
    batch, open_of(all, [&](const auto& x) { return table.contains(x.id); }),
    [](const moved_client&) { return std::nullopt; });
}

} // namespace troupe::admin::move
