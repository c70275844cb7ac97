#include "actors/queries/query_codec.hpp"
#include "shard/streams/stream_codec.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

using shard::as_data;
using shard::size_of;
using shard::write_strings;

void write_part(capnp::List<std::uint32_t>::Builder to,
                const std::vector<std::uint32_t>& numbers) {
  for (unsigned i = 0; i < to.size(); ++i)
    to.set(i, numbers[i]);
}

void write_part(query_wire::DelayedPosition::Builder to,
                const delayed_position& at) {
  to.setDueMs(at.due_ms);
  to.setNumber(at.number);
}

void write_part(query_wire::GroupName::Builder to,
                const shard::filter_name& name) {
  to.setShareName(as_data(name.share_name));
  to.setFilter(as_data(name.filter));
}

void write_part(query_wire::Selection::Builder to,
                const subscription_selection& wanted) {
  to.setTopic(as_data(wanted.topic));
  to.setLike(as_data(wanted.like));
  to.setAfter(as_data(wanted.after));
  to.setBefore(as_data(wanted.before));
  to.setMatch(as_data(wanted.match));
  to.setWithin(as_data(wanted.within));
  to.setShareName(as_data(wanted.share_name));
  if (wanted.qos)
    to.setQos(static_cast<std::int8_t>(*wanted.qos));
}

void write_session(query_wire::OfflineSession::Builder to,
                   const offline_session& session,
                   const shard::time_base& times) {
  to.setClientId(as_data(session.client_id));
  to.setUserName(as_data(session.user_name));
  if (!session.tenant.empty())
    to.setTenant(as_data(session.tenant));
  to.setExpiryInterval(session.expiry_interval);
  if (session.expires_in)
    to.setExpiresIn(session.expires_in->count());
  auto subscriptions = to.initSubscriptions(size_of(session.subscriptions));
  for (unsigned i = 0; i < subscriptions.size(); ++i)
    shard::write(subscriptions[i], session.subscriptions[i]);
  to.setInFlight(session.in_flight);
  shard::write(to.initCursors(size_of(session.cursors)), session.cursors);
  to.setKept(session.kept);
  auto messages = to.initKeptMessages(size_of(session.kept_messages));
  for (unsigned i = 0; i < messages.size(); ++i) {
    const auto& kept = session.kept_messages[i];
    shard::write(messages[i].initMessage(), *kept.what, times);
    messages[i].setQos(static_cast<std::uint8_t>(kept.qos));
    messages[i].setPacketIdentifier(kept.packet_identifier);
  }
  to.setHasWill(session.has_will);
}

struct shard_query_writer {
  query_wire::Query::Builder to;

