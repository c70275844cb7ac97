#include "net/drivers/error_codes.hpp"

namespace troupe::net::drivers {
namespace {

using kind = outcome::kind;

/// By the beginning of the SQLSTATE.
constexpr std::pair<std::string_view, kind> sqlstates[] = {
  {"0A", kind::misconfigured},    // feature not supported
  {"21000", kind::rejected},      // a subquery has several rows
  {"21S", kind::misconfigured},   // columns and values differ in number
  {"22", kind::rejected},         // data exception
  {"23", kind::rejected},         // integrity constraint violation
  {"28", kind::misconfigured},    // invalid authorization
  {"2D", kind::misconfigured},    // a procedure commits
  {"3D", kind::misconfigured},    // no such database
  {"3F", kind::misconfigured},    // no such schema
  {"42", kind::misconfigured},    // syntax error or access rule violation
  {"44", kind::rejected},         // WITH CHECK OPTION
  {"45", kind::rejected},         // SIGNAL in a trigger
  {"54011", kind::misconfigured}, // too many columns
  {"54023", kind::misconfigured}, // too many arguments
  {"54", kind::rejected},         // too large for an index, nested too deeply
  {"P0", kind::rejected},         // RAISE in a trigger
};

/// Those whose SQLSTATE says nothing, or the wrong thing.
constexpr std::pair<unsigned, kind> mysql_numbers[] = {
  {167, kind::misconfigured},  // AUTO_INCREMENT has run out, in MariaDB
  {1052, kind::misconfigured}, // a column's name is ambiguous
  {1118, kind::rejected},      // row too large
  {1130, kind::misconfigured}, // this host may not connect
  {1203, kind::unavailable},   // too many connections of the user
  {1222, kind::misconfigured}, // two SELECTs differ in their columns
  {1226, kind::unavailable},   // a quota of the user
  {1241, kind::misconfigured}, // an operand has too many columns
  {1265, kind::rejected},      // data truncated
  {1267, kind::rejected},      // a text outside the column's character set
  {1300, kind::rejected},      // invalid character string
  {1364, kind::misconfigured}, // a column without default is left out
  {1366, kind::rejected},      // incorrect value for a column
  {1369, kind::rejected},      // WITH CHECK OPTION
  {1390, kind::misconfigured}, // too many placeholders
  {1411, kind::rejected},      // incorrect value for a function
  {1461, kind::unavailable},   // too many prepared statements
  {1525, kind::rejected},      // incorrect value for a type
  {1526, kind::rejected},      // no partition for the value
  {2059, kind::misconfigured}, // a way of logging in that is not offered
  {3159, kind::misconfigured}, // TLS is required
  {3819, kind::rejected},      // CHECK, in MySQL
  {3854, kind::rejected},      // a text cannot be converted
  {3988, kind::rejected},      // a parameter cannot be converted
  // Only OceanBase has these numbers:
  {4143, kind::unavailable},   // its servers differ in a version
  {4177, kind::unavailable},   // a server's schema is not current
  {5010, kind::misconfigured}, // unknown operator
  {5056, kind::misconfigured}, // a column of times cannot be changed
  {5057, kind::misconfigured}, // the primary key cannot be changed
  {5061, kind::unavailable},   // too many prepared statements
  {5114, kind::rejected},      // a text is no number
  {5226, kind::unavailable},   // the plan cache is full
  {7603, kind::unavailable},   // a vector index is out of memory
  {7604, kind::unavailable},   // a vector index has failed
  {7605, kind::unavailable},   // a vector index asks for a retry
};

kind kind_of_sqlstate(std::string_view sqlstate) {
  for (const auto& [beginning, its] : sqlstates)
    if (sqlstate.starts_with(beginning))
      return its;
  return kind::unavailable;
}

} // namespace

kind kind_of_pgsql_error(std::string_view sqlstate, std::string_view routine) {
  // A row that violates a row security policy has the SQLSTATE of a missing
  // privilege, and a message in the server's language.
  if (sqlstate == "42501" && routine == "ExecWithCheckOptions")
    return kind::rejected;
  // A server that has run out of transaction IDs reports a limit, as it does
  // for a value that is too large.
  if (sqlstate == "54000"
      && (routine == "GetNewTransactionId" || routine == "GetNewMultiXactId"))
    return kind::unavailable;
  // A serial column that has run out fails every row alike.
  return sqlstate == "2200H" ? kind::misconfigured : kind_of_sqlstate(sqlstate);
}

kind kind_of_mysql_error(unsigned number, std::string_view sqlstate,
                         std::string_view message) {
  // MariaDB's errors about JSON share these numbers with OceanBase's requests
  // to retry. The text tells them apart even behind a proxy with its own
  // version.
  if (number >= 4035 && number <= 4040)
    return message.find("JSON") != std::string_view::npos ? kind::rejected
                                                          : kind::unavailable;
  for (const auto& [known, its] : mysql_numbers)
    if (known == number)
      return its;
  return kind_of_sqlstate(sqlstate);
}

kind kind_of_redis_error(std::string_view error) {
  // Before Redis 7 a script wraps the error of its command in one of its own.
  if (const auto inner = error.find(" -");
      error.starts_with("ERR Error running script")
      && inner != std::string_view::npos)
    error.remove_prefix(inner + 2);
  for (const auto* passing :
       {"OOM", "LOADING", "BUSY ", "READONLY", "MISCONF", "MASTERDOWN",
        "NOREPLICAS", "TRYAGAIN", "CLUSTERDOWN", "EXECABORT",
        "ERR max number of clients"})
    if (error.starts_with(passing))
      return kind::unavailable;
  return kind::misconfigured;
}

} // namespace troupe::net::drivers
