#pragma once
// libpq, with waiting that ends.

#include "net/drivers/sql_server.hpp"

#include <libpq-fe.h>

namespace troupe::net::drivers {

inline constexpr Oid bytea_oid = 17;

using pgsql_result = std::unique_ptr<PGresult, void (*)(PGresult*)>;

/// Values of parameters, borrowed.
struct pgsql_arguments {
  /// @param binary  the parameter is a `bytea`.
  /// @throws failure  `rejected`: no other type holds a zero byte.
  void add(const std::optional<std::string>& value, bool binary);

  std::vector<const char*> values;
  std::vector<int> lengths;
  std::vector<int> formats;
};

/// A connection. All calls throw `failure`. Statements have no names, so
/// nothing outlasts a transaction: neither behind a pooler, nor when a table is
/// altered.
class pgsql_client {
public:
  /// Connects to the first host that meets `target_session_attrs`.
  pgsql_client(const sql_server_options& options, const patience& limit);

  // These add a request to a pipeline. @returns the index of its result.
  std::size_t query(const std::string& sql, const pgsql_arguments& with = {});
  std::size_t prepare(const std::string& sql);
  std::size_t describe_prepared();
  std::size_t execute_prepared(const pgsql_arguments& with);
  /// Has the server give up the pipeline's later statements at the deadline.
  /// One that waits for a lock would otherwise outlive its closed connection.
  void limit_statements(const patience& limit);
  /// Ends the pipeline: one round trip. Throws the first error.
  std::vector<pgsql_result> results(const patience& limit);

  /// Runs one query in one round trip; the server gives it up at the deadline
  /// too. A boolean is `true` or `false`, a `bytea` its bytes, and an array of
  /// texts or integers is JSON.
  /// @throws unfit_parameter  after which the connection can still be used.
  row_set select(const std::string& sql,
                 std::span<const std::optional<std::string>> values,
                 const patience& limit);

  /// @param sql  statements, of which one is `COPY … FROM STDIN`.
  void begin_copy(const std::string& sql, const patience& limit);
  void copy(std::string_view data);
  /// Waits for the statements after the COPY, too.
  void end_copy(const patience& limit);

private:
  void connect_to_any(const sql_server_options& options, const patience& limit);
  void connect_to_host(const sql_server_options& options,
                       const endpoint& server, const patience& limit);
  void connect(const sql_server_options& options, const endpoint& server,
               const std::string& address, const patience& limit);
  PGconn* pipeline();
  std::size_t queued(int sent);
  /// Null after the last one of a request.
  pgsql_result next_result(const patience& limit);
  void demand(bool success) const;

  std::unique_ptr<PGconn, void (*)(PGconn*)> link_{nullptr, PQfinish};
  std::size_t queued_ = 0;
};

} // namespace troupe::net::drivers
