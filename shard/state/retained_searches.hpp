#pragma once
// The searches for retained messages that run beside a shard's log.

#include "shard/state/resident_table.hpp"
#include "shard/state/shard_context.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

namespace troupe::shard {

/// Answers the reads of filters with wildcards, in the order of their arrival.
/// A *step* examines a limited number of rows for each of a few reads, first in
/// memory and then on the disk, and answers each with a page, which may be
/// empty. A long search thus goes back to the end of the queue after each page.
///
/// Entries are applied while the disk is read. A page has the rows' values at
/// the time of the answer, so it is never older than a message sent before it.
/// It may lack a topic that got its first message during the step.
class retained_searches {
public:
  /// @param rows  the retained messages in memory.
  retained_searches(shard_context& context,
                    const resident_table<retained_row>& rows)
    : context_(context),
      rows_(rows) {}

  void add(retained_read&& read, time_point now);
  /// Ends the step that has asked the disk, and begins the next one.
  void answer(retained_finds&& found, time_point now);
  bool is_idle() const noexcept { return step_.empty(); }

  /// A topic has got or lost its retained message.
  void note_topic(const std::string& key, bool exists);
  /// The disk has the rows as of the entry `stored`.
  /// @returns the entry up to which changed rows may leave memory.
  std::uint64_t note_stored(std::uint64_t stored);

private:
  struct running_read {
    retained_read read;
    std::vector<std::string> resident_keys{}; ///< the matches in memory
    std::string until{}; ///< Memory was searched up to here; empty: to the end.
  };

  void begin_step(time_point now);
  void search_memory(const retained_search& search, running_read& into) const;
  void finish(const running_read& running, retained_finds::page&& stored,
              time_point now) const;

  shard_context& context_;
  const resident_table<retained_row>& rows_;
  std::deque<retained_read> waiting_;
  std::vector<running_read> step_;
  /// The index's keys for the topics that the disk may lack, each with the
  /// entry of the last flush before the topic was added.
  std::map<std::string, std::uint64_t, std::less<>> new_index_keys_;
  std::uint64_t stored_ = 0;
  std::uint64_t stored_before_step_ = 0;
};

} // namespace troupe::shard
