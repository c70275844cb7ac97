#pragma once
// The Wills that pass the hooks when they are due (ADR 57).

#include "actors/shards/shard_replica.hpp"

#include <map>
#include <memory>

namespace troupe::actors {

class effect_output;
class hooked_message;

/// Takes the Wills of a shard's `will_queue` through the hooks and the
/// validations, and proposes the results in order. The shard stores the Wills
/// meanwhile, so they outlast an outage of any length. It also adds the events
/// to the ends of lost connections. For the shard's reactor.
class due_wills final : public std::enable_shared_from_this<due_wills>,
                        private net::timing_wheel::timer {
public:
  due_wills(shard_replica& replica, const effect_output& output)
    : replica_(replica),
      output_(output) {}

  /// A Will that is known already only has its result proposed again.
  void add(const shard::forward_command& waiting);
  /// The shard has applied these results.
  void forget_up_to(std::uint64_t sequence);

private:
  enum class stage : std::uint8_t { waiting, asked, decided };
  struct entry {
    shard::command what; ///< the Will, and then the result
    stage now = stage::waiting;
  };

  void ask(std::uint64_t sequence, entry& will);
  void answered(std::uint64_t sequence, const hooked_message& done);
  /// @param changed  null if the Will is not published
  void decide(entry& will, message_ptr changed);
  void propose_results();
  void ask_again_later();
  void on_timer() override;

  shard_replica& replica_;
  const effect_output& output_;
  std::map<std::uint64_t, entry> wills_; ///< by sequence
  std::uint64_t proposed_ = 0;           ///< the last sequence
};

/// Tells the servers of a Will whose client connected before they wanted it.
/// They cannot change it.
void report_unmarked_will(reactor& on, const message_ptr& will);

} // namespace troupe::actors
