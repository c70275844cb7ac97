// Precompiled for the tests of the libraries below the actors.

#include "cmake/precompiled/library.hpp"

#include <boost/test/unit_test.hpp>
