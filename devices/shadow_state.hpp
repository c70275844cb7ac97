#pragma once
// The state of a shadow as a tree: its merge, delta and metadata.

#include "devices/shadow.hpp"
#include "devices/shadow_node.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace troupe::devices {

/// Returns an object with the shadow's sections and the times of their values.
/// @param stored  null gives an empty object.
shadow_node load_state(const shadow* stored);

void set_update_time(shadow_node& node, std::int64_t now_s);

/// Applies the `state` of a request, which is null or an object whose members
/// are null or objects. Sections that become empty are removed.
void merge_state(shadow_node& state, const shadow_node& change);

/// Returns an object with the leaves of `desired` that `reported` lacks or has
/// with another value.
shadow_node delta_of(const shadow_node& state);

/// Returns the keys whose values differ between the `desired` sections of two
/// states, with ", " between them; nullopt: there is none.
std::optional<std::string> changed_desired_keys(const shadow_node& before,
                                                const shadow_node& after);

/// Appends the JSON that mirrors `node`, with `{"timestamp":T}` for each leaf
/// and each element of an array.
void append_metadata(std::string& out, const shadow_node& node);

} // namespace troupe::devices
