// Ways into values, and into JSON that is still text.
#pragma once

#include "rules/sql/value.hpp"

#include <optional>

namespace troupe::rules::sql {

/// Each step is a key (text) or an index (integer: from 1, or from -1 at the
/// end). For `put`, index 0 is before the first item and null behind the last.
using path_view = std::span<const value>;

/// The position, from 0, that `index` names among `size` items.
std::optional<std::size_t> position_of(std::int64_t index,
                                       std::size_t size) noexcept;

/// What lies at the end of `path`, or undefined. JSON inside text opens.
value follow(value start, path_view path, arena& memory);

/// As `follow` on the result of `parse_json`, but makes no values of what lies
/// beside the path.
std::optional<value> follow_in_json(std::string_view text, path_view path,
                                    arena& memory);

/// The array or map that a text holds as JSON; anything else as it is.
value opened(value x, arena& memory);

/// A copy of `target` with `item` at the end of `path`. Maps and arrays that
/// are missing on the way are made. Recurses once for each step.
value put(value target, path_view path, value item, arena& memory);

} // namespace troupe::rules::sql
