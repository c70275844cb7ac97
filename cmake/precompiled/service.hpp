// Precompiled for the server and the administration.

#include "cmake/precompiled/actors.hpp"
#include "server/broker.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
