#pragma once
// A registered device, as its shard stores it.

#include "net/certificate_facts.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::devices {

using text_map = std::map<std::string, std::string, std::less<>>;

/// The values are stored, so new ones are only appended.
enum class credential_type : std::uint8_t {
  secret,         ///< The value is a salted hash.
  certificate,    ///< The value is a fingerprint, or empty for any certificate.
  signing_secret, ///< The value is the secret itself, for signed logins.
};

struct credential {
  std::string id{};
  credential_type type = credential_type::secret;
  std::string value{};
  std::int64_t created_at_ms = 0;
  /// Its first connection retires the earlier credentials; see rotation.hpp.
  bool is_pending = false;

  friend bool operator==(const credential&, const credential&) = default;
};

/// What operators decide about a device.
struct device_settings {
  static constexpr std::size_t attribute_bytes_max = 2'048;
  static constexpr std::size_t credentials_max = 2;

  std::string kind{};
  std::string group{};  ///< an ID; empty: none
  std::string tenant{}; ///< that of the group; empty: none
  bool enabled = true;
  std::string gateway{}; ///< another device of the tenant; empty: none
  text_map attributes{};
  std::vector<credential> credentials{};

  friend bool operator==(const device_settings&,
                         const device_settings&) = default;
};

/// One run of a node's process, as one shard names it.
struct node_run {
  /// Counts the starts of a single node at which devices were online.
  std::uint32_t generation = 0;
  std::uint32_t life = 0; ///< a `shard::node_life`

  friend bool operator==(const node_run&, const node_run&) = default;
};

enum class presence_status : std::uint8_t { never, online, offline };

/// Times are milliseconds since 1970, and 0 means never.
struct device_presence {
  presence_status status = presence_status::never;
  bool missing = false; ///< It has been offline for its kind's `missing_after`.
  std::int64_t connected_at_ms = 0;
  std::int64_t disconnected_at_ms = 0;
  std::string disconnect_reason{};
  std::string address{};
  std::uint64_t order = 0;      ///< see `presence_change::order`
  node_run node{};              ///< if it is online
  std::int64_t timer_at_ms = 0; ///< when it is missing, in the shard's time
  /// Its timer row is at this earlier time, because a return has left it there.
  std::int64_t early_timer_ms = 0;

  /// The time of the device's timer row.
  std::int64_t armed_at_ms() const noexcept {
    return early_timer_ms != 0 ? early_timer_ms : timer_at_ms;
  }
  /// @param may_stay  lets an earlier timer row stay in place.
  void set_timer(std::int64_t at_ms, bool may_stay) noexcept {
    const auto armed = armed_at_ms();
    early_timer_ms = may_stay && (at_ms == 0 || armed < at_ms) ? armed : 0;
    timer_at_ms = at_ms;
  }

  friend bool operator==(const device_presence&,
                         const device_presence&) = default;
};

struct shadow_entry {
  std::string name{}; ///< empty: the classic shadow
  /// The last version of a deleted shadow; 0: the shadow exists.
  std::uint64_t deleted_version = 0;

  friend bool operator==(const shadow_entry&, const shadow_entry&) = default;
};

/// A number of events for each ring of a timeline; see timeline.hpp.
using timeline_counts = std::array<std::uint64_t, 3>;

struct device {
  std::string name{};
  /// Tells the device from earlier ones with its name. It is never 0.
  std::uint64_t id = 0;
  std::uint64_t version = 0; ///< counts the changes of `settings`, from 1
  /// Changes whenever earlier logins become invalid. It is never 0.
  std::uint64_t login_version = 0;
  std::int64_t created_at_ms = 0;
  std::int64_t updated_at_ms = 0;
  device_settings settings{};
  device_presence presence{};
  std::vector<shadow_entry> shadows{};
  /// The highest version of the deleted shadows that `shadows` has dropped.
  std::uint64_t shadow_version_floor = 0;
  /// The jobs with a queued or running execution, the oldest first.
  std::vector<std::string> open_jobs{};
  timeline_counts timeline{}; ///< all events so far, also the replaced ones
  /// The certificate of its last connection, if that had one.
  std::optional<net::certificate_facts> certificate{};

  friend bool operator==(const device&, const device&) = default;
};

/// The devices of a group, a kind or a shard. The rest of `total` has never
/// connected.
struct device_counts {
  std::uint64_t total = 0;
  std::uint64_t online = 0;
  std::uint64_t offline = 0;
  std::uint64_t missing = 0; ///< a part of `offline`
  std::uint64_t disabled = 0;

  device_counts& operator+=(const device_counts& other) noexcept {
    total += other.total;
    online += other.online;
    offline += other.offline;
    missing += other.missing;
    disabled += other.disabled;
    return *this;
  }
  friend bool operator==(const device_counts&, const device_counts&) = default;
};

/// What one device adds to the counts.
inline device_counts counts_of(const device& one) noexcept {
  const auto status = one.presence.status;
  return {1, status == presence_status::online ? 1U : 0U,
          status == presence_status::offline ? 1U : 0U,
          one.presence.missing ? 1U : 0U, one.settings.enabled ? 0U : 1U};
}

/// What a shard always has in memory about its devices.
struct device_totals {
  struct node_count {
    node_run node{};
    std::uint64_t online = 0; ///< not 0

    friend bool operator==(const node_count&, const node_count&) = default;
  };
  device_counts counts{};
  std::vector<node_count> nodes{};
  std::uint64_t last_number = 0;   ///< the last `id` or `login_version`
  std::uint32_t generation = 0;    ///< see `node_run`
  std::int64_t clock_lead_ms = 0;  ///< the wall clock minus the shard's time
  std::uint32_t waiting_lists = 0; ///< the rows of `waiting_receipts`

  friend bool operator==(const device_totals&, const device_totals&) = default;
};

/// A shard's copy of the parts of a kind that its commands depend on.
struct kind_policy {
  std::string name{};
  std::uint64_t revision = 0;        ///< Only a higher one replaces the copy.
  std::uint32_t missing_after_s = 0; ///< 0: never
  std::string reported_schema{};     ///< a JSON Schema; empty: none
  std::string desired_schema{};

  friend bool operator==(const kind_policy&, const kind_policy&) = default;
};

} // namespace troupe::devices
