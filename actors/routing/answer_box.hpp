#pragma once
// The only way in which a thread waits for reactors.

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

namespace troupe::actors {

struct routing_shared;

/// What ends a wait whose answers do not come. By default nothing does.
struct wait_limit {
  /// For requests, which give up when the broker begins to stop.
  static wait_limit or_shutdown(std::chrono::milliseconds time) {
    return {time, {}, true};
  }

  std::optional<std::chrono::milliseconds> timeout{};
  std::stop_token stop{};
  bool ends_at_shutdown = false; ///< see `routing_shared::no_more_questions`
};

/// The part of an `answer_box` that does not depend on the answers' type.
class answer_places {
public:
  explicit answer_places(std::size_t count) : is_filled_(count) {}

  /// Marks a place as filled. Store its answer while holding the lock.
  [[nodiscard]] std::unique_lock<std::mutex> fill(std::size_t place);
  /// Waits, and marks all places as empty. Take the answers while holding the
  /// lock.
  [[nodiscard]] std::unique_lock<std::mutex> wait(const routing_shared& node,
                                                  const wait_limit& limit);

private:
  std::mutex mutex_;
  std::condition_variable_any complete_;
  std::vector<bool> is_filled_;
  std::size_t filled_ = 0;
};

/// Has a place for each expected answer. Copies share these places, so a
/// reactor can fill its copy after the waiting thread has left.
template <class Answer>
class answer_box {
public:
  explicit answer_box(std::size_t count = 1)
    : state_(std::make_shared<state>(count)) {}

  /// For any thread.
  void fill(std::size_t place, Answer answer) const {
    const auto lock = state_->places.fill(place);
    state_->answers[place] = std::move(answer);
  }

  /// Waits until all places are filled, and empties the box. The answers that
  /// have not come have their default value. Not on a reactor.
  std::vector<Answer> wait(const routing_shared& node,
                           const wait_limit& limit = {}) const {
    const auto lock = state_->places.wait(node, limit);
    return std::exchange(state_->answers,
                         std::vector<Answer>(state_->answers.size()));
  }
  /// The same for a box with one place.
  Answer wait_one(const routing_shared& node,
                  const wait_limit& limit = {}) const {
    return std::move(wait(node, limit).front());
  }

private:
  struct state {
    explicit state(std::size_t count) : places(count), answers(count) {}
    answer_places places;
    std::vector<Answer> answers;
  };
  std::shared_ptr<state> state_;
};

} // namespace troupe::actors
