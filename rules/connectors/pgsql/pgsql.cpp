// PostgreSQL: a batch is one transaction of two round trips, three with COPY.

#include "base/secrets.hpp"
#include "net/drivers/pgsql_client.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/database/database.hpp"

#include <cstring>

namespace troupe::rules::connectors {
namespace {

constexpr auto pgsql_settings = with_pgsql_hosts(database_settings);

constexpr std::size_t rows_per_insert = 50;
/// Bytes; the server reads one piece while the next is made.
constexpr std::size_t copy_piece_size = 32 << 10;

// The server has to let go of the cursors of a node that has vanished, and a
// commit that it acknowledges has to be on its disk. Versions before 12 have
// no tcp_user_timeout.
constexpr auto set_up_transaction = R"(
  SELECT set_config('statement_timeout', $1, true),
    set_config('idle_in_transaction_session_timeout', $1, true),
    CASE WHEN current_setting('tcp_user_timeout', true) IS NOT NULL
      THEN set_config('tcp_user_timeout', $1, true) END,
    set_config('tcp_keepalives_idle', '10', true),
    set_config('tcp_keepalives_interval', '5', true),
    CASE current_setting('synchronous_commit')
      WHEN 'off' THEN set_config('synchronous_commit', 'local', true) END)";

// Rules (views have one) and triggers on INSERT (bit 4) other than BEFORE (2)
// EACH ROW (1) could tell many rows in a statement from one. COPY needs a real
// table without row security.
constexpr auto ways_into_table = R"(
  SELECT NOT relhasrules AND NOT EXISTS (SELECT FROM pg_trigger
      WHERE tgrelid = c.oid AND NOT tgisinternal AND tgtype & 7 IN (4, 5, 6)),
    relkind IN ('r', 'p') AND NOT relrowsecurity
  FROM pg_class c WHERE oid = to_regclass($1))";

std::vector<std::string> row_of(const pgsql_result& result, int row) {
  std::vector<std::string> fields(PQnfields(result.get()));
  for (int i = 0; i < std::ssize(fields); ++i)
    fields[i] = PQgetvalue(result.get(), row, i);
  return fields;
}

history_fence::numbers fence_in(const pgsql_result& result) {
  return PQntuples(result.get()) == 0 ? history_fence::numbers{}
                                      : row_of(result, 0);
}

// An advisory lock stands for the fence's row. A lock on the row itself would
// write to the disk in each batch, and overlapping batches would keep an update
// waiting for ever. The row is read by the next statement, with a new snapshot.
std::string advisory_lock(const std::string& function,
                          const history_fence& fence) {
  const auto key = std::stoll(fence.name().substr(0, 15), nullptr, 16);
  return "SELECT " + function + '(' + std::to_string(key) + ')';
}

bool is_true(const pgsql_result& result, int column) {
  const auto* value = PQgetvalue(result.get(), 0, column);
  return value != nullptr && *value == 't';
}

void append_copy_bytes(std::string& out, const std::string& bytes) {
  out += "\\\\x";
  out += base::to_hex(bytes);
}

void append_copy_text(std::string& out, const std::string& text) {
  constexpr std::string_view special{"\\\t\n\r\0", 5};
  constexpr const char* escaped[] = {"\\\\", "\\t", "\\n", "\\r", "\\000"};
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto plain = std::strcspn(text.c_str() + at, special.data());
    out.append(text, at, plain);
    at += plain;
    if (at < text.size())
      out += escaped[special.find(text[at])];
  }
}

class pgsql_session final : public database_session {
public:
  pgsql_session(const database_options& options, const patience& limit)
    : options_{options},
      client_{options, limit} {}

  void ping(const patience& limit) override {
    client_.query("SELECT 1");
    client_.results(limit);
  }

  void examine(const sql_action& statement, const patience& limit) override {
    set_up(options_.connect_timeout);
    client_.prepare(statement.text());
    client_.results(limit);
  }

  bool has_cursor_table(const patience& limit) override {
    query("SELECT to_regclass($1) IS NOT NULL", options_.cursor_table);
    return is_true(client_.results(limit).front(), 0);
  }

  void add_cursor_table(const patience& limit) override {
    // IF NOT EXISTS fails when two say it at once.
    client_.query("BEGIN");
    query("SELECT pg_advisory_xact_lock(hashtext($1))", options_.cursor_table);
    client_.query(create_cursor_table(options_.cursor_table));
    client_.query("COMMIT");
    client_.results(limit);
  }

  history_fence::numbers begin(const sql_action& statement, cursors& at,
                               const history_fence* fence,
                               const patience& limit) override {
    begin_read_committed();
    const auto with_fence =
      fence != nullptr ? query_fence("pg_advisory_xact_lock_shared", *fence)
                       : 0;
    // This locks the table: what is learnt of it holds until the commit.
    client_.prepare(statement.text());
    const auto types = client_.describe_prepared();
    const bool is_insert = statement.rows_max() > 1;
    const auto ways = is_insert ? query(ways_into_table, statement.table()) : 0;
    std::vector<std::size_t> with_cursors;
    if (const auto shard = at.shared()) {
      client_.query(upsert(shard->values()) + "NOTHING");
      with_cursors.push_back(
        client_.query(std::string{"SELECT "} + cursors::columns + " FROM "
                      + options_.cursor_table + " WHERE " + shard->condition()
                      + " FOR SHARE"));
    }
    if (!at.empty())
      with_cursors.push_back(client_.query(lock_cursors(at)));
    for (const auto& sql : {at.select_slots(options_.cursor_table),
                            at.select_inherited(options_.cursor_table)})
      if (!sql.empty())
        with_cursors.push_back(client_.query(sql));
    const auto results = client_.results(limit);

    takes_many_rows_ = is_insert && is_true(results[ways], 0);
    takes_copy_ = takes_many_rows_ && is_true(results[ways], 1);
    is_bytea_.resize(statement.parameter_count());
    for (int i = 0; i < std::ssize(is_bytea_); ++i)
      is_bytea_[i] = PQparamtype(results[types].get(), i) == bytea_oid;
    for (const auto index : with_cursors)
      for (int i = 0; i < PQntuples(results[index].get()); ++i)
        at.load(row_of(results[index], i));
    return fence != nullptr ? fence_in(results[with_fence])
                            : history_fence::numbers{};
  }

