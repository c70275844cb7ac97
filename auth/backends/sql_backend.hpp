#pragma once
// What the authenticators and ACL sources of PostgreSQL and MySQL share.

#include "auth/backends/database_replies.hpp"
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
  database_timeouts, net::drivers::tls_settings,
  net::drivers::ignored("disable_prepared_statements", "prepare_statement",
                        "application_name"));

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
      sends_password_{has_password_placeholder(checked, "query")} {
    if (used_for == purpose::authentication)
      scheme_.emplace(checked);
  }

  /// For `backend_type::make`.
  template <purpose UsedFor>
  static std::unique_ptr<backend> make(const boost::json::object& checked) {
    return std::make_unique<sql_backend>(checked, UsedFor);
  }

  std::vector<std::string> render(const client_values& client) const override {
    return query_.values(client);
  }
  bool checks_password() const noexcept override { return scheme_.has_value(); }
  std::unique_ptr<backend_connection>
  connect(const std::stop_token& stop) const override {
    return std::make_unique<connection>(*this, stop);
  }
  std::vector<std::string> secrets() const override {
    return {server_.password};
  }

private:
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
      if (const auto columns = session_.describe(
            owner_.query_.text(), {owner_.timeouts_.request, stop}))
        demand_columns(*columns, owner_.scheme_ ? purpose::authentication
                                                : purpose::authorization);
    }

    reply ask(const query& question, const std::stop_token& stop) override {
      const net::drivers::patience limit{owner_.timeouts_.request, stop};
      const auto found =
        net::drivers::without_echo(owner_.sends_password_, [&] {
          return session_.select(owner_.query_,
                                 owner_.scheme_ ? purpose::authentication
                                                : purpose::authorization,
                                 question.values, limit);
        });
      return owner_.scheme_
               ? login_reply(found, *owner_.scheme_, question.password)
               : acl_reply(rules_in(found));
    }

  private:
    const sql_backend& owner_;
    Session session_;
  };

  net::drivers::sql_server_options server_;
  timeouts timeouts_;
  sql_query query_;
  bool sends_password_;
  std::optional<hash_scheme> scheme_; ///< of an authenticator
};

} // namespace troupe::auth::backends
