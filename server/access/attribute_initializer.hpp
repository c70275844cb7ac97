#pragma once
// `mqtt.client_attrs_init`: client attributes from expressions of the rules'
// SQL.

#include "auth/identity.hpp"
#include "base/result.hpp"
#include "config/values.hpp"
#include "protocol/types.hpp"

#include <functional>

namespace troupe::server {

/// Takes a client and the User Properties of its CONNECT. It is thread-safe and
/// does not wait. An expression that fails or has no value sets nothing.
using attribute_initializer = std::function<auth::client_attributes(
  const auth::identity&, protocol::bytes_view)>;

/// @param entries  tables with `expression` and `set_as_attr`.
/// @returns an empty function if there are no entries.
base::result<attribute_initializer>
make_attribute_initializer(const config::table_list& entries);

} // namespace troupe::server
