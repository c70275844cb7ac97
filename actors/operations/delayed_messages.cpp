#include "actors/operations/delayed_messages.hpp"

#include "actors/node.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/queries/delayed_scan.hpp"
#include "actors/queries/replica_queries.hpp"
#include "actors/routing/metadata/stored_split.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/node_storage.hpp"
#include "auth/tenant_name.hpp"
#include "protocol/origin.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <deque>
#include <tuple>
#include <utility>

namespace troupe::actors {

namespace {

base::error delayed_unavailable() {
  return {base::error_kind::unavailable,
          "a shard with delayed messages did not answer in time; try again "
          "when a majority of the nodes is running"};
}

shard::remove_delayed_command removal_of(const delayed_message& x) {
  return {x.due, x.id.number};
}

/// A cursor has the due time, its fraction, the number and the shard.
constexpr std::size_t delayed_cursor_size = 26;

std::string cursor_of(const delayed_message& x, const shard::time_base& times) {
  const std::chrono::nanoseconds fraction =
    x.due - times.from_stored(x.id.due_ms);
  return storage::key_of(static_cast<std::uint64_t>(x.id.due_ms),
                         static_cast<std::uint64_t>(fraction.count()),
                         x.id.number, x.shard);
}

/// Messages that are due at the same time are listed by number, which a split
/// keeps, and then by shard.
delayed_position position_after(std::string_view cursor, std::uint16_t index,
                                std::uint64_t split_number) {
  if (cursor.empty())
    return {};
  const auto word = [cursor](std::size_t place) {
    return storage::get<std::uint64_t>(cursor.substr(8 * place));
  };
  const auto last_shard = storage::get<std::uint16_t>(cursor.substr(24));
  return {static_cast<std::int64_t>(word(0)),
          index > last_shard && word(2) >= split_number ? word(2) : word(2) + 1,
          std::chrono::nanoseconds{static_cast<std::int64_t>(word(1))}};
}

bool is_delayed_cursor(std::string_view cursor) {
  constexpr std::int64_t due_ms_max = std::int64_t{1} << 42;
  constexpr std::chrono::milliseconds fraction_max{1};
  if (cursor.size() != delayed_cursor_size)
    return false;
  const auto at = position_after(cursor, 0, 0);
  return at.due_ms >= 0 && at.due_ms < due_ms_max && at.fraction > -fraction_max
         && at.fraction < fraction_max;
}

} // namespace

/// Reads the delayed messages of one shard in the order in which they are due,
/// a page at a time.
class delayed_messages::shard_cursor {
public:
  shard_cursor(const delayed_messages& of, std::uint16_t index,
               delayed_query query)
    : of_(of),
      index_(index),
      query_(std::move(query)) {}

  /// Reads pages until it has a message, or has reached the end.
  base::result<void> fill() {
    while (batch_.empty() && !ended_) {
      auto answer = shard_queries{of_.node_.shared()}.ask(index_, query_);
      if (!answer)
        return answer.error();
      const auto split_number = of_.split_number();
      for (auto& row : answer->rows) {
        const std::uint16_t first = row.at.number < split_number ? 0 : index_;
        batch_.push_back({{row.at.due_ms, first, row.at.number},
                          index_,
                          due_time(row.at, of_.times_),
                          std::move(row.message)});
      }
      total_ = answer->total;
      ended_ = !answer->next;
      query_.first = answer->next.value_or(delayed_position{});
    }
    return {};
  }

