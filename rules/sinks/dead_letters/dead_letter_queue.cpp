#include "rules/sinks/dead_letters/dead_letter_queue.hpp"

#include "protocol/hash.hpp"
#include "protocol/origin.hpp"
#include "shard/command.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::rules::sinks {

namespace {

constexpr std::size_t letters_per_scan = 1'000;
constexpr std::size_t pages_per_brief_scan = 64;
constexpr std::chrono::milliseconds brief_scan_wait{100};
/// They bound the memory of a queue that only the disk limits.
constexpr std::size_t single_entries_max = 1'000'000;
constexpr std::uint32_t run_bytes_max = 1U << 20U;

dead_letter letter_of(const protocol::outbound& stored) {
  return decode_dead_letter(*stored.message, stored.position.sequence);
}

std::uint32_t publisher_of(const dead_letter& letter) {
  return static_cast<std::uint32_t>(protocol::hash64(
    protocol::decode_origin(letter.message->origin()).client_id));
}

} // namespace

std::string dead_letter_queue::holder_of(const std::string& name) {
  return shard::sink_holder(shard::dead_letter_owner, name);
}

std::string dead_letter_queue::topic_of(const std::string& name) {
  return shard::own_topic(shard::dead_letter_owner) + '/' + name;
}

dead_letter_queue::dead_letter_queue(shard_port& port, std::string name)
  : port_(port),
    holder_(holder_of(name)),
    topic_(topic_of(name)),
    has_sql_failures_(name.starts_with(sql_queue_prefix)),
    stats_{.name = std::move(name)} {}

base::result<void>
dead_letter_queue::append(std::span<const dead_letter> letters,
                          const std::stop_token& stop) {
  std::vector<shard_port::publication> stored;
  stored.reserve(letters.size());
  for (const auto& letter : letters)
    stored.push_back(
      {.message = encode_dead_letter(letter, topic_, port_.now()),
       .is_reply = true,
       .writer = letter.writer});
  if (!port_.publish(stored, stop).empty())
    return base::error{base::error_kind::unavailable,
                       "a dead letter cannot be stored: the disk is full, or "
                       "the cluster has no majority"};
  return {};
}

base::result<std::size_t>
dead_letter_queue::offer(std::span<const dead_letter> letters,
                         std::uint64_t room, const std::stop_token& stop) {
  std::vector<shard_port::publication> stored;
  std::unordered_map<std::uint32_t, std::uint64_t> added;
  for (const auto& letter : letters) {
    auto encoded = encode_dead_letter(letter, topic_, port_.now());
    const auto bytes = encoded->memory();
    const auto publisher = publisher_of(letter);
    const std::lock_guard lock(mutex_);
    const auto known = bytes_by_publisher_.find(publisher);
    const auto before = known != bytes_by_publisher_.end() ? known->second : 0;
    if (before + added[publisher] + 2 * bytes > room)
      continue;
    added[publisher] += bytes;
    room -= bytes;
    stored.push_back({std::move(encoded)});
  }
  const auto over_share = letters.size() - stored.size();
  port_.publish_from(stored, stop);
  if (!std::ranges::all_of(stored, &shard_port::publication::lacks_room))
    return base::error{
      base::error_kind::unavailable,
      "a dead letter cannot be stored: the cluster has no majority"};
  return over_share + stored.size();
}

std::uint16_t dead_letter_queue::shard_of_letter(std::uint64_t id) const {
  return id < port_.split_sequence().value_or(0)
           ? 0
           : shard::shard_of(topic_, port_.shards());
}

base::result<shard_port::page>
dead_letter_queue::read_page(std::uint64_t after, std::size_t limit,
                             const std::stop_token& stop) {
  const auto home = shard::shard_of(topic_, port_.shards());
  if (home != 0 && port_.split_sequence()) {
    auto older = read_shard({0, after}, limit, stop);
    if (!older)
      return older;
    older->complete = false;
    if (!older->messages.empty())
      return older;
  }
  return read_shard({home, after}, limit, stop);
}

