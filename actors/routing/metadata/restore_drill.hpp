#pragma once
// Whether a cluster was made by `troupe restore --drill`.

#include "actors/routing/metadata/record_board.hpp"

#include <string_view>

namespace troupe::actors {

/// Only a restore writes or erases this metadata record, so it does not change
/// while a node runs.
inline constexpr std::string_view restore_drill_record = "restore-drill";

inline constexpr const char* restore_drill_reason =
  "this broker was restored with --drill, so its connectors and jobs do not "
  "run; to use them, restore the backup without --drill";

inline bool is_restore_drill(const record_board& records) {
  return records.find(restore_drill_record).has_value();
}

} // namespace troupe::actors
