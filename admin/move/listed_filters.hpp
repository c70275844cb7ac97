#pragma once
// EMQX 4 lists a shared subscription like the path of a file. It drops empty
// levels, and shows `$share/desk//outlet/7` as the plain filter `/outlet/7`.

#include "rules/connectors/mqtt/emqx_api.hpp"

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace troupe::admin::move {

/// Whether `move.topics` covers all that a subscription can receive.
bool is_linked(const std::vector<std::string>& topics, std::string_view sent);

/// Finds the filters that clients have written. EMQX scans all subscriptions
/// for each question, so the answers are kept. One thread at a time.
class listed_filters {
public:
  /// @param groups  names of shared groups, separated by commas
  listed_filters(rules::connectors::emqx_api& api, std::string_view groups);

  /// Notes the group of a listed filter, since EMQX has no list of its groups.
  /// Call it before `exact`.
  void note_group(std::string_view listed);
  /// @returns `invalid` if the filter stays ambiguous.
  /// @throws net::drivers::failure
  base::result<std::string> exact(const std::string& client_id,
                                  const std::string& listed);

private:
  /// Client IDs with listed filters.
  using row_set = std::multiset<std::pair<std::string, std::string>>;

  const row_set& rows_with(const std::string& key, const std::string& value);
  bool knows_all_groups();

  rules::connectors::emqx_api& api_;
  std::set<std::string> groups_{"$queue"};
  std::map<std::string, row_set> answers_; ///< by query
  std::optional<bool> knows_all_groups_;
};

} // namespace troupe::admin::move
