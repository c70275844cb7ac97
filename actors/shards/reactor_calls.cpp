#include "actors/shards/reactor_calls.hpp"

#include "actors/shards/reactor.hpp"

#include <exception>
#include <memory>

namespace troupe::actors {

namespace {

void post_guarded(reactor& on, const std::function<void(reactor&)>& f,
                  const answer_box<std::exception_ptr>& done,
                  std::size_t place) {
  on.post([&on, &f, done, place] {
    std::exception_ptr failure;
    try {
      f(on);
    } catch (...) {
      failure = std::current_exception();
    }
    done.fill(place, std::move(failure));
  });
}

} // namespace

void run_on(shared_state& node, std::size_t index,
            const std::function<void(reactor&)>& f) {
  const answer_box<std::exception_ptr> done;
  post_guarded(*node.reactors[index], f, done, 0);
  if (const auto failure = done.wait_one(node))
    std::rethrow_exception(failure);
}

void run_on_all(shared_state& node, const std::function<void(reactor&)>& f) {
  const answer_box<std::exception_ptr> done{node.reactors.size()};
  for (std::size_t i = 0; i < node.reactors.size(); ++i)
    post_guarded(*node.reactors[i], f, done, i);
  done.wait(node);
}

std::vector<std::optional<client_event>>
send_requests(shared_state& node, std::vector<shard_request> requests,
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
      (*senders)[i] = on.questions().add(on.clients().whose(), std::move(take));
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
