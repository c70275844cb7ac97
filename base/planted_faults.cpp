#include "base/planted_faults.hpp"

namespace troupe::base {

const bool has_planted_faults = TROUPE_PLANTED_FAULTS != 0;

} // namespace troupe::base
