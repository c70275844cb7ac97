#pragma once
// Lets a thread wait for several answers from the reactors.

#include "actors/routing/shared_state.hpp"

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <utility>
#include <vector>

namespace troupe::actors {

/// The waiting thread may leave before the box is full, so both sides share it.
template <class Answer>
class answer_box {
public:
  explicit answer_box(std::size_t count) : answers_(count), missing_(count) {}

  /// Once for each place, on any thread.
  void fill(std::size_t place, Answer answer) {
    const std::lock_guard lock(mutex_);
    answers_[place] = std::move(answer);
    if (--missing_ == 0)
      complete_.notify_one();
  }

  /// The answers that have not come in time have their default value.
  std::vector<Answer> wait(const shared_state& node,
                           std::chrono::milliseconds timeout) {
    // A simulated node has no threads, so this one does its work.
    if (const auto& drive = node.options.world.drive) {
      while (missing_ != 0 && drive()) {
      }
      return answers_;
    }
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    std::unique_lock lock(mutex_);
    // It waits in steps, because the node may be about to stop.
    while (missing_ != 0 && std::chrono::steady_clock::now() < deadline
           && !node.no_more_questions.load())
      complete_.wait_for(lock, std::chrono::milliseconds{100});
    return answers_;
  }

private:
  std::mutex mutex_;
  std::condition_variable complete_;
  std::vector<Answer> answers_;
  std::size_t missing_;
};

} // namespace troupe::actors
