#include "actors/feed/held_leases.hpp"

#include <algorithm>

namespace troupe::actors {

held_leases::leases& held_leases::leases_of(const std::string& share_name,
                                            const std::string& filter) {
  const auto found = groups_.find(std::tie(share_name, filter));
  return found != groups_.end() ? found->second : groups_[{share_name, filter}];
}

bool held_leases::add(const group_message& arrived) {
  const auto added = leases_of(arrived.share_name, arrived.filter)
                       .try_emplace(arrived.position.sequence, false);
  size_ += added.second ? 1 : 0;
  return !added.first->second;
}

bool held_leases::add_missed(const shard::group_place& place) {
  const auto added = leases_of(place.share_name, place.filter)
                       .try_emplace(place.position.sequence, true);
  size_ += added.second ? 1 : 0;
  return added.second;
}

void held_leases::remove(const std::string& share_name,
                         const std::string& filter, std::uint64_t sequence) {
  if (const auto found = groups_.find(std::tie(share_name, filter));
      found != groups_.end())
    size_ -= found->second.erase(sequence);
}

std::vector<shard::fetch_read> held_leases::take_checks() {
  constexpr std::size_t read_max = 64;
  std::erase_if(groups_,
                [](const auto& group) { return group.second.empty(); });
  std::vector<shard::fetch_read> reads;
  if (open_checks_ != 0 || size_ < check_at_)
    return reads;
  for (const auto& [name, held] : groups_) {
    std::vector<std::uint64_t> sequences;
    sequences.reserve(held.size());
    for (const auto& lease : held)
      sequences.push_back(lease.first);
    std::sort(sequences.begin(), sequences.end());
    for (std::size_t i = 0; i < sequences.size(); ++i) {
      if (i % read_max == 0) {
        auto& read = reads.emplace_back();
        std::tie(read.share_name, read.filter) = name;
        read.limit = read_max;
      }
      reads.back().only.push_back(sequences[i]);
    }
  }
  open_checks_ = reads.size();
  return reads;
}

void held_leases::checked(const shard::fetch_read& read,
                          const shard::fetched_page& page) {
  for (const auto sequence : read.only)
    if (std::none_of(page.messages.begin(), page.messages.end(),
                     [sequence](const auto& found) {
                       return found.position.sequence == sequence;
                     }))
      remove(read.share_name, read.filter, sequence);
  if (--open_checks_ == 0)
    check_at_ = std::max(check_from, 2 * size_);
}

} // namespace troupe::actors
