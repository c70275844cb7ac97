// The authenticator and the ACL source of PostgreSQL.
#include "auth/backends/sql_backend.hpp"
#include "net/drivers/pgsql_client.hpp"

namespace troupe::auth::backends {
namespace {

// A standby can answer these queries too.
constexpr auto pgsql_source_settings =
  net::drivers::with_pgsql_hosts(sql_backend_settings, R"("any")");
constexpr auto pgsql_login_settings =
  net::drivers::joined(pgsql_source_settings, hash_settings);

class pgsql_session {
public:
  static constexpr auto dialect = net::drivers::sql_dialect::postgresql;

  pgsql_session(const net::drivers::sql_server_options& server,
                const net::drivers::patience& limit)
    : client_{server, limit} {}

  void prepare(const std::string& sql, const net::drivers::patience& limit) {
    client_.limit_statements(limit);
    client_.prepare(sql);
    client_.results(limit);
  }

  net::drivers::row_set select(const std::string& sql,
                               std::span<const std::string> values,
                               const net::drivers::patience& limit) {
    return client_.select(sql, values, limit);
  }

private:
  net::drivers::pgsql_client client_;
};

} // namespace

void add_pgsql_types(std::vector<backend_type>& all) {
  using pgsql_backend = sql_backend<pgsql_session>;
  all.push_back({purpose::authentication, "password_based:postgresql",
                 "PostgreSQL", pgsql_login_settings,
                 pgsql_backend::make<purpose::authentication>});
  all.push_back({purpose::authorization, "postgresql", "PostgreSQL",
                 pgsql_source_settings,
                 pgsql_backend::make<purpose::authorization>});
}

} // namespace troupe::auth::backends
