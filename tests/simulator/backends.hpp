#pragma once
// An application that consumes through a shared group, on its bad days.

#include "tests/simulator/client.hpp"
#include "tests/simulator/draws.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::simulator {

/// The instances of a backend, and the till that publishes payments for them.
/// Instances join, leave, hang, throw and forget acknowledgements. The first
/// one never leaves by itself, so the group is owed its messages.
class backends : private draws {
public:
  static constexpr std::size_t clients = 5;

  /// What a shift needs from its run.
  struct host {
    std::function<void(milliseconds)> advance;
    std::function<bool()> has_trial; ///< on any node; see `machine`
    /// Drains or kills the client's node, until `heal`. Null on a single node.
    std::function<void(const client&)> end_node_of{};
    std::function<void()> heal{};
  };

  /// @param is_durable  Otherwise all instances have transient sessions.
  /// @param add  creates each client.
  backends(random_source& random, history& seen, bool is_durable,
           const std::function<client&(const client_shape&)>& add,
           std::function<void(client&)> dial);

  /// Takes one step, whatever faults the nodes have.
  void act();
  /// All instances join, and are well.
  void everybody_comes();
  /// Takes several steps on healthy nodes, and checks I18 after each. One step
  /// may be an outage of the backend's database, the loss of a node, or a burst
  /// for members of different speeds.
  void work_shift(const host& on);

private:
  enum class state : std::uint8_t {
    away,
    well,
    hung,     ///< It reads, and acknowledges nothing.
    throwing, ///< It hangs up at each message, and returns.
    leaving,  ///< It unsubscribes, acknowledges everything and disconnects.
  };
  struct instance {
    client* its = nullptr;
    state now = state::away;
  };

  void set_state(instance& x, state next);
  /// Does the next thing that its state demands.
  void follow(instance& x);
  void follow_all();
  /// Some instance joins, leaves, hangs, recovers or forgets a PUBACK.
  void change();
  void publish();
  bool is_settled() const;

  void live(const host& on, milliseconds time, milliseconds tick);
  void burst(const host& on);
  void rest(const host& on);
  /// Lets the hung instances give up what was never sent to them.
  void await_unsent(const host& on);
  /// All instances recover, and the group has to get its whole backlog.
  void catch_up(const host& on, const std::string& after);
  /// Some members are slow, but none stops, so each gets its part in order.
  void work_at_two_speeds(const host& on);
  void lose_database(const host& on);
  void lose_node(const host& on);

  history& seen_;
  std::function<void(client&)> dial_;
  client& till_;
  std::vector<instance> instances_;
  moment steady_since_ = not_yet; ///< see `history::check_idle_members`
};

} // namespace troupe::simulator
