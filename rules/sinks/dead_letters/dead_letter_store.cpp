#include "rules/sinks/dead_letters/dead_letter_store.hpp"

#include "actors/observation/alarm_board.hpp"
#include "actors/routing/metadata/record_board.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/shared_state.hpp"
#include "protocol/safe_text.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/node_port.hpp"

#include <algorithm>

namespace troupe::rules::sinks {

namespace {

/// Precedes a queue's name in the key of its record. The value is the sink id
/// of its replays.
const std::string queue_record_prefix = "dead-letters/";

constexpr std::chrono::seconds refresh_interval{1};
constexpr std::int64_t skip_alarm_ms = 600'000;

std::string why_full(std::uint64_t max_bytes) {
  return "the dead-letter store has reached durable.dead_letter_max_bytes ("
         + std::to_string(max_bytes)
         + " bytes), so messages wait behind the next dead letter: replay or "
           "purge dead letters (troupe ctl dead-letters list), or raise the "
           "limit";
}

std::string advice_for_queue(const std::string& name) {
  const auto show =
    "`troupe ctl dead-letters show " + protocol::one_word(name) + '`';
  if (name.starts_with(held_queue_prefix))
    return "a source holds messages back for a receiver at its quota, and "
           "publishes them when there is room: let the receiver catch up, or "
           "end its session. "
           + show + " lists them";
  return "messages could not be delivered and are stored as dead letters: fix "
         "the cause that "
         + show + " gives, then replay or purge them";
}

} // namespace

dead_letter_store::dead_letter_store(node_port& port,
                                     actors::shared_state& node)
  : port_(port),
    node_(node),
    poison_(node, *this) {
  const auto report = [this](const std::string& what) {
    port_.log(true, "rules", "cannot count the dead letters: " + what);
  };
  task_.start({.name = "dead-letters", .on_error = report},
              [this] { return refresh_queues(); });
}

void dead_letter_store::stop() {
  poison_.stop();
  task_.stop();
}

dead_letter_queue& dead_letter_store::queue_named(const std::string& name) {
  const std::lock_guard lock(mutex_);
  return queues_.try_emplace(name, port_, name).first->second;
}

std::vector<shard::hold_command>
dead_letter_store::holds_of_record(const std::string& key) {
  if (!key.starts_with(queue_record_prefix))
    return {};
  const auto name = key.substr(queue_record_prefix.size());
  shard::hold_command hold;
  hold.client_id = dead_letter_queue::holder_of(name);
  hold.subscription.filter = dead_letter_queue::topic_of(name);
  hold.subscription.options.maximum_qos = protocol::qos::at_least_once;
  return {hold};
}

base::result<void> dead_letter_store::subscribe(const std::string& name,
                                                const std::stop_token& stop) {
  if (const std::lock_guard lock(mutex_); subscribed_.contains(name))
    return {};
  const base::error no_majority{
    base::error_kind::unavailable,
    "a dead letter cannot be stored: the cluster has no majority"};
  auto& queue = queue_named(name);
  const auto key = queue_record_prefix + name;
  if (!port_.records().find(key)) {
    // If another node comes first, its record has the same subscription.
    if (port_.records()
          .put_and_wait(key, random_id(), 0, holds_of_record(key))
          .what
        == actors::record_board::outcome::no_majority)
      return no_majority;
  }
  if (!port_.await_holds(stop))
    return no_majority;
  // The letters from before a restart count towards the limit.
  if (auto counted = count_added(queue, stop); !counted)
    return counted;
  const std::lock_guard lock(mutex_);
  subscribed_.insert(name);
  return {};
}

base::result<void> dead_letter_store::add(std::span<const dead_letter> letters,
                                          const std::stop_token& stop) {
  std::map<std::string, std::vector<dead_letter>> by_queue;
  for (const auto& given : letters) {
    auto& letter = by_queue[given.queue()].emplace_back(given);
    letter.failed_ms = port_.wall_ms();
    if (letter.received_ms == 0)
      letter.received_ms = port_.received_ms(*letter.message);
  }
  for (const auto& entry : by_queue)
    if (auto ready = subscribe(entry.first, stop); !ready)
      return ready;
  if (const auto now = stats();
      now.full() && !std::ranges::all_of(letters, &dead_letter::is_sql_failure))
    return base::error{base::error_kind::exhausted, why_full(now.max_bytes)};
  for (const auto& [name, some] : by_queue) {
    auto& queue = queue_named(name);
    if (queue.has_sql_failures()) {
      if (auto stored = add_sql_failures(queue, some, stop); !stored)
        return stored;
      continue;
    }
    if (auto stored = queue.append(some, stop); !stored)
      return stored;
    // The letters are safe. If counting fails, the thread counts them later.
    static_cast<void>(count_added(queue, stop));
  }
  return {};
}

base::result<void>
dead_letter_store::add_sql_failures(dead_letter_queue& queue,
                                    std::span<const dead_letter> letters,
                                    const std::stop_token& stop) {
  const std::lock_guard lock(sql_room_mutex_);
  auto room = room_for(sql_queue_prefix, 2);
  if (const auto now = stats(); now.max_bytes != 0)
    room = now.full() ? 0 : std::min(room, now.max_bytes - now.bytes);
  const auto skipped = queue.offer(letters, room, stop);
  if (!skipped)
    return skipped.error();
  if (*skipped != 0) {
    skipped_at_ms_ = port_.wall_ms();
    skipped_ += *skipped;
  }
  if (*skipped != letters.size())
    static_cast<void>(count_added(queue, stop));
  return {};
}

base::result<dead_letter_queue*>
dead_letter_store::open(const std::string& name, const std::stop_token& stop) {
  if (!port_.records().find(queue_record_prefix + name))
    return base::error{base::error_kind::not_found,
                       "there is no dead-letter queue \""
                         + protocol::printable(protocol::shortened(name, 220))
                         + "\": `troupe ctl dead-letters list` and GET "
                           "/dead_letters show the queues"};
  auto& queue = queue_named(name);
  if (const auto counted = queue.refresh(stop); !counted)
    return counted.error();
  return &queue;
}

base::result<std::uint64_t>
dead_letter_store::purge(const std::string& name, std::uint64_t up_to,
                         const std::stop_token& stop) {
  const auto opened = open(name, stop);
  if (!opened)
    return opened.error();
  auto& queue = **opened;
  // Letters that arrive from now on stay: the operator has not seen them.
  const auto last = std::min(up_to, queue.stats().newest_id);
  const auto count = queue.count_up_to(last);
  if (const auto removed = queue.remove(last, stop); !removed)
    return removed.error();
  return count;
}

dead_letter_stats dead_letter_store::stats() const {
  dead_letter_stats all{.max_bytes = max_bytes_, .skipped = skipped_};
  const std::lock_guard lock(mutex_);
  for (const auto& entry : queues_)
    if (auto one = entry.second.stats(); one.count != 0) {
      all.bytes += one.bytes;
      all.queues.push_back(std::move(one));
    }
  return all;
}

std::uint64_t dead_letter_store::room_for(std::string_view prefix,
                                          unsigned divisor) const {
  const auto now = stats();
  std::uint64_t bytes = 0;
  for (const auto& one : now.queues)
    bytes += one.name.starts_with(prefix) ? one.bytes : 0;
  auto most = now.max_bytes / divisor;
  if (now.max_bytes == 0) {
    const auto* disk = node_.storage;
    if (disk == nullptr || disk->quota_space() == storage::space_level::enough)
      return ~std::uint64_t{0};
    most = static_cast<std::uint64_t>(
      disk->options().shares.of_client
      * static_cast<double>(bytes + disk->quota_bytes()));
  }
  return most - std::min(most, bytes);
}

base::result<void> dead_letter_store::count_added(dead_letter_queue& queue,
                                                  const std::stop_token& stop) {
  return queue.refresh(stop, max_bytes_ == 0);
}

std::string dead_letter_store::replay_id(const std::string& name) const {
  const auto record = port_.records().find(queue_record_prefix + name);
  return record ? record->value : std::string{};
}

base::background_task::duration dead_letter_store::refresh_queues() {
  for (const auto& record : port_.records().all(queue_record_prefix))
    // A queue whose shard does not answer keeps its last statistics.
    static_cast<void>(
      queue_named(record.first.substr(queue_record_prefix.size()))
        .refresh(task_.stop_token()));
  set_alarms(stats());
  return refresh_interval;
}

void dead_letter_store::set_alarms(const dead_letter_stats& now) {
  auto over = std::exchange(alarms_, {});
  const auto raise =
    [&](const std::string& name, std::string message,
        std::vector<std::pair<std::string, std::string>> details) {
      port_.alarms().raise(name, std::move(message), std::move(details),
                           port_.wall_ms());
      alarms_.insert(name);
      over.erase(name);
    };
  for (const auto& queue : now.queues)
    raise("dead_letters:" + queue.name, advice_for_queue(queue.name),
          {{"queue", queue.name}, {"count", std::to_string(queue.count)}});
  if (now.full())
    raise("dead_letters_full", why_full(now.max_bytes),
          {{"bytes", std::to_string(now.bytes)}});
  if (now.skipped != 0 && port_.wall_ms() - skipped_at_ms_ < skip_alarm_ms)
    raise("sql_failures_skipped",
          "a rule's SQL fails on more messages than there is room for as dead "
          "letters, so further ones are skipped: correct the rule or the "
          "publisher that the log line rule.failed points to, replay or purge "
          "the sql: queues, free disk space, or raise "
          "durable.dead_letter_max_bytes if it is set",
          {{"count", std::to_string(now.skipped)}});
  for (const auto& name : over)
    port_.alarms().clear(name, port_.wall_ms());
}

} // namespace troupe::rules::sinks
