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

} // namespace troupe::actors
