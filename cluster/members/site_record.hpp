#pragma once
// Which site of a cluster is active, and the switchover in progress (ADR 44).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::cluster::members {

enum class switch_phase : std::uint8_t {
  none,
  preparing, ///< The future standby nodes learn all shards.
  moving,    ///< The votes go to the target site, shard by shard.
  returning, ///< The switchover is cancelled, and the votes go back.
};

/// Returns the name of the enumerator.
std::string_view name_of(switch_phase phase) noexcept;

/// Whether `name` consists of letters, digits, `.`, `_`, `@` and `-`.
bool is_site_name(std::string_view name) noexcept;

/// A record of the cluster metadata. A cluster without it has no sites, which
/// the default value describes.
struct site_record {
  static constexpr std::string_view key = "cluster/sites";

  /// The site that serves clients. It changes at the end of a switchover.
  std::string active{};
  switch_phase phase = switch_phase::none;
  std::string target{}; ///< of the switchover; empty in the phase `none`

  /// Returns nothing if `record` is not the result of `text`.
  static std::optional<site_record> parse(std::string_view record);
  std::string text() const;

  /// Whether the nodes of `site` serve no clients. A node without a site
  /// belongs to the active one.
  bool is_standby(std::string_view site) const noexcept {
    return !active.empty() && !site.empty() && site != active;
  }

  friend bool operator==(const site_record&, const site_record&) = default;
};

} // namespace troupe::cluster::members
