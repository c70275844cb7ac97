#pragma once
// How PostgreSQL and MySQL are reached, and what a query returns.

#include "net/drivers/endpoint.hpp"
#include "net/drivers/login_gate.hpp"
#include "net/drivers/sql_tokens.hpp"
#include "net/drivers/tls.hpp"

namespace troupe::net::drivers {

/// They go with `tls_settings`.
inline constexpr auto sql_server_settings = std::to_array<setting>({
  {"server", setting::kind::text, "HOST or HOST:PORT.", "", true},
  {"database", setting::kind::text, "The name of the database.", "", true},
  {"username", setting::kind::text, "The user name.", "", true},
  {"password", setting::kind::secret, "The password of that user."},
});

/// `declared`, which has `sql_server_settings`, with PostgreSQL's choice among
/// several hosts.
template <std::size_t Size>
constexpr auto
with_pgsql_hosts(const std::array<setting, Size>& declared,
                 std::string_view otherwise = R"("read-write")") {
  auto all = joined(
    declared,
    std::to_array<setting>({
      {"target_session_attrs", setting::kind::text,
       "Which of the hosts is used: the first that allows writes, the first "
       "that is not a standby, or the first that answers.",
       otherwise, false, "read-write|primary|any"},
    }));
  std::ranges::find(all, "server", &setting::name)->help =
    "HOST or HOST:PORT, or several of them separated by commas.";
  return all;
}

struct sql_server_options {
  /// @param checked  by `sql_server_settings` and `tls_settings`.
  /// @throws bad_setting
  sql_server_options(const boost::json::object& checked, sql_dialect dialect);

  std::vector<endpoint> servers;    ///< at least one
  std::string target_session_attrs; ///< of PostgreSQL
  std::string database;
  std::string username;
  std::string password;
  tls_options tls;
  login_gate gate;
};

/// The result of a query as text. NULL is nullopt.
struct row_set {
  /// More rows are a failure: the query probably lacks its condition.
  static constexpr std::size_t rows_max = 10'000;

  std::vector<std::string> columns;
  std::vector<std::vector<std::optional<std::string>>> rows;
  /// Whether each column has a type in which SQL writes truth values: a
  /// boolean in PostgreSQL, or an integer in MySQL.
  std::vector<bool> is_flag{};
  bool has_bit_column = false; ///< MySQL's type BIT
};

/// @throws failure  if `count` is above `row_set::rows_max`.
void demand_few_rows(std::size_t count);

} // namespace troupe::net::drivers
