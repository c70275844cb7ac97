#pragma once
// Questions of operators to shards: they have no client.

#include "actors/routing/batch.hpp"

#include <functional>
#include <unordered_map>

namespace troupe::actors {

/// Gives out references that shards answer to as they do to clients. Of one
/// reactor, on its thread.
class operator_questions {
public:
  /// @returns false: it wants no more.
  using answered = std::function<bool(client_event&)>;

  /// @param whose  names the reactor and the incarnation of the node.
  explicit operator_questions(client_ref whose) : whose_(whose) {}

  client_ref add(answered f);
  void remove(client_ref who) { open_.erase(who.slot); }
  /// Hands an answer on. One that is no longer waited for is dropped.
  void handle(client_ref who, client_event& what);
  std::size_t size() const noexcept { return open_.size(); }

  /// Whether `who` was given out by `add`: no client has such a place.
  static bool is_one(client_ref who) noexcept { return who.slot >= first; }

private:
  static constexpr std::uint32_t first = 0x8000'0000;
  client_ref whose_;
  std::uint32_t last_ = 0;
  std::unordered_map<std::uint32_t, answered> open_;
};

} // namespace troupe::actors
