#include "net/drivers/mysql_client.hpp"

#include "base/utf8.hpp"
#include "net/drivers/error_codes.hpp"
#include "net/drivers/server_error.hpp"

#include <charconv>
#include <errmsg.h>
#include <fcntl.h>
#include <mysql.h>
#include <poll.h>
#include <sys/socket.h>

namespace troupe::net::drivers {
namespace {

/// The server limits those of all its clients together.
constexpr std::size_t prepared_max = 32;

/// With TLS the library blocks on its socket, and calls its hook for waiting
/// only when the kernel gives up.
void limit_blocking(int socket) {
  const timeval briefly{.tv_sec = 0, .tv_usec = 50'000};
  ::setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &briefly, sizeof briefly);
  ::setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &briefly, sizeof briefly);
}

/// While it lives, the library waits on this thread as `limit` allows; else not
/// at all. Its hook for waiting takes no argument of ours.
class waiting_within {
public:
  explicit waiting_within(const patience& limit) { current = &limit; }
  waiting_within(const waiting_within&) = delete;
  waiting_within& operator=(const waiting_within&) = delete;
  ~waiting_within() { current = nullptr; }

  static int wait(my_socket socket, my_bool reads, int /*timeout*/) {
    if (reads == 0) // as it does first, while it connects
      limit_blocking(socket);
    if (current != nullptr
        && wait_for(socket, reads != 0 ? POLLIN : POLLOUT, *current) != 0)
      return 1;
    errno = ETIMEDOUT;
    return 0;
  }

private:
  static inline thread_local const patience* current = nullptr;
};

[[noreturn]] void fail(unsigned number, const char* sqlstate,
                       const std::string& message, const patience& limit) {
  limit.demand();
  const auto summary = "error " + std::to_string(number);
  const auto reason = summary + ": " + message;
  // The number is also that of an encrypted connection that breaks.
  if (number == CR_SSL_CONNECTION_ERROR
      && (message.find("certificate") != std::string::npos
          || message.find("not support") != std::string::npos))
    throw misconfigured(reason);
  throw server_error{kind_of_mysql_error(number, sqlstate, message), reason,
                     summary};
}

[[noreturn]] void fail(MYSQL* link, const patience& limit) {
  fail(mysql_errno(link), mysql_sqlstate(link), mysql_error(link), limit);
}

[[noreturn]] void fail(MYSQL_STMT* statement, const patience& limit) {
  fail(mysql_stmt_errno(statement), mysql_stmt_sqlstate(statement),
       mysql_stmt_error(statement), limit);
}

MYSQL* new_link() {
  // Left to `mysql_init`, this would not be thread-safe.
  static const bool ready = mysql_library_init(0, nullptr, nullptr) == 0;
  auto* link = ready ? mysql_init(nullptr) : nullptr;
  if (link == nullptr)
    throw std::bad_alloc{};
  const unsigned tcp = MYSQL_PROTOCOL_TCP; // also for `localhost`
  const unsigned off = 0; // else a server could ask for the broker's files
  mysql_optionsv(link, MYSQL_OPT_PROTOCOL, &tcp);
  mysql_optionsv(link, MYSQL_OPT_LOCAL_INFILE, &off);
  mysql_optionsv(link, MYSQL_SET_CHARSET_NAME, "utf8mb4");
  mysql_optionsv(link, MARIADB_OPT_IO_WAIT, &waiting_within::wait);
  // The others send the password as it is, or ask at the terminal.
  mysql_optionsv(link, MARIADB_OPT_RESTRICTED_AUTH,
                 "mysql_native_password,caching_sha2_password,sha256_password,"
                 "client_ed25519");
  return link;
}

void use_tls(MYSQL* link, const tls_options& tls) {
  const my_bool on = 1;
  const my_bool verify = tls.verify ? 1 : 0;
  mysql_optionsv(link, MYSQL_OPT_SSL_ENFORCE, &on);
  mysql_optionsv(link, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verify);
  mysql_optionsv(link, MARIADB_OPT_TLS_VERSION, "TLSv1.2,TLSv1.3");
  if (tls.verify && !tls.cacertfile.empty())
    mysql_optionsv(link, MYSQL_OPT_SSL_CA, tls.cacertfile.c_str());
  if (!tls.certfile.empty()) {
    mysql_optionsv(link, MYSQL_OPT_SSL_CERT, tls.certfile.c_str());
    mysql_optionsv(link, MYSQL_OPT_SSL_KEY, tls.keyfile.c_str());
  }
}

/// Holds a parameter that is sent in binary.
struct binary_number {
  std::int64_t integer = 0;
  double floating = 0;
};

/// The result borrows from `part` and `number`.
MYSQL_BIND binding_of(const std::string* part, bound_as type,
                      binary_number& number) {
  MYSQL_BIND made{};
  if (part == nullptr) {
    made.buffer_type = MYSQL_TYPE_NULL;
  } else if (type == bound_as::integer) {
    std::from_chars(part->data(), part->data() + part->size(), number.integer);
    made.buffer_type = MYSQL_TYPE_LONGLONG;
    made.buffer = &number.integer;
  } else if (type == bound_as::floating) {
    std::from_chars(part->data(), part->data() + part->size(), number.floating);
    made.buffer_type = MYSQL_TYPE_DOUBLE;
    made.buffer = &number.floating;
  } else {
    made.buffer_type = type == bound_as::decimal ? MYSQL_TYPE_NEWDECIMAL
                       : base::is_utf8(*part)    ? MYSQL_TYPE_STRING
                                                 : MYSQL_TYPE_BLOB;
    made.buffer = const_cast<char*>(part->data());
    made.buffer_length = part->size();
  }
  return made;
}

void append_rows(mysql_client::rows& to, MYSQL_RES* result) {
  while (auto* fields = mysql_fetch_row(result)) {
    auto& row = to.emplace_back();
    for (const auto* field : std::span{fields, mysql_num_fields(result)})
      row.emplace_back(field != nullptr ? field : "");
  }
}

/// Receives one column of each row as text.
struct column_buffer {
  char bytes[256] = {};
  unsigned long size = 0;
  my_bool is_null = 0;

