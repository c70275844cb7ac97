#pragma once
// The rows of a large fleet, derived from those of a few real devices.

#include "shard/state/rows.hpp"

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::bench {

struct stored_row {
  std::string key;
  std::string value;

  friend bool operator==(const stored_row&, const stored_row&) = default;
};
/// By family, and in the order of their keys.
using family_rows =
  std::array<std::vector<stored_row>, shard::row_family_names.size()>;

/// The rows of the only shard of one replica.
struct seed_rows {
  family_rows of_devices; ///< Their keys have a device's name.
  family_rows others;
};

/// A copy of a device gets its name by a number in place of the zeros that end
/// the prefix. The name keeps its length, so it can be replaced in any encoded
/// row. Copy 0 is the device itself.
class row_copies {
public:
  using row_sink = std::function<void(const stored_row&)>;

  /// @param prefix  begins the name of every device, as in `atm-00000`.
  /// @throws std::invalid_argument
  row_copies(std::string prefix, std::uint32_t count);

  bool is_of_device(shard::row_family family, std::string_view key) const;

  /// Chooses the rows to be copied. Call it once, before the functions below.
  /// @throws std::invalid_argument  unless all devices are offline, and no
  ///                                message is stored for them.
  void take_seed(const seed_rows& seed);
  /// Gives the copies of a family's rows to `to`, in the order of their keys.
  void for_each(shard::row_family family, const row_sink& to) const;
  /// The other rows of a replica, with counts that include the copies.
  family_rows recount(family_rows others) const;

private:
  void rename(const stored_row& from, std::string_view prefix,
              stored_row& to) const;
  std::string prefix_of(std::uint32_t copy) const;
  void renumber_filter(shard::row_family family, stored_row& row,
                       std::uint32_t copy) const;
  void copy_known_logins(const std::vector<stored_row>& applied);
  void recount_applied(stored_row& row) const;

  std::string prefix_;
  std::size_t digits_ = 0;
  std::uint32_t count_;
  family_rows seed_;
  /// Each copy has this many filter numbers.
  std::uint32_t filter_span_ = 0;
  /// How many devices hold each filter that has no device's name.
  std::map<std::uint32_t, std::uint64_t> common_filters_;
  std::vector<stored_row> known_logins_;
};

} // namespace troupe::bench
