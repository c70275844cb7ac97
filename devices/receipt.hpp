#pragma once
// What became of a message for one client, and what its publisher asks for
// (ADR 38).

#include "protocol/types.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// The first 16 bits are the shard that has the receipt.
struct receipt_id {
  static constexpr std::size_t text_size = 32;
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  std::uint16_t shard() const noexcept {
    return static_cast<std::uint16_t>(high >> 48U);
  }
  /// The ID that the same idempotency key has in another shard.
  receipt_id in_shard(std::uint64_t number) const noexcept {
    return {number << 48U | (high << 16U >> 16U), low};
  }
  /// In hexadecimal digits, with capital letters like all IDs of messages.
  std::string text() const;
  static std::optional<receipt_id> parse(std::string_view text) noexcept;

  friend bool operator==(const receipt_id&, const receipt_id&) = default;
};

// The values of these enumerations are stored, so new ones are only appended.

enum class receipt_state : std::uint8_t {
  waiting,
  acknowledged,
  expired,
  discarded,
};
inline constexpr auto receipt_state_names = std::to_array<std::string_view>(
  {"waiting", "acknowledged", "expired", "discarded"});

/// Why a message has expired or was discarded.
enum class receipt_reason : std::uint8_t {
  none,
  message_expired,
  max_age,
  no_durable_subscription,
  over_share,
  unsubscribed,
  session_ended,
  session_expired,
  skipped,
  refused,
  too_large,
  not_allowed,
  queue_full,
};
inline constexpr auto receipt_reason_names = std::to_array<std::string_view>(
  {"", "message_expired", "max_age", "no_durable_subscription", "over_share",
   "unsubscribed", "session_ended", "session_expired", "skipped", "refused",
   "too_large", "not_allowed", "queue_full"});
inline constexpr auto last_receipt_reason = receipt_reason::queue_full;
static_assert(receipt_reason_names.size()
              == static_cast<std::size_t>(last_receipt_reason) + 1);

constexpr std::string_view name_of(receipt_state state) noexcept {
  return receipt_state_names[static_cast<std::size_t>(state)];
}
constexpr std::string_view name_of(receipt_reason reason) noexcept {
  return receipt_reason_names[static_cast<std::size_t>(reason)];
}
constexpr bool is_expiry(receipt_reason reason) noexcept {
  return reason == receipt_reason::message_expired
         || reason == receipt_reason::max_age;
}

/// Makes a shard publish a message only once, and keep a receipt of it.
struct tracking {
  receipt_id id{};
  std::string tenant{};    ///< of the publisher; empty: the head office
  std::string client_id{}; ///< empty: only the ID is remembered
  /// A hash of the message, which tells a repetition from a reused key.
  std::uint64_t fingerprint = 0;
  std::uint32_t retention_s = 0;
  std::uint32_t max_age_s = 0;    ///< `durable.max_age`; 0: no limit
  std::uint64_t rows_max = 0;     ///< of the tenant in this shard
  std::int64_t clock_lead_ms = 0; ///< see `protocol::origin`
  std::string sender{}; ///< as the audit log names callers; may be empty

  friend bool operator==(const tracking&, const tracking&) = default;
};

/// How a shard acknowledges a message with `tracking` that it has not
/// published. MQTT does not use these codes, and no client gets them.
namespace tracking_answer {
inline constexpr auto repeated = static_cast<protocol::reason_code>(0x70);
/// The first call was before a split, and got the ID of shard 0.
inline constexpr auto repeated_across_split =
  static_cast<protocol::reason_code>(0x71);
inline constexpr auto key_reused = static_cast<protocol::reason_code>(0xF0);
inline constexpr auto tenant_full = static_cast<protocol::reason_code>(0xF1);
inline constexpr auto client_full = static_cast<protocol::reason_code>(0xF2);

constexpr bool is_repetition(protocol::reason_code answer) noexcept {
  return answer == repeated || answer == repeated_across_split;
}
/// The ID that the publisher gets with this answer.
inline receipt_id id_of(const tracking& asked,
                        protocol::reason_code answer) noexcept {
  return answer == repeated_across_split ? asked.id.in_shard(0) : asked.id;
}
} // namespace tracking_answer

struct receipt {
  tracking asked{};
  std::string topic{}; ///< may be empty without a client
  /// Of the message. A split's copy of a key has that of the cut.
  std::uint64_t sequence = 0;
  receipt_state state = receipt_state::waiting;
  /// While the receipt is waiting, this is the reason that its timer will give.
  receipt_reason reason = receipt_reason::none;
  std::int64_t created_at_ms = 0;
  /// A waiting receipt has it from the end of its time on; see `is_overdue`.
  std::int64_t finished_at_ms = 0;
  /// In the shard's time, when the wait or the retention ends; 0: never.
  std::int64_t timer_at_ms = 0;

  bool has_client() const noexcept { return !asked.client_id.empty(); }
  bool is_waiting() const noexcept {
    return has_client() && state == receipt_state::waiting;
  }
  /// Only a session that may still deliver the message keeps it waiting.
  bool is_overdue() const noexcept {
    return is_waiting() && finished_at_ms != 0;
  }
  friend bool operator==(const receipt&, const receipt&) = default;
};

/// The waiting receipts of one client whose messages a shard stores for it.
struct waiting_receipts {
  static constexpr std::size_t entries_max = 1'000;
  /// In place of a sequence, because no cursor passes it.
  static constexpr std::uint64_t kept_by_session = ~std::uint64_t{0};
  /// A message has an entry for each filter that stores it for the client.
  struct entry {
    receipt_id id{};
    std::uint64_t sequence = 0;
    std::uint32_t filter = 0;

    friend bool operator==(const entry&, const entry&) = default;
  };
  std::vector<entry> entries{};

  friend bool operator==(const waiting_receipts&,
                         const waiting_receipts&) = default;
};

/// What a session has done with a message that has a receipt for its client.
struct receipt_report {
  enum class kind : std::uint8_t {
    acknowledged,
    dropped,
    kept, ///< The session's own record keeps it, so cursors may pass it.
    /// Asks the session's shard about an overdue receipt.
    inquiry,
    /// Answers an inquiry if the session cannot deliver the message any more.
    undeliverable,
  };
  receipt_id id{};
  kind what = kind::kept;
  receipt_reason reason = receipt_reason::none; ///< of a drop or an inquiry
  std::int64_t at_ms = 0;

  friend bool operator==(const receipt_report&,
                         const receipt_report&) = default;
};

/// How long a receipt waits for a message that only a transient session has.
/// The session may die with its node, without a report.
inline constexpr std::uint32_t transient_receipt_wait_s = 3'600;

/// What a message carries to the sessions; see `protocol::receipt_mark_of`.
inline std::string receipt_mark(const tracking& asked) {
  return asked.id.text() + asked.client_id;
}
/// Returns nullopt unless the mark is that of a receipt for this client.
std::optional<receipt_id> receipt_for(std::string_view client_id,
                                      std::string_view mark) noexcept;

/// The columns of the rule event, as a JSON object. Replicas must agree on it.
std::string event_columns(const receipt& finished);

} // namespace troupe::devices
