#pragma once
// Finds one of the many subscriptions of a session.

#include "shard/records.hpp"

#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

namespace troupe::shard {

/// Commands for one session come one behind the other, a SUBSCRIBE with tens of
/// thousands of filters among them. Of the session that was asked about last
/// this knows where each subscription is, if there are more than `few`.
///
/// It is told of every subscription that comes or goes. Not thread-safe.
class subscription_places {
public:
  static constexpr std::size_t few = 64;
  using list = std::vector<subscription_record>;

  /// @param session  one life of a session: no other one has it.
  /// @returns `in.end()` if the session has no such subscription.
  list::iterator find(std::uint64_t session, list& in,
                      const subscription_record& what);
  void add(std::uint64_t session, list& to, const subscription_record& what);
  /// The last subscription takes the place of the one at `at`.
  void erase(std::uint64_t session, list& from, list::iterator at);
  void forget() noexcept;

private:
  static std::string key_of(const subscription_record& x);

  std::uint64_t session_ = 0; ///< that `places_` is of; 0: none
  std::unordered_map<std::string, std::uint32_t> places_;
};

} // namespace troupe::shard