  MYSQL_BIND binding(char* into, std::size_t room) {
    MYSQL_BIND made{};
    made.buffer_type = MYSQL_TYPE_STRING;
    made.buffer = into;
    made.buffer_length = room;
    made.length = &size;
    made.is_null = &is_null;
    return made;
  }

  std::optional<std::string> value(MYSQL_STMT* statement, unsigned column,
                                   const MYSQL_FIELD& field,
                                   const patience& limit) {
    if (is_null != 0)
      return std::nullopt;
    if (field.type == MYSQL_TYPE_BIT && size == 1)
      return std::to_string(static_cast<unsigned char>(bytes[0]));
    if (size <= sizeof bytes)
      return std::string(bytes, size);
    std::string whole(size, '\0');
    auto again = binding(whole.data(), whole.size());
    if (mysql_stmt_fetch_column(statement, &again, column, 0) != 0)
      fail(statement, limit);
    return whole;
  }
};

/// Reads the current result of `statement`.
row_set fetch_rows(MYSQL_STMT* statement, const patience& limit) {
  const std::unique_ptr<MYSQL_RES, void (*)(MYSQL_RES*)> description{
    mysql_stmt_result_metadata(statement), mysql_free_result};
  if (!description)
    throw misconfigured("the statement is not a query that returns rows");
  const std::span fields{mysql_fetch_fields(description.get()),
                         mysql_num_fields(description.get())};
  // A SUM of integers is a decimal.
  constexpr enum_field_types integer_types[] = {
    MYSQL_TYPE_TINY, MYSQL_TYPE_SHORT,    MYSQL_TYPE_INT24,
    MYSQL_TYPE_LONG, MYSQL_TYPE_LONGLONG, MYSQL_TYPE_NEWDECIMAL};
  row_set made;
  std::vector<column_buffer> buffers(fields.size());
  std::vector<MYSQL_BIND> bindings(fields.size());
  made.columns.resize(fields.size());
  for (std::size_t i = 0; i < fields.size(); ++i) {
    made.columns[i] = fields[i].name;
    made.has_bit_column |= fields[i].type == MYSQL_TYPE_BIT;
    made.is_flag.push_back(std::ranges::count(integer_types, fields[i].type)
                           != 0);
    bindings[i] = buffers[i].binding(buffers[i].bytes, sizeof buffers[i].bytes);
  }
  if (mysql_stmt_bind_result(statement, bindings.data()) != 0
      || mysql_stmt_store_result(statement) != 0)
    fail(statement, limit);
  demand_few_rows(mysql_stmt_num_rows(statement));
  for (int state = mysql_stmt_fetch(statement); state != MYSQL_NO_DATA;
       state = mysql_stmt_fetch(statement)) {
    if (state != 0 && state != MYSQL_DATA_TRUNCATED)
      fail(statement, limit);
    auto& row = made.rows.emplace_back(fields.size());
    for (unsigned i = 0; i < fields.size(); ++i)
      row[i] = buffers[i].value(statement, i, fields[i], limit);
  }
  return made;
}

/// SELECT and CALL answer with rows. @returns whether all went well.
bool discard_results(MYSQL_STMT* statement) {
  for (;;) {
    if (mysql_stmt_field_count(statement) > 0
        && (mysql_stmt_store_result(statement) != 0
            || mysql_stmt_free_result(statement) != 0))
      return false;
    if (mysql_stmt_more_results(statement) == 0)
      return true;
    if (mysql_stmt_next_result(statement) != 0)
      return false;
  }
}

} // namespace

