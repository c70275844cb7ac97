#pragma once
// The rules of `rewrite.rules`, which change topics and filters.

#include "auth/identity.hpp"
#include "base/result.hpp"
#include "protocol/sent_filters.hpp"

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

class tenant_table;
struct rewrite_rule;

/// The first rule whose source filter matches decides about a topic. A tenant's
/// topic is rewritten behind its prefix, also when the head office names it.
/// Any thread may use the rules once they are added.
class topic_rewrites {
public:
  /// Each topic is compared with all of them.
  static constexpr std::size_t rules_max = 100;

  /// Borrowed for one call.
  struct client {
    auth::identity who; ///< Its mountpoint begins with the tenant's prefix.
    std::string_view tenant{};
    const tenant_table* tenants = nullptr;
  };
  struct publication {
    std::string topic{}; ///< empty: no rule has changed it
    /// It has left the listener's mountpoint, and has the tenant's prefix.
    bool is_unmounted = false;
  };

  /// Appends a rule with `action`, `source_topic`, `re` and `dest_topic`.
  base::result<void> add(const std::map<std::string, std::string>& entry);

  /// The rules see the listener's mountpoint, but not `$delayed/SECONDS/`.
  base::result<publication> of_publication(std::string_view topic,
                                           const client& from) const;
  /// The rules see neither the mountpoint nor a prefix such as `$share/NAME/`.
  /// @returns empty text if no rule has changed the filter.
  base::result<std::string> of_subscription(std::string_view text,
                                            const client& from) const;
  /// Reverses the rules, for a subscription that was stored without
  /// `knows_sent`. @returns null if no rule yields the filter.
  protocol::sent_filters_ptr guess_sent(std::string_view filter,
                                        const client& from) const;

private:
  std::vector<std::shared_ptr<const rewrite_rule>> publish_;
  std::vector<std::shared_ptr<const rewrite_rule>> subscribe_;
};

} // namespace troupe::actors
