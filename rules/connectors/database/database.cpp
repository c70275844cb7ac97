#include "rules/connectors/database/database.hpp"

#include "rules/connectors/connector.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {
namespace {

bool is_plain_name(std::string_view name) {
  return is_word(name) && name.size() < 64 && std::isdigit(name.front()) == 0;
}

bool is_table_name(std::string_view name) {
  const auto dot = name.find('.');
  return is_plain_name(name.substr(0, dot))
         && (dot == std::string_view::npos
             || is_plain_name(name.substr(dot + 1)));
}

class database_connection final : public connection {
public:
  database_connection(const database_options& options, database_log_in log_in,
                      history_fence* fence)
    : options_{options},
      log_in_{log_in},
      fence_{fence} {}

  outcome check(std::stop_token stop) override {
    auto result = without_records(stop, [&] {
      session_->ping({options_.connect_timeout, stop});
    });
    // An idle cluster sets and finds fences too. A failure is left for a batch
    // to report, because the connector may never need its cursor table.
    if (result.what == outcome::kind::done && fence_ != nullptr)
      without_records(stop, [&] {
        const patience limit{options_.connect_timeout, stop};
        if (has_cursor_table_ || session_->has_cursor_table(limit))
          check_fence(limit);
      });
    return result;
  }

  outcome check(const action& of, std::stop_token stop) override {
    return without_records(stop, [&] {
      session_->examine(static_cast<const sql_action&>(of),
                        {options_.connect_timeout, stop});
    });
  }

  outcome send(const action& of, std::string_view sink,
               std::span<const record> what, std::stop_token stop) override {
    const auto& statement = static_cast<const sql_action&>(of);
    const patience limit{options_.request_timeout, stop};
    cursors at{sink, what};
    auto result = without_records(stop, [&] {
      if (!at.empty() && !has_cursor_table_)
        provide_cursor_table(limit);
      begin(statement, at, limit);
    });
    if (result.what != outcome::kind::done)
      return result;
    result =
      attempt([&] { session_->commit(statement, at.advance(what), at, limit); },
              {&options_.password, 1});
    if (result.what == outcome::kind::rejected) // its halves come next
      without_records(stop, [&] { session_->roll_back(limit); });
    else if (result.what != outcome::kind::done)
      session_.reset();
    return result;
  }

  // A transaction makes a proxy choose the primary, and not a lagging replica.
  outcome compare_cursors(const action& of, std::string_view sink,
                          std::span<const record> last,
                          const std::stop_token& stop) override {
    const patience limit{options_.request_timeout, stop};
    cursors at{sink, last};
    return without_records(stop, [&] {
      if (!has_cursor_table_)
        provide_cursor_table(limit);
      begin(static_cast<const sql_action&>(of), at, limit);
      session_->roll_back(limit);
      at.find_losses();
    });
  }

private:
  /// Logs in if need be, for work whose failure is not the fault of a record.
  outcome without_records(const std::stop_token& stop,
                          const std::function<void()>& work) {
    auto result = attempt(
      [&] {
        if (!session_) {
          has_cursor_table_ = false;
          session_ = log_in_(options_, {options_.connect_timeout, stop});
        }
        work();
      },
      {&options_.password, 1});
    if (result.what == outcome::kind::rejected)
      result.what = outcome::kind::misconfigured;
    if (result.what != outcome::kind::done)
      session_.reset();
    return result;
  }

  void provide_cursor_table(const patience& limit) {
    try {
      if (!session_->has_cursor_table(limit))
        session_->add_cursor_table(limit);
      check_fence(limit);
      has_cursor_table_ = true;
    } catch (const failure& failed) {
      if (failed.kind == outcome::kind::unavailable)
        throw;
      throw misconfigured(std::string{failed.what()}
                          + "; the user needs SELECT, INSERT and UPDATE on: "
                          + create_cursor_table(options_.cursor_table));
    }
  }

  /// Stores this cluster's fence if need be, in a transaction of its own: two
  /// batches that both raised their shared lock would deadlock.
  void check_fence(const patience& limit) {
    if (fence_ == nullptr
        || !fence_->needs_update(session_->read_fence(*fence_, limit)))
      return;
    // This throws if a newer recovery has come first.
    fence_->needs_update(session_->lock_fence(*fence_, limit));
    session_->commit_fence(*fence_, limit);
  }

  void begin(const sql_action& statement, cursors& at, const patience& limit) {
    // Messages that were not stored need no cursor table.
    auto* fence = at.empty() ? nullptr : fence_;
    const auto stored = session_->begin(statement, at, fence, limit);
    // The failure ends the session, and the next one writes the fence.
    if (fence != nullptr && fence->needs_update(stored))
      throw unavailable("the row with the sink " + fence->name()
                        + " and the shard -1 in " + options_.cursor_table
                        + " was changed or deleted, and is written again");
  }

  const database_options& options_;
  database_log_in log_in_;
  history_fence* fence_; ///< null outside a cluster
  std::unique_ptr<database_session> session_;
  bool has_cursor_table_ = false; ///< as `session_` has seen
};

class database_connector final : public connector {
public:
  database_connector(database_options options, sql_dialect dialect,
                     database_log_in log_in)
    : options_{std::move(options)},
      dialect_{dialect},
      log_in_{log_in} {}

  std::unique_ptr<connection> open() const override {
    return std::make_unique<database_connection>(options_, log_in_,
                                                 fence_.get());
  }

  void set_fence(const std::shared_ptr<history_fence>& fence) override {
    fence_ = fence;
  }

  std::unique_ptr<action> make_action(const boost::json::object& parameters,
                                      std::size_t) const override {
    return std::make_unique<sql_action>(text_of(parameters, "sql"), dialect_);
  }

private:
  database_options options_;
  sql_dialect dialect_;
  database_log_in log_in_;
  std::shared_ptr<history_fence> fence_;
};

} // namespace

database_options::database_options(const boost::json::object& checked,
                                   sql_dialect dialect)
  : sql_server_options{checked, dialect},
    cursor_table{text_of(checked, "cursor_table")},
    connect_timeout{duration_of(checked, "connect_timeout")},
    request_timeout{duration_of(checked, "request_timeout")} {
  if (!is_table_name(cursor_table))
    throw bad_setting{
      "cursor_table: must be TABLE or SCHEMA.TABLE, of letters, "
      "digits and _, such as troupe_cursors"};
}

std::string select_fence(const std::string& table, const history_fence& fence) {
  return "SELECT sequence, item, received_ms FROM " + table + " WHERE sink='"
         + fence.name() + "' AND shard=-1";
}

std::string fence_values(const history_fence& fence) {
  auto text = "('" + fence.name() + "',-1";
  for (const auto& number : fence.own())
    text += ',' + number;
  return text + ')';
}

std::unique_ptr<connector> make_database_connector(database_options options,
                                                   sql_dialect dialect,
                                                   database_log_in log_in) {
  return std::make_unique<database_connector>(std::move(options), dialect,
                                              log_in);
}

} // namespace troupe::rules::connectors
