#include "actors/routing/shard_queries.hpp"

#include "actors/routing/answer_box.hpp"
#include "actors/routing/routing_shared.hpp"

namespace troupe::actors {

void ask_shard(routing_shared& node, std::uint16_t shard, shard_query query,
               const query_options& options, query_callback done) {
  node.port->ask(shard, std::move(query), options, std::move(done));
}

std::size_t shard_queries::shard_count() const { return node_.shard_count(); }

std::vector<shard_answer_ptr> shard_queries::collect(
  std::vector<std::pair<std::uint16_t, shard_query>> queries) const {
  const answer_box<shard_answer_ptr> box{queries.size()};
  for (std::size_t i = 0; i < queries.size(); ++i)
    ask_shard(
      node_, queries[i].first, std::move(queries[i].second), options_,
      [box, i](shard_answer_ptr answer) { box.fill(i, std::move(answer)); });
  return box.wait(node_, wait_limit::or_shutdown(options_.timeout));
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
  if (node_.layout.is_splitting()
      || (shard_count() == 1 && node_.layout.sequence() != 0))
    return {base::error_kind::unavailable,
            "the only shard is just being split; try again in a few seconds"};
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
