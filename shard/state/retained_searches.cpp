#include "shard/state/retained_searches.hpp"

#include "shard/state/retained_index.hpp"
#include "shard/state/retained_scan.hpp"

#include <algorithm>
#include <cassert>
#include <memory>
#include <optional>
#include <utility>

namespace troupe::shard {

namespace {

constexpr std::size_t reads_per_step = 32;
// So many rows are examined in memory, and as many on the disk:
constexpr std::size_t examined_per_step = 8'192;
constexpr std::size_t examined_per_read = 1'024;

/// The keys of a sorted map, as a scan goes through them.
template <class Map>
class key_cursor final : public row_source::cursor {
public:
  explicit key_cursor(const Map& in) : rows_(in), at_(in.end()) {}
  void seek(std::string_view key) override { at_ = rows_.lower_bound(key); }
  void next() override { ++at_; }
  bool valid() const override { return at_ != rows_.end(); }
  std::string_view key() const override { return at_->first; }
  std::string_view value() const override { return {}; }

private:
  const Map& rows_;
  typename Map::const_iterator at_;
};

template <class Map>
std::unique_ptr<row_source::cursor> cursor_over(const Map& rows) {
  return std::make_unique<key_cursor<Map>>(rows);
}

} // namespace

void retained_searches::add(retained_read&& read, time_point now) {
  waiting_.push_back(std::move(read));
  if (is_idle())
    begin_step(now);
}

void retained_searches::begin_step(time_point now) {
  assert(step_.empty() && !waiting_.empty());
  const auto count = std::min(waiting_.size(), reads_per_step);
  const auto budget = std::min(examined_per_read, examined_per_step / count);
  retained_wants wants;
  for (; step_.size() < count; waiting_.pop_front()) {
    auto& running =
      step_.emplace_back(running_read{std::move(waiting_.front())});
    const auto& read = running.read;
    auto& search = wants.searches.emplace_back(
      retained_search{read.filter, read.after, read.limit, budget});
    search_memory(search, running);
    search.until = running.until;
  }
  stored_before_step_ = stored_;
  if (context_.options.has_disk)
    return context_.effects.read(std::move(wants));
  for (const auto& running : std::exchange(step_, {}))
    finish(running, {}, now);
}

void retained_searches::search_memory(const retained_search& search,
                                      running_read& into) const {
  into.until = scan_retained(
    [this](const std::string& from, const std::string&) {
      return is_retained_index_key(from) ? cursor_over(new_index_keys_)
                                         : cursor_over(rows_.rows());
    },
    {}, search, true,
    [&](std::string_view key, std::optional<std::string_view>) {
      if (rows_.peek(key) == nullptr)
        return true;
      if (into.resident_keys.size() == search.limit)
        return false;
      into.resident_keys.emplace_back(key);
      return true;
    });
}

void retained_searches::answer(retained_finds&& found, time_point now) {
  assert(found.pages.size() == step_.size());
  const auto step = std::exchange(step_, {});
  for (std::size_t i = 0; i < step.size(); ++i)
    if (!found.pages[i].is_unreadable) // The next leader is asked again.
      finish(step[i], std::move(found.pages[i]), now);
  if (is_idle() && !waiting_.empty())
    begin_step(now);
}

void retained_searches::finish(const running_read& running,
                               retained_finds::page&& stored,
                               time_point now) const {
  retained_page page;
  page.shard = context_.options.shard;
  page.token = running.read.token;
  page.next = stored.next.empty() ? running.until : stored.next;
  const auto& resident = rows_.rows();
  auto in_memory = running.resident_keys.begin();
  auto on_disk = stored.rows.begin();
  std::string_view last;
  while (true) {
    const bool memory_has_more = in_memory != running.resident_keys.end();
    const bool disk_has_more = on_disk != stored.rows.end();
    if (!memory_has_more && !disk_has_more)
      break;
    const bool is_stored =
      disk_has_more && (!memory_has_more || on_disk->first <= *in_memory);
    const std::string_view key = is_stored ? on_disk->first : *in_memory;
    if (!page.next.empty() && key > page.next)
      break;
    const auto* row = is_stored ? &on_disk++->second : nullptr;
    if (memory_has_more && *in_memory == key)
      ++in_memory;
    if (const auto newer = resident.find(key); newer != resident.end())
      row = newer->second.row ? &*newer->second.row : nullptr;
    if (row == nullptr || row->message->expired(now))
      continue;
    if (page.rows.size() == running.read.limit) {
      page.next = last;
      break;
    }
    page.rows.push_back({row->message, row->sequence});
    last = key;
  }
  context_.effects.retained(running.read.who, std::move(page));
}

void retained_searches::note_topic(const std::string& key, bool exists) {
  for (auto& index_key : retained_index_keys(key))
    if (exists)
      new_index_keys_.insert_or_assign(std::move(index_key),
                                       context_.applied.index);
    else
      new_index_keys_.erase(index_key);
}

std::uint64_t retained_searches::note_stored(std::uint64_t stored) {
  if (std::exchange(stored_, stored) < stored)
    std::erase_if(new_index_keys_, [stored](const auto& entry) {
      return entry.second < stored;
    });
  // The step may have read the disk before the later changes were there.
  return is_idle() ? stored : std::min(stored, stored_before_step_);
}

} // namespace troupe::shard
