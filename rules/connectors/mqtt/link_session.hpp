#pragma once
// What the source of `[move]` keeps track of besides its messages.

#include "base/background_task.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/mqtt/emqx_api.hpp"

#include <set>

namespace troupe::rules::connectors {

/// Follows the source's session at the other broker for one connection. EMQX
/// tells a client nothing when its queue overflows, so a thread asks the API.
class link_session {
public:
  /// Reads the notes of earlier runs, and stores those of this one.
  /// @throws failure
  link_session(source_host& host, const http_options& api,
               const std::string& client_id,
               const std::vector<std::string>& topics, bool has_resumed);

  /// Whether an earlier run had a session, which the other broker has lost.
  bool was_lost() const { return was_lost_; }
  /// The filters of earlier runs that are no longer linked.
  const std::set<std::string>& stale_filters() const { return stale_filters_; }
  /// Hands the API's latest answer to the host. For the source's thread.
  /// @throws failure
  void report();

private:
  source_host& host_;
  boost::json::object notes_;
  bool was_lost_ = false;
  std::set<std::string> stale_filters_;
  std::mutex mutex_; ///< guards the next one
  std::optional<base::result<std::optional<boost::json::object>>> answer_;
  std::optional<emqx_api> api_; ///< belongs to the thread
  base::background_task task_;
};

} // namespace troupe::rules::connectors
