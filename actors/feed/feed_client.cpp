#include "actors/feed/feed_client.hpp"

#include "protocol/topic.hpp"
#include "shard/shares.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

std::size_t read_cost(const feed_query& query) {
  constexpr std::size_t bytes_per_read = 512;
  std::size_t bytes = 0;
  if (const auto* fetch = std::get_if<shard::fetch_read>(&query))
    bytes = fetch->client_id.size() + fetch->share_name.size()
            + fetch->filter.size() + fetch->only.size() * sizeof(std::uint64_t);
  else if (const auto* scan = std::get_if<shard::retained_read>(&query))
    bytes = scan->filter.size() + scan->after.size();
  else if (const auto* typed = std::get_if<shard_query>(&query))
    bytes = size_in_bytes(*typed);
  else if (const auto* early = std::get_if<claim_read>(&query))
    bytes = early->claim.client_id.size() + early->claim.user->name.size()
            + early->event_topic.size();
  return 1 + bytes / bytes_per_read;
}

} // namespace

void feed_client::follow(std::uint32_t leader, std::uint64_t term) {
  knows_leader_ = leader != 0;
  if (leader == 0 || (leader == leader_ && term == term_))
    return;
  leader_ = leader;
  term_ = term;
  attach();
}

void feed_client::attach() {
  phase_ = phase::attaching;
  ++stream_;
  frames_.restart();
  has_frames_ = false;
  requests_ = arrived_ = last_routes_ = confirmed_ = round_ = 0;
  unsent_routes_.clear();
  routes_.for_each([this](route_change route) { tell_leader(route); });
  searches_ = {};
  other_reads_ = {};
  for (auto& entry : reads_) {
    entry.second.sent_as = 0;
    queue_of(entry.second.query).unsent.push_back(entry.first);
  }
}

void feed_client::receive(feed_frame&& frame) {
  if (frame.life != self_ || frame.stream != stream_
      || phase_ == phase::detached)
    return;
  if (frame.closed && !has_frames_) { // at once, it would only be refused again
    phase_ = phase::detached;
    return;
  }
  has_frames_ = true;
  arrived_ = std::max(arrived_, frame.requests);
  round_ = std::max(round_, frame.round);
  if (frame.closed || !frames_.add(std::move(frame)))
    attach();
}

// ---- routes and reads ------------------------------------------------------

void feed_client::change_route(route_change change) {
  if (!change.adds)
    routes_.remove(change.route, change.is_qos0);
  else if (routes_.add(change.route, change.is_qos0))
    tell_leader(change);
}

void feed_client::tell_leader(route_change change) {
  // The leader's own node takes all copies, and its index sorts them out.
  if (phase_ != phase::detached && !is_local())
    unsent_routes_.push_back(change);
}

feed_client::read_queue&
feed_client::queue_of(const feed_query& query) noexcept {
  const auto* read = std::get_if<shard::retained_read>(&query);
  return read != nullptr && protocol::has_wildcard(read->filter) ? searches_
                                                                 : other_reads_;
}

std::uint32_t feed_client::read(client_ref who, feed_query&& query) {
  do
    ++last_read_;
  while (reads_.contains(last_read_));
  queue_of(query).unsent.push_back(last_read_);
  reads_.emplace(last_read_, open_read{who, std::move(query), 0});
  return last_read_;
}

std::optional<feed_client::open_read>
feed_client::finish_read(std::uint32_t id) {
  auto found = reads_.extract(id);
  if (!found)
    return std::nullopt;
  queue_of(found.mapped().query).sent -= found.mapped().sent_as;
  return std::move(found.mapped());
}

void feed_client::renew_reads() {
  std::vector<std::uint32_t> outdated;
  for (const auto& entry : reads_)
    if (!std::holds_alternative<shard_query>(entry.second.query))
      outdated.push_back(entry.first);
  for (const auto id : outdated)
    if (auto open = finish_read(id))
      read(open->who, std::move(open->query));
}

// ---- requests --------------------------------------------------------------

void feed_client::put_routes(feed_request& request) {
  // All routes at once could overflow the link, so a part waits for the last.
  const bool uploads = phase_ == phase::uploading;
  if (uploads && arrived_ < last_routes_)
    return;
  const auto end = unsent_routes_.begin()
                   + static_cast<std::ptrdiff_t>(
                     std::min(unsent_routes_.size(), routes_per_request));
  request.routes.assign(unsent_routes_.begin(), end);
  unsent_routes_.erase(unsent_routes_.begin(), end);
  if (!uploads)
    return;
  if (unsent_routes_.empty()) {
    request.routes_complete = !is_local();
    phase_ = phase::attached;
  } else {
    request.wants_frame = true;
  }
}

void feed_client::put_reads(feed_request& request) {
  // Once the leader filters, a barrier must not overtake the routes before it.
  if (phase_ == phase::attached && !unsent_routes_.empty())
    return;
  const auto most = shard::node_share(sent_reads_max, shards_);
  for (auto* queue : {&other_reads_, &searches_})
    for (; !queue->unsent.empty() && queue->sent < most;
         queue->unsent.pop_front())
      if (const auto found = reads_.find(queue->unsent.front());
          found != reads_.end()) {
        found->second.sent_as = read_cost(found->second.query);
        queue->sent += found->second.sent_as;
        request.reads.push_back({found->first, found->second.query});
      }
}

std::optional<feed_request> feed_client::next_request() {
  feed_request request;
  if (phase_ == phase::attaching) {
    request.attach = feed_attach{!frames_.position(), route_seed_};
    wants_frame_ = true;
    phase_ = phase::uploading;
  }
  request.wants_frame = std::exchange(wants_frame_, false);
  put_routes(request);
  put_reads(request);
  const bool has_routes =
    request.attach || request.routes_complete || !request.routes.empty();
  const bool is_urgent = frames_.take_urgency();
  if (!std::exchange(confirms_, false) && !is_urgent && !has_routes
      && !request.wants_frame && request.reads.empty())
    return std::nullopt;
  request.life = self_;
  request.stream = stream_;
  request.number = ++requests_;
  request.position = position();
  request.round = round_;
  request.delivered = confirmed_ = frames_.delivered();
  if (has_routes)
    last_routes_ = requests_;
  return request;
}

std::vector<feed_request> feed_client::take_requests(shard::time_point now) {
  std::vector<feed_request> requests;
  if (phase_ == phase::detached)
    return requests;
  while (auto request = next_request()) {
    requests.push_back(std::move(*request));
    sent_at_ = now;
  }
  return requests;
}

void feed_client::tick(bool awaits_entry, shard::time_point now) {
  for (const auto route : routes_.take_lowered())
    tell_leader({route, true, true});
  if (now >= expire_at_) {
    expire_at_ = now + route_expiry_interval;
    for (const auto route : routes_.take_expired())
      tell_leader({route, false});
  }
  if (phase_ == phase::detached) {
    if (knows_leader_)
      attach();
    return;
  }
  confirms_ =
    frames_.delivered() != confirmed_ || now - sent_at_ >= keep_alive_interval;
  const bool waits = awaits_entry || other_reads_.sent + searches_.sent != 0
                     || arrived_ < last_routes_;
  if (waits && now - sent_at_ >= probe_interval)
    probe();
}

} // namespace troupe::actors
