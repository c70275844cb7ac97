#pragma once
// One page of a sorted list, from rows that come in any order.

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::base {

/// Keeps the rows with the smallest keys after a cursor. It has every row whose
/// key lies between the cursor and `cut`, so a row can sum up many inputs.
template <class Row>
class first_rows {
public:
  using table = std::map<std::string, Row, std::less<>>;

  /// Fewer than `limit` rows are kept if their keys are very long.
  first_rows(std::string after, std::size_t limit)
    : after_(std::move(after)),
      limit_(limit),
      bytes_max_(std::max(limit * 256, std::size_t{4} << 20)) {
    assert(limit != 0);
  }

  bool wants(std::string_view key) const noexcept {
    return key > after_ && (cut_.empty() || key < cut_);
  }
  /// Finds or makes a row, which stays valid until the next change.
  /// @returns null if the key does not belong to the page.
  Row* at(std::string_view key) {
    if (!wants(key))
      return nullptr;
    const auto [place, is_new] = rows_.try_emplace(std::string{key});
    bytes_ += is_new ? key.size() : 0;
    while (rows_.size() > limit_ || (bytes_ > bytes_max_ && rows_.size() > 1))
      drop_last();
    return wants(key) ? &place->second : nullptr;
  }
  /// Ends the page before `key`, because the input has not covered it.
  void cut_at(std::string_view key) {
    if (!wants(key))
      return;
    while (!rows_.empty() && rows_.rbegin()->first >= key)
      drop_last();
    cut_ = key;
  }

  /// The first key that was left out; empty: the page ends the list.
  const std::string& cut() const noexcept { return cut_; }
  table& rows() noexcept { return rows_; }

private:
  void drop_last() {
    cut_ = std::move(rows_.extract(std::prev(rows_.end())).key());
    bytes_ -= cut_.size();
  }

  std::string after_;
  std::size_t limit_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0; ///< of the keys
  std::string cut_;
  table rows_;
};

} // namespace troupe::base
