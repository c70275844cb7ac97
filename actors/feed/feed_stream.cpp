#include "actors/feed/feed_stream.hpp"

#include "actors/feed/delivery_watch.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::actors {

namespace {

/// Frames without items count too, or a silent node would be sent to forever.
constexpr std::size_t frame_header_bytes = 96;
/// A frame behind so few bytes waits in no queue.
constexpr std::size_t few_bytes = 32'768;

bool is_acknowledgement(const feed_item& item) noexcept {
  const auto* answer = std::get_if<client_answer>(&item);
  return answer != nullptr
         && std::holds_alternative<publish_acked>(answer->what);
}

} // namespace

feed_stream::feed_stream(const feed_request& first, bool is_local,
                         const feed_window& window, term_proof& proof,
                         const delivery_watch& watch,
                         std::vector<feed_frame>& out)
  : window_(window),
    proof_(proof),
    watch_(watch),
    out_(out),
    life_(first.life),
    id_(first.stream),
    is_local_(is_local),
    is_first_(first.attach->is_first),
    sent_(first.position),
    told_(first.position),
    confirmed_(first.position),
    routes_(first.attach->route_seed) {
  if (!shard::holds(shard::rule::effects_count_once) && !is_first_)
    sent_ = std::min(sent_, window_.first());
  // The node may still have frames of its earlier stream to deliver.
  unconfirmed_.push_back({1, 0});
}

feed_stream* find_stream(feed_streams& streams, shard::node_life life) {
  const auto found = streams.find(shard::node_of(life));
  return found != streams.end() && found->second.life() == life ? &found->second
                                                                : nullptr;
}

// ---- requests --------------------------------------------------------------

bool feed_stream::receive(feed_request&& request, shard::time_point now) {
  if (request.number != ++requests_)
    return false;
  heard_at_ = now;
  confirmed_ = std::max(confirmed_, request.position);
  if (request.delivered > delivered_) {
    delivered_ = request.delivered;
    delivered_at_ = now;
    probe_at_ = now + probe_interval;
  }
  for (; !undelivered_.empty() && undelivered_.front().number <= delivered_;
       undelivered_.pop_front()) {
    undelivered_bytes_ -= undelivered_.front().bytes;
    delivered_serial_ = undelivered_.front().serial;
    note_round_trip(undelivered_.front(), now);
  }
  while (!unconfirmed_.empty() && unconfirmed_.front().number <= delivered_)
    unconfirmed_.pop_front();
  const auto node = shard::node_of(life_);
  proof_.confirm(node, request.term, request.round);
  for (auto& read : request.reads)
    read.is_proven = proof_.is_proven_by(node, request.term);
  for (const auto& change : request.routes)
    routes_.apply(change);
  filters_ = filters_ || request.routes_complete;
  reads_.insert(reads_.end(), std::make_move_iterator(request.reads.begin()),
                std::make_move_iterator(request.reads.end()));
  owes_frame_ = owes_frame_ || request.wants_frame;
  return true;
}

// One slow confirmation among quick ones, or a very slow one, shows a pause.
void feed_stream::note_round_trip(const sent_frame& frame,
                                  shard::time_point now) {
  const auto took = now - frame.sent_at;
  if (took < watch_.distance_min()) {
    prompt_at_ = now;
    is_distant_ = false;
  } else if (frame.shows_distance && took < feed_window::grace
             && now - prompt_at_ >= progress_timeout) {
    is_distant_ = true;
  }
}

std::uint64_t feed_stream::lag(shard::time_point now) const {
  return now - delivered_at_ < progress_timeout ? window_.bytes_after(sent_)
                                                : 0;
}

shard::time_point::duration feed_stream::delay(shard::time_point now) const {
  if (undelivered_.empty())
    return {};
  auto oldest = undelivered_.front().sent_at;
  if (const auto unsent = window_.after(sent_); unsent != window_.end())
    oldest = std::min(oldest, unsent->applied_at);
  return now - oldest;
}

std::vector<feed_read> feed_stream::take_reads() {
  return has_begun_ ? std::exchange(reads_, {}) : std::vector<feed_read>{};
}

void feed_stream::answer(feed_place place, read_answer&& what) {
  if (has_begun_) // else it was asked in an earlier stream, and is asked again
    this->place(place, std::move(what));
}

void feed_stream::place(feed_place place, feed_item&& what,
                        std::uint64_t serial) {
  auto at = placed_.end();
  while (at != placed_.begin() && std::prev(at)->place.is_after(place))
    --at;
  placed_.insert(at, placed_item{place, std::move(what), serial});
  if (is_local_) // its confirmation costs no peer message
    hurry(serial);
}

// ---- frames ----------------------------------------------------------------

