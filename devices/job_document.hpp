#pragma once
// The references to firmware files in a job's document.

#include "devices/execution.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// The NAME of each `${file:NAME}`, including repetitions. The views borrow
/// from the document.
std::vector<std::string_view> referenced_files(std::string_view document);

/// Returns the plan's document with a signed URL in place of each reference.
std::string document_for(const job_plan& plan, std::string_view device_name,
                         std::int64_t now_ms);

} // namespace troupe::devices
