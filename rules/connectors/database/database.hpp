#pragma once
// What the connectors of SQL databases have in common.

#include "net/drivers/sql_server.hpp"
#include "rules/connectors/database/cursors.hpp"
#include "rules/connectors/database/sql_action.hpp"
#include "rules/connectors/history_fence.hpp"

namespace troupe::rules::connectors {

inline constexpr auto database_settings = joined(
  sql_server_settings,
  std::to_array<setting>({
    {"cursor_table", setting::kind::text,
     "The table that records which messages were written; it is created if it "
     "is missing.",
     R"("troupe_cursors")"},
    {"connect_timeout", setting::kind::duration,
     "How long logging in, or a health check, may take.", R"("15s")", false, "",
     100, 3'600'000},
    {"request_timeout", setting::kind::duration,
     "How long a batch may take before it is tried again.", R"("30s")", false,
     "", 100, 3'600'000},
  }),
  tls_settings, ignored("auto_reconnect", "disable_prepared_statements"));

inline constexpr auto database_parameters = joined(
  std::to_array<setting>({
    {"sql", setting::kind::text_template,
     "One statement. Each ${field} is bound as a parameter, NULL if missing.",
     "", true},
  }),
  ignored("undefined_vars_as_null"));

struct database_options : sql_server_options {
  /// @param checked  by `database_settings`.
  /// @throws bad_setting
  database_options(const boost::json::object& checked, sql_dialect dialect);

  std::string cursor_table; ///< needs no quotes
  std::chrono::milliseconds connect_timeout;
  std::chrono::milliseconds request_timeout;
};

/// One log-in to a database. All calls throw `failure`; it is of further use
/// only after `rejected` from `commit`, and `roll_back`.
class database_session {
public:
  using records = std::span<const record* const>;

  virtual ~database_session() = default;
  virtual void ping(const patience& limit) = 0;
  /// Has the server read the statement, without carrying it out.
  virtual void examine(const sql_action& statement, const patience& limit) = 0;
  virtual bool has_cursor_table(const patience& limit) = 0;
  virtual void add_cursor_table(const patience& limit) = 0;
  /// Examines the statement, begins a transaction, locks and loads `at`.
  /// @param fence  unless it is null, it is read first, under a shared lock.
  /// @returns the stored fence.
  virtual history_fence::numbers begin(const sql_action& statement, cursors& at,
                                       const history_fence* fence,
                                       const patience& limit) = 0;
  /// Writes the records and `at`, and commits.
  virtual void commit(const sql_action& statement, records fresh,
                      const cursors& at, const patience& limit) = 0;
  virtual void roll_back(const patience& limit) = 0;

  /// Returns the stored fence, without a lock.
  virtual history_fence::numbers read_fence(const history_fence& fence,
                                            const patience& limit) = 0;
  /// Begins a transaction that waits for the open batches of the whole lineage
  /// and holds back new ones. @returns the stored fence.
  virtual history_fence::numbers lock_fence(const history_fence& fence,
                                            const patience& limit) = 0;
  /// Writes this cluster's fence, and commits that transaction.
  virtual void commit_fence(const history_fence& fence,
                            const patience& limit) = 0;
};

/// The statement that reads the fence from a cursor table, where it is the row
/// of shard -1.
std::string select_fence(const std::string& table, const history_fence& fence);
/// This cluster's fence, in the form of `cursors::values`.
std::string fence_values(const history_fence& fence);

/// The options outlive the session. @throws failure
using database_log_in = std::unique_ptr<database_session> (*)(
  const database_options&, const patience&);

std::unique_ptr<connector> make_database_connector(database_options options,
                                                   sql_dialect dialect,
                                                   database_log_in log_in);

} // namespace troupe::rules::connectors
