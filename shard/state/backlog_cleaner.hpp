#pragma once
// Deletes the stored messages that nobody needs any more.

#include "shard/state/filter_state.hpp"
#include "shard/state/row_writer.hpp"
#include "shard/state/shard_context.hpp"

#include <map>
#include <utility>
#include <vector>

namespace troupe::shard {

/// Asks the disk which pages and messages can go, one question at a time, and
/// deletes them with the next changes.
class backlog_cleaner {
public:
  explicit backlog_cleaner(shard_context& context) : context_(context) {}

  /// Has the filter's pages up to a sequence deleted.
  void clean(filter_state& row, std::uint64_t up_to);
  /// Counts the messages on the disk before their pages go, and reports them.
  void count_later(owed_messages&& owed) { owed_.push_back(std::move(owed)); }
  /// See `shard_state_machine::sweep`.
  void sweep(time_point now, bool whose, tenant_counts tenants);
  void answer(clean_finds&& found);
  const std::vector<clean_finds::pin>& pins() const noexcept { return pins_; }
  const tenant_counts& tenant_bytes() const noexcept { return tenant_bytes_; }

  void take_changes(std::uint64_t index, row_writer& to);
  /// The disk has the changes up to `index`, so the next question may be asked.
  void stored(std::uint64_t index, time_point now);
  std::size_t change_count() const noexcept {
    return cleaned_.pages.size() + cleaned_.pruned.size()
           + cleaned_.messages.size();
  }

private:
  enum class cleaning : std::uint8_t { idle, asked, answered };

  void ask_to_clean(time_point now);
  bool has_uncounted_page(const clean_finds& found) const;

  shard_context& context_;
  std::map<std::uint32_t, std::uint64_t> to_clean_; ///< by filter, up to
  clean_finds cleaned_;                             ///< to be deleted
  std::vector<owed_messages> owed_;                 ///< for the next question
  std::vector<clean_finds::pin> pins_;
  std::map<std::uint32_t, std::uint64_t> expiry_places_; ///< see `clean_finds`
  filter_hints hints_;
  tenant_counts sweep_tenants_; ///< for the next sweep
  tenant_counts tenant_bytes_;  ///< as of the last sweep
  cleaning cleaning_ = cleaning::idle;
  std::uint64_t cleaned_with_ = 0; ///< applied index; 0: not yet
  bool sweep_ = false;
  bool sweep_whose_ = false;
  bool is_time_behind_ = false; ///< the log's time, when the sweep began
};

} // namespace troupe::shard
