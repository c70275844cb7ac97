#pragma once
// The settings `method`, `url`, `headers` and `body` of an HTTP back end.

#include "auth/backends/request_template.hpp"
#include "net/drivers/http_client.hpp"

#include <boost/json/fwd.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace troupe::auth::backends {

/// Reads the URL in the setting `name`, the timeouts and the TLS settings.
/// `secrets` gets the credentials of the URL and the headers.
/// @throws net::drivers::bad_setting
net::drivers::http_options service_options(const boost::json::object& settings,
                                           const std::string& name);

/// Immutable and thread-safe.
class http_request_template {
public:
  /// Without the setting `method`, the request is a GET.
  /// @throws net::drivers::bad_setting
  http_request_template(const net::drivers::url& address,
                        const boost::json::object& settings,
                        template_scope scope);

  /// @returns the request target, the headers and the body.
  /// @throws std::invalid_argument  a value would change the meaning of the
  ///                                request, or JSON cannot hold it.
  std::vector<std::string> render(const client_values& client) const;
  /// @param rendered  a result of `render`.
  net::drivers::http_request
  request_of(const std::vector<std::string>& rendered) const;

private:
  using parts = std::vector<request_template::part>;

  bool is_post_;
  bool is_json_ = false;
  request_template target_{parts{}};
  request_template headers_{parts{}};
  request_template body_{parts{}};
};

} // namespace troupe::auth::backends
