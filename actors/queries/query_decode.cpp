// Each pointer is read once, because the reader stops when it has read more
// than the message has.

#include "actors/queries/query_codec.hpp"
#include "shard/streams/stream_codec.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

using shard::read_elements;
using shard::read_strings;
using shard::string_of;

std::vector<std::uint32_t>
read_numbers(capnp::List<std::uint32_t>::Reader from) {
  std::vector<std::uint32_t> all;
  all.reserve(from.size());
  for (const auto one : from)
    all.push_back(one);
  return all;
}

delayed_position
read_delayed_position(query_wire::DelayedPosition::Reader from) {
  return {from.getDueMs(), from.getNumber()};
}

shard::filter_name read_group_name(query_wire::GroupName::Reader from) {
  return {string_of(from.getShareName()), string_of(from.getFilter())};
}

subscription_selection read_selection(query_wire::Selection::Reader from) {
  subscription_selection wanted{
    string_of(from.getTopic()),    string_of(from.getLike()),
    string_of(from.getAfter()),    string_of(from.getBefore()),
    string_of(from.getMatch()),    string_of(from.getWithin()),
    string_of(from.getShareName())};
  if (from.getQos() >= 0)
    wanted.qos = static_cast<std::uint8_t>(from.getQos());
  return wanted;
}

filter_page read_filter_page(query_wire::Answer::Filters::Reader from,
                             const shard::source& in) {
  const auto read_row = [](query_wire::CountedFilter::Reader one) {
    return filter_page::row{string_of(one.getFilter()), one.getHolders()};
  };
  return {read_elements(from.getRows(), in, read_row),
          string_of(from.getNext())};
}

