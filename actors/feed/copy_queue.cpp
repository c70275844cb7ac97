#include "actors/feed/copy_queue.hpp"

#include "shard/rules.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

copy_queue::copy_queue(shard::node_life life, std::uint64_t behind_term,
                       shard::time_point now)
  : life_(life),
    waits_since_(now),
    reviewed_at_(now),
    excused_until_(now),
    mark_(behind_term) {
  if (behind_term == 0)
    return;
  owed_ = add({}, copies_missed{}, now);
  waits_since_ -= silence_max; // the previous leader has waited already
}

std::uint64_t copy_queue::add(feed_place place, feed_item&& what,
                              shard::time_point now) {
  if (items_.empty())
    waits_since_ = now;
  const auto bytes = item_bytes(what);
  bytes_ += bytes;
  items_.push_back({place, std::move(what), bytes, now});
  return last();
}

void copy_queue::confirm(std::uint64_t serial, shard::time_point now) {
  if (serial <= dropped_)
    return;
  for (; dropped_ < serial; ++dropped_, items_.pop_front())
    bytes_ -= items_.front().bytes;
  confirmed_ = serial;
  waits_since_ = now;
  is_refusing_ = false;
  if (std::exchange(is_skipped_, false))
    owed_ = last();
}

void copy_queue::serve(feed_stream* stream, shard::time_point now) {
  if (stream == nullptr || items_.empty())
    return;
  const bool is_new = std::exchange(stream_, stream->id()) != stream->id();
  if (is_new)
    given_ = 0;
  confirm(stream->delivered_serial(), now);
  for (given_ = std::max(given_, dropped_); given_ < last(); ++given_) {
    const auto& item = items_[given_ - dropped_];
    // A node cannot recognize a group's message, so it gets one at most once.
    // An empty report carries its serial instead.
    const bool is_omitted =
      given_ < given_ever_ && std::holds_alternative<group_message>(item.what);
    stream->place(item.place,
                  is_omitted ? feed_item{publications_finished{}}
                             : feed_item{item.what},
                  given_ + 1);
  }
  given_ever_ = given_;
  if (is_new)
    stream->hurry(given_);
}

bool copy_queue::overflows(std::size_t bytes_max, shard::time_point now) {
  if (!is_skipped_ || bytes_ <= bytes_max)
    return false;
  dropped_ = last();
  items_.clear();
  bytes_ = 0;
  const auto since = waits_since_;
  add({}, copies_missed{}, now);
  waits_since_ = since;
  return true;
}

bool copy_queue::is_overdue(shard::time_point now) const {
  const auto delay = now - items_.front().added_at;
  if (now < excused_until_ && delay < stalled_delay_max)
    return false;
  return now - waits_since_ >= silence_max
         || (is_far_behind_
             && (delay >= delay_max || bytes_ >= delayed_bytes_max));
}

// To a leader that is cut off or has slow links, all other nodes seem silent.
bool copy_queue::do_others_answer(term_proof& proof, shard::time_point now) {
  if (round_ == 0) {
    round_ = proof.request();
    round_began_at_ = now;
    mark_at_.reset();
    proof.hurry();
  }
  if (!proof.is_proven(round_))
    return false;
  if (!mark_at_) { // If the majority was slow, the node gets as long again.
    const auto took = now - round_began_at_;
    mark_at_ =
      took < delay_max
        ? now
        : now + std::min<shard::time_point::duration>(took, silence_max);
  }
  return is_refusing_ || mark_ != 0 || now >= *mark_at_;
}

std::optional<shard::node_behind_command>
copy_queue::review(term_proof& proof, shard::time_point now) {
  // A mark of an earlier term may be cleared by that term's late command.
  const bool is_marked = mark_ == proof.term();
  if (proposed_ == proposal::mark ? is_marked : mark_ == 0)
    proposed_ = proposal::none;
  if (now - std::exchange(reviewed_at_, now) >= stall_min)
    excused_until_ = now + silence_max;
  const bool is_silent = !items_.empty() && (is_refusing_ || is_overdue(now));
  if (!is_silent)
    round_ = 0;
  if (proposed_ != proposal::none || is_skipped_)
    return std::nullopt;
  if (!is_silent) {
    if (mark_ == 0 || confirmed_ < owed_)
      return std::nullopt;
    proposed_ = proposal::clear;
    return shard::node_behind_command{life_, proof.term(), false};
  }
  if (is_marked || !shard::holds(shard::rule::behind_is_logged)) {
    is_skipped_ = true;
    return std::nullopt;
  }
  if (!do_others_answer(proof, now))
    return std::nullopt;
  proposed_ = proposal::mark;
  return shard::node_behind_command{life_, proof.term(), true};
}

} // namespace troupe::actors
