#pragma once
// Requests to one web server, over a connection that is kept.

#include "rules/connectors/http/url.hpp"
#include "rules/connectors/tls.hpp"

namespace troupe::rules::connectors {

struct http_options {
  url base;
  tls_options tls;
  std::chrono::milliseconds connect_timeout;
  std::chrono::milliseconds request_timeout;
  std::string username{}; ///< not empty: Basic authentication
  std::string password{};
  std::vector<std::string> secrets{}; ///< which no reason may have
};

struct http_request {
  std::string method = "POST";
  std::string target{};  ///< path and query, encoded
  std::string headers{}; ///< `name: value`, each ended by a line feed
  std::string body{};
};

struct http_response {
  long status = 0;
  std::string body{}; ///< its first 64 KiB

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

} // namespace troupe::rules::connectors
