#pragma once
// The settings of a hook server, which are the JSON object of EMQX's API.

#include "base/result.hpp"
#include "net/drivers/endpoint.hpp"
#include "net/drivers/tls.hpp"

#include <boost/json/object.hpp>

namespace troupe::auth::hooks {

/// As `backends::validate`.
base::result<boost::json::object>
validate_hook_server(const boost::json::object& definition);

/// Where a server stands among the authenticators and the ACL sources.
enum class hook_position : std::uint8_t { first, before_acl_file, last };

struct hook_settings {
  /// @param checked  a result of `validate_hook_server`
  explicit hook_settings(const boost::json::object& checked);

  boost::json::object definition;
  std::string name;
  std::string url;
  std::chrono::milliseconds request_timeout;
  std::chrono::milliseconds outage_timeout = std::chrono::minutes{5};
  std::size_t pool_size = 8;
  std::size_t inflight_max;
  std::size_t queue_max;
  bool ignores_failures;
  bool checks_wills;
  bool may_lower_qos;
  hook_position position = hook_position::last;
};

struct hook_address {
  net::drivers::endpoint server;
  net::drivers::tls_options tls;
};

/// Reads the files of TLS.
/// @throws net::drivers::bad_setting
hook_address address_of(const boost::json::object& checked);

} // namespace troupe::auth::hooks
