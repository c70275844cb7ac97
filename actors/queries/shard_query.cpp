#include "actors/queries/shard_query.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

std::size_t text_bytes(const std::vector<std::string>& texts) {
  std::size_t sum = texts.size() * sizeof(std::string);
  for (const auto& text : texts)
    sum += text.size();
  return sum;
}

struct answer_bytes {
  std::size_t operator()(const shard_status& status) const {
    return status.client_nodes.size() * sizeof(std::uint32_t);
  }
  std::size_t operator()(const session_answer& found) const {
    return found.offline ? size_in_bytes(*found.offline) : 0;
  }
  std::size_t operator()(const session_page& page) const {
    auto sum = page.next.size();
    for (const auto& row : page.rows)
      sum += size_in_bytes(row);
    return sum;
  }
  std::size_t operator()(const filter_page& page) const {
    auto sum = page.next.size();
    for (const auto& row : page.rows)
      sum += sizeof row + row.filter.size();
    return sum;
  }
  std::size_t operator()(const session_users& users) const {
    return text_bytes(users.names);
  }
  std::size_t operator()(const delayed_page& page) const {
    std::size_t sum = 0;
    for (const auto& row : page.rows)
      sum += sizeof row + row.message->memory();
    return sum;
  }
  std::size_t operator()(const group_page& page) const {
    std::size_t sum = 0;
    for (const auto& row : page.rows)
      sum += sizeof row + row.name.share_name.size() + row.name.filter.size();
    return sum;
  }
  std::size_t operator()(const largest_backlogs& backlogs) const {
    std::size_t sum = 0;
    for (const auto& row : backlogs.rows)
      sum += sizeof row + row.client_id.size() + row.group.size();
    return sum;
  }
  std::size_t operator()(const device_values& found) const {
    std::size_t sum = 0;
    for (const auto& value : found.values)
      sum += sizeof value + (value ? value->size() : 0);
    return sum;
  }
  std::size_t operator()(const device_row_page& page) const {
    auto sum = page.next.size();
    for (const auto& row : page.rows)
      sum += sizeof row + row.first.size() + row.second.size();
    return sum;
  }
  std::size_t operator()(const device_status& status) const {
    return status.lost.size() * sizeof(devices::node_run);
  }
  std::size_t operator()(const answer_hold_page& page) const {
    auto sum = page.next.size();
    for (const auto& row : page.rows)
      sum += sizeof row + row.client_id.size() + row.share_name.size()
             + row.filter.size();
    return sum;
  }
  std::size_t operator()(const shard::stream_page& page) const {
    std::size_t sum = 0;
    for (const auto& one : page.messages)
      sum += sizeof one + one.topic.size() + one.payload.size()
             + one.properties.size() + one.publisher.size();
    return sum;
  }
  std::size_t operator()(const shard::audit_answer& found) const {
    std::size_t sum = 0;
    for (const auto& one : found.matches)
      sum += sizeof one + one.rank.size() + one.line.size();
    for (const auto& one : found.chains)
      sum += sizeof one + one.tenant.size() + one.hash.size();
    return sum;
  }
  std::size_t operator()(const shard::stream_usages& found) const {
    std::size_t sum = 0;
    for (const auto& one : found.rows)
      sum += sizeof one + one.segments.size() * sizeof(shard::stream_segment);
    return sum;
  }
  std::size_t operator()(const query_failure& failure) const {
    return failure.message.size();
  }
};

struct query_bytes {
  std::size_t operator()(const session_query& query) const {
    return query.client_id.size();
  }
  std::size_t operator()(const sessions_query& query) const {
    return query.after.size() + query.filter.like_client_id.size()
           + query.filter.like_user_name.size()
           + text_bytes(query.filter.user_names) + (*this)(query.subscriptions);
  }
  std::size_t operator()(const subscription_selection& wanted) const {
    return wanted.topic.size() + wanted.like.size() + wanted.after.size()
           + wanted.before.size() + wanted.match.size() + wanted.within.size()
           + wanted.share_name.size();
  }
  std::size_t operator()(const filters_query& query) const {
    return query.after.size();
  }
  std::size_t operator()(const users_query& query) const {
    return text_bytes(query.client_ids);
  }
  std::size_t operator()(const delayed_query& query) const {
    return query.topic.size();
  }
  std::size_t operator()(const groups_query& query) const {
    return query.first.share_name.size() + query.first.filter.size();
  }
  std::size_t operator()(const device_values_query& query) const {
    return text_bytes(query.keys);
  }
  std::size_t operator()(const device_scan_query& query) const {
    return text_bytes(query.prefixes) + query.after.size();
  }
  std::size_t operator()(const answer_holds_query& query) const {
    return query.after.size();
  }
  std::size_t operator()(const shard::stream_read_query& query) const {
    return query.selection.filter.size() + query.selection.publisher.size();
  }
  std::size_t operator()(const shard::audit_query& query) const {
    return sizeof query + query.filter.who.size() + query.filter.path.size();
  }
  std::size_t operator()(const shard::stream_usage_query& query) const {
    return query.streams.size() * sizeof(std::uint64_t);
  }
  std::size_t operator()(const device_status_query&) const { return 0; }
  std::size_t operator()(const status_query&) const { return 0; }
  std::size_t operator()(const backlogs_query&) const { return 0; }
};

} // namespace

std::string key_after_prefix(const std::string& prefix) {
  return prefix + '\xFF';
}

std::vector<std::string> next_prefixes(const std::vector<std::string>& prefixes,
                                       const std::string& after) {
  const auto first = std::partition_point(
    prefixes.begin(), prefixes.end(), [&after](const std::string& prefix) {
      return key_after_prefix(prefix) <= after;
    });
  // One prefix beyond the limit tells the reader that another page follows.
  constexpr auto count_max = static_cast<std::ptrdiff_t>(page_limits::rows + 1);
  return {first, first + std::min(prefixes.end() - first, count_max)};
}

std::size_t size_in_bytes(const offline_session& session) {
  auto sum = sizeof session + session.client_id.size()
             + session.user_name.size()
             + session.cursors.size() * sizeof(shard::cursor);
  for (const auto& one : session.subscriptions) {
    sum += sizeof one + one.share_name.size() + one.filter.size();
    if (one.sent)
      sum += text_bytes(one.sent->texts);
  }
  for (const auto& one : session.kept_messages)
    sum += sizeof one + one.what->memory();
  return sum;
}

std::size_t size_in_bytes(const shard_answer& answer) {
  return sizeof answer + std::visit(answer_bytes{}, answer);
}

std::size_t size_in_bytes(const shard_query& query) {
  return sizeof query + std::visit(query_bytes{}, query);
}

} // namespace troupe::actors

template class troupe::base::outlined_variant<
  troupe::actors::shard_query_variant>;
template class troupe::base::outlined_variant<
  troupe::actors::shard_answer_variant>;
