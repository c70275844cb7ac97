#pragma once
// libmariadb, with waiting that ends.

#include "net/drivers/sql_server.hpp"

#include <map>

struct st_mysql;
struct st_mysql_stmt;

namespace troupe::net::drivers {

/// How MySQL gets a parameter.
enum class bound_as : char {
  text = 't',
  integer = 'i',
  decimal = 'd',
  floating = 'f',
};

struct mysql_parameter {
  const std::string* value = nullptr; ///< borrowed; null is NULL
  bound_as type = bound_as::text;
};

/// A connection to MySQL or MariaDB. All calls throw `failure`.
class mysql_client {
public:
  using rows = std::vector<std::vector<std::string>>;

  mysql_client(const sql_server_options& options, const patience& limit);

  /// Runs statements up to the first that fails, in one round trip.
  /// @returns the rows of them all.
  rows query(const std::string& sql, const patience& limit);
  /// `text` as a literal.
  std::string quoted(std::string_view text) const;

  bool is_prepared(const std::string& sql) const {
    return prepared_.contains(sql);
  }
  /// Anew, if it is prepared already.
  void prepare(const std::string& sql, const patience& limit);
  /// The columns of a prepared statement. They are not known for a CALL.
  std::vector<std::string> columns_of(const std::string& sql) const;
  /// Prepares it if need be.
  /// A value that the server has changed to fit its column is `rejected`.
  void execute(const std::string& sql, std::span<const mysql_parameter> with,
               const patience& limit);
  /// Prepares a query if need be, and runs it with the values bound as text.
  row_set select(const std::string& sql, std::span<const std::string> values,
                 const patience& limit);

private:
  /// Prepares, binds and executes; the caller reads the results.
  st_mysql_stmt* start(const std::string& sql,
                       std::span<const mysql_parameter> with,
                       const patience& limit);
  void refuse_changed_values(const patience& limit);

  struct closer {
    void operator()(st_mysql* link) const;
    void operator()(st_mysql_stmt* statement) const;
  };

  // Destroyed after the link, when closing them sends nothing.
  std::map<std::string, std::unique_ptr<st_mysql_stmt, closer>> prepared_;
  std::unique_ptr<st_mysql, closer> link_;
};

} // namespace troupe::net::drivers
