#pragma once
// Messages of programs that are no clients: of HTTP and `troupe ctl`.

#include "actors/node.hpp"
#include "actors/operations/tracked_messages.hpp"
#include "actors/routing/origins.hpp"
#include "actors/rules/validations.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {

class hook_lines;

struct outside_answer {
  /// Of the acknowledgement that a client would get; nullopt: the shard of the
  /// topic will tell it, with `publish_acked`.
  std::optional<protocol::reason_code> reason;
  std::size_t filters = 0; ///< of connected clients that match
  bool committed = false;  ///< before it is answered
};

/// Publishes a message as if a client did, on the thread of `on`.
/// @param who            gets `publish_acked` with `token`.
/// @param behind_others  earlier ones of the same origin wait in its shard.
/// @param is_request     a rule's shadow or job request for a registered
/// device.
/// @param tracking       the message's receipt or idempotency key, if any.
/// @param is_reply       a backlog waits for it; see `exempts_reply`.
/// @param writer         the fencing token of a source or rule in a cluster.
outside_answer
publish_outside(reactor& on, message_ptr&& message, std::uint32_t delay_seconds,
                client_ref who, std::uint32_t token, bool behind_others,
                bool is_request = false, tracking_ptr tracking = {},
                bool is_reply = false, shard::leader_term writer = {});

/// Runs the schema validations of a message, before `publish_outside`.
std::optional<validation_refusal>
refusal_by_validation(reactor& on, const protocol::message& message);

/// Messages that go to one reactor together. They are made and read by one
/// thread; between `send` and the answer each belongs to the reactor.
struct outside_batch {
  struct item {
    message_ptr message{};
    std::uint32_t delay_seconds = 0;
    /// Those of one origin keep their order; they follow each other here.
    std::uint64_t origin = 0;
    protocol::reason_code reason{};
    bool is_request = false; ///< see `publish_outside`
    tracking_ptr tracking{}; ///< likewise
    /// Dead letters and the copies for rules skip hooks and schema validations.
    bool is_validated = true;
    std::string refusal{};       ///< why a hook or validation has refused it
    bool is_judged = true;       ///< see `validation_refusal`
    bool is_reply = false;       ///< see `publish_outside`
    shard::leader_term writer{}; ///< see `publish_outside`
  };
  std::vector<item> items{};
};

/// Hands batches to reactors and collects what becomes of each message. No
/// thread waits: whoever is told that there are answers fetches them.
class outside_messages {
public:
  using answer = std::pair<std::shared_ptr<outside_batch>, std::uint32_t>;

  /// @param told  on any reactor, when there are answers and none is fetched
  ///              yet; must not wait.
  outside_messages(node& of, std::function<void()> told);

  /// The reactor for messages of this topic, so that they keep their order.
  std::size_t reactor_for(std::string_view topic) const;
  void send(std::size_t reactor, std::shared_ptr<outside_batch> what);
  /// All that have come since the last time, in any order.
  std::vector<answer> fetch();

private:
  struct answers {
    std::function<void()> told;
    std::mutex mutex;
    std::vector<answer> all; ///< guarded by mutex
    /// By reactor; null until that one has hooks.
    std::vector<std::shared_ptr<hook_lines>> lines;

    void add(std::vector<answer>&& more);
  };
  /// @returns whether the item is left to the hooks.
  static bool wait_for_hooks(reactor& on,
                             const std::shared_ptr<outside_batch>& what,
                             const std::shared_ptr<answers>& to,
                             std::uint32_t index);
  /// @param hooked  the only item to publish, when it has passed the hooks
  static void carry_out(reactor& on, const std::shared_ptr<outside_batch>& what,
                        const std::shared_ptr<answers>& to,
                        std::optional<std::uint32_t> hooked = {});

  shared_state& shared_;
  std::shared_ptr<answers> answers_; ///< reactors have it as long as they need
};

} // namespace troupe::actors
