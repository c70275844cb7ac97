#include "actors/shards/split/held_work.hpp"

#include "actors/routing/operator_questions.hpp"

#include <set>
#include <utility>

namespace troupe::actors {

namespace {

/// The cut waits for these, or they mean the same before and after it.
bool is_of_shard_itself(const shard::command& x) {
  return std::holds_alternative<shard::forward_command>(x)
         || std::holds_alternative<shard::forwarded_command>(x)
         || std::holds_alternative<shard::put_record_command>(x)
         || std::holds_alternative<shard::node_ended_command>(x)
         || std::holds_alternative<shard::node_behind_command>(x)
         || std::holds_alternative<shard::group_cursor_command>(x)
         || std::holds_alternative<shard::settled_command>(x)
         || std::holds_alternative<shard::version_command>(x);
}

} // namespace

void held_work::take(command_batch& in, bool runs_shard) {
  auto& kept = batches_.emplace_back(std::exchange(in, {}));
  in.from = kept.from;
  std::int64_t bytes = 0;
  for (auto& x : std::exchange(kept.commands, {})) {
    if (const auto* publish = std::get_if<shard::publish_command>(&x))
      bytes += static_cast<std::int64_t>(publish->message->memory());
    (runs_shard && is_of_shard_itself(x) ? in : kept)
      .commands.push_back(std::move(x));
  }
  bytes_ += bytes;
  count(numbers_.uncommitted_bytes, bytes);
}

std::vector<client_ref> held_work::publishers() const {
  std::set<std::uint64_t> known;
  std::vector<client_ref> all;
  for (const auto& one : batches_)
    for (const auto& x : one.commands)
      if (const auto* publish = std::get_if<shard::publish_command>(&x);
          publish != nullptr && publish->publisher
          && !operator_questions::is_one(publish->publisher)
          && known.insert(shard::connection_number(publish->publisher)).second)
        all.push_back(publish->publisher);
  return all;
}

void held_work::release(const std::function<void(command_batch&)>& receive) {
  count(numbers_.uncommitted_bytes, -bytes_);
  for (auto& one : batches_)
    receive(one);
  for (const auto& query : queries_)
    query();
}

} // namespace troupe::actors
