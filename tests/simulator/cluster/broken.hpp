#pragma once
// Rules of `shard/rules.hpp` that tests break.

#include "shard/rules.hpp"

namespace troupe::simulator {

/// While it lasts a rule is broken; in a program without assertions it is not.
class broken {
public:
  explicit broken(shard::rule x) { shard::break_rule(x); }
  ~broken() { shard::break_rule(shard::rule::none); }
  broken(const broken&) = delete;
  broken& operator=(const broken&) = delete;
};

} // namespace troupe::simulator
