#pragma once
// Whether tests can switch on the faults that their checkers must find.

namespace troupe::base {

/// False in the packages. The value is not in this header, so that they share
/// the compiler's results with the release build.
extern const bool has_planted_faults;

} // namespace troupe::base
