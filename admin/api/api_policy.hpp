#pragma once
// The policy of a route, beside its `api_access`. A route declares each part in
// `api_call`, or leaves it `unset` and gets the default of its `api_subject`.

#include "admin/operations/access/api_scopes.hpp"

#include <cstdint>

namespace troupe::admin {

/// The pool of `api_workers` in which a route's blocking work runs.
enum class api_pool : std::uint8_t {
  unset,
  lookups, ///< reads of one object, and the default for a GET without a login
  lists,   ///< the default for other GETs
  exports,
  changes, ///< the default for other methods
  uploads, ///< the default for a streamed body
  probes,  ///< tests that wait for another server
  logins,  ///< the default for other methods without a login
  directory_logins,
  provider_logins,
};

/// What the audit log records of a change. Refusals, logins and reads of
/// payloads are recorded in any case.
enum class api_auditing : std::uint8_t {
  unset,
  /// The entry has the state before and after. The state before is the answer
  /// of the GET at the same path.
  full,
  /// The route's request and answer stay out of the log, because they are large
  /// or have payloads or secrets. A change still gets its entry.
  without_data,
  none, ///< The route changes nothing, although it is not a GET.
};

/// Whether `redact_answer` filters the answers of a blocking handler.
enum class api_redaction : std::uint8_t { unset, redacted, none };

/// What happens to a query parameter that the route does not declare.
enum class api_strictness : std::uint8_t {
  unset,
  /// It is refused, so that a misspelt filter cannot delete everything.
  strict,
  /// It is ignored. Programs for EMQX send parameters that Troupe lacks.
  lenient,
};

/// What a request names that `check_targets` checks, beyond the topics and
/// groups of `api_access::publish` and `api_access::consume`.
enum class api_target : std::uint8_t {
  none,
  /// The parameter `username`. With `api_access::people`, users of every role
  /// may use the route for their own name.
  own_user,
  /// The body's `response_topic`, to which the broker subscribes.
  response_topic,
  /// The parameter `topic`, to which a GET subscribes. That can consume
  /// messages, so the route also gets a stricter check for cross-site requests.
  subscription,
  /// The topic of a stored object, which only the handler learns. The handler
  /// checks it against `api_request::bound_topics`.
  stored_topic,
};

/// The policy of those routes of a subject that declare none of their own.
struct api_defaults {
  route_scope scope = route_scope::system;
  api_pool pool = api_pool::unset; ///< unset: by method, access and body
  api_auditing audit = api_auditing::full;
  api_redaction redaction = api_redaction::redacted;
  api_strictness strictness = api_strictness::strict;
};

} // namespace troupe::admin
