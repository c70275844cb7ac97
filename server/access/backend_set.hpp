#pragma once
// The back ends that run on this node.

#include "auth/backends/runtime.hpp"
#include "server/access/chain_plan.hpp"

#include <map>
#include <memory>

namespace troupe::auth::hooks {
class hook_link;
class hook_runtime;
} // namespace troupe::auth::hooks

namespace troupe::server {

struct backend_report {
  chain_kind kind = chain_kind::authentication;
  std::string id;
  bool from_file = false;
  bool enabled = false; ///< A disabled back end has no status and no counters.
  auth::backends::link_status status{};
  auth::backends::link_stats stats{};

  /// `connected`, `connecting`, `disconnected` or `disabled`.
  std::string_view status_name() const;
  /// Whether it cannot be reached, or its last answer was an error.
  bool is_failing() const;
};

/// It belongs to the control thread, except for `stop` and `stop_hooks`.
class backend_set {
public:
  explicit backend_set(std::shared_ptr<auth::hooks::hook_runtime> hooks)
    : hook_runtime_(std::move(hooks)) {}

  /// Starts the enabled back ends among `links`, and retires the others. A back
  /// end goes on running if neither its definition nor its files have changed,
  /// and so keeps its cache and its connections.
  void follow(chain_kind kind, chain_links links,
              const auth::backends::link_options& options);

  const chain_links& links(chain_kind kind) const { return links_[kind]; }
  /// @returns null for a built-in or disabled link.
  auth::backends::backend_link* find(chain_kind kind,
                                     const std::string& id) const;
  /// Whether the chain has a back end, even a disabled one.
  bool has_definitions(chain_kind kind) const;
  bool mentions(std::string_view placeholder) const;
  /// The databases and directories that look an account up by nothing but the
  /// User Name and the Client Identifier. A service or a token may give one
  /// name to different accounts.
  std::vector<std::string> unambiguous_authenticators() const;
  std::vector<backend_report> reports() const;
  /// The enabled hook servers, in order.
  std::vector<std::shared_ptr<auth::hooks::hook_link>> hook_links() const;
  /// Whether a hook may accept a user whom no authenticator knows.
  bool has_late_login_hook() const;

  void reset_caches(chain_kind kind);
  void stop() { runtime_.stop(); }
  void stop_hooks();

private:
  struct running {
    std::string fingerprint; ///< the definition, and hashes of its files
    std::shared_ptr<auth::backends::backend_link> link;
  };

  auth::backends::runtime runtime_;
  std::shared_ptr<auth::hooks::hook_runtime> hook_runtime_;
  per_chain<chain_links> links_;
  per_chain<std::map<std::string, running>> running_; ///< by id
};

} // namespace troupe::server
