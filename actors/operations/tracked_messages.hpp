#pragma once
// Turns a caller's wish for a receipt or for one publication into the
// `devices::tracking` of a message (ADR 38).

#include "base/result.hpp"
#include "devices/receipt.hpp"
#include "protocol/message.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

namespace troupe::actors {

struct shared_state;

using tracking_ptr = std::shared_ptr<const devices::tracking>;

/// All texts are borrowed.
struct tracking_request {
  // These keep the rows small, so that their number bounds their size.
  static constexpr std::size_t key_bytes_max = 255;
  static constexpr std::size_t client_id_bytes_max = 256;
  static constexpr std::size_t topic_bytes_max = 1'024;

  std::string_view tenant{};
  std::optional<std::string_view> idempotency_key{};
  std::size_t index = 0; ///< of the message in its request
  std::optional<std::string_view> receipt_for{}; ///< a Client Identifier
  std::string_view sender{};                     ///< see `devices::tracking`

  bool is_empty() const noexcept { return !idempotency_key && !receipt_for; }
};

/// Fails with `invalid`. Any thread may call it.
/// @param wanted  not empty
base::result<tracking_ptr> make_tracking(const shared_state& node,
                                         const tracking_request& wanted,
                                         const protocol::message& message,
                                         std::uint32_t delay_seconds);

/// The error for a `devices::tracking_answer` that refuses the message.
std::optional<base::error> tracking_refusal(protocol::reason_code answer);

} // namespace troupe::actors