void feed_stream::send(const feed_summary& summarize,
                       const shard_totals_ptr& totals, shard::time_point now) {
  if (window_.last() < sent_ || is_blocked()
      || (needs_summary() && window_.is_open()))
    return;
  const bool was_idle = delivered_ == frames_;
  sending_at_ = now;
  if (!std::exchange(has_begun_, true)) {
    note_awaited_copies();
    // Acknowledgements of the earlier stream may wait for any node.
    awaited_.push_back({delivery_note::all_nodes, sent_, sent_});
  }
  if (needs_summary())
    put_summary(summarize);
  if (totals != nullptr && totals != sent_totals_) {
    sent_totals_ = totals;
    put(totals);
  }
  auto at = window_.after(sent_);
  for (; at != window_.end() && !is_blocked(); ++at)
    put_record(*at);
  if (at == window_.end())
    sent_ = window_.last();
  put_placed({sent_ + 1, 0});
  put_deliveries();
  // Another node hears at the next tick of entries that have nothing for it.
  if (!std::exchange(owes_frame_, false) && !(is_local_ && told_ != sent_)
      && next_.items.empty() && !owes_question())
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
  note_awaited_copies();
  sent_ = window_.last();
}

void feed_stream::put_record(const feed_window::record& record) {
  std::size_t offset = 0;
  const protocol::message* unacknowledged = nullptr;
  bool has_copies = false;
  for (const auto& item : record.items) {
    put_placed({record.index, offset++});
    if (item.to != life_ && item.to != feed_window::all_nodes)
      continue;
    const auto* repeated = std::get_if<repeated_copy>(&item.what);
    const auto* copy = repeated != nullptr
                         ? &repeated->copy
                         : std::get_if<message_copy>(&item.what);
    if (copy != nullptr) {
      const auto& message = *copy->message;
      const bool is_answered = message.qos() != protocol::qos::at_most_once;
      unacknowledged = is_answered ? &message : nullptr;
      if (!wants(message.topic()))
        continue;
      has_copies = has_copies || (is_answered && wants(message.topic(), true));
    } else if (unacknowledged != nullptr && is_acknowledgement(item.what)) {
      put_awaited_nodes(unacknowledged->topic(), record.index);
      unacknowledged = nullptr;
    }
    put(feed_item{item.what});
  }
  // An entry ends with its outcome, which goes to the publishers' node.
  if (has_copies && record.items.back().to != life_)
    note_awaited_copies();
  sent_ = record.index;
}

void feed_stream::note_awaited_copies() {
  if (unconfirmed_.empty() || unconfirmed_.back().number <= frames_)
    unconfirmed_.push_back({frames_ + 1, sent_});
  has_awaited_copies_ = watch_.awaits(life_);
}

void feed_stream::put_awaited_nodes(std::string_view topic,
                                    shard::log_index index) {
  watch_.for_each_awaited(topic, index, life_, [&](std::uint32_t node) {
    put(delivery_note{node, index});
    const auto known =
      std::find_if(awaited_.begin(), awaited_.end(),
                   [node](const awaited_node& x) { return x.node == node; });
    if (known == awaited_.end())
      awaited_.push_back({node, index, index});
    else
      known->last = index;
  });
}

void feed_stream::put_deliveries() {
  for (auto& one : awaited_)
    if (const auto index = watch_.delivered_by(one.node); index >= one.first) {
      put(delivery_note{one.node, index, true});
      one.first = index + 1;
    }
  std::erase_if(awaited_,
                [](const awaited_node& x) { return x.first > x.last; });
}

void feed_stream::put_placed(feed_place up_to) {
  for (; !placed_.empty() && !placed_.front().place.is_after(up_to);
       placed_.pop_front()) {
    put(std::move(placed_.front().what));
    sent_serial_ = std::max(sent_serial_, placed_.front().serial);
  }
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
  undelivered_.push_back({frames_ + 1, bytes, sent_serial_, sending_at_});
  undelivered_bytes_ += bytes;
  unasked_bytes_ += bytes;
  if (!partial
      && (unasked_bytes_ >= undelivered_bytes_max / 4 || owes_question())) {
    frame.wants_confirmation = true;
    undelivered_.back().shows_distance =
      !is_local_ && undelivered_bytes_ < few_bytes;
    has_awaited_copies_ = false;
    asked_serial_ = sent_serial_;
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
  frame.position = told_ = sent_;
  frame.confirmed = window_.confirmed();
  frame.round = proof_.round();
  if (frame.wants_confirmation)
    proof_.note_asked(shard::node_of(life_), frame.round);
  out_.push_back(std::move(frame));
}

void feed_stream::ask_for_term() {
  feed_frame empty;
  empty.wants_confirmation = true;
  emit(std::move(empty));
}

void feed_stream::probe(shard::time_point now) {
  probe_at_ = now + probe_interval;
  for (const bool is_bulk : {false, true})
    if (!is_local_ && last_frame_[is_bulk ? 1 : 0] > delivered_) {
      feed_frame empty;
      empty.is_bulk = is_bulk;
      empty.wants_confirmation = true;
      emit(std::move(empty));
    }
}

void feed_stream::tick(shard::time_point now) {
  owes_frame_ = owes_frame_ || told_ != sent_;
  if (now >= probe_at_)
    probe(now);
}

} // namespace troupe::actors
