#include "actors/operations/delayed_messages.hpp"

#include "actors/node.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "shard/state/shard_reader.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <deque>
#include <future>
#include <map>

namespace troupe::actors {

namespace {

base::error delayed_unavailable() {
  return {base::error_kind::unavailable,
          "a shard with delayed messages did not answer in time; try again "
          "when a majority of the nodes is running"};
}

base::result<void> catch_up_with(node& of, std::uint16_t index) {
  commands_by_shard none;
  none[index] = {};
  if (!apply_and_wait(of, std::move(none)))
    return delayed_unavailable();
  return {};
}

shard::remove_delayed_command removal_of(const delayed_message& x) {
  return {x.due, x.id.number};
}

} // namespace

/// Reads the delayed messages of one shard in the order in which they are due,
/// a batch at a time. Memory has the latest changes and the disk has the rest.
class delayed_messages::shard_cursor {
public:
  shard_cursor(const delayed_messages& of, std::uint16_t index,
               shard::timer_key first)
    : of_(of),
      index_(index),
      next_(std::move(first)) {}

  /// Null at the end.
  const delayed_message* front() {
    while (batch_.empty() && !ended_)
      read_batch();
    return batch_.empty() ? nullptr : &batch_.front();
  }
  void pop() { batch_.pop_front(); }
  /// The shard's number of delayed messages; known after `front`.
  std::size_t total() const { return total_; }

private:
  /// Small, because a batch holds its payloads.
  static constexpr std::size_t batch_size = 64;
  using rows_by_key = std::map<shard::timer_key, protocol::message_ptr>;

  void read_batch() {
    rows_by_key rows;
    std::vector<shard::timer_key> removed;
    auto& actor = *of_.node_.shared().shard_actors[index_];
    const auto task = std::make_shared<std::packaged_task<void()>>([&] {
      const auto& state = actor.state();
      total_ = state.delayed_count();
      if (total_ == 0)
        return;
      for (auto& row : state.timers().delayed_from(next_, batch_size))
        rows.insert(std::move(row));
      removed = state.timers().removed_delayed();
    });
    auto done = task->get_future();
    actor.here().post([task] { (*task)(); });
    done.get();
    if (rows.size() < total_ && of_.node_.storage() != nullptr)
      add_from_disk(removed, rows);
    ended_ = rows.size() < batch_size;
    for (auto& [key, message] : rows) {
      if (batch_.size() == batch_size)
        break; // Behind this, one of the two sources may have a gap.
      const auto number = storage::get<std::uint64_t>(key.of);
      batch_.push_back({{of_.times_.to_stored(key.due), index_, number},
                        key.due,
                        std::move(message)});
      next_ = shard::delayed_key(key.due, number + 1);
    }
  }

  void add_from_disk(const std::vector<shard::timer_key>& removed,
                     rows_by_key& rows) const {
    const shard::stored_rows disk(of_.node_.storage()->state());
    const shard::shard_reader reader(disk, index_, of_.times_);
    std::size_t found = 0;
    reader.scan(shard::row_family::timer, storage::key_of(index_),
                shard::timer_row_key(index_, next_, of_.times_),
                [&](std::string_view key, std::string_view value) {
                  shard::last_row row;
                  reader.decode(shard::row_family::timer, key, value, row);
                  if (row.timer->second
                      && !std::binary_search(removed.begin(), removed.end(),
                                             row.timer->first)) {
                    rows.insert(std::move(*row.timer));
                    ++found;
                  }
                  return found < batch_size && rows.size() < total_;
                });
  }

  const delayed_messages& of_;
  std::uint16_t index_;
  shard::timer_key next_;
  std::deque<delayed_message> batch_;
  std::size_t total_ = 0;
  bool ended_ = false;
};

delayed_messages::delayed_messages(node& of)
  : node_(of),
    times_(of.storage() != nullptr
             ? of.storage()->times()
             : shard::time_base{protocol::time_point{}, 0}) {}

base::result<delayed_messages::page>
delayed_messages::list(std::size_t skip, std::size_t limit) const {
  commands_by_shard all;
  std::deque<shard_cursor> cursors;
  for (std::uint16_t i = 0; i < node_.options().actors.shards; ++i) {
    all[i] = {};
    cursors.emplace_back(*this, i,
                         shard::delayed_key(times_.from_stored(0), 0));
  }
  if (!apply_and_wait(node_, std::move(all)))
    return delayed_unavailable();
  page found;
  for (auto& cursor : cursors)
    if (cursor.front() != nullptr)
      found.total += cursor.total();
  for (std::size_t passed = 0; skip < found.total && found.rows.size() < limit;
       ++passed) {
    shard_cursor* earliest = nullptr;
    for (auto& cursor : cursors)
      if (const auto* x = cursor.front();
          x != nullptr
          && (earliest == nullptr || x->due < earliest->front()->due))
        earliest = &cursor;
    if (earliest == nullptr || node_.shared().no_more_questions.load())
      break;
    if (passed >= skip) {
      auto row = *earliest->front();
      auto parts = row.message->parts();
      parts.payload = {}; // A page of large payloads would fill the memory.
      row.message = protocol::message::make(parts);
      found.rows.push_back(std::move(row));
    }
    earliest->pop();
  }
  return found;
}

base::result<delayed_message>
delayed_messages::find(const delayed_id& id) const {
  if (id.shard < node_.options().actors.shards) {
    if (const auto current = catch_up_with(node_, id.shard); !current)
      return current.error();
    shard_cursor cursor(
      *this, id.shard,
      shard::delayed_key(times_.from_stored(id.due_ms), id.number));
    for (; cursor.front() != nullptr && cursor.front()->id.due_ms == id.due_ms;
         cursor.pop())
      if (cursor.front()->id.number == id.number)
        return *cursor.front();
  }
  return base::error{base::error_kind::not_found,
                     "there is no delayed message with this id; it may have "
                     "been published or deleted"};
}

base::result<void> delayed_messages::remove(const delayed_id& id) const {
  const auto found = find(id);
  if (!found)
    return found.error();
  commands_by_shard commands;
  commands[id.shard].emplace_back(removal_of(*found));
  if (!apply_and_wait(node_, std::move(commands)))
    return delayed_unavailable();
  return {};
}

base::result<std::size_t>
delayed_messages::remove_topic(std::string_view topic) const {
  constexpr std::size_t removals_at_once = 1'000;
  const auto index = shard::shard_of(topic, node_.options().actors.shards);
  if (const auto current = catch_up_with(node_, index); !current)
    return current.error();
  shard_cursor cursor(*this, index,
                      shard::delayed_key(times_.from_stored(0), 0));
  std::size_t removed = 0;
  while (cursor.front() != nullptr) {
    commands_by_shard commands;
    auto& removals = commands[index];
    for (; cursor.front() != nullptr && removals.size() < removals_at_once;
         cursor.pop())
      if (cursor.front()->message->topic() == topic)
        removals.emplace_back(removal_of(*cursor.front()));
    removed += removals.size();
    if (!apply_and_wait(node_, std::move(commands)))
      return delayed_unavailable();
  }
  return removed;
}

} // namespace troupe::actors
