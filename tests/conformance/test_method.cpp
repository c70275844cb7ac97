// Puts the Authentication Method of tests into the broker that this source is
// linked to.

#include "tests/support/test_method.hpp"

#include "server/access/access.hpp"

namespace {

[[maybe_unused]] const bool added = [] {
  troupe::server::access::further_methods().push_back(
    std::make_shared<troupe::test::test_method>());
  return true;
}();

} // namespace
