#include "actors/clients/events/presence_reports.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/events/event_reports.hpp"
#include "actors/routing/deferrable_publish.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

bool is_client_news(const shard::publish_command& event) {
  return event.message->topic().starts_with("$SYS/");
}

/// The session's shard keeps a client's events in order, and has every wildcard
/// filter. Only the topic's shard can store an event for a filter without
/// wildcards, and is sure to know the members of a group that stores none.
bool needs_shard_of_topic(client_reactor& on, std::string_view topic) {
  auto& node = on.shared();
  if (node.event_groups[on.shard_of_topic(topic)].load())
    return true;
  if (node.news.is_stored_now(on))
    return false;
  match_result found;
  node.index.match(topic, found);
  return !found.groups.empty() || !found.durable_groups.empty();
}

} // namespace

bool must_announce(client_reactor& on, std::string_view client_id) {
  auto& node = on.shared();
  // A single node would have to write more for a client than its disk allows.
  if (!node.clustered() && node.disk_full.load(std::memory_order_relaxed))
    return false;
  return on.rules_want(rule_event::client_disconnected)
         || on.hooks_want(hook_point::client_disconnected)
         || node.news.may_keep_end(on, client_id);
}

void add_events_of_lost(client_reactor& on, std::string_view node,
                        shard::presence_command& end) {
  // Only the hooks can know of a connection whose start was not committed.
  if (end.connection.now == shard::announcement::stage::awaited)
    return;
  if (node.empty())
    node = on.shared().options.name;
  on.shared().news.lost(on, node, end);
  end.goes_by_topic =
    !end.events.empty()
    && needs_shard_of_topic(on, end.events.front().message->topic());
  if (on.rules_want(rule_event::client_disconnected))
    report_lost(on, node, end);
}

void publish_ordered(client_reactor& on, shard::presence_command&& report) {
  const auto& events = report.events;
  report.goes_by_topic =
    std::any_of(events.begin(), events.end(), [&on](const auto& event) {
      return is_client_news(event)
             && needs_shard_of_topic(on, event.message->topic());
    });
  report.deferrable =
    !on.hooks_want(hook_point::client_disconnected)
    && std::all_of(events.begin(), events.end(), is_client_news);
  const auto shard = on.shard_of(report.client_id);
  on.outboxes().to_shard(shard, std::move(report));
}

void publish_unordered(client_reactor& on, shard::presence_command&& report) {
  auto& node = on.shared();
  for (auto& event : report.events) {
    auto shard = on.shard_of(report.client_id);
    if (is_client_news(event)) {
      if (!node.clustered() && !node.news.is_stored_now(on)) {
        // In an iteration of its own: the caller may be routing a message.
        on.post(
          [&on, message = event.message] { on.router().publish(message); });
        continue;
      }
      if (needs_shard_of_topic(on, event.message->topic()))
        shard = on.shard_of_topic(event.message->topic());
      event.token = deferrable_publish_token;
      // The shard of a single node logs the event if a filter stores it.
      event.logged = node.clustered();
    }
    on.outboxes().to_shard(shard, std::move(event));
  }
}

} // namespace troupe::actors
