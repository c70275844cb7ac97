#pragma once
// The tenants' parts of the stored messages that a sweep finds.

#include "shard/state/shard_reader.hpp"

#include <map>

namespace troupe::shard {

/// A message counts for the tenant of its topic, whoever it is stored for. So
/// one filter of the head office can hold the messages of many tenants.
class tenant_backlog {
public:
  /// @param bytes  has an entry for each tenant, and receives the sums.
  tenant_backlog(const shard_reader& in, tenant_counts& bytes)
    : in_(in),
      bytes_(bytes) {}

  /// A message in a row of its own.
  void add_message(const protocol::message& message);
  /// A page of the current filter.
  void add_page(const page_row& page);
  /// Ends the current filter.
  /// @param read  the bytes that are kept of the added pages.
  /// @param unread  the estimated bytes of the pages from `unread_from` on.
  void end_filter(std::uint32_t filter, std::uint64_t read,
                  std::uint64_t unread, std::uint64_t unread_from);

private:
  /// Adds a page to the mix, as if it had `weight` bytes.
  void mix_in(const page_row& page, double weight);
  /// Adds pages from all over the rest of a filter to the mix.
  void sample(std::uint32_t filter, std::uint64_t from);
  /// Divides the bytes in the proportions of the mix, and empties the mix.
  void divide(std::uint64_t bytes);

  const shard_reader& in_;
  tenant_counts& bytes_;
  std::map<std::uint64_t*, double> mix_; ///< by the entry of `bytes_`
  double mix_total_ = 0;                 ///< includes the head office
};

} // namespace troupe::shard
