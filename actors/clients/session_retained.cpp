// Retained messages for new subscriptions, and the live ones that wait for
// them.

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"
#include "shard/state/retained_scan.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::qos;

void session::begin_retained(std::string_view filter, packed_options options,
                             std::uint32_t identifier,
                             pending_request& request) {
  if (!connection_->limits().retain_available
      || !connection_->limits().retainer_enable)
    return;
  const auto first = next_retained_shard(filter, 0);
  if (first == shard_position::none)
    return;
  auto& x = more();
  const auto token = x.next_token++;
  // Live copies that come before the shard has read are remembered from here
  // on, so that a message does not come twice.
  x.readings.emplace(
    token,
    retained_reading{
      std::string{filter}, options, identifier, first, false, {}, {}, true});
  reads_retained_ = true;
  request.reads.push_back(token);
}

std::uint16_t session::next_retained_shard(std::string_view filter,
                                           std::size_t from) const {
  const auto& counts = here().shared().retained_in_shard;
  if (!protocol::has_wildcard(filter)) {
    const auto only = here().shard_of(filter);
    return from == 0 && counts[only].load() > 0 ? only : shard_position::none;
  }
  for (auto shard = from; shard < counts.size(); ++shard)
    if (counts[shard].load() > 0)
      return static_cast<std::uint16_t>(shard);
  return shard_position::none;
}

void session::read_retained(std::uint32_t token, retained_reading& x) {
  x.parked = false;
  shard::retained_read read;
  read.filter = x.filter;
  read.who = self_;
  read.token = token;
  read.after = x.after;
  read.limit = std::clamp<std::size_t>(queue_goal() / 4, 1, 500);
  here().to_shard(x.shard, std::move(read));
}

/// Its shard may not keep this message for the filter of a SUBSCRIBE that is
/// under way, and that looked for retained messages before it came.
void session::read_retained_of(std::string_view topic, packed_options options,
                               std::uint32_t identifier) {
  auto& all = extras_->readings;
  if (std::any_of(all.begin(), all.end(),
                  [&](const auto& x) { return x.second.filter == topic; }))
    return;
  const auto token = extras_->next_token++;
  auto& made = all[token];
  made.filter = topic;
  made.options = options;
  made.identifier = identifier;
  made.shard = here().shard_of(topic);
  reads_retained_ = true;
  if (room_for_page())
    read_retained(token, made);
  else
    made.parked = true;
}

void session::handle(const retained_page_ptr& found) {
  auto& page = *found;
  if (durable_)
    checkpoint_soon(); // no shard keeps these for it
  auto& all = more().readings;
  const auto found_at = all.find(page.token);
  if (found_at == all.end())
    return;
  auto* const reading = &found_at->second;
  const auto granted = static_cast<qos>(reading->options & 3U);
  const auto came_live = reading->seen_of(page.shard);
  for (auto& row : page.rows) {
    if (std::binary_search(came_live.begin(), came_live.end(), row.sequence))
      continue;
    if (is_full()) { // the rest of the page is read again
      reading->parked = true;
      if (!rules_.queue_full()) // but for what waits for this very reading
        give_order_up();
      if (reading->parked && room_for_page()) // nobody else may ask again
        read_retained(page.token, *reading);
      return;
    }
    send_older({page.shard, row.sequence}, row.message->topic());
    reading->after = shard::retained_key(row.message->topic());
    count(here().numbers().routed);
    protocol::outbound out;
    out.message = std::move(row.message);
    out.qos = connection_->limits().upgrade_qos
                ? granted
                : std::min(out.message->qos(), granted);
    out.retain = true;
    out.subscription_identifier = reading->identifier;
    send_or_queue(std::move(out));
  }
  reading->after = page.next;
  if (page.next.empty()) {
    const auto following =
      next_retained_shard(reading->filter, reading->shard + 1U);
    if (following == shard_position::none) {
      all.erase(found_at);
      retained_came();
      return;
    }
    reading->shard = following;
    std::erase_if(reading->seen,
                  [&](const shard_position& x) { return x.shard < following; });
    retained_came();
  }
  if (room_for_page())
    read_retained(page.token, *reading);
  else
    reading->parked = true;
}