base::result<shard_port::page>
dead_letter_queue::read_shard(shard_port::place from, std::size_t limit,
                              const std::stop_token& stop) {
  for (;;) {
    auto pages = port_.read(holder_, {&from, 1}, limit, stop);
    if (pages.empty())
      return base::error{base::error_kind::unavailable,
                         "shard " + std::to_string(from.shard)
                           + ", which stores these dead letters, did not "
                             "answer in time: check `troupe ctl cluster "
                             "status`, and try again"};
    if (!pages.front().messages.empty() || pages.front().complete)
      return std::move(pages.front());
    from.after = std::max(from.after, pages.front().up_to);
  }
}

base::result<std::vector<dead_letter>>
dead_letter_queue::read(std::uint64_t after, std::size_t limit,
                        const std::stop_token& stop) {
  const auto page = read_page(after, limit, stop);
  if (!page)
    return page.error();
  std::vector<dead_letter> letters;
  letters.reserve(page->messages.size());
  for (const auto& stored : page->messages)
    letters.push_back(letter_of(stored));
  return letters;
}

base::result<void> dead_letter_queue::remove(std::uint64_t up_to,
                                             const std::stop_token& stop) {
  const auto home = shard::shard_of(topic_, port_.shards());
  if (const auto split = port_.split_sequence(); split && home != 0)
    port_.advance(holder_, 0, *split != 0 ? std::min(up_to, *split) : up_to);
  port_.advance(holder_, home, up_to);
  // A shard answers a read after it has applied the commands before it.
  return refresh(stop);
}

base::result<void> dead_letter_queue::refresh(const std::stop_token& stop,
                                              bool is_brief) {
  std::unique_lock lock(refresh_mutex_, std::defer_lock);
  if (!is_brief)
    lock.lock();
  else if (!lock.try_lock_for(brief_scan_wait))
    return {};
  auto pages_left = is_brief ? pages_per_brief_scan : ~std::size_t{0};
  const auto front = read_page(0, 1, stop);
  if (!front)
    return front.error();
  forget_before(*front);
  for (bool complete = front->messages.empty(); !complete && pages_left != 0;
       --pages_left) {
    const auto page = read_page(stats().newest_id, letters_per_scan, stop);
    if (!page)
      return page.error();
    count(*page);
    complete = page->complete;
  }
  return {};
}

void dead_letter_queue::forget_before(const shard_port::page& front) {
  const auto oldest =
    front.messages.empty() ? dead_letter{} : letter_of(front.messages.front());
  const std::lock_guard lock(mutex_);
  while (!entries_.empty()
         && (front.messages.empty() || entries_.front().id < oldest.id)) {
    const auto& gone = entries_.front();
    stats_.bytes -= gone.bytes;
    auto& left = bytes_by_publisher_[gone.publisher];
    left -= gone.bytes;
    if (left == 0)
      bytes_by_publisher_.erase(gone.publisher);
    stats_.count -= gone.ordinal - std::exchange(forgotten_, gone.ordinal);
    entries_.pop_front();
  }
  stats_.oldest_ms = oldest.failed_ms;
}

void dead_letter_queue::count(const shard_port::page& page) {
  if (page.messages.empty())
    return;
  const auto newest = letter_of(page.messages.back());
  const std::lock_guard lock(mutex_);
  for (const auto& stored : page.messages) {
    const bool is_run = entries_.size() >= single_entries_max;
    if (!is_run || entries_.back().publisher != 0
        || entries_.back().bytes >= run_bytes_max)
      entries_.push_back({.publisher = has_sql_failures_ && !is_run
                                         ? publisher_of(letter_of(stored))
                                         : 0});
    const auto bytes = static_cast<std::uint32_t>(stored.message->memory());
    auto& last = entries_.back();
    last.id = stored.position.sequence;
    last.ordinal = forgotten_ + ++stats_.count;
    last.bytes += bytes;
    bytes_by_publisher_[last.publisher] += bytes;
    stats_.bytes += bytes;
  }
  stats_.newest_id = newest.id;
  stats_.newest_ms = newest.failed_ms;
}

dead_letter_stats::queue dead_letter_queue::stats() const {
  const std::lock_guard lock(mutex_);
  return stats_;
}

std::uint64_t dead_letter_queue::count_up_to(std::uint64_t id) const {
  const std::lock_guard lock(mutex_);
  const auto end =
    std::partition_point(entries_.begin(), entries_.end(),
                         [&](const entry& x) { return x.id <= id; });
  return end == entries_.begin() ? 0 : std::prev(end)->ordinal - forgotten_;
}

} // namespace troupe::rules::sinks
