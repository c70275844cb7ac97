#pragma once
// A vector whose entries are found by a pointer in them.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Few entries are looked through; from `few` on a table knows where each is.
/// Not thread-safe.
/// @tparam Key  member of `Entry`: a pointer that no two entries share, and
///              that does not change.
template <class Entry, auto Key>
class keyed_list {
public:
  static constexpr std::size_t few = 32;

  Entry* find(const void* key) noexcept {
    if (places_) {
      const auto at = places_->find(key);
      return at == places_->end() ? nullptr : &entries_[at->second];
    }
    for (auto& x : entries_)
      if (x.*Key == key)
        return &x;
    return nullptr;
  }
  Entry& push_back(Entry&& x) {
    if (entries_.size() == entries_.capacity()) // most have one or two
      entries_.reserve(entries_.size() + 1 + entries_.size() / 4);
    entries_.push_back(std::move(x));
    if (places_)
      places_->emplace(entries_.back().*Key, last());
    else if (entries_.size() == few)
      make_places();
    return entries_.back();
  }
  /// The last entry takes the place of `x`.
  void erase(Entry& x) {
    if (places_) {
      places_->erase(x.*Key);
      if (&x != &entries_.back())
        (*places_)[entries_.back().*Key] =
          static_cast<std::uint32_t>(&x - entries_.data());
    }
    if (&x != &entries_.back())
      x = std::move(entries_.back());
    entries_.pop_back();
  }
  void clear() noexcept {
    entries_.clear();
    places_.reset();
  }

  bool empty() const noexcept { return entries_.empty(); }
  std::size_t size() const noexcept { return entries_.size(); }
  auto begin() noexcept { return entries_.begin(); }
  auto end() noexcept { return entries_.end(); }
  auto begin() const noexcept { return entries_.begin(); }
  auto end() const noexcept { return entries_.end(); }

private:
  using table = std::unordered_map<const void*, std::uint32_t>;
  std::uint32_t last() const noexcept {
    return static_cast<std::uint32_t>(entries_.size() - 1);
  }
  void make_places() {
    places_ = std::make_unique<table>();
    for (std::uint32_t i = 0; i <= last(); ++i)
      places_->emplace(entries_[i].*Key, i);
  }

  std::vector<Entry> entries_;
  std::unique_ptr<table> places_; ///< null: there are few
};

} // namespace troupe::actors
