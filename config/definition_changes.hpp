#pragma once
// The differences between the back ends, connectors and rules of two files.

#include "config/load.hpp"

namespace troupe::config {

/// One entry for each definition that only one side has, for each setting that
/// differs within a definition, and for a chain whose order differs. The types
/// of definitions are unknown here, so values that may be secret are hidden.
std::vector<changed> definition_changes(const settings& a, const settings& b);

} // namespace troupe::config
