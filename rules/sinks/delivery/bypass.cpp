#include "rules/sinks/delivery/bypass.hpp"

#include <array>
#include <set>

namespace troupe::rules::sinks {

std::vector<passing_record>
find_passing(std::span<const connectors::record> records,
             const protocol::topic_keys& keys) {
  struct slot_state {
    std::optional<std::uint32_t> passed{}; ///< A bypass leaves out one topic.
    bool is_closed = false;
  };
  std::array<slot_state, connectors::record::slots> slots{};
  std::set<std::uint64_t> held;
  std::vector<passing_record> passing;
  for (std::size_t place = 0; place < records.size(); ++place) {
    const auto& one = records[place];
    if (place != 0 && one.awaits_cursor)
      continue;
    // Events and sources have no topic key.
    const auto key = keys.key_of(one.topic).value_or(one.order_key);
    auto& slot = slots[one.slot()];
    if (place != 0 && !slot.is_closed && !held.contains(key)
        && slot.passed != one.order_key) {
      passing.push_back({place, slot.passed});
      continue;
    }
    held.insert(key);
    if (!slot.passed)
      slot.passed = one.order_key;
    slot.is_closed = slot.is_closed || slot.passed != one.order_key;
  }
  return passing;
}

} // namespace troupe::rules::sinks
