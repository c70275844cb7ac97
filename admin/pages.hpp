#pragma once
// The answers of the HTTP listener, without sockets.

#include "server/monitoring/metrics.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace troupe::admin {

/// The data that pages are made of.
struct page_sources {
  std::string node_name;
  /// Whether the node is ending: nothing else is asked then.
  std::function<bool()> stopping;
  std::function<server::observation()> observe;
  /// Why no client should come now; empty, or not set: it may.
  std::function<std::string()> unready{};
  /// What the node, which has not started yet, does or waits for. Nothing else
  /// is asked then. Not set: it has started.
  std::function<std::string()> starting{};
  /// Whether a drain or rebalance moves clients away. It may be unset.
  std::function<bool()> draining{};
  /// Whether the node is in the standby site. It may be unset.
  std::function<bool()> standby{};
};

struct page {
  unsigned status = 200;
  std::string_view content_type = "text/plain; charset=utf-8";
  std::string body;
};

/// Whether `answer_page` has something else than 404 for this path.
bool is_page(std::string_view path) noexcept;

/// @param method  as in the request line; GET and HEAD are served.
/// @param target  path and query, as in the request line.
page answer_page(std::string_view method, std::string_view target,
                 const page_sources& from);

} // namespace troupe::admin
