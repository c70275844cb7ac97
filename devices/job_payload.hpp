#pragma once
// Reads the payload of a device's request on a jobs topic.

#include "devices/execution.hpp"
#include "devices/topics.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::devices {

inline constexpr std::size_t job_payload_bytes_max = std::size_t{64} << 10;
inline constexpr std::size_t status_details_entries_max = 64;
inline constexpr std::size_t status_details_bytes_max = 4'096;

/// The status as devices spell it, such as `IN_PROGRESS`.
std::string_view name_of(execution_status status) noexcept;
std::optional<execution_status>
read_execution_status(std::string_view name) noexcept;

struct job_refusal {
  std::string_view code{}; ///< such as `InvalidRequest`
  std::string message{};
};

/// A field that is missing or `null` has no value here.
struct job_payload {
  /// It is also set if another field is invalid, so that a refusal has it.
  std::optional<std::string> client_token{};
  std::optional<execution_status> status{};
  std::optional<text_map> details{};
  std::optional<std::uint64_t> expected_version{};
  std::optional<std::uint64_t> execution_number{};
  std::optional<std::int64_t> step_timeout_ms{}; ///< 0 ends the step's timer.
  std::optional<bool> include_document{};
  std::optional<bool> include_state{};
  std::optional<job_refusal> refusal{}; ///< the first error
};

/// Ignores unknown fields, and those that this kind of request does not have.
job_payload read_job_payload(topic_kind kind, std::string_view text);

} // namespace troupe::devices
