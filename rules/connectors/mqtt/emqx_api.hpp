#pragma once
// A client of another broker's `/api/v4`, which is EMQX 4's HTTP API.

#include "base/result.hpp"
#include "net/drivers/http_client.hpp"

#include <boost/json/value.hpp>

#include <optional>
#include <vector>

namespace troupe::rules::connectors {

/// Every request has this header, so that another Troupe does not forward it.
inline constexpr std::string_view no_forwarding_header = "Troupe-No-Forwarding";

/// Reads `api`, `api_key`, and the settings of `tls_settings` for `https://`.
/// @throws bad_setting
net::drivers::http_options emqx_api_options(const boost::json::object& link);

/// Calls block, and keep their connection. One thread at a time. A broker that
/// does not answer is `unavailable`, and never counts as "not found".
class emqx_api {
public:
  explicit emqx_api(net::drivers::http_options options,
                    std::stop_token stop = {});
  ~emqx_api();

  /// @param target  below `/api/v4`, such as `/clients?_page=2`. Encode its
  ///                values with `net::drivers::percent_encoded`.
  /// @returns the answer, whatever its `code` is.
  base::result<boost::json::object>
  ask(std::string_view method, std::string_view target, std::string body = {});
  /// Like `ask`, but a `code` other than 0 is the error `invalid`.
  base::result<boost::json::object>
  call(std::string_view method, std::string_view target, std::string body = {});
  /// The array `data` of a GET.
  base::result<boost::json::array> rows(std::string_view target);

  /// The rows of the running nodes. A release that is too old for a move is a
  /// `conflict`.
  base::result<boost::json::array> nodes();
  /// The value of a statistic, such as `delayed.count`, on each node.
  base::result<std::vector<std::uint64_t>> statistic(std::string_view name);
  /// The client's row, or nullopt if the client has no session.
  base::result<std::optional<boost::json::object>>
  client(std::string_view client_id);
  /// Rows with `topic` and `qos`, or none if the client has no session.
  base::result<boost::json::array> subscriptions(std::string_view client_id);

private:
  base::error failed(base::error_kind kind, const std::string& why) const;

  net::drivers::http_options options_;
  std::stop_token stop_;
  std::unique_ptr<net::drivers::http_client> http_;
};

} // namespace troupe::rules::connectors
