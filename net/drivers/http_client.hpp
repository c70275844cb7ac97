#pragma once
// Requests to one web server, over a connection that is kept.

#include "net/drivers/tls.hpp"
#include "net/drivers/url.hpp"

namespace troupe::net::drivers {

struct http_options {
  url base;
  tls_options tls;
  std::chrono::milliseconds connect_timeout;
  std::chrono::milliseconds request_timeout;
  std::string username{}; ///< not empty: Basic authentication
  std::string password{};
  std::vector<std::string> secrets{}; ///< which no reason may have
  std::size_t response_max = std::size_t{64} << 10; ///< bytes of a body
  /// Not empty: the user name and password are an access key of S3, and sign
  /// the requests for this region.
  std::string aws_region{};
  /// Not 0: a request fails if no byte moves for this long.
  std::chrono::seconds stall_timeout{0};
};

/// Reads `connect_timeout`, `request_timeout` and `tls_settings`.
/// @throws bad_setting  also in a build without libcurl.
http_options http_options_of(const boost::json::object& checked, url base);

struct http_request {
  std::string method = "POST";
  std::string target{};  ///< path and query, encoded
  std::string headers{}; ///< `name: value`, each ended by a line feed
  std::string body{};
};

struct http_response {
  long status = 0;
  std::string body{}; ///< at most its first `response_max` bytes
  std::string content_type{};
  bool truncated = false; ///< the body was longer
  std::string etag{};
  std::string redirect{}; ///< the absolute URL of a redirect; mostly empty

  /// @throws failure  of the kind that the status means, unless it is 2xx.
  void demand_success() const;
};

/// Follows no redirect and uses no proxy: requests go to the server that was
/// named, and nowhere else. One thread at a time.
class http_client {
public:
  /// @throws failure
  explicit http_client(const http_options& options);
  ~http_client();

  /// @throws failure  there is no answer.
  http_response ask(const http_request& request, const std::stop_token& stop);

private:
  struct handles;
  std::unique_ptr<handles> curl_;
};

} // namespace troupe::net::drivers
