#pragma once
// The subscribers and rules of the topics that one reactor has seen recently.

#include "actors/observation/metrics.hpp"
#include "actors/routing/subscription_index.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::auth::hooks {
struct hook_table;
} // namespace troupe::auth::hooks

namespace troupe::actors {

class rule_taps;
class stream_catalog;

/// A direct-mapped cache in front of the subscription index. Any change of the
/// index invalidates it. Belongs to its reactor's thread.
class match_cache {
public:
  /// @param size  in topics; 0 turns the cache off.
  match_cache(const subscription_index& index, std::size_t size,
              metrics& numbers)
    : index_(index),
      numbers_(numbers),
      entries_(size) {}

  /// The result is valid until the next call.
  const match_result& match(std::string_view topic);
  /// @param rules  may be null; must stay alive until the next `set_rules`.
  void set_rules(const rule_taps* rules);
  /// @param streams  may be null; must stay alive until the next call.
  void set_streams(const stream_catalog* streams);
  /// @param hooks  may be null; must stay alive until the next call.
  void set_hooks(const auth::hooks::hook_table* hooks);
  void resize(std::size_t size);

private:
  struct entry {
    std::uint64_t hash = 0;
    std::uint64_t version = 0;
    std::string topic;
    match_result result;
  };

  void look_up(std::string_view topic, match_result& result);
  void forget_all();

  const subscription_index& index_;
  metrics& numbers_;
  const rule_taps* rules_ = nullptr;
  const stream_catalog* streams_ = nullptr;
  const entry* last_ = nullptr;
  std::vector<entry> entries_;
  match_result uncached_;
  const auth::hooks::hook_table* hooks_ = nullptr;
};

} // namespace troupe::actors
