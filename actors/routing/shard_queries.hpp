#pragma once
// Asks any shard, whether this node has a replica of it or not.

#include "actors/queries/shard_query.hpp"
#include "base/result.hpp"

#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

namespace troupe::actors {

struct routing_shared;

struct query_options {
  freshness wanted = freshness::current;
  /// By default it is long enough for an election.
  std::chrono::milliseconds timeout{5'000};
};

/// Identifies the oldest entry and the oldest read for which a node waits in a
/// shard. 0: there is none.
struct queue_heads {
  std::uint64_t entry = 0;
  std::uint64_t read = 0;
};

/// The questions to a shard's actor that are no commands. The layer of the
/// shards implements it. Any thread may call it, and it does not wait.
class shard_port {
public:
  virtual ~shard_port() = default;
  /// See `ask_shard`.
  virtual void ask(std::uint16_t shard, shard_query query,
                   const query_options& options, query_callback done) = 0;
  /// In a cluster: calls `done` on the shard's reactor, unless it has ended.
  virtual void read_heads(std::uint16_t shard,
                          std::function<void(queue_heads)> done) = 0;
};

/// Does not wait, and may be called on any thread. `done` is called once,
/// unless the node stops first.
void ask_shard(routing_shared& node, std::uint16_t shard, shard_query query,
               const query_options& options, query_callback done);

/// The calls block, so they are not for reactors. Their error is `unavailable`
/// if a shard has no leader that answers, and `internal` if its disk fails.
class shard_queries {
public:
  explicit shard_queries(routing_shared& node,
                         const query_options& options = {})
    : node_(node),
      options_(options) {}

  template <class Query>
  base::result<typename Query::answer> ask(std::uint16_t shard,
                                           const Query& query) const {
    std::vector<std::pair<std::uint16_t, shard_query>> one;
    one.emplace_back(shard, query);
    return typed<typename Query::answer>(shard, collect(std::move(one))[0]);
  }

  /// Asks all shards at once, and returns the results by shard number.
  template <class Query>
  std::vector<base::result<typename Query::answer>>
  ask_all(const Query& query) const {
    std::vector<std::pair<std::uint16_t, Query>> all;
    all.reserve(shard_count());
    for (std::size_t i = 0; i < shard_count(); ++i)
      all.emplace_back(static_cast<std::uint16_t>(i), query);
    return ask_each(std::move(all));
  }

  /// Asks each query of its shard at once, and returns the results in order.
  template <class Query>
  std::vector<base::result<typename Query::answer>>
  ask_each(std::vector<std::pair<std::uint16_t, Query>> queries) const {
    std::vector<std::pair<std::uint16_t, shard_query>> untyped;
    untyped.reserve(queries.size());
    for (auto& one : queries)
      untyped.emplace_back(one.first, std::move(one.second));
    const auto answers = collect(std::move(untyped));
    std::vector<base::result<typename Query::answer>> results;
    results.reserve(answers.size());
    for (std::size_t i = 0; i < answers.size(); ++i)
      results.push_back(
        typed<typename Query::answer>(queries[i].first, answers[i]));
    return results;
  }

  /// @param answer  is not the expected one; null: there was none in time.
  base::error error_of(std::size_t shard, const shard_answer* answer) const;

private:
  template <class Answer>
  base::result<Answer> typed(std::size_t shard,
                             const shard_answer_ptr& answer) const {
    if (auto* found = std::get_if<Answer>(answer.get()))
      return std::move(*found);
    return error_of(shard, answer.get());
  }
  std::size_t shard_count() const;
  /// An answer is null if it has not come in time.
  std::vector<shard_answer_ptr>
  collect(std::vector<std::pair<std::uint16_t, shard_query>> queries) const;

  routing_shared& node_;
  query_options options_;
};

} // namespace troupe::actors
