#include "shard/rules.hpp"

namespace troupe::shard {

#if defined(NDEBUG) || !TROUPE_PLANTED_FAULTS
const bool rules_can_break = false;
bool holds(rule /*x*/) noexcept { return true; }
void break_rule(rule /*x*/) noexcept {}
#else
// packaging/refuse_planted_faults.cmake looks for this symbol.
rule broken_rule = rule::none;

const bool rules_can_break = true;
bool holds(rule x) noexcept { return broken_rule != x; }
void break_rule(rule x) noexcept { broken_rule = x; }
#endif

} // namespace troupe::shard