  void set_limit(std::size_t limit) {
    to.setLimit(static_cast<std::uint32_t>(std::min(limit, page_limits::rows)));
  }
  void operator()(const status_query&) { to.setStatus(); }
  void operator()(const session_query& query) {
    auto at = to.initSession();
    at.setClientId(as_data(query.client_id));
    at.setWithMessages(query.with_messages);
  }
  void operator()(const sessions_query& query) {
    set_limit(query.limit);
    auto at = to.initSessions();
    at.setAfter(as_data(query.after));
    at.setLikeClientId(as_data(query.filter.like_client_id));
    at.setLikeUserName(as_data(query.filter.like_user_name));
    write_strings(at.initUserNames(size_of(query.filter.user_names)),
                  query.filter.user_names);
    if (!query.filter.tenant.empty())
      at.setTenant(as_data(query.filter.tenant));
    if (!query.subscriptions.takes_all())
      write_part(at.initSubscriptions(), query.subscriptions);
  }
  void operator()(const filters_query& query) {
    set_limit(query.limit);
    to.setFilters(as_data(query.after));
  }
  void operator()(const users_query& query) {
    write_strings(to.initUsers(size_of(query.client_ids)), query.client_ids);
  }
  void operator()(const delayed_query& query) {
    set_limit(query.limit);
    auto at = to.initDelayed();
    write_part(at.initFirst(), query.first);
    at.setWithPayloads(query.with_payloads);
    at.setTopic(as_data(query.topic));
  }
  void operator()(const groups_query& query) {
    set_limit(query.limit);
    to.setWithAges(query.with_ages);
    write_part(to.initGroups(), query.first);
  }
  void operator()(const backlogs_query&) { to.setBacklogs(); }
  void operator()(const device_values_query& query) {
    write_strings(to.initDeviceValues(size_of(query.keys)), query.keys);
  }
  void operator()(const device_scan_query& query) {
    to.setLimit(static_cast<std::uint32_t>(
      std::min(query.limit, page_limits::examined_rows)));
    auto at = to.initDeviceScan();
    write_strings(at.initPrefixes(size_of(query.prefixes)), query.prefixes);
    at.setAfter(as_data(query.after));
  }
  void operator()(const shard::stream_read_query& query) {
    to.setStreamRead(as_data(shard::encode_stream_part(query)));
  }
  void operator()(const shard::audit_query& query) {
    to.setAudit(as_data(shard::encode_audit_query(query)));
  }
  void operator()(const shard::stream_usage_query& query) {
    to.setStreamUsage(as_data(shard::encode_stream_part(query)));
  }
  void operator()(const device_status_query&) { to.setDeviceStatus(); }
  void operator()(const answer_holds_query& query) {
    to.setAnswerHolds(as_data(query.after));
  }
};

struct shard_answer_writer {
  query_wire::Answer::Builder to;
  const shard::time_base& times;

