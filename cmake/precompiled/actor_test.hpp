// Precompiled for the tests that run actors.

#include "cmake/precompiled/actors.hpp"

#include <boost/json.hpp>
#include <boost/test/unit_test.hpp>
