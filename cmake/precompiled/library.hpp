// Precompiled for the libraries below the actors.

#include "cmake/precompiled/standard.hpp"

#include <boost/json.hpp>