  void operator()(const query_failure& failure) {
    to.setFailure(as_data(failure.message));
  }
  void operator()(const shard_status& status) {
    auto at = to.initStatus();
    at.setLastSequence(status.last_sequence);
    at.setOfflineSessions(status.offline_sessions);
    at.setForwardsSinkHolds(status.forwards_sink_holds);
    write_part(at.initClientNodes(size_of(status.client_nodes)),
               status.client_nodes);
  }
  void operator()(const session_answer& found) {
    auto at = to.initSession();
    if (found.offline)
      write_session(at.initOffline(), *found.offline, times);
    if (found.owner && shard::node_of(found.owner.life) != 0)
      shard::write(at.initOwner(), found.owner);
  }
  void operator()(const session_page& page) {
    auto at = to.initSessions();
    auto rows = at.initRows(size_of(page.rows));
    for (unsigned i = 0; i < rows.size(); ++i)
      write_session(rows[i], page.rows[i], times);
    at.setNext(as_data(page.next));
  }
  void operator()(const filter_page& page) {
    auto at = to.initFilters();
    auto rows = at.initRows(size_of(page.rows));
    for (unsigned i = 0; i < rows.size(); ++i) {
      rows[i].setFilter(as_data(page.rows[i].filter));
      rows[i].setHolders(page.rows[i].holders);
    }
    at.setNext(as_data(page.next));
  }
  void operator()(const session_users& users) {
    write_strings(to.initUsers(size_of(users.names)), users.names);
  }
  void operator()(const delayed_page& page) {
    auto at = to.initDelayed();
    auto rows = at.initRows(size_of(page.rows));
    for (unsigned i = 0; i < rows.size(); ++i) {
      write_part(rows[i].initAt(), page.rows[i].at);
      shard::write(rows[i].initMessage(), *page.rows[i].message, times);
    }
    if (page.next)
      write_part(at.initNext(), *page.next);
    at.setTotal(page.total);
  }
  void operator()(const group_page& page) {
    auto at = to.initGroups();
    auto rows = at.initRows(size_of(page.rows));
    for (unsigned i = 0; i < rows.size(); ++i) {
      const auto& group = page.rows[i];
      write_part(rows[i].initName(), group.name);
      rows[i].setMembers(group.members);
      rows[i].setDeclared(group.declared);
      rows[i].setLeased(group.leased);
      rows[i].setBacklog(group.backlog);
      rows[i].setOldestAgeMs(group.oldest_age_ms);
      rows[i].setKeptForMs(group.kept_for_ms);
    }
    if (page.next)
      write_part(at.initNext(), *page.next);
  }
  void operator()(const largest_backlogs& backlogs) {
    auto rows = to.initBacklogs(size_of(backlogs.rows));
    for (unsigned i = 0; i < rows.size(); ++i) {
      const auto& backlog = backlogs.rows[i];
      rows[i].setShard(backlog.shard);
      rows[i].setFilter(backlog.filter);
      rows[i].setClientId(as_data(backlog.client_id));
      rows[i].setMessages(backlog.messages);
      rows[i].setBytes(backlog.bytes);
      rows[i].setRefused(backlog.refused);
      if (!backlog.group.empty())
        rows[i].setGroup(as_data(backlog.group));
    }
  }
  void operator()(const device_values& found) {
    auto values = to.initDeviceValues(size_of(found.values));
    for (unsigned i = 0; i < values.size(); ++i)
      if (const auto& value = found.values[i]) {
        values[i].setExists(true);
        values[i].setValue(as_data(*value));
      }
  }
  void operator()(const device_row_page& page) {
    auto at = to.initDeviceRows();
    auto rows = at.initRows(size_of(page.rows));
    for (unsigned i = 0; i < rows.size(); ++i) {
      rows[i].setName(as_data(page.rows[i].first));
      rows[i].setValue(as_data(page.rows[i].second));
    }
    at.setNext(as_data(page.next));
  }
  void operator()(const shard::stream_page& page) {
    to.setStreamPage(as_data(shard::encode_stream_part(page)));
  }
  void operator()(const shard::audit_answer& found) {
    to.setAudit(as_data(shard::encode_audit_answer(found)));
  }
  void operator()(const shard::stream_usages& found) {
    to.setStreamUsages(as_data(shard::encode_stream_part(found)));
  }
  void operator()(const device_status& status) {
    auto at = to.initDeviceStatus();
    shard::write_device_part(at.initCounts(), status.counts);
    auto lost = at.initLost(size_of(status.lost));
    for (unsigned i = 0; i < lost.size(); ++i) {
      lost[i].setGeneration(status.lost[i].generation);
      lost[i].setLife(status.lost[i].life);
    }
    at.setClockLead(status.clock_lead_ms);
    at.setWallTime(status.wall_ms);
    at.setJobChanges(status.job_changes);
  }
  void operator()(const answer_hold_page& page) {
    auto at = to.initAnswerHolds();
    auto rows = at.initRows(size_of(page.rows));
    for (unsigned i = 0; i < rows.size(); ++i)
      shard::write_device_part(rows[i], page.rows[i]);
    at.setNext(as_data(page.next));
  }
};

} // namespace

void write_shard_query(query_wire::Query::Builder to,
                       const shard_query& query) {
  std::visit(shard_query_writer{to}, query);
}

void write_shard_answer(query_wire::Answer::Builder to,
                        const shard_answer& answer,
                        const shard::time_base& times) {
  std::visit(shard_answer_writer{to, times}, answer);
}

void write_shard_totals(query_wire::Totals::Builder to,
                        const shard_totals& totals) {
  to.setRetained(totals.counts.retained);
  to.setDelayed(totals.counts.delayed);
  to.setOfflineSessions(totals.counts.offline_sessions);
  to.setStored(totals.counts.stored);
  if (!totals.full_filters.empty())
    write_part(to.initFullFilters(size_of(totals.full_filters)),
               totals.full_filters);
  to.setHasEventGroup(totals.has_event_group);
  if (const auto& counts = totals.tenant_sessions; !counts.empty())
    shard::write(to.initTenantSessions(size_of(counts)), counts);
  if (const auto& usage = totals.tenant_usage; !usage.empty())
    shard::write(to.initTenantUsage(size_of(usage)), usage);
  if (const auto& full = totals.full_tenants; !full.empty())
    shard::write(to.initTenantRooms(size_of(full)), full);
}

} // namespace troupe::actors
