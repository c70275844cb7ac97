#pragma once
// Rules of `shard/rules.hpp` that tests break.

#include "shard/rules.hpp"

namespace troupe::simulator {

/// While it lasts a rule is broken; in a program without assertions it is not.
class broken {
public:
  explicit broken(shard::rule x) { set(x); }
  ~broken() { set(shard::rule::none); }
  broken(const broken&) = delete;
  broken& operator=(const broken&) = delete;

private:
  static void set([[maybe_unused]] shard::rule x) {
#if !defined(NDEBUG) && TROUPE_PLANTED_FAULTS
    shard::broken_rule = x;
#endif
  }
};

} // namespace troupe::simulator
