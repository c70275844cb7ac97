#include "actors/operations/shard_queries.hpp"

#include "actors/shards/shard_actor.hpp"

#include <condition_variable>
#include <mutex>

namespace troupe::actors {

namespace {

/// The waiting thread may leave before the reactors have filled it.
struct answer_box {
  std::mutex mutex;
  std::condition_variable complete;
  std::vector<shard_answer_ptr> answers;
  std::size_t missing = 0;
};

} // namespace

void ask_shard(shared_state& node, std::uint16_t shard, shard_query query,
               const query_options& options, query_callback done) {
  auto* const actor = node.shard_actors[shard];
  actor->here().post([actor, options, query = std::move(query),
                      done = std::move(done)]() mutable {
    actor->ask(std::move(query), options.wanted, options.timeout,
               std::move(done));
  });
}

std::size_t shard_queries::shard_count() const {
  return node_.options.actors.shards;
}

std::vector<shard_answer_ptr>
shard_queries::collect(std::size_t first, std::size_t count,
                       const shard_query& query) const {
  const auto box = std::make_shared<answer_box>();
  box->answers.resize(count);
  box->missing = count;
  for (std::size_t i = 0; i < count; ++i)
    ask_shard(node_, static_cast<std::uint16_t>(first + i), query, options_,
              [box, i](shard_answer_ptr answer) {
                const std::lock_guard guard(box->mutex);
                box->answers[i] = std::move(answer);
                if (--box->missing == 0)
                  box->complete.notify_one();
              });
  if (const auto& drive = node_.options.world.drive) { // there are no threads
    while (box->missing != 0 && drive()) {
    }
    return box->answers;
  }
  const auto deadline = std::chrono::steady_clock::now() + options_.timeout;
  std::unique_lock lock(box->mutex);
  // It waits in steps, because the node may be about to stop.
  while (box->missing != 0 && std::chrono::steady_clock::now() < deadline
         && !node_.no_more_questions.load())
    box->complete.wait_for(lock, std::chrono::milliseconds{100});
  return box->answers;
}

base::error shard_queries::error_of(std::size_t shard,
                                    const shard_answer* answer) const {
  const auto name = "shard " + std::to_string(shard);
  if (const auto* failure = std::get_if<query_failure>(answer))
    return {base::error_kind::internal,
            name + " cannot read its data: " + failure->message};
  if (answer != nullptr)
    return {base::error_kind::internal, name + " has answered another query"};
  if (node_.no_more_questions.load())
    return {base::error_kind::unavailable, "the broker is stopping"};
  if (!node_.clustered())
    return {base::error_kind::unavailable,
            name + " did not answer in time; check the disk and try again"};
  return {base::error_kind::unavailable,
          name
            + " is unavailable, because this node reaches no leader with a "
              "majority of its replicas; check `troupe ctl cluster status`, "
              "and try again"};
}

} // namespace troupe::actors