bool session::is_behind_retained(const protocol::outbound& x) const {
  if (x.group != nullptr)
    return false;
  const auto topic = x.message->topic();
  const auto shard = here().shard_of(topic);
  // What waits already may be of the same topic, whose retained message has
  // been removed since.
  if (here().shared().retained_in_shard[shard].load() == 0
      && extras_->behind_retained.empty())
    return false;
  // A client may read for tens of thousands of filters: the order is kept for
  // those that come next.
  auto left = std::size_t{256};
  for (const auto& [token, reading] : extras_->readings) {
    if (left-- == 0)
      return false;
    if (reading.in_order && reading.shard <= shard
        && protocol::matches(reading.filter, topic))
      return true;
  }
  return false;
}

void session::wait_for_retained(protocol::outbound&& x) {
  // Beyond this much, those who read are kept waiting no longer: the order is
  // given up, and nothing else.
  constexpr std::size_t most = 1'000;
  constexpr std::size_t most_bytes = 1'048'576;
  auto& its = *extras_;
  entered_queue(*x.message);
  its.behind_retained_bytes += x.message->memory();
  its.behind_retained.push_back(std::move(x));
  if (its.behind_retained.size() < most
      && its.behind_retained_bytes < most_bytes)
    return;
  give_order_up();
}

void session::send_in_order(protocol::outbound&& x) {
  if (reads_retained_ && is_behind_retained(x))
    wait_for_retained(std::move(x));
  else
    send_or_queue(std::move(x));
}

/// Stored messages that this client missed wait as well.
void session::send_older(shard_position than, std::string_view topic) {
  auto& all = extras_->behind_retained;
  const auto is_older = [&](const protocol::outbound& x) {
    return x.position && x.position.shard == than.shard
           && x.position.sequence < than.sequence
           && x.message->topic() == topic;
  };
  if (std::none_of(all.begin(), all.end(), is_older))
    return;
  std::vector<protocol::outbound> older;
  std::vector<protocol::outbound> rest;
  for (auto& x : std::exchange(all, {}))
    (is_older(x) ? older : rest).push_back(std::move(x));
  all = std::move(rest);
  for (auto& x : older) {
    extras_->behind_retained_bytes -= x.message->memory();
    left_queue(*x.message);
    send_or_queue(std::move(x), true);
  }
}

void session::give_order_up() {
  for (auto& reading : extras_->readings)
    reading.second.in_order = false;
  retained_came();
}

void session::retained_came() {
  reads_retained_ = !extras_->readings.empty();
  extras_->behind_retained_bytes = 0;
  for (auto& x : std::exchange(extras_->behind_retained, {}))
    if (is_behind_retained(x)) {
      extras_->behind_retained_bytes += x.message->memory();
      extras_->behind_retained.push_back(std::move(x));
    } else {
      left_queue(*x.message);
      send_or_queue(std::move(x), true);
    }
  if (!extras_->recovering)
    fetch_what_was_missed(); // there may be room for it now
}

void session::retained_reading::came_live(shard_position x) {
  // A client that takes nothing must not fill the memory with these. What is
  // forgotten comes twice at worst, live and as retained.
  constexpr std::size_t most = 16'384;
  if (seen.size() == most)
    seen.erase(seen.begin(), seen.begin() + most / 2);
  seen.push_back(x);
}

std::vector<std::uint64_t>
session::retained_reading::seen_of(std::uint16_t of) const {
  std::vector<std::uint64_t> found;
  for (const auto& x : seen)
    if (x.shard == of)
      found.push_back(x.sequence);
  std::sort(found.begin(), found.end());
  return found;
}

} // namespace troupe::actors
