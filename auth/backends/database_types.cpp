#include "auth/backends/backend.hpp"

namespace troupe::auth::backends {

// Each is defined in the source of its system.
void add_pgsql_types(std::vector<backend_type>& all);
void add_mysql_types(std::vector<backend_type>& all);
void add_redis_types(std::vector<backend_type>& all);
void add_ldap_types(std::vector<backend_type>& all);

std::vector<backend_type> database_types() {
  std::vector<backend_type> all;
#ifdef TROUPE_WITH_POSTGRESQL
  add_pgsql_types(all);
#endif
#ifdef TROUPE_WITH_MYSQL
  add_mysql_types(all);
#endif
#ifdef TROUPE_WITH_REDIS
  add_redis_types(all);
#endif
#ifdef TROUPE_WITH_LDAP
  add_ldap_types(all);
#endif
  return all;
}

} // namespace troupe::auth::backends
