#include "actors/queries/session_scan.hpp"

#include "storage/keys.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// A step ends after so many subscriptions, even if the query selects none.
constexpr std::size_t examined_subscriptions_max = 16'384;

std::size_t subscriptions_in(const shard::session_row* row) {
  return row != nullptr && row->record ? row->record->subscriptions.size() : 0;
}

offline_session summarize_session(const std::string& client_id,
                                  const shard::session_row& row,
                                  shard::time_point now,
                                  const subscription_selection& wanted = {}) {
  offline_session session;
  session.client_id = client_id;
  if (row.user) {
    session.user_name = row.user->name;
    session.tenant = row.user->tenant;
  }
  session.expiry_interval = row.expiry_interval;
  if (row.expires != shard::never)
    session.expires_in = std::max(
      std::chrono::seconds{0},
      std::chrono::duration_cast<std::chrono::seconds>(row.expires - now));
  session.has_will = row.will != nullptr;
  if (row.record) {
    for (const auto& one : row.record->subscriptions)
      if (wanted.takes(one))
        session.subscriptions.push_back(one);
    session.cursors = row.record->cursors;
    session.kept = row.record->kept.size();
    session.in_flight = row.record->outbound.size();
    for (const auto& kept : row.record->kept)
      if (kept.packet_identifier != 0)
        ++session.in_flight;
  }
  return session;
}

} // namespace

session_answer describe_session(const session_query& query,
                                const shard::session_row* row,
                                shard::time_point now) {
  if (row == nullptr)
    return {};
  if (row->owned)
    return {.owner = row->owner};
  auto session = summarize_session(query.client_id, *row, now);
  if (query.with_messages && row->record)
    for (const auto& kept : row->record->kept)
      if (kept.what.message)
        session.kept_messages.push_back(
          {kept.what.message, kept.what.qos, kept.packet_identifier});
  return {.offline = std::move(session)};
}

session_scan::session_scan(const shard::shard_state_machine& state,
                           sessions_query query, shard::time_point now)
  : query_(std::move(query)),
    now_(now) {
  query_.limit = std::clamp<std::size_t>(query_.limit, 1, page_limits::rows);
  std::vector<std::pair<const std::string*, const shard::session_row*>> rows;
  state.for_each_resident_session(
    [&](const std::string& client_id, const shard::session_row* row) {
      if (client_id > query_.after)
        rows.emplace_back(&client_id, row);
    });
  // A heap yields the first few ids without sorting all of them.
  const auto is_later = [](const auto& a, const auto& b) {
    return *a.first > *b.first;
  };
  std::make_heap(rows.begin(), rows.end(), is_later);
  std::size_t subscriptions = 0;
  std::size_t bytes = 0;
  for (std::size_t matches = 0;
       !rows.empty() && matches < query_.limit && bytes < page_limits::bytes
       && resident_.size() < page_limits::examined_rows
       && subscriptions < examined_subscriptions_max;
       rows.pop_back()) {
    std::pop_heap(rows.begin(), rows.end(), is_later);
    const auto& client_id = *rows.back().first;
    resident_.emplace_back(client_id, match(client_id, rows.back().second));
    subscriptions += subscriptions_in(rows.back().second);
    if (const auto& found = resident_.back().second) {
      ++matches;
      bytes += size_in_bytes(*found);
    }
  }
  if (!rows.empty())
    last_ = resident_.back().first;
}

std::unique_ptr<offline_session>
session_scan::match(const std::string& client_id,
                    const shard::session_row* row) const {
  if (row == nullptr || row->owned)
    return nullptr;
  const auto& filter = query_.filter;
  if (!filter.tenant.empty()
      && !(row->user && row->user->tenant == filter.tenant))
    return nullptr;
  const auto user =
    row->user ? std::string_view{row->user->name} : std::string_view{};
  if (client_id.find(filter.like_client_id) == std::string::npos
      || user.find(filter.like_user_name) == std::string_view::npos
      || (!filter.user_names.empty()
          && !std::ranges::contains(filter.user_names, user)))
    return nullptr;
  auto found = summarize_session(client_id, *row, now_, query_.subscriptions);
  if (found.subscriptions.empty() && !query_.subscriptions.takes_all())
    return nullptr;
  return std::make_unique<offline_session>(std::move(found));
}

bool session_scan::add(const std::string& client_id,
                       std::unique_ptr<offline_session>&& session) {
  if (session) {
    bytes_ += size_in_bytes(*session);
    page_.rows.push_back(std::move(*session));
  }
  if (++examined_ < page_limits::examined_rows
      && decoded_subscriptions_ < examined_subscriptions_max
      && page_.rows.size() < query_.limit && bytes_ < page_limits::bytes)
    return true;
  page_.next = client_id;
  return false;
}

session_page session_scan::finish(const shard::shard_reader* disk) {
  auto next = resident_.begin();
  bool has_room = true;
  const auto add_resident = [&] {
    has_room = add(next->first, std::move(next->second));
    ++next;
  };
  if (disk != nullptr) {
    const auto prefix = storage::key_of(disk->shard());
    disk->scan(shard::row_family::session, prefix, prefix + query_.after,
               [&](std::string_view key, std::string_view value) {
                 const std::string client_id{key.substr(prefix.size())};
                 if (!last_.empty() && client_id > last_)
                   return false;
                 bool is_resident = false;
                 while (has_room && next != resident_.end()
                        && next->first <= client_id) {
                   is_resident = next->first == client_id;
                   add_resident();
                 }
                 if (has_room && !is_resident && client_id != query_.after) {
                   shard::last_row row;
                   disk->decode(shard::row_family::session, key, value, row);
                   const auto* stored = row.session ? &*row.session : nullptr;
                   decoded_subscriptions_ += subscriptions_in(stored);
                   has_room = add(client_id, match(client_id, stored));
                 }
                 return has_room;
               });
  }
  while (has_room && next != resident_.end())
    add_resident();
  if (has_room)
    page_.next = last_;
  return std::move(page_);
}

} // namespace troupe::actors