void mysql_client::closer::operator()(MYSQL* link) const { mysql_close(link); }

void mysql_client::closer::operator()(MYSQL_STMT* statement) const {
  mysql_stmt_close(statement);
}

mysql_client::mysql_client(const sql_server_options& options,
                           const patience& limit)
  : link_{new_link()} {
  // The library needs the name for TLS, and resolves it without a limit. So a
  // resolver that hangs is found out here.
  const auto& server = options.servers.front();
  resolve(server.host, limit);
  auto* link = link_.get();
  if (options.tls.enable)
    use_tls(link, options.tls);
  const waiting_within waiting{limit};
  options.gate.pass(limit, [&] {
    constexpr unsigned access_denied = 1045;
    if (mysql_real_connect(link, server.host.c_str(), options.username.c_str(),
                           options.password.c_str(), options.database.c_str(),
                           server.port, nullptr, CLIENT_MULTI_STATEMENTS)
        != nullptr)
      return;
    if (mysql_errno(link) == access_denied)
      throw refused_login{std::string{"error 1045: "} + mysql_error(link)};
    fail(link, limit);
  });
  // The library has undone `limit_blocking`, and leaves the socket alone now.
  ::fcntl(mysql_get_socket(link), F_SETFL, O_NONBLOCK);
  if (options.tls.enable && mysql_get_ssl_cipher(link) == nullptr)
    throw misconfigured(server.text() + " does not offer TLS");
}

mysql_client::rows mysql_client::query(const std::string& sql,
                                       const patience& limit) {
  const waiting_within waiting{limit};
  auto* link = link_.get();
  if (mysql_real_query(link, sql.data(), sql.size()) != 0)
    fail(link, limit);
  for (rows all;;) {
    const std::unique_ptr<MYSQL_RES, void (*)(MYSQL_RES*)> result{
      mysql_store_result(link), mysql_free_result};
    if (result)
      append_rows(all, result.get());
    else if (mysql_errno(link) != 0)
      fail(link, limit);
    if (mysql_more_results(link) == 0)
      return all;
    if (mysql_next_result(link) != 0)
      fail(link, limit);
  }
}

