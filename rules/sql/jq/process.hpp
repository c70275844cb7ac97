// Running a jq program in a child process.
#pragma once

#include "rules/sql/jq/channel.hpp"

namespace troupe::rules::sql::jq {

struct reply {
  outcome end;
  std::string text{};
  std::chrono::microseconds time_compiling{0};
  std::chrono::microseconds time_running{0};
};

/// Blocks. Each thread has a process of its own, since threads may have their
/// own tables of files; it starts at the first call and ends with the thread.
/// @param input  JSON; if empty, the program is only compiled.
/// @param time   of the processor; more than zero.
reply run(std::string_view program, std::string_view input,
          std::chrono::microseconds time);

} // namespace troupe::rules::sql::jq
