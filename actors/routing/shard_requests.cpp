#include "actors/routing/shard_requests.hpp"

#include "actors/routing/routing_reactor.hpp"

namespace troupe::actors {

std::vector<std::optional<client_event>>
send_requests(routing_shared& node, std::vector<shard_request> requests,
              const wait_limit& limit) {
  const answer_box<std::optional<client_event>> box{requests.size()};
  // Only the reactor of a request touches its sender.
  const auto senders =
    std::make_shared<std::vector<client_ref>>(requests.size());
  for (std::size_t i = 0; i < requests.size(); ++i) {
    auto& on = *node.reactors[requests[i].from];
    auto take = [&on, box, senders, i,
                 go_on = std::move(requests[i].go_on)](client_event& event) {
      if (go_on && go_on(on, (*senders)[i], event))
        return true;
      box.fill(i, std::move(event));
      return false;
    };
    on.post([&on, box, senders, i, shards = node.shard_count(),
             take = std::move(take),
             begin = std::move(requests[i].begin)]() mutable {
      if (shards != on.dials().shards) // A split has changed its address.
        return box.fill(i, std::nullopt);
      (*senders)[i] = on.questions().add(std::move(take));
      begin(on, (*senders)[i]);
    });
  }
  auto answers = box.wait(node, limit);
  for (std::size_t i = 0; i < requests.size(); ++i)
    if (auto& on = *node.reactors[requests[i].from];
        !answers[i] && !requests[i].outlasts_wait)
      on.post([&on, senders, i] {
        if ((*senders)[i])
          on.questions().remove((*senders)[i]);
      });
  return answers;
}

} // namespace troupe::actors
