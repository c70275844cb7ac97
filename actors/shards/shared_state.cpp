#include "actors/shards/shared_state.hpp"

#include "actors/clients/login/connect_queue.hpp"
#include "actors/feed/late_nodes.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/feed_consumer.hpp"
#include "actors/shards/proposal_pacer.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/shard_actor.hpp"
#include "actors/shards/split/held_work.hpp"
#include "actors/shards/split/node_switch.hpp"

namespace troupe::actors {

namespace {

class actor_port final : public shard_port {
public:
  explicit actor_port(shared_state& node) : node_(node) {}

  void ask(std::uint16_t shard, shard_query query, const query_options& options,
           query_callback done) override {
    auto* const actor = node_.shard_actors[shard];
    auto run = [actor, options,
                query = std::move(query)](query_callback reply) mutable {
      actor->ask(std::move(query), options.wanted, options.timeout,
                 std::move(reply));
    };
    actor->here().post([this, actor, is_only = node_.shard_count() == 1,
                        run = std::move(run),
                        done = std::move(done)]() mutable {
      if (is_only && !node_.splitting->begin_query())
        done(nullptr); // Its data may have moved.
      else if (is_only)
        run([this, tell = std::move(done)](shard_answer_ptr answer) {
          node_.splitting->end_query();
          tell(std::move(answer));
        });
      else if (auto* const held = actor->held())
        held->add([run, done]() mutable { run(std::move(done)); });
      else
        run(std::move(done));
    });
  }

  void read_heads(std::uint16_t shard,
                  std::function<void(queue_heads)> done) override {
    auto* const actor = node_.shard_actors[shard];
    actor->here().post([actor, done = std::move(done)] {
      if (!actor->ended())
        done(actor->consumer().heads());
    });
  }

private:
  shared_state& node_;
};

} // namespace

shared_state::shared_state(caf::actor_system& actors,
                           const node_options& settings, log_sink sink)
  : client_shared(actors, settings, std::move(sink)),
    splitting(std::make_unique<node_switch>(*this)),
    late(std::make_unique<late_nodes>()),
    own_port_(std::make_unique<actor_port>(*this)) {
  shard_actors.reserve(layout.capacity());
  port = own_port_.get();
}

shared_state::~shared_state() = default;

void shared_state::given_up() {
  // A withdrawn node is told again when it returns, and restarts then.
  if (withdrawn.load() || given_up_.exchange(true))
    return;
  if (options.on_given_up)
    options.on_given_up();
  else
    fail("the cluster declared this node dead because it was silent for too "
         "long, so it has to restart");
}

void shared_state::supersede() {
  superseded.store(true);
  // The next tick ends the lease, which disconnects the clients.
  withdrawn.store(true);
}

void reactor::begin_switch() {
  switched_until_ = shard::never;
  outboxes().grow(dials().shards);
  pacer().grow(dials().shards);
  parts_.catch_ups->grow(dials().shards);
  connects().grow(dials().shards);
}

} // namespace troupe::actors
