#pragma once
// libmariadb, with waiting that ends.

#include "rules/connectors/database/database.hpp"

struct st_mysql;
struct st_mysql_stmt;

namespace troupe::rules::connectors {

/// A connection to MySQL or MariaDB. All calls throw `failure`.
class mysql_client {
public:
  using rows = std::vector<std::vector<std::string>>;

  mysql_client(const database_options& options, const patience& limit);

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
  /// Prepares it if need be. The parts of all records are its parameters.
  /// A value that the server has changed to fit its column is `rejected`.
  void execute(const std::string& sql, database_session::records with,
               const patience& limit);

private:
  void refuse_changed_values(const patience& limit);

  struct closer {
    void operator()(st_mysql* link) const;
    void operator()(st_mysql_stmt* statement) const;
  };

  // Destroyed after the link, when closing them sends nothing.
  std::map<std::string, std::unique_ptr<st_mysql_stmt, closer>> prepared_;
  std::unique_ptr<st_mysql, closer> link_;
};

} // namespace troupe::rules::connectors
