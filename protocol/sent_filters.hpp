#pragma once
// What a client has asked for, where a rewrite rule has changed its filter.

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::protocol {

/// The filters that have led to one subscription, without the mountpoint and
/// `$share/NAME/`.
struct sent_filters {
  /// Each may be a call of an ACL back end. The oldest one gives way.
  static constexpr std::size_t count_max = 16;

  std::vector<std::string> texts;
  /// The stored record does not have them, so they come from reversed rules.
  /// Without `texts`, any filter may have been sent.
  bool is_guess = false;

  bool has(std::string_view text) const {
    return texts.empty()
           || std::find(texts.begin(), texts.end(), text) != texts.end();
  }
};

/// Null: the client has sent only the subscription's own filter.
using sent_filters_ptr = std::shared_ptr<const sent_filters>;

} // namespace troupe::protocol
