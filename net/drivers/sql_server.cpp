#include "net/drivers/sql_server.hpp"

#include "net/drivers/failure.hpp"

namespace troupe::net::drivers {
namespace {

std::vector<endpoint> parse_servers(const std::string& list,
                                    std::uint16_t default_port) {
  constexpr std::size_t servers_max = 16;
  const auto names = split(list, ',');
  if (names.empty() || names.size() > servers_max)
    throw bad_setting{"server: must name between 1 and 16 hosts"};
  std::vector<endpoint> servers;
  servers.reserve(names.size());
  for (const auto name : names)
    servers.push_back(parse_endpoint(name, default_port, "server"));
  return servers;
}

} // namespace

sql_server_options::sql_server_options(const boost::json::object& checked,
                                       sql_dialect dialect)
  : servers{parse_servers(text_of(checked, "server"),
                          dialect == sql_dialect::mysql ? 3306 : 5432)},
    target_session_attrs{text_of(checked, "target_session_attrs")},
    database{text_of(checked, "database")},
    username{text_of(checked, "username")},
    password{secret_of(checked, "password")},
    tls{tls_options_of(checked)},
    gate{"sql", text_of(checked, "server"), username, password} {
  if (dialect != sql_dialect::mysql)
    return;
  if (servers.size() > 1)
    throw bad_setting{"server: must be one host; for a fail-over, use a name "
                      "or a proxy that follows the primary"};
  if (tls.verify && !tls.server_name.empty()
      && tls.server_name != servers.front().host)
    throw bad_setting{
      "ssl.server_name_indication: MySQL's certificate is "
      "compared with the host of `server`; write the name there"};
}

void demand_few_rows(std::size_t count) {
  if (count > row_set::rows_max)
    throw rejected("the query returns more than "
                   + std::to_string(row_set::rows_max)
                   + " rows; narrow it with WHERE or LIMIT");
}

} // namespace troupe::net::drivers
