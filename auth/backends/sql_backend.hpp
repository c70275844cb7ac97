#pragma once
// What the authenticators and ACL sources of PostgreSQL and MySQL share.

#include "auth/backends/emqx4_dialect.hpp"
#include "auth/backends/emqx4_replies.hpp"
#include "auth/backends/sql_query.hpp"
#include "net/drivers/server_error.hpp"

namespace troupe::auth::backends {

inline constexpr auto sql_backend_settings = net::drivers::joined(
  net::drivers::sql_server_settings,
  std::to_array<net::drivers::setting>({
    {"query", net::drivers::setting::kind::text_template,
     "One statement that returns the user's row, or one row for each ACL rule. "
     "Placeholders such as ${username} are bound as parameters.",
     "", true},
  }),
  dialect_settings, database_timeouts, net::drivers::tls_settings,
  net::drivers::ignored("disable_prepared_statements", "prepare_statement",
                        "application_name"));

/// What an authenticator has besides `sql_backend_settings`.
inline constexpr auto sql_login_settings = net::drivers::joined(
  hash_settings,
  std::to_array<net::drivers::setting>({
    {"super_query", net::drivers::setting::kind::text_template,
     "In the dialect emqx4, the statement that is run after an allowed login. "
     "The integer 1 in MySQL, or the boolean true in PostgreSQL, marks a "
     "superuser."},
  }));

/// @tparam Session  a connection. It has the constant `dialect`, and the calls
///   `Session{server, limit}`, `prepare(sql, limit)`,
///   `select(query, purpose, values, limit)` and `describe(sql, limit)`, which
///   returns the columns if the server knows them.
template <class Session>
class sql_backend final : public backend {
public:
  sql_backend(const boost::json::object& checked, purpose used_for)
    : server_{checked, Session::dialect},
      timeouts_{checked},
      query_{net::drivers::text_of(checked, "query"), Session::dialect,
             used_for == purpose::authentication ? template_scope::login
                                                 : template_scope::client},
      sends_password_{has_password_placeholder(checked, "query")},
      is_emqx4_{is_emqx4(checked)} {
    if (used_for == purpose::authentication)
      scheme_.emplace(checked);
    if (const auto text = net::drivers::text_of(checked, "super_query");
        !text.empty())
      try {
        super_query_.emplace(text, Session::dialect, template_scope::client);
      } catch (const net::drivers::bad_setting& wrong) {
        throw net::drivers::bad_setting{std::string{"super_"} + wrong.what()};
      }
  }

  /// For `backend_type::make`.
  template <purpose UsedFor>
  static std::unique_ptr<backend> make(const boost::json::object& checked) {
    return std::make_unique<sql_backend>(checked, UsedFor);
  }

  std::vector<std::string> render(const client_values& client) const override {
    auto values = query_.values(client);
    if (super_query_)
      for (auto& value : super_query_->values(client))
        values.push_back(std::move(value));
    return values;
  }
  bool checks_password() const noexcept override { return scheme_.has_value(); }
  bool gates_anonymous() const noexcept override {
    return is_emqx4_ && is_mysql;
  }
  std::unique_ptr<backend_connection>
  connect(const std::stop_token& stop) const override {
    return std::make_unique<connection>(*this, stop);
  }
  std::vector<std::string> secrets() const override {
    return {server_.password};
  }

private:
  static constexpr bool is_mysql =
    Session::dialect == net::drivers::sql_dialect::mysql;

  class connection final : public backend_connection {
  public:
    connection(const sql_backend& owner, const std::stop_token& stop)
      : owner_{owner},
        session_{owner.server_,
                 net::drivers::patience{owner.timeouts_.connect, stop}} {}

    /// Preparing the query reveals a missing table or column.
    void check(const std::stop_token& stop) override {
      session_.prepare(owner_.query_.text(), {owner_.timeouts_.request, stop});
    }

    void test(const std::stop_token& stop) override {
      const net::drivers::patience limit{owner_.timeouts_.request, stop};
      const auto columns = session_.describe(owner_.query_.text(), limit);
      if (columns && owner_.is_emqx4_)
        demand_emqx4_columns(*columns, owner_.chain(), is_mysql);
      else if (columns)
        demand_columns(*columns, owner_.chain());
      if (owner_.super_query_)
        session_.prepare(owner_.super_query_->text(), limit);
    }

    reply ask(const query& question, const std::stop_token& stop) override {
      const net::drivers::patience limit{owner_.timeouts_.request, stop};
      const std::span<const std::string> values{question.values};
      const auto count = owner_.query_.parameter_count();
      const auto found =
        net::drivers::without_echo(owner_.sends_password_, [&] {
          return session_.select(owner_.query_, owner_.chain(),
                                 values.first(count), limit);
        });
      if (owner_.is_emqx4_ && !found.rows.empty())
        demand_emqx4_columns(found.columns, owner_.chain(), is_mysql);
      if (!owner_.scheme_)
        return owner_.is_emqx4_ ? emqx4_acl_reply(found)
                                : acl_reply(rules_in(found));
      if (!owner_.is_emqx4_)
        return login_reply(found, *owner_.scheme_, question.password);
      auto login = emqx4_login_reply(found, *owner_.scheme_, question.password);
      if (owner_.super_query_ && login.what == decision::allow)
        ask_superuser(values.subspan(count), stop, login);
      return login;
    }

  private:
    /// As in EMQX 4, the login stays allowed if the server refuses this query.
    void ask_superuser(std::span<const std::string> values,
                       const std::stop_token& stop, reply& login) {
      try {
        const auto found =
          session_.select(*owner_.super_query_, purpose::authentication, values,
                          {owner_.timeouts_.request, stop});
        login.who.superuser = found.rows.size() == 1
                              && found.rows[0].size() == 1 && found.is_flag[0]
                              && found.rows[0][0] == (is_mysql ? "1" : "true");
      } catch (const net::drivers::server_error& failed) {
        if (failed.kind == net::drivers::outcome::kind::unavailable)
          throw;
        login.flaw = "super_query: "
                     + (failed.kind == net::drivers::outcome::kind::rejected
                          ? failed.summary
                          : failed.what());
      }
    }

    const sql_backend& owner_;
    Session session_;
  };

  purpose chain() const noexcept {
    return scheme_ ? purpose::authentication : purpose::authorization;
  }

  net::drivers::sql_server_options server_;
  timeouts timeouts_;
  sql_query query_;
  bool sends_password_;
  bool is_emqx4_;
  std::optional<sql_query> super_query_;
  std::optional<hash_scheme> scheme_; ///< of an authenticator
};

} // namespace troupe::auth::backends
