#pragma once
// Errors that several operations report.

#include "base/result.hpp"
#include "server/text/text.hpp"

#include <string>
#include <string_view>

namespace troupe::admin::ops {

inline base::error invalid(std::string message) {
  return {base::error_kind::invalid, std::move(message)};
}
inline base::error not_found(std::string message) {
  return {base::error_kind::not_found, std::move(message)};
}
inline base::error conflict(std::string message) {
  return {base::error_kind::conflict, std::move(message)};
}
inline base::error unavailable(std::string message) {
  return {base::error_kind::unavailable, std::move(message)};
}

/// A change of the cluster metadata was not committed in time.
inline base::error no_majority() {
  return unavailable("no majority of the cluster's nodes answers; the change "
                     "may take effect when there is one");
}

/// Replaces a `not_found` that a node without a quorum cannot be sure of.
inline base::error unknown_without_majority() {
  return unavailable("no majority of the cluster's nodes answers, so this node "
                     "cannot tell whether the object exists; try again later "
                     "or ask another node");
}

/// A user's text in quotation marks, safe to print.
inline std::string in_quotes(std::string_view text) {
  return '"' + server::printable(text) + '"';
}

/// A user's text as one word of a log line.
inline std::string log_word(std::string_view text) {
  return server::one_word(server::shortened(text, 256));
}

/// A name and its tenant, as `troupe ctl` takes them.
inline std::string log_name(std::string_view name, std::string_view tenant) {
  return log_word(name)
         + (tenant.empty() ? "" : " --namespace " + log_word(tenant));
}

} // namespace troupe::admin::ops
