#pragma once
// The calls about a move from another broker.

#include "admin/api/api_call.hpp"

#include <span>

namespace troupe::admin {

std::span<const api_call> move_calls();

} // namespace troupe::admin