  // After `fill`:
  /// Null at the end.
  const delayed_message* front() const {
    return batch_.empty() ? nullptr : &batch_.front();
  }
  void pop() { batch_.pop_front(); }
  /// The shard's number of delayed messages.
  std::size_t total() const { return total_; }

private:
  const delayed_messages& of_;
  std::uint16_t index_;
  delayed_query query_;
  std::deque<delayed_message> batch_;
  std::size_t total_ = 0;
  bool ended_ = false;
};

delayed_messages::delayed_messages(node& of, std::string tenant)
  : node_(of),
    times_(of.storage() != nullptr ? of.storage()->times() : unstored_times),
    tenant_(std::move(tenant)) {}

// A query may wait for the cut, so the result must not be kept across one.
std::uint64_t delayed_messages::split_number() const {
  const auto split = stored_split(node_.shared());
  return split.shards != 0 && !split.is_done() ? ~std::uint64_t{0}
                                               : split.next_delayed.value_or(0);
}

bool delayed_messages::sees(const delayed_message& x) const {
  return x.message->topic().starts_with(auth::tenant_prefix(tenant_))
         || protocol::decode_origin(x.message->origin()).device_tenant
              == tenant_;
}

base::result<delayed_messages::page>
delayed_messages::list(std::size_t skip, std::size_t limit,
                       std::string_view after) const {
  if (!after.empty() && !is_delayed_cursor(after))
    return base::error{base::error_kind::invalid,
                       "the cursor is invalid; send meta.cursor of the "
                       "previous page, or no cursor for the first page"};
  page found;
  std::deque<shard_cursor> cursors;
  // The shards do not count by tenant, so all their messages are read then.
  const bool reads_all = !tenant_.empty() && after.empty();
  std::size_t total = 0;
  for (std::uint16_t i = 0; std::cmp_less(i, node_.shared().shard_count());
       ++i) {
    auto& cursor = cursors.emplace_back(
      *this, i,
      delayed_query{position_after(after, i, split_number()),
                    tenant_.empty() ? skip + limit + 1 : page_limits::rows});
    if (const auto read = cursor.fill(); !read)
      return read.error();
    total += cursor.total();
  }
  std::size_t passed = 0;
  while (reads_all || (skip < total && passed <= skip + limit)) {
    shard_cursor* earliest = nullptr;
    for (auto& cursor : cursors) {
      if (const auto read = cursor.fill(); !read)
        return read.error();
      if (const auto* x = cursor.front();
          x != nullptr
          && (earliest == nullptr
              || std::tie(x->due, x->id.number) < std::tie(
                   earliest->front()->due, earliest->front()->id.number)))
        earliest = &cursor;
    }
    if (earliest == nullptr)
      break;
    if (sees(*earliest->front()) && passed++ >= skip
        && found.rows.size() < limit)
      found.rows.push_back(*earliest->front());
    earliest->pop();
  }
  if (reads_all || tenant_.empty())
    found.total = reads_all ? passed : total;
  if (passed > skip + limit)
    found.next = cursor_of(found.rows.back(), times_);
  return found;
}

base::result<delayed_message>
delayed_messages::find(const delayed_id& id) const {
  const bool has_moved = id.shard == 0 && id.number < split_number();
  for (std::uint16_t i = 0; std::cmp_less(i, node_.shared().shard_count());
       ++i) {
    if (i != id.shard && !has_moved)
      continue;
    shard_cursor cursor(*this, i, {{id.due_ms, id.number}, 1, true});
    for (;; cursor.pop()) {
      if (const auto read = cursor.fill(); !read)
        return read.error();
      if (cursor.front() == nullptr || cursor.front()->id.due_ms != id.due_ms)
        break;
      if (cursor.front()->id.number == id.number && sees(*cursor.front()))
        return *cursor.front();
    }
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
  commands[found->shard].emplace_back(removal_of(*found));
  if (!apply_and_wait(node_, std::move(commands)))
    return delayed_unavailable();
  return {};
}

base::result<std::size_t>
delayed_messages::remove_topic(std::string_view topic) const {
  return remove_found(node_.shared().shard_of_topic(topic), topic);
}

base::result<void> delayed_messages::remove_all() const {
  for (std::uint16_t i = 0; std::cmp_less(i, node_.shared().shard_count()); ++i)
    if (const auto removed = remove_found(i, {}); !removed)
      return removed.error();
  return {};
}

base::result<std::size_t>
delayed_messages::remove_found(std::uint16_t index,
                               std::string_view topic) const {
  shard_cursor cursor(*this, index, {.topic = std::string{topic}});
  for (std::size_t removed = 0;;) {
    if (const auto read = cursor.fill(); !read)
      return read.error();
    if (cursor.front() == nullptr)
      return removed;
    commands_by_shard commands;
    for (; cursor.front() != nullptr; cursor.pop())
      if (sees(*cursor.front())) {
        commands[index].emplace_back(removal_of(*cursor.front()));
        ++removed;
      }
    if (!commands.empty() && !apply_and_wait(node_, std::move(commands)))
      return delayed_unavailable();
  }
}

} // namespace troupe::actors
