#pragma once
// The list of the messages that an actor takes.

#include <type_traits>

namespace troupe::actors {

/// The messages that an actor takes. For each the actor has a method `handle`,
/// which is called
/// - by code on the actor's own reactor, directly;
/// - with what comes in a batch from another reactor;
/// - with what comes through CAF: `actor_of` is the handle to send to, and a
///   message that is not in the list does not compile.
template <class... Messages>
struct interface {
  template <class T>
  static constexpr bool takes = (std::is_same_v<T, Messages> || ...);
};

} // namespace troupe::actors