offline_session read_offline_session(query_wire::OfflineSession::Reader from,
                                     const shard::source& in) {
  offline_session session;
  session.client_id = string_of(from.getClientId());
  session.user_name = string_of(from.getUserName());
  session.tenant = string_of(from.getTenant());
  session.expiry_interval = from.getExpiryInterval();
  if (from.getExpiresIn() >= 0)
    session.expires_in = std::chrono::seconds{
      std::min<std::int64_t>(from.getExpiresIn(), 0xFFFF'FFFF)};
  session.subscriptions = read_elements(
    from.getSubscriptions(), in,
    [](shard::wire::Subscription::Reader one) { return shard::read(one); });
  session.in_flight = from.getInFlight();
  session.cursors = shard::read(from.getCursors(), in);
  session.kept = from.getKept();
  session.kept_messages = read_elements(
    from.getKeptMessages(), in, [&](query_wire::OpenMessage::Reader one) {
      return open_message{shard::read_message_of(one, in),
                          shard::read_qos(one.getQos()),
                          one.getPacketIdentifier()};
    });
  session.has_will = from.getHasWill();
  return session;
}

session_answer read_session_answer(query_wire::Answer::Session::Reader from,
                                   const shard::source& in) {
  session_answer found;
  if (from.hasOffline())
    found.offline = read_offline_session(from.getOffline(), in);
  if (from.hasOwner())
    found.owner = shard::read(from.getOwner());
  return found;
}

delayed_page read_delayed_page(query_wire::Answer::Delayed::Reader from,
                               const shard::source& in) {
  delayed_page page;
  page.rows = read_elements(
    from.getRows(), in, [&](query_wire::DelayedMessage::Reader one) {
      return delayed_page::row{read_delayed_position(one.getAt()),
                               shard::read_message_of(one, in)};
    });
  if (from.hasNext())
    page.next = read_delayed_position(from.getNext());
  page.total = from.getTotal();
  return page;
}

group_page read_group_page(query_wire::Answer::Groups::Reader from,
                           const shard::source& in) {
  group_page page;
  page.rows =
    read_elements(from.getRows(), in, [](query_wire::SharedGroup::Reader one) {
      return group_summary{read_group_name(one.getName()),
                           one.getMembers(),
                           one.getDeclared(),
                           one.getLeased(),
                           one.getBacklog(),
                           one.getOldestAgeMs(),
                           one.getKeptForMs()};
    });
  if (from.hasNext())
    page.next = read_group_name(from.getNext());
  return page;
}

filter_backlog read_filter_backlog(query_wire::Backlog::Reader from) {
  return {
    from.getShard(),           from.getFilter(), string_of(from.getClientId()),
    from.getMessages(),        from.getBytes(),  from.getRefused(),
    string_of(from.getGroup())};
}

std::optional<std::string>
read_device_value(query_wire::DeviceValue::Reader from) {
  if (!from.getExists())
    return std::nullopt;
  return string_of(from.getValue());
}

device_row_page
read_device_row_page(query_wire::Answer::DeviceRows::Reader from,
                     const shard::source& in) {
  return {read_elements(from.getRows(), in,
                        [](shard::device_wire::Pair::Reader row) {
                          return std::pair{string_of(row.getName()),
                                           string_of(row.getValue())};
                        }),
          string_of(from.getNext())};
}

device_status read_device_status(query_wire::Answer::DeviceStatus::Reader from,
                                 const shard::source& in) {
  return {shard::read_device_part(from.getCounts(), in),
          read_elements(from.getLost(), in,
                        [](shard::device_wire::NodeCount::Reader one) {
                          return devices::node_run{one.getGeneration(),
                                                   one.getLife()};
                        }),
          from.getClockLead(), from.getWallTime(), from.getJobChanges()};
}

answer_hold_page
read_answer_hold_page(query_wire::Answer::AnswerHolds::Reader from,
                      const shard::source& in) {
  return {read_elements(from.getRows(), in,
                        [&in](shard::device_wire::HeldFilter::Reader row) {
                          return shard::read_device_part(row, in);
                        }),
          string_of(from.getNext())};
}

} // namespace

shard_query read_shard_query(query_wire::Query::Reader from,
                             const shard::source& in) {
  switch (from.which()) {
  case query_wire::Query::STATUS:
    return status_query{};
  case query_wire::Query::SESSION: {
    const auto at = from.getSession();
    return session_query{string_of(at.getClientId()), at.getWithMessages()};
  }
  case query_wire::Query::SESSIONS: {
    const auto at = from.getSessions();
    return sessions_query{
      string_of(at.getAfter()),
      from.getLimit(),
      {string_of(at.getLikeClientId()), string_of(at.getLikeUserName()),
       read_strings(at.getUserNames(), in), string_of(at.getTenant())},
      read_selection(at.getSubscriptions())};
  }
  case query_wire::Query::FILTERS:
    return filters_query{string_of(from.getFilters()), from.getLimit()};
  case query_wire::Query::USERS:
    return users_query{read_strings(from.getUsers(), in)};
  case query_wire::Query::DELAYED: {
    const auto at = from.getDelayed();
    return delayed_query{read_delayed_position(at.getFirst()), from.getLimit(),
                         at.getWithPayloads(), string_of(at.getTopic())};
  }
  case query_wire::Query::GROUPS:
    return groups_query{read_group_name(from.getGroups()), from.getLimit(),
                        from.getWithAges()};
  case query_wire::Query::BACKLOGS:
    return backlogs_query{};
  case query_wire::Query::DEVICE_VALUES:
    return device_values_query{read_strings(from.getDeviceValues(), in)};
  case query_wire::Query::DEVICE_SCAN: {
    const auto at = from.getDeviceScan();
    return device_scan_query{read_strings(at.getPrefixes(), in),
                             string_of(at.getAfter()), from.getLimit()};
  }
  case query_wire::Query::STREAM_READ:
    return shard::decode_stream_read_query(
      shard::chars_of(from.getStreamRead()));
  case query_wire::Query::AUDIT:
    return shard::decode_audit_query(shard::chars_of(from.getAudit()));
  case query_wire::Query::STREAM_USAGE:
    return shard::decode_stream_usage_query(
      shard::chars_of(from.getStreamUsage()));
  case query_wire::Query::DEVICE_STATUS:
    return device_status_query{};
  case query_wire::Query::ANSWER_HOLDS:
    return answer_holds_query{string_of(from.getAnswerHolds())};
  }
  throw shard::record_error{"a feed request has a query of an unknown kind"};
}

shard_answer read_shard_answer(query_wire::Answer::Reader from,
                               const shard::source& in) {
  switch (from.which()) {
  case query_wire::Answer::FAILURE:
    return query_failure{string_of(from.getFailure())};
  case query_wire::Answer::STATUS: {
    const auto at = from.getStatus();
    return shard_status{at.getLastSequence(), at.getOfflineSessions(),
                        at.getForwardsSinkHolds(),
                        read_numbers(at.getClientNodes())};
  }
  case query_wire::Answer::SESSION:
    return read_session_answer(from.getSession(), in);
  case query_wire::Answer::SESSIONS: {
    const auto at = from.getSessions();
    const auto read_row = [&](query_wire::OfflineSession::Reader one) {
      return read_offline_session(one, in);
    };
    return session_page{read_elements(at.getRows(), in, read_row),
                        string_of(at.getNext())};
  }
  case query_wire::Answer::FILTERS:
    return read_filter_page(from.getFilters(), in);
  case query_wire::Answer::USERS:
    return session_users{read_strings(from.getUsers(), in)};
  case query_wire::Answer::DELAYED:
    return read_delayed_page(from.getDelayed(), in);
  case query_wire::Answer::GROUPS:
    return read_group_page(from.getGroups(), in);
  case query_wire::Answer::BACKLOGS:
    return largest_backlogs{
      read_elements(from.getBacklogs(), in, read_filter_backlog)};
  case query_wire::Answer::DEVICE_VALUES:
    return device_values{
      read_elements(from.getDeviceValues(), in, read_device_value)};
  case query_wire::Answer::DEVICE_ROWS:
    return read_device_row_page(from.getDeviceRows(), in);
  case query_wire::Answer::STREAM_PAGE:
    return shard::decode_stream_page(shard::chars_of(from.getStreamPage()));
  case query_wire::Answer::AUDIT:
    return shard::decode_audit_answer(shard::chars_of(from.getAudit()));
  case query_wire::Answer::STREAM_USAGES:
    return shard::decode_stream_usages(shard::chars_of(from.getStreamUsages()));
  case query_wire::Answer::DEVICE_STATUS:
    return read_device_status(from.getDeviceStatus(), in);
  case query_wire::Answer::ANSWER_HOLDS:
    return read_answer_hold_page(from.getAnswerHolds(), in);
  }
  throw shard::record_error{"a feed frame has an answer of an unknown kind"};
}

shard_totals read_shard_totals(query_wire::Totals::Reader from,
                               const shard::source& in) {
  shard_totals totals{{from.getRetained(), from.getDelayed(),
                       from.getOfflineSessions(), from.getStored()},
                      read_numbers(from.getFullFilters()),
                      from.getHasEventGroup(),
                      shard::read(from.getTenantSessions(), in),
                      shard::read(from.getTenantUsage(), in),
                      shard::read(from.getTenantRooms(), in)};
  if (!std::is_sorted(totals.full_filters.begin(), totals.full_filters.end()))
    throw shard::record_error{"the full filters of a shard are not in order"};
  return totals;
}

} // namespace troupe::actors
