#pragma once
// The audit entries that can be listed, within a fixed size for each kind.

#include <boost/json/value.hpp>

#include <array>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

/// The prefix of the entries in the cluster metadata; the id follows it.
inline constexpr std::string_view audit_records = "api/audit/";

enum class audit_kind : std::uint8_t {
  change,        ///< by an administrator, over the API or with `troupe ctl`
  login,         ///< also a logout, and a viewer's change of their password
  login_failed,  ///< a wrong password, or a login that is locked
  unauthorized,  ///< a request that was refused before its caller was known
  forbidden,     ///< a known caller lacks a right
  consume,       ///< messages were fetched, acknowledged or read
  tenant_change, ///< by a tenant's administrator
};
/// In the order of `audit_kind`.
inline constexpr std::array<std::string_view, 7> audit_kind_names{
  "change",    "login",   "login_failed", "unauthorized",
  "forbidden", "consume", "tenant_change"};

/// Whether entries of the kind are never merged, and have the larger limits.
constexpr bool records_changes(audit_kind kind) noexcept {
  return kind == audit_kind::change || kind == audit_kind::tenant_change;
}

std::string_view to_string(audit_kind kind) noexcept;
std::optional<audit_kind> audit_kind_from(std::string_view name) noexcept;

/// @returns null if the line is not JSON.
boost::json::value parse_audit_line(std::string_view line);

/// One line of the audit log, with the fields that filters look at.
struct audit_entry {
  std::string id; ///< unique in the cluster; ids sort by time
  audit_kind kind = audit_kind::change;
  std::int64_t at_ms = 0;
  std::string who{};
  std::string from{};
  std::string method{};
  std::string path{};
  std::string node{};
  std::uint64_t status = 0;
  std::string line{}; ///< the whole entry as a JSON object

  /// Adds `id`, `kind`, `count` and `node` to a line of an earlier release,
  /// and leaves out `before` and `after` if they are too large to be listed.
  /// @param own_node  the node whose file has the line
  /// @returns nullopt if the line is damaged.
  static std::optional<audit_entry> parse(std::string_view line,
                                          std::string_view own_node);
};

/// An empty member matches every entry.
struct audit_filter {
  std::vector<audit_kind> kinds{};
  std::string who{};  ///< a substring
  std::string path{}; ///< a substring
  std::string from{};
  std::string method{};
  std::string node{};
  std::uint64_t status = 0;
  std::int64_t since_ms = 0;
  std::int64_t until_ms = std::numeric_limits<std::int64_t>::max();

  bool matches(const audit_entry& entry) const;
};

struct audit_page {
  std::vector<std::string> lines; ///< the newest first
  std::size_t count = 0;          ///< of the matching entries on all pages
};

/// Each kind has limits of its own, so entries that anybody can cause never
/// displace changes or logins, and tenants never displace the changes of the
/// head office. Not thread-safe.
class audit_index {
public:
  static constexpr std::size_t changes_max = 10'000;
  static constexpr std::size_t change_bytes_max = std::size_t{8} << 20;
  /// Of each other kind.
  static constexpr std::size_t events_max = 2'000;
  static constexpr std::size_t event_bytes_max = std::size_t{1} << 20;

  bool contains(const audit_entry& entry) const;
  /// Ignores an entry that it has already.
  /// @returns the ids of the oldest entries, which were dropped to make room.
  ///          The new entry may be one of them.
  std::vector<std::string> insert(audit_entry entry);
  audit_page find(const audit_filter& filter, std::size_t skip,
                  std::size_t limit) const;

private:
  struct partition {
    std::map<std::string, audit_entry> by_id;
    std::size_t bytes = 0;
  };
  std::array<partition, audit_kind_names.size()> partitions_;
};

} // namespace troupe::admin
