#pragma once
// Whose fault an error of a database is. One that is not known here makes the
// sink wait, since that loses nothing.

#include "net/drivers/failure.hpp"

namespace troupe::net::drivers {

/// @param sqlstate  empty if the error is not the server's.
/// @param routine   the server's function that has raised the error.
outcome::kind kind_of_pgsql_error(std::string_view sqlstate,
                                  std::string_view routine = {});
/// Of MySQL, MariaDB or OceanBase.
outcome::kind kind_of_mysql_error(unsigned number, std::string_view sqlstate,
                                  std::string_view message = {});
/// Of Redis's answer to a command that carries no record.
outcome::kind kind_of_redis_error(std::string_view error);

} // namespace troupe::net::drivers