std::string mysql_client::quoted(std::string_view text) const {
  std::string escaped(2 * text.size() + 1, '\0');
  escaped.resize(mysql_real_escape_string(link_.get(), escaped.data(),
                                          text.data(), text.size()));
  return "'" + escaped + "'";
}

void mysql_client::prepare(const std::string& sql, const patience& limit) {
  const waiting_within waiting{limit};
  if (prepared_.size() >= prepared_max)
    prepared_.clear();
  std::unique_ptr<MYSQL_STMT, closer> made{mysql_stmt_init(link_.get())};
  if (!made)
    fail(link_.get(), limit);
  if (mysql_stmt_prepare(made.get(), sql.data(), sql.size()) != 0)
    fail(made.get(), limit);
  prepared_[sql] = std::move(made);
}

std::vector<std::string>
mysql_client::columns_of(const std::string& sql) const {
  const std::unique_ptr<MYSQL_RES, void (*)(MYSQL_RES*)> description{
    mysql_stmt_result_metadata(prepared_.at(sql).get()), mysql_free_result};
  if (!description)
    return {};
  std::vector<std::string> columns(mysql_num_fields(description.get()));
  for (std::size_t i = 0; i < columns.size(); ++i)
    columns[i] = mysql_fetch_fields(description.get())[i].name;
  return columns;
}

MYSQL_STMT* mysql_client::start(const std::string& sql,
                                std::span<const mysql_parameter> with,
                                const patience& limit) {
  if (!is_prepared(sql))
    prepare(sql, limit);
  auto* statement = prepared_.at(sql).get();
  std::vector<binary_number> numbers(with.size());
  std::vector<MYSQL_BIND> bindings(with.size());
  for (std::size_t i = 0; i < with.size(); ++i)
    bindings[i] = binding_of(with[i].value, with[i].type, numbers[i]);
  if (bindings.size() != mysql_stmt_param_count(statement))
    throw misconfigured("the server finds other parameters in the statement; "
                        "write it without backslashes and comments");
  const waiting_within waiting{limit};
  if (mysql_stmt_bind_param(statement, bindings.data()) != 0
      || mysql_stmt_execute(statement) != 0)
    fail(statement, limit);
  return statement;
}

row_set mysql_client::select(const std::string& sql,
                             std::span<const std::string> values,
                             const patience& limit) {
  std::vector<mysql_parameter> with(values.size());
  for (std::size_t i = 0; i < values.size(); ++i)
    with[i].value = &values[i];
  auto* statement = start(sql, with, limit);
  const waiting_within waiting{limit};
  auto made = fetch_rows(statement, limit);
  // A procedure sends its status, and perhaps more rows, afterwards.
  if (mysql_stmt_free_result(statement) != 0
      || (mysql_stmt_more_results(statement) != 0
          && (mysql_stmt_next_result(statement) != 0
              || !discard_results(statement))))
    fail(statement, limit);
  return made;
}

void mysql_client::execute(const std::string& sql,
                           std::span<const mysql_parameter> with,
                           const patience& limit) {
  auto* statement = start(sql, with, limit);
  const waiting_within waiting{limit};
  if (!discard_results(statement))
    fail(statement, limit);
  if (mysql_warning_count(link_.get()) > 0)
    refuse_changed_values(limit);
}

// Strict mode does not reach INSERT IGNORE, or a procedure that was created in
// another mode: they only warn.
void mysql_client::refuse_changed_values(const patience& limit) {
  // NULL became 0, out of range, truncated, wrong type, too long.
  constexpr std::string_view codes[] = {"1048", "1264", "1265", "1366", "1406"};
  for (const auto& row : query("SHOW WARNINGS", limit))
    if (row.at(0) == "Warning" && std::ranges::count(codes, row.at(1)) != 0)
      throw failure{outcome::kind::rejected,
                    "warning " + row.at(1) + ": " + row.at(2),
                    "warning " + row.at(1)};
}

} // namespace troupe::net::drivers
