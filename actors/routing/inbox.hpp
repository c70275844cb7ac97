#pragma once
// The batches that wait to be delivered on one reactor.

#include "actors/routing/batch.hpp"
#include "actors/runtime/credit.hpp"
#include "actors/runtime/work_slice.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

namespace troupe::actors {

struct routing_shared;

/// A FIFO queue that keeps deliveries in order when they take several event
/// loop iterations. While it is not empty, the reactor's own shards append
/// their deliveries too. Belongs to its reactor's thread.
class inbox {
public:
  /// @param index  of the receiving reactor.
  inbox(routing_shared& node, std::size_t index);

  bool empty() const noexcept { return queue_.empty(); }
  /// Whether the items from this reactor have used up their credit.
  bool is_full() const noexcept { return own_credit_.used() >= credit_max_; }
  void set_credit(std::size_t to) noexcept { credit_max_ = to; }

  /// Appends the batch of another reactor.
  void push(const batch_ptr& in) { queue_.push_back({in, turn_before_}); }
  /// The last batch. The caller must add one item of this reactor to it.
  batch& back_for_item();

  /// Calls `deliver(batch&, batch::item&)` for each item in order, and returns
  /// the credit of finished batches.
  /// @returns false if `slice` ran out first.
  template <class F>
  bool drain(work_slice& slice, F&& deliver) {
    for (; !queue_.empty(); queue_.pop_front()) {
      auto& first = queue_.front();
      auto& in = *first.what;
      for (; first.done != in.items.size(); ++first.done) {
        if (slice.over())
          return false;
        deliver(in, in.items[first.done]);
        slice.did(1);
      }
      return_credit(in);
    }
    return true;
  }

  /// @param turn  the result of `reclaimer::turn_began`.
  void begin_turn(std::uint64_t turn) noexcept {
    turn_before_ = std::exchange(turn_began_, turn);
  }
  /// The argument for `reclaimer::turn_ended`. A waiting batch holds it back,
  /// because its items point into the subscription index.
  std::uint64_t oldest_turn() const noexcept {
    return queue_.empty() ? turn_began_ : queue_.front().turn;
  }

private:
  struct waiting_batch {
    batch_ptr what;
    std::uint64_t turn;   ///< the last one that ended before the batch arrived
    std::size_t done = 0; ///< items
  };

  void return_credit(const batch& in);

  std::deque<waiting_batch> queue_;
  routing_shared& node_;
  credit_account& own_credit_;
  std::size_t credit_max_;
  std::uint16_t index_;
  std::uint64_t turn_began_ = 0;
  std::uint64_t turn_before_ = 0;
};

} // namespace troupe::actors
