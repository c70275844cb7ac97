#include "actors/shards/query_runner.hpp"

#include "actors/queries/replica_queries.hpp"
#include "actors/shards/node_storage.hpp"
#include "devices/row_keys.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

shard_answer_ptr look_up(const disk_lookup& lookup, node_storage& disk,
                         std::uint16_t index) try {
  const shard::stored_rows rows{disk.state()};
  return std::make_shared<shard_answer>(
    lookup(shard::shard_reader{rows, index, disk.times()}));
} catch (const std::exception& failure) {
  return std::make_shared<shard_answer>(query_failure{failure.what()});
}

bool is_device_lookup(const shard_query& query) {
  const auto* values = std::get_if<device_values_query>(&query);
  return values != nullptr && values->keys.size() == 1
         && values->keys.front().starts_with(
           static_cast<char>(devices::row_kind::device));
}

/// The free space of the disk, divided by the replicas that it stores.
std::uint64_t free_bytes_per_replica(const shared_state& node,
                                     const node_storage& disk) {
  std::uint64_t replicas = 0;
  for (std::size_t i = 0; i < node.options.actors.shards; ++i)
    replicas += node.locations.is_local(static_cast<std::uint16_t>(i)) ? 1 : 0;
  return disk.quota_bytes() / std::max<std::uint64_t>(replicas, 1);
}

} // namespace

query_runner::query_runner(shard_replica& replica,
                           std::function<void()> answered)
  : replica_(replica),
    answered_(std::make_shared<follow_up>(std::move(answered))) {}

void query_runner::run(const shard_query& query, query_callback done) {
  auto* const disk = replica_.storage();
  replica_view view{replica_.state(), replica_.number(),
                    disk != nullptr ? disk->times() : unstored_times,
                    replica_.time(), disk != nullptr};
  if (disk != nullptr
      && std::holds_alternative<shard::stream_usage_query>(query))
    view.free_bytes = free_bytes_per_replica(replica_.here().shared(), *disk);
  if (disk != nullptr && std::holds_alternative<backlogs_query>(query))
    view.full_filters = disk->full_filters(replica_.number());
  auto progress = begin_query(view, query);
  if (auto* answer = std::get_if<shard_answer>(&progress))
    return done(std::make_shared<shard_answer>(std::move(*answer)));
  auto read = [disk, on = &replica_.here(), index = replica_.number(),
               lookup = std::get<disk_lookup>(std::move(progress)),
               answered = std::weak_ptr{answered_}, tell = std::move(done)] {
    on->post([on, answered, tell, found = look_up(lookup, *disk, index)] {
      const auto then = answered.lock();
      tell(then ? found : nullptr);
      if (then && !std::exchange(then->is_due, true))
        on->go_on_later([answered] {
          if (const auto later = answered.lock()) {
            later->is_due = false;
            later->call();
          }
        });
    });
  };
  if (is_device_lookup(query)) // A login must not wait behind a scan.
    disk->run_soon(replica_.number(), std::move(read));
  else if (std::holds_alternative<answer_holds_query>(query))
    disk->run_later(std::move(read)); // Its step reads all holders.
  else
    disk->run_search(std::move(read));
}

void query_runner::run_after(shard::log_index index, shard_query&& query,
                             query_callback done) {
  if (index <= finished_)
    run(query, std::move(done));
  else
    waiting_.emplace(index, std::pair{std::move(query), std::move(done)});
}

void query_runner::reached(shard::log_index index) {
  finished_ = index;
  while (!waiting_.empty() && waiting_.begin()->first <= index) {
    auto next = waiting_.extract(waiting_.begin());
    run(next.mapped().first, std::move(next.mapped().second));
  }
}

void query_runner::abandon() {
  answered_ = std::make_shared<follow_up>(answered_->call);
  waiting_.clear();
}

} // namespace troupe::actors
