#pragma once
// The calls of the API about rules and their targets.

#include "admin/api/api_call.hpp"

namespace troupe::admin {

std::span<const api_call> rule_engine_calls();
std::span<const api_call> connector_calls();
std::span<const api_call> action_calls();
std::span<const api_call> source_calls();
std::span<const api_call> dead_letter_calls();
std::span<const api_call> schema_calls();
std::span<const api_call> validation_calls();

} // namespace troupe::admin
