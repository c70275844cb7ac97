#include "rules/sinks/input/held_messages.hpp"

#include "actors/routing/metadata/skipped_downtime.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"
#include "rules/sinks/node_port.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>
#include <cassert>
#include <set>

namespace troupe::rules::sinks {

namespace {

constexpr std::size_t held_page_size = 500;
constexpr std::chrono::seconds held_retry_interval{1};
/// After this time, the source goes on with its new messages.
constexpr std::chrono::milliseconds held_round_max{100};
constexpr std::chrono::seconds held_portion_pause{2};

/// Publishing restarts the Message Expiry Interval, so it is shortened first.
protocol::message_ptr with_remaining_expiry(const protocol::message& held,
                                            protocol::time_point now) {
  auto parts = held.parts();
  if (parts.message_expiry_interval)
    parts.message_expiry_interval = held.remaining_expiry(now);
  return protocol::message::make(parts);
}

} // namespace

bool held_messages::portion::renew(std::chrono::steady_clock::time_point now) {
  if (used >= bytes && now - used_at >= held_portion_pause) {
    bytes *= 2;
    used = 0;
  }
  return used < bytes;
}

held_messages::held_messages(node_port& port, std::string source_id,
                             shard::leader_term writer, source_record& record)
  : port_(port),
    source_id_(std::move(source_id)),
    writer_(writer),
    record_(record) {}

std::string held_messages::queue_of(const std::string& source_id) {
  return dead_letter{.name = source_id, .is_held = true}.queue();
}

std::uint64_t
held_messages::destination_of(const protocol::message& message) const {
  return port_.topic_keys().hash_of(message.topic());
}

base::result<void> held_messages::load(const std::stop_token& stop) {
  destinations_.clear();
  scanned_id_ = removed_id_ = 0;
  is_caught_up_ = false;
  if (auto scanned = catch_up(stop); !scanned)
    return scanned;
  return save(stop);
}

base::result<void> held_messages::catch_up(const std::stop_token& stop) {
  if (!is_caught_up_ && queue_ == nullptr) {
    const auto opened = port_.dead_letters().open(queue_of(source_id_), stop);
    if (!opened && opened.error().kind != base::error_kind::not_found)
      return opened.error();
    queue_ = opened ? *opened : nullptr;
    is_caught_up_ = queue_ == nullptr;
  }
  const auto& released = record_.get().released;
  while (!is_caught_up_) {
    const auto page = queue_->read(scanned_id_, held_page_size, stop);
    if (!page)
      return page.error();
    for (const auto& letter : *page) {
      const auto key = destination_of(*letter.message);
      if (released.contains(key) && letter.id <= released.at(key))
        destinations_[key].released = letter.id;
      else
        destinations_[key].waiting.push_back(letter.id);
      scanned_id_ = letter.id;
    }
    is_caught_up_ = page->empty();
  }
  return {};
}

bool held_messages::must_wait(const protocol::message& message) const {
  assert(is_caught_up_);
  if (destinations_.empty()
      || (message.qos() == protocol::qos::at_most_once && !message.retain()))
    return false;
  const auto found = destinations_.find(destination_of(message));
  return found != destinations_.end() && !found->second.waiting.empty();
}

base::result<void> held_messages::check_limits(
  std::span<const shard_port::publication> more) const {
  std::set<std::uint64_t> added;
  for (const auto& x : more)
    if (const auto key = destination_of(*x.message);
        !destinations_.contains(key))
      added.insert(key);
  if (destinations_.size() + added.size() > destinations_max)
    return base::error{base::error_kind::exhausted,
                       "the limit is " + std::to_string(destinations_max)
                         + " topics"};
  // Actions wait when the store is full, so most of it is left to them.
  if (port_.dead_letters().room_for(held_queue_prefix, 4) == 0)
    return base::error{base::error_kind::exhausted,
                       "they fill their share of a low disk, or a quarter of "
                       "durable.dead_letter_max_bytes"};
  return {};
}

base::result<void>
held_messages::add(std::span<const shard_port::publication> messages,
                   const std::stop_token& stop) {
  if (messages.empty())
    return {};
  if (auto allowed = check_limits(messages); !allowed)
    return allowed;
  std::vector<dead_letter> letters;
  letters.reserve(messages.size());
  for (const auto& x : messages)
    letters.push_back({.kind = dead_letter_kind::source,
                       .name = source_id_,
                       .reason = "a receiver of its topic is at its quota",
                       .message = x.message,
                       .is_held = true,
                       .writer = writer_});
  is_caught_up_ = false;
  return port_.store_dead_letters(letters, stop);
}

void held_messages::release(const std::stop_token& stop) {
  if (!catch_up(stop) || destinations_.empty())
    return;
  try_destinations(stop);
  // If the progress is not stored, the record is lost, which ends the run
  // before a newer message can pass.
  static_cast<void>(save(stop));
}

void held_messages::try_destinations(const std::stop_token& stop) {
  const auto began = std::chrono::steady_clock::now();
  const bool tries_all = began >= next_try_;
  if (tries_all)
    next_try_ = began + held_retry_interval;
  auto at = destinations_.upper_bound(last_tried_);
  for (auto left = destinations_.size(); left != 0; --left, ++at) {
    if (at == destinations_.end())
      at = destinations_.begin();
    auto& to = at->second;
    if (tries_all)
      last_tried_ = at->first;
    for (bool goes_on = tries_all || to.has_room;
         goes_on && !to.waiting.empty() && to.allowed.renew(began);
         goes_on = to.has_room) {
      if (!release_page(to, stop)
          || std::chrono::steady_clock::now() - began >= held_round_max)
        return;
    }
  }
}

base::result<void> held_messages::release_page(destination& to,
                                               const std::stop_token& stop) {
  const auto page =
    queue_->read(to.waiting.front() - 1,
                 std::exchange(to.has_room, false) ? held_page_size : 1, stop);
  if (!page)
    return page.error();
  // Those that are missing up to here have been purged.
  auto done_id = page->empty() ? scanned_id_ : page->back().id;
  const auto now = port_.now();
  std::vector<shard_port::publication> messages;
  std::vector<const dead_letter*> letters;
  for (const auto& x : *page)
    if (std::binary_search(to.waiting.begin(), to.waiting.end(), x.id)
        && !x.message->expired(now)) {
      if (to.allowed.used >= to.allowed.bytes) {
        done_id = x.id - 1;
        break;
      }
      if (x.message->expired(port_.now_for(*x.message))) {
        auto letter = x;
        letter.reason = actors::withheld_reason;
        letter.writer = writer_;
        if (port_.store_dead_letters({&letter, 1}, stop))
          continue;
        done_id = x.id - 1;
        break;
      }
      to.allowed.used += x.message->memory();
      messages.push_back(
        {.message =
           with_remaining_expiry(*x.message, port_.now_for(*x.message)),
         .is_validated = !x.message->topic().starts_with(shard::own_topic({})),
         .may_rewrite = !x.message->topic().starts_with(shard::own_topic({})),
         .writer = writer_});
      letters.push_back(&x);
    }
  to.has_room = true;
  for (const auto i : port_.publish(messages, stop)) {
    auto letter = *letters[i];
    letter.reason = messages[i].unjudged;
    letter.writer = writer_;
    if (!letter.reason.empty() && port_.store_dead_letters({&letter, 1}, stop))
      continue;
    done_id = letter.id - 1;
    to.has_room = false;
    to.allowed = {};
    break;
  }
  to.allowed.used_at = std::chrono::steady_clock::now();
  for (; !to.waiting.empty() && to.waiting.front() <= done_id;
       to.waiting.pop_front())
    to.released = to.waiting.front();
  if (to.waiting.empty())
    to.allowed = {};
  return {};
}

base::result<void> held_messages::save(const std::stop_token& stop) {
  auto next = record_.get();
  next.released.clear();
  auto done_id = scanned_id_;
  for (const auto& [key, one] : destinations_) {
    if (one.released != 0)
      next.released[key] = one.released;
    if (!one.waiting.empty())
      done_id = std::min(done_id, one.waiting.front() - 1);
  }
  if (auto saved = record_.save(std::move(next), stop);
      !saved || done_id <= removed_id_)
    return saved;
  if (auto removed = queue_->remove(done_id, stop); !removed)
    return removed;
  removed_id_ = done_id;
  std::erase_if(destinations_, [&](const auto& x) {
    return x.second.waiting.empty() && x.second.released <= done_id;
  });
  return {};
}

} // namespace troupe::rules::sinks
