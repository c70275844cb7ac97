#pragma once
// Whether the disks of all nodes have the same.

#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

namespace troupe::test {

/// When what is under way has been written.
inline void check_rows(three_nodes& all) {
  all.advance(3s);
  const auto first = all.rows(1);
  BOOST_TEST(!first.empty());
  for (std::uint32_t node = 2; node <= three_nodes::count; ++node) {
    const auto others = all.rows(node);
    for (const auto& [key, value] : first)
      BOOST_TEST((others.contains(key) && others.at(key) == value),
                 "node " << node << " differs in " << key);
    BOOST_TEST(others.size() == first.size());
  }
}

} // namespace troupe::test
