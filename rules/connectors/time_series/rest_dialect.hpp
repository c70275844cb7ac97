#pragma once
// Databases whose answer over HTTP is JSON with a `code` of their own.

#include "rules/connectors/http/http_connector.hpp"

namespace troupe::rules::connectors {

struct rest_dialect {
  std::string_view title;        ///< of the database, for messages
  std::string_view content_type; ///< of requests
  std::int64_t success;          ///< the `code` that is no error
  std::string_view message_name; ///< the member that explains a `code`
  /// What is not known to be a record's fault is tried again: that loses
  /// nothing.
  outcome::kind (*kind_of)(std::int64_t code, std::string_view message);
  std::int64_t wrong_password; ///< the `code` of refused credentials

  /// @param rows_name  a member that stands for `code` in the answer to a
  /// query.
  /// @returns the body of the answer.
  /// @throws failure  also for the answer of another kind of server.
  std::string post(http_client& client, const std::string& target,
                   std::string body, const std::stop_token& stop,
                   std::string_view rows_name = {}) const;
};

} // namespace troupe::rules::connectors
