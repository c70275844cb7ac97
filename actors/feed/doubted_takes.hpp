#pragma once
// QoS 2 messages of shared groups whose sessions asked for them within a gap.

#include "shard/records.hpp"

#include <cstdint>
#include <vector>

namespace troupe::actors {

/// The session's shard has either told the group that such a message is done,
/// or refused it to a former owner. Once the group has had that shard's outbox,
/// returning the message is right in both cases, because the group ignores the
/// return of one that is done. Not thread-safe.
class doubted_takes {
public:
  /// @param forwarded  the end of the outbox for the group's shard.
  void add(const shard::group_place& place, std::uint64_t forwarded) {
    open_.push_back({place, forwarded});
  }
  /// The feed has reported the refusal after all.
  void remove(const shard::group_place& place) {
    std::erase_if(open_, [&](const take& known) {
      return known.place.position.shard == place.position.shard
             && known.place.position.sequence == place.position.sequence
             && known.place.share_name == place.share_name
             && known.place.filter == place.filter;
    });
  }
  void confirm(shard::cursor up_to) {
    for (auto& known : open_)
      if (known.place.position.shard == up_to.shard
          && known.forwarded <= up_to.sequence)
        known.forwarded = 0;
  }
  /// The messages to return. Call it only when a summary is delivered in full.
  std::vector<shard::group_place> take_due() {
    std::vector<shard::group_place> due;
    std::erase_if(open_, [&](const take& known) {
      if (known.forwarded == 0)
        due.push_back(known.place);
      return known.forwarded == 0;
    });
    return due;
  }

private:
  struct take {
    shard::group_place place;
    std::uint64_t forwarded = 0; ///< 0: the outbox is confirmed
  };
  std::vector<take> open_;
};

} // namespace troupe::actors
