#pragma once
// The types of back ends in this build, and the settings that they all have.

#include "auth/backends/backend.hpp"

namespace troupe::auth::backends {

backend_type http_authenticator_type();
backend_type http_source_type();
backend_type jwt_type();

/// A valid definition.
struct parsed_definition {
  boost::json::object settings; ///< with their defaults
  std::shared_ptr<const backend> target;
};

base::result<parsed_definition>
parse_definition(purpose used_for, const boost::json::object& definition);

} // namespace troupe::auth::backends
