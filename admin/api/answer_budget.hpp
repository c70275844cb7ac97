#pragma once
// Limits the memory of the answers that readers have not taken yet.

#include "admin/api/api_request.hpp"

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>

namespace troupe::admin {

/// The worker pools limit how many answers are built at once, but a finished
/// answer stays until its reader has taken it. Thread-safe.
class answer_budget {
public:
  /// The limit of connections bounds the smaller answers.
  static constexpr std::size_t free_bytes = std::size_t{64} << 10;
  static constexpr std::size_t bytes_max = std::size_t{64} << 20;

  /// Counts the bytes for as long as the result lives. One answer may exceed
  /// the budget. @returns nullopt if the budget is used up.
  std::optional<std::shared_ptr<const void>> charge(std::size_t bytes) const {
    if (bytes <= free_bytes)
      return std::shared_ptr<const void>{};
    const bool has_room = used_->fetch_add(bytes) < bytes_max;
    std::shared_ptr<const void> held{
      used_.get(), [used = used_, bytes](const void*) { *used -= bytes; }};
    return has_room ? std::optional{std::move(held)} : std::nullopt;
  }

  static api_result refusal() {
    auto result = api_result::failure(
      503, "SERVICE_UNAVAILABLE",
      "64 MB of answers are waiting for their readers; try again, or request a "
      "smaller limit");
    result.headers.emplace_back("Retry-After", "1");
    return result;
  }

private:
  std::shared_ptr<std::atomic<std::size_t>> used_ =
    std::make_shared<std::atomic<std::size_t>>(0);
};

} // namespace troupe::admin
