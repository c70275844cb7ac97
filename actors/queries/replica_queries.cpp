#include "actors/queries/replica_queries.hpp"

#include "actors/queries/delayed_scan.hpp"
#include "actors/queries/device_scan.hpp"
#include "actors/queries/filter_scan.hpp"
#include "actors/queries/group_scan.hpp"
#include "actors/queries/session_scan.hpp"
#include "shard/audit/audit_search.hpp"
#include "shard/sink_names.hpp"
#include "shard/streams/stream_scan.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

namespace troupe::actors {

namespace {

using query_progress = std::variant<shard_answer, disk_lookup>;

std::optional<shard::session_row> read_session(const shard::shard_reader& disk,
                                               const std::string& client_id) {
  shard::last_row row;
  disk.get(shard::row_family::session,
           shard::session_key(disk.shard(), client_id), row);
  return std::move(row.session);
}

std::string user_name_in(const shard::session_row* row) {
  return row != nullptr ? shard::qualified_name(row->user) : std::string{};
}

/// @param scan  has `needs_disk` and `finish`.
template <class Scan>
query_progress finish_scan(const replica_view& replica, Scan scan) {
  if (!replica.has_disk || !scan.needs_disk())
    return shard_answer{scan.finish(nullptr)};
  return disk_lookup{[shared = std::make_shared<Scan>(std::move(scan))](
                       const shard::shard_reader& disk) {
    return shard_answer{shared->finish(&disk)};
  }};
}

query_progress begin_one(const replica_view& replica, const status_query&) {
  const auto& state = replica.state;
  shard_status status{state.last_sequence(), state.offline_count()};
  state.for_each_forward([&](std::uint16_t, const shard::forward_command& x) {
    const auto* hold = std::get_if<shard::hold_command>(&x.what->what);
    if (hold != nullptr && shard::is_sink_holder(hold->client_id))
      status.forwards_sink_holds = true;
  });
  // An incarnation that has proposed nothing has claimed no session.
  for (const auto& proposer : state.proposers())
    if (proposer.number != 0 || proposer.ending)
      status.client_nodes.push_back(shard::node_of(proposer.life));
  return shard_answer{std::move(status)};
}

query_progress begin_one(const replica_view& replica,
                         const session_query& query) {
  if (const auto row = replica.state.resident_session(query.client_id);
      row || !replica.has_disk)
    return shard_answer{
      describe_session(query, row.value_or(nullptr), replica.now)};
  return disk_lookup{
    [query, now = replica.now](const shard::shard_reader& disk) {
      const auto row = read_session(disk, query.client_id);
      return shard_answer{describe_session(query, row ? &*row : nullptr, now)};
    }};
}

query_progress begin_one(const replica_view& replica,
                         const sessions_query& query) {
  if (replica.state.offline_count() == 0)
    return shard_answer{session_page{}};
  return finish_scan(replica, session_scan{replica.state, query, replica.now});
}

query_progress begin_one(const replica_view& replica,
                         const users_query& query) {
  session_users users;
  users.names.resize(std::min(query.client_ids.size(), page_limits::rows));
  std::map<std::size_t, std::string> stored; // client ids by their place
  for (std::size_t i = 0; i < users.names.size(); ++i)
    if (const auto row = replica.state.resident_session(query.client_ids[i]))
      users.names[i] = user_name_in(*row);
    else
      stored.emplace(i, query.client_ids[i]);
  if (stored.empty() || !replica.has_disk)
    return shard_answer{std::move(users)};
  return disk_lookup{[users, stored](const shard::shard_reader& disk) mutable {
    for (const auto& [i, client_id] : stored) {
      const auto row = read_session(disk, client_id);
      users.names[i] = user_name_in(row ? &*row : nullptr);
    }
    return shard_answer{std::move(users)};
  }};
}

query_progress begin_one(const replica_view& replica,
                         const delayed_query& query) {
  return finish_scan(replica,
                     delayed_scan{replica.state, query, replica.times});
}

query_progress begin_one(const replica_view& replica, const backlogs_query&) {
  constexpr std::size_t rows_max = 10;
  // The state has the quotas only of its last entry, if that stored a message.
  const auto is_refused = [&](std::uint32_t filter) {
    return std::ranges::binary_search(replica.full_filters, filter);
  };
  largest_backlogs backlogs;
  for (const auto& pin : replica.state.pins()) {
    if (backlogs.rows.size() == rows_max)
      break;
    backlogs.rows.push_back({replica.shard, pin.filter, pin.client_id,
                             pin.messages, pin.bytes, is_refused(pin.filter),
                             pin.group});
  }
  return shard_answer{std::move(backlogs)};
}

query_progress begin_one(const replica_view& replica,
                         const groups_query& query) {
  return finish_scan(
    replica, group_scan{replica.state, query, replica.times, replica.now});
}

query_progress begin_one(const replica_view& replica,
                         const filters_query& query) {
  return finish_scan(replica, filter_scan{replica.state, query});
}

query_progress begin_one(const replica_view& replica,
                         const device_values_query& query) {
  return finish_scan(replica, device_value_lookup{replica.state, query});
}

query_progress begin_one(const replica_view& replica,
                         const device_scan_query& query) {
  return finish_scan(replica, device_row_scan{replica.state, query});
}

query_progress begin_one(const replica_view& replica,
                         const answer_holds_query& query) {
  return finish_scan(replica, answer_hold_scan{replica.state, query});
}

query_progress begin_one(const replica_view& replica,
                         const shard::stream_read_query& query) {
  const auto* stream = replica.state.streams().find(query.selection.stream);
  if (stream == nullptr)
    stream = replica.state.audit().streams().find(query.selection.stream);
  if (auto page = shard::read_resident_stream(stream, query))
    return shard_answer{std::move(*page)};
  const auto floor = stream != nullptr ? stream->row.floor : 0;
  return disk_lookup{[query, floor](const shard::shard_reader& disk) {
    return shard_answer{
      shard::read_stored_stream(disk.source(), disk.shard(), query, floor)};
  }};
}

query_progress begin_one(const replica_view& replica,
                         const shard::audit_query& query) {
  const auto& audit = replica.state.audit();
  if (query.limit == 0)
    return shard_answer{shard::audit_answer{.chains = audit.chains()}};
  shard::audit_search search{audit.streams(), query};
  if (!search.needs_disk())
    return shard_answer{search.run(nullptr)};
  return disk_lookup{
    [prepared = std::move(search)](const shard::shard_reader& disk) {
      return shard_answer{prepared.run(&disk.source())};
    }};
}

query_progress begin_one(const replica_view& replica,
                         const shard::stream_usage_query& query) {
  auto found = replica.state.streams().usage(query);
  found.free_bytes = replica.free_bytes;
  return shard_answer{std::move(found)};
}

query_progress begin_one(const replica_view& replica,
                         const device_status_query&) {
  const auto& state = replica.state.device_state();
  const auto& totals = state.rows().totals();
  return shard_answer{device_status{
    totals.counts, state.presence().lost_nodes(), totals.clock_lead_ms,
    state.rows().wall_ms(replica.now), state.job_changes()}};
}

} // namespace

std::variant<shard_answer, disk_lookup> begin_query(const replica_view& replica,
                                                    const shard_query& query) {
  return std::visit([&](const auto& one) { return begin_one(replica, one); },
                    query);
}

bool has_event_group(const shard::shard_state_machine& state) {
  bool found = false;
  state.for_each_group([&](const shard::filter_state& group) {
    found = found || shard::is_client_event_topic(group.name.filter);
  });
  return found;
}

} // namespace troupe::actors
