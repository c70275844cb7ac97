#pragma once
// The stored texts of the audit log; see docs/formats/audit.md. Replicas must
// agree on all of them, so a change needs a cluster version.

#include "shard/audit/audit_records.hpp"

#include <optional>
#include <string_view>

namespace troupe::shard {

/// A `put_record_command` with this key stores no record, but appends the
/// entries in its value.
inline constexpr std::string_view audit_batch_key = "audit/append";
inline constexpr std::string_view audit_limits_key = "audit/limits";
/// An `audit_item::writer` follows it.
inline constexpr std::string_view audit_mark_prefix = "audit/marks/";
/// In the name of a chain's stream, the sort follows it.
inline constexpr std::string_view audit_stream_prefix = "$audit/";

inline constexpr char audit_separator = '\x1f';

/// Appends a text and the separator. Control characters become `?`, and a long
/// text is cut.
void add_audit_field(std::string& to, std::string_view text);
/// Removes the first field, and returns it without the separator.
std::string_view take_audit_field(std::string_view& from) noexcept;

// A *rank* is a text that identifies an entry, and sorts the newest one first.

inline constexpr std::size_t audit_rank_size = 34;
/// Sorts between the entries of this millisecond and all later ones.
std::string audit_rank_at(std::int64_t at_ms);
std::string audit_rank(std::int64_t at_ms, std::string_view id);

/// The fields that filters read. Each index key has them, so that a search
/// reads only the entries that it returns. All are borrowed.
struct audit_summary {
  std::string_view rank, kind, status, method, from, node, who, path;

  static audit_summary parse(std::string_view text) noexcept;
  std::string text() const;
};

/// Ignores the filter's tenant and device.
bool matches_audit_summary(const audit_filter& filter,
                           std::string_view summary) noexcept;
bool matches_audit_entry(const audit_filter& filter, std::string_view summary,
                         std::string_view tenant,
                         std::string_view devices) noexcept;

/// Whether a sort of entries is kept by time, and not within a small quota.
constexpr bool is_administrative(std::string_view sort) noexcept {
  return sort == "change" || sort == "login";
}
std::string audit_chain_name(std::string_view tenant, std::string_view sort);

/// The value of the record `audit_limits_key`. The sizes apply to each chain.
struct audit_limits {
  std::int64_t retention_ms = std::int64_t{180} * 86'400'000;
  std::uint64_t administrative_bytes = std::uint64_t{4} << 30;
  std::uint64_t frequent_bytes = std::uint64_t{64} << 20;

  /// An empty text gives the defaults.
  static audit_limits parse(const std::string& text);
  std::string text() const;
};

/// Tells which entries of one writer are stored. The files of a node and the
/// metadata records of earlier versions each have consecutive entries, and are
/// sent in ascending order, so one range for each of the two is enough.
class audit_mark {
public:
  /// @param text  empty if there is no record yet.
  explicit audit_mark(const std::string& text);
  std::string text() const;

  bool covers(const audit_item& item) const noexcept;
  /// The item is not covered yet.
  void add(const audit_item& item) noexcept;

private:
  struct range {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
  };
  range from_node_;
  range from_records_;
};

/// The members that link an entry to the one before it in its chain.
struct audit_seal {
  std::uint64_t sequence = 0;
  std::string previous{};
  std::string hash{};
};
/// Adds the members to a JSON object, and sets `seal.hash`.
std::string seal_audit_line(std::string_view line, std::string_view chain,
                            audit_seal& seal);
/// @returns nullopt unless the line has a seal, and matches its hash.
std::optional<audit_seal> check_audit_seal(std::string_view line);

} // namespace troupe::shard
