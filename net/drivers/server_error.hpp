#pragma once
// Failures that quote a server, and how to keep a secret out of them.

#include "net/drivers/failure.hpp"

namespace troupe::net::drivers {

/// In a reason, the words after this can repeat a message. The log and viewers
/// do not get them.
inline constexpr std::string_view echo_mark = "; the server says: ";

/// A failure whose reason has the server's own words.
struct server_error : failure {
  server_error(outcome::kind of, const std::string& reason,
               std::string without_quote)
    : failure{of, reason, std::move(without_quote)} {}
};

/// The server cannot convert a bound value to the type of its parameter.
struct unfit_parameter : server_error {
  unfit_parameter(const server_error& failed, std::size_t position)
    : server_error{failed},
      index{position} {}

  std::size_t index; ///< of the parameter, from 0
};

/// Returns `request()`. If the request has a password, or one of its values is
/// rejected, its failure does not quote the server. Masking would not be
/// enough, because servers repeat a value in parts, escaped or in hexadecimal.
template <class Request>
auto without_echo(bool has_password, const Request& request) {
  try {
    return request();
  } catch (const server_error& failed) {
    if (!has_password && failed.kind != outcome::kind::rejected)
      throw;
    throw failure{failed.kind,
                  failed.summary
                    + " (the server's message is left out, because it could "
                      "repeat "
                    + (has_password ? "a password)" : "a value)")};
  }
}

} // namespace troupe::net::drivers