  void commit(const sql_action& statement, records fresh, const cursors& at,
              const patience& limit) override {
    const auto store = at.empty() ? "" : store_rows(at.values());
    const auto target = takes_copy_ ? statement.copy_target() : "";
    if (target.empty()) {
      execute(statement, fresh);
      client_.query(store);
      client_.query("COMMIT");
      client_.results(limit);
    } else {
      client_.begin_copy("COPY " + target + " FROM STDIN;" + store + ";COMMIT",
                         limit);
      copy(fresh);
      client_.end_copy(limit);
    }
  }

  void roll_back(const patience& limit) override {
    client_.query("ROLLBACK");
    client_.results(limit);
  }

  history_fence::numbers read_fence(const history_fence& fence,
                                    const patience& limit) override {
    client_.limit_statements(limit);
    const auto index =
      client_.query(select_fence(options_.cursor_table, fence));
    return fence_in(client_.results(limit).at(index));
  }

  history_fence::numbers lock_fence(const history_fence& fence,
                                    const patience& limit) override {
    begin_read_committed();
    const auto index = query_fence("pg_advisory_xact_lock", fence);
    return fence_in(client_.results(limit).at(index));
  }

  void commit_fence(const history_fence& fence,
                    const patience& limit) override {
    client_.query(store_rows(fence_values(fence)));
    client_.query("COMMIT");
    client_.results(limit);
  }

private:
  void begin_read_committed() {
    client_.query("BEGIN ISOLATION LEVEL READ COMMITTED");
    set_up(options_.request_timeout);
  }

  /// @returns the index of the result with the fence.
  std::size_t query_fence(const char* lock_function,
                          const history_fence& fence) {
    client_.query(advisory_lock(lock_function, fence));
    return client_.query(select_fence(options_.cursor_table, fence));
  }

  std::size_t query(const char* sql, const std::optional<std::string>& value) {
    pgsql_arguments with;
    with.add(value, false);
    return client_.query(sql, with);
  }

  void set_up(std::chrono::milliseconds timeout) {
    query(set_up_transaction, std::to_string(timeout.count()));
  }

  std::string upsert(const std::string& values) const {
    return "INSERT INTO " + options_.cursor_table + " AS c (" + cursors::columns
           + ") VALUES " + values + " ON CONFLICT (sink, shard) DO ";
  }

  // SELECT FOR UPDATE would not lock a row that is not there yet.
  std::string lock_cursors(const cursors& at) const {
    return upsert(at.values()) + "UPDATE SET item = c.item RETURNING "
           + cursors::columns;
  }

  std::string store_rows(const std::string& values) const {
    return upsert(values)
           + "UPDATE SET sequence = excluded.sequence, item = excluded.item, "
             "received_ms = excluded.received_ms";
  }

  void execute(const sql_action& statement, records rest) {
    const auto most =
      takes_many_rows_ ? std::min(rows_per_insert, statement.rows_max()) : 1;
    for (std::size_t prepared_rows = 0; !rest.empty();) {
      const auto rows = std::min(most, rest.size());
      if (std::exchange(prepared_rows, rows) != rows)
        client_.prepare(statement.text(rows));
      pgsql_arguments with;
      for (const auto* one : rest.first(rows))
        for (std::size_t i = 0; i < one->parts.size(); ++i)
          with.add(one->parts[i], is_bytea_[i]);
      client_.execute_prepared(with);
      rest = rest.subspan(rows);
    }
  }

  void copy(records fresh) {
    std::string lines;
    for (const auto* one : fresh) {
      append_line(lines, *one);
      if (lines.size() >= copy_piece_size) {
        client_.copy(lines);
        lines.clear();
      }
    }
    client_.copy(lines);
  }

  void append_line(std::string& out, const record& one) const {
    for (std::size_t i = 0; i < one.parts.size(); ++i) {
      if (!one.parts[i])
        out += "\\N";
      else if (is_bytea_[i])
        append_copy_bytes(out, *one.parts[i]);
      else
        append_copy_text(out, *one.parts[i]);
      out += i + 1 < one.parts.size() ? '\t' : '\n';
    }
  }

  const database_options& options_;
  pgsql_client client_;
  // What `begin` has learnt of the statement and its table.
  std::vector<bool> is_bytea_; ///< by parameter
  bool takes_many_rows_ = false;
  bool takes_copy_ = false;
};

std::unique_ptr<database_session> log_in(const database_options& options,
                                         const patience& limit) {
  return std::make_unique<pgsql_session>(options, limit);
}

std::unique_ptr<connector> make_pgsql(const boost::json::object& checked) {
  return make_database_connector({checked, sql_dialect::postgresql},
                                 sql_dialect::postgresql, log_in);
}

} // namespace

connector_type pgsql_type() {
  return {.name = "pgsql",
          .title = "PostgreSQL",
          .connector_settings = pgsql_settings,
          .action_parameters = database_parameters,
          .batch_size = 5'000,
          .make = make_pgsql};
}

connector_type timescale_type() {
  auto type = pgsql_type();
  type.name = "timescale";
  type.title = "TimescaleDB";
  return type;
}

} // namespace troupe::rules::connectors
