#pragma once
// Where a message comes from. Receivers never learn it; rules ask for it, and
// only messages that a rule may read have it (`message::origin`).

#include "protocol/message.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::protocol {

/// All parts are borrowed; what is empty is not known.
struct origin {
  std::string_view client_id{};
  std::optional<std::string_view> user_name{};
  std::string_view peer{}; ///< address and port
  std::string_view node{}; ///< that received it
  bool dup = false;
  std::uint64_t serial = 0; ///< tells it from others of its millisecond
  /// How far the wall clock was ahead of the shards' time, which does not
  /// follow its jumps; 0: by less than a second.
  std::int64_t clock_lead_ms = 0;
  /// Those that it has come out of, a space behind each: loops end by this.
  std::string_view rules{};
  // Of a copy that is stored for one rule, under a topic of that rule:
  std::string_view subject{}; ///< the true topic, or the name of the event
  std::string_view facts{};   ///< further columns, an object of JSON
  /// The publisher's attributes: each name and each value ends with U+0000.
  std::string_view attributes{};
  /// The tenant of the topic's device at that time. It is set in a shard's
  /// answers, where it may be empty, and in what a tenant's client publishes.
  std::optional<std::string_view> device_tenant{};
  std::string_view device_gateway{};
  std::string_view job_offers{}; ///< see devices/job_offer.hpp
  /// Set for a Will that is a shadow or job request: why its client may send
  /// it.
  enum class request_right : std::uint8_t { none, as_device, by_rule };
  request_right will_request = request_right::none;
  /// Of a delayed message with an expiry: it was accepted so much earlier than
  /// its `received_at`, which is its due time.
  std::uint64_t delayed_ms = 0;

  /// Calls `f(name, value)` for each of `attributes`.
  template <class F>
  void for_each_attribute(F&& f) const {
    for (auto rest = attributes;;) {
      const auto name_end = rest.find('\0');
      const auto value_end = rest.find('\0', name_end + 1);
      if (value_end == std::string_view::npos)
        return;
      f(rest.substr(0, name_end),
        rest.substr(name_end + 1, value_end - name_end - 1));
      rest.remove_prefix(value_end + 1);
    }
  }

  /// `peer` without its port.
  std::string_view address() const noexcept;
};

/// The bytes are in docs/formats/log.md.
std::string encode_origin(const origin& x);
/// Takes what it knows, and ends where the bytes make no sense.
origin decode_origin(std::string_view bytes) noexcept;
/// The same message, from there.
message_ptr with_origin(const message& x, const origin& from);

/// The number of the origin's part that names a receipt. That part comes first,
/// so that a session finds it without decoding. `origin` does not have it, so
/// no message that is derived from this one can confirm the receipt.
inline constexpr char receipt_mark_part = 16;
message_ptr with_receipt_mark(const message& x, const origin& from,
                              std::string_view mark);
inline bool has_receipt_mark(const message& x) noexcept {
  return x.origin().starts_with(receipt_mark_part);
}
/// Empty if the message has none.
std::string_view receipt_mark_of(const message& x) noexcept;

} // namespace troupe::protocol
