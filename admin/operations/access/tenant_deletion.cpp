// Removes a tenant and everything that belongs to it.

#include "actors/devices/device_store.hpp"
#include "actors/devices/file_store.hpp"
#include "actors/devices/job_store.hpp"
#include "actors/devices/receipt_store.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/operations/delayed_messages.hpp"
#include "actors/operations/operations.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/tenants/group_names.hpp"
#include "admin/operations/access/api_keys.hpp"
#include "admin/operations/access/people.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/certificates/certificate_retirement.hpp"
#include "admin/operations/devices/device_groups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/messages/messages.hpp"
#include "admin/operations/messages/streams.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "base/parallel_loop.hpp"
#include "devices/topics.hpp"
#include "protocol/origin.hpp"
#include "server/access/tenant_records.hpp"
#include "server/broker.hpp"

#include <thread>

namespace troupe::admin::ops {

namespace {

/// Each end is committed on its own, so several threads wait for them.
void end_sessions(actors::node& node, const std::string& tenant,
                  const std::vector<std::string>& client_ids) {
  constexpr std::size_t threads = 16;
  base::for_each_in_parallel(client_ids.size(), threads, [&](auto i) {
    return actors::operations(node, tenant).end_session(client_ids[i])
           != actors::operations::outcome::late;
  });
}

/// Each node disconnects the tenant's clients by itself. This ends the offline
/// sessions, including those that a dead node has left.
base::result<void> remove_sessions(actors::node& node,
                                   const std::string& tenant) {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds stall_timeout{15};
  constexpr std::chrono::milliseconds poll_interval{100};
  constexpr std::size_t batch_max = 100'000;
  const auto count = [&] {
    return node.shared().tenants.stats(tenant).sessions;
  };
  auto deadline = clock::now() + stall_timeout;
  for (auto before = count();;) {
    std::vector<std::string> client_ids;
    if (auto read = actors::operations(node, tenant)
                      .for_each_offline([&](actors::offline_session&& session) {
                        client_ids.push_back(std::move(session.client_id));
                        return client_ids.size() < batch_max;
                      });
        !read)
      return read;
    end_sessions(node, tenant, client_ids);
    const auto left = count();
    if (left == 0 && client_ids.empty())
      return {};
    if (left < std::exchange(before, left))
      deadline = clock::now() + stall_timeout;
    if (clock::now() >= deadline || node.shared().no_more_questions.load())
      return unavailable(std::to_string(left)
                         + " of its sessions have not ended, perhaps because "
                           "their node does not answer");
    std::this_thread::sleep_for(poll_interval);
  }
}

/// Removes the retained messages below `$aws/things/` that the tenant has
/// published, and the head office's for the devices that it has now.
base::result<void> remove_device_messages(actors::node& node,
                                          const std::string& tenant) {
  const auto timed_out = [] {
    return unavailable("the shards with its devices' retained messages have "
                       "not answered in time");
  };
  const actors::device_store store{node.shared()};
  const auto filter = std::string{devices::things_prefix} + "+/#";
  for (std::string after;;) {
    const auto page = actors::operations(node).retained(
      filter, devices::change_items_max, 0, after);
    if (page.late)
      return timed_out();
    if (page.rows.empty())
      return {};
    std::vector<std::string> names;
    names.reserve(page.rows.size());
    for (const auto& message : page.rows)
      names.emplace_back(devices::parse_topic(message->topic()).device);
    const auto found = store.find_all(names);
    if (!found)
      return found.error();
    actors::commands_by_shard removals;
    for (std::size_t i = 0; i < names.size(); ++i) {
      const auto& device = (*found)[i];
      const auto& message = *page.rows[i];
      const auto by = protocol::decode_origin(message.origin()).device_tenant;
      if (by ? *by == tenant : device && device->settings.tenant == tenant)
        removals[node.shared().shard_of_topic(message.topic())].emplace_back(
          shard::remove_retained_command{std::string{message.topic()}});
    }
    if (!removals.empty() && !actors::apply_and_wait(node, std::move(removals)))
      return timed_out();
    if (!page.more)
      return {};
    after = page.rows.back()->topic();
  }
}

/// Without members, the tenant's shared groups then end with their messages.
base::result<void> undeclare_groups(const operation_context& context,
                                    const std::string& tenant) {
  const auto groups = actors::find_groups(context.node.shared());
  if (!groups)
    return groups.error();
  const auto prefix = actors::tenant_group_prefix(tenant);
  for (const auto& group : *groups)
    if ((group.declared || group.kept_for_ms != 0)
        && group.name.share_name.starts_with(prefix)
        && !actors::operations(context.node).declare_group(group.name, false))
      return unavailable("the shards of its shared groups have not answered in "
                         "time");
  return {};
}

/// Removes the tenant's API keys or its dashboard users.
template <class Caller>
base::result<void> remove_callers(const actors::record_table<Caller>& callers,
                                  const std::string& tenant) {
  std::vector<actors::record_update> removals;
  for (const auto& caller : callers.all())
    if (caller.value.tenant == tenant)
      removals.push_back({caller.name, std::nullopt, actors::any_revision});
  return callers.texts().put_all(std::move(removals));
}

base::result<void> remove_belongings(const operation_context& context,
                                     const std::string& tenant) {
  auto& node = context.node;
  if (auto removed = actors::delete_jobs_of(node.shared(), tenant); !removed)
    return removed;
  auto& runner = *context.services.runner;
  const auto retirement = runner.on_control(&certificate_retirement::of);
  if (auto removed = remove_device_messages(node, tenant); !removed)
    return removed;
  if (auto removed = remove_devices_of(node, tenant, retirement); !removed)
    return removed;
  // Sessions precede messages, because their Wills may be retained or delayed.
  // Delayed messages come next, because they may be retained when they are due.
  if (auto removed = remove_sessions(node, tenant); !removed)
    return removed;
  if (auto removed = actors::delayed_messages{node, tenant}.remove_all();
      !removed)
    return removed;
  if (const auto removed = clean_retained{"#", tenant}.run(context); !removed)
    return removed.error();
  // The Wills of its devices may have been retained meanwhile.
  if (auto removed = remove_device_messages(node, tenant); !removed)
    return removed;
  if (auto removed = delete_streams_of(node.shared(), tenant); !removed)
    return removed;
  if (auto removed = undeclare_groups(context, tenant); !removed)
    return removed;
  if (auto removed = actors::erase_receipts_of(node.shared(), tenant); !removed)
    return removed;
  if (auto removed = actors::delete_files_of(node.shared(), tenant); !removed)
    return removed;
  auto* users = runner.on_control(
    [](server::broker& broker) { return &broker.shared_accounts(); });
  if (auto retired = retirement.of_users(users->user_names_of(tenant));
      !retired)
    return retired;
  if (auto removed = users->remove_users_of(tenant); !removed)
    return removed;
  runner.on_control([users](server::broker&) { users->apply(); });
  auto& records = node.shared().records;
  if (auto removed = remove_callers(api_key_table(records), tenant); !removed)
    return removed;
  return remove_callers(person_table(records), tenant);
}

} // namespace

operation_result delete_tenant::run(const operation_context& context) const {
  auto& records = context.node.shared().records;
  const auto tenants = server::tenant_configs(records);
  const auto markers = server::tenant_deletions(records);
  if (!tenants.contains(name) && !markers.contains(name))
    return no_such_tenant(name);
  // The marker keeps a new tenant of this name from inheriting what is left.
  auto done = markers.put(name, "true", actors::any_revision);
  if (done)
    done = tenants.erase(name, actors::any_revision);
  if (done)
    done = remove_belongings(context, name);
  if (done)
    done = markers.erase(name, actors::any_revision);
  if (!done)
    return unavailable("the deletion of the tenant " + name
                       + " is not complete, so delete it again: "
                       + done.error().message);
  return boost::json::value{{"namespace", name}, {"deleted", true}};
}

std::string delete_tenant::log_text() const { return log_word(name); }

} // namespace troupe::admin::ops
