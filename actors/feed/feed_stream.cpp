#include "actors/feed/feed_stream.hpp"

#include "shard/rules.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::actors {

namespace {

/// Frames without items count too, or a silent node would be sent to forever.
constexpr std::size_t frame_header_bytes = 96;

} // namespace

feed_stream::feed_stream(const feed_request& first, bool is_local,
                         const feed_window& window,
                         std::vector<feed_frame>& out)
  : window_(window),
    out_(out),
    life_(first.life),
    id_(first.stream),
    is_local_(is_local),
    is_first_(first.attach->is_first),
    sent_(first.position),
    confirmed_(first.position),
    routes_(first.attach->route_seed) {
  if (!shard::holds(shard::rule::effects_count_once) && !is_first_)
    sent_ = std::min(sent_, window_.first());
}

// ---- requests --------------------------------------------------------------

bool feed_stream::receive(feed_request&& request, shard::time_point now) {
  if (request.number != ++requests_)
    return false;
  heard_at_ = now;
  confirmed_ = std::max(confirmed_, request.position);
  forget_skipped(confirmed_);
  if (request.delivered > delivered_) {
    delivered_ = request.delivered;
    probe_at_ = now + probe_interval;
  }
  for (; !undelivered_.empty() && undelivered_.front().first <= delivered_;
       undelivered_.pop_front())
    undelivered_bytes_ -= undelivered_.front().second;
  change_routes(request.routes);
  filters_ = filters_ || request.routes_complete;
  reads_.insert(reads_.end(), std::make_move_iterator(request.reads.begin()),
                std::make_move_iterator(request.reads.end()));
  owes_frame_ = owes_frame_ || request.wants_frame;
  return true;
}

void feed_stream::change_routes(const std::vector<route_change>& changes) {
  bool adds = false;
  for (const auto& change : changes) {
    routes_.apply(change);
    adds = adds || change.adds;
  }
  if (!adds)
    return;
  for (auto& skipped : skipped_)
    if (auto& copy = skipped.second;
        copy.message && routes_.may_match(copy.message->topic()))
      late_.push_back({std::exchange(copy.message, {}), copy.position});
}

void feed_stream::forget_skipped(shard::log_index up_to) {
  while (!skipped_.empty() && skipped_.front().first <= up_to)
    skipped_.pop_front();
}

std::vector<feed_read> feed_stream::take_reads() {
  return has_begun_ ? std::exchange(reads_, {}) : std::vector<feed_read>{};
}

void feed_stream::answer(feed_place place, read_answer&& what) {
  if (!has_begun_) // it was asked in an earlier stream, and is asked again
    return;
  auto at = answers_.end();
  while (at != answers_.begin() && std::prev(at)->first.is_after(place))
    --at;
  answers_.emplace(at, place, std::move(what));
}

// ---- frames ----------------------------------------------------------------

void feed_stream::send(const feed_summary& summarize,
                       const shard_totals_ptr& totals, shard::time_point now) {
  if (window_.last() < sent_ || is_blocked()
      || (needs_summary() && window_.is_open()))
    return;
  const auto before = sent_;
  const bool was_idle = delivered_ == frames_;
  has_begun_ = true;
  if (needs_summary())
    put_summary(summarize);
  if (totals != nullptr && totals != sent_totals_) {
    sent_totals_ = totals;
    put(totals);
  }
  for (auto& copy : std::exchange(late_, {}))
    put(std::move(copy));
  auto at = window_.after(sent_);
  for (; at != window_.end() && !is_blocked(); ++at)
    put_record(*at);
  if (at == window_.end())
    sent_ = window_.last();
  put_answers({sent_ + 1, 0});
  if (!std::exchange(owes_frame_, false) && sent_ == before
      && next_.items.empty())
    return;
  finish_frame(false);
  if (was_idle)
    probe_at_ = now + probe_interval;
}

void feed_stream::put_summary(const feed_summary& summarize) {
  const bool is_gap = !std::exchange(is_first_, false);
  for (auto& item : summarize(life_, is_gap))
    put(std::move(item));
  for (auto& item : window_.assignments(life_, sent_))
    put(std::move(item));
  skipped_.clear();
  late_.clear();
  sent_ = window_.last();
}

void feed_stream::put_record(const feed_window::record& record) {
  std::size_t offset = 0;
  for (const auto& item : record.items) {
    put_answers({record.index, offset++});
    if (item.to != life_ && item.to != feed_window::all_nodes)
      continue;
    const auto* copy = std::get_if<message_copy>(&item.what);
    if (copy != nullptr && filters_
        && !routes_.may_match(copy->message->topic()))
      skipped_.emplace_back(record.index, *copy);
    else
      put(feed_item{item.what});
  }
  sent_ = record.index;
}

void feed_stream::put_answers(feed_place up_to) {
  for (; !answers_.empty() && !answers_.front().first.is_after(up_to);
       answers_.pop_front())
    put(std::move(answers_.front().second));
}

void feed_stream::put(feed_item&& item) {
  if (!is_local_) {
    if (next_.bytes >= frame_bytes)
      finish_frame(true);
    next_.bytes += item_bytes(item);
  }
  next_.items.push_back(std::move(item));
}

void feed_stream::finish_frame(bool partial) {
  auto frame = std::exchange(next_, {});
  frame.partial = partial;
  frame.is_bulk = frame.bytes > bulk_from_bytes;
  const auto bytes = frame.bytes + frame_header_bytes;
  undelivered_.emplace_back(frames_ + 1, bytes);
  undelivered_bytes_ += bytes;
  unasked_bytes_ += bytes;
  if (!partial && unasked_bytes_ >= undelivered_bytes_max / 4) {
    frame.wants_confirmation = true;
    unasked_bytes_ = 0;
  }
  emit(std::move(frame));
}

void feed_stream::emit(feed_frame&& frame) {
  frame.life = life_;
  frame.stream = id_;
  frame.number = ++frames_;
  frame.previous = std::exchange(last_frame_[frame.is_bulk ? 1 : 0], frames_);
  frame.requests = requests_;
  frame.position = sent_;
  frame.confirmed = window_.confirmed();
  out_.push_back(std::move(frame));
}

void feed_stream::probe(shard::time_point now) {
  probe_at_ = now + probe_interval;
  for (const bool is_bulk : {false, true})
    if (!is_local_ && last_frame_[is_bulk ? 1 : 0] > delivered_) {
      feed_frame empty;
      empty.is_bulk = is_bulk;
      emit(std::move(empty));
    }
}

void feed_stream::tick(shard::time_point now) {
  forget_skipped(window_.first());
  if (now >= probe_at_)
    probe(now);
}

} // namespace troupe::actors
