// The type `tdengine`: statements to the REST interface of TDengine 3.
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/time_series/insert_template.hpp"
#include "rules/connectors/time_series/rest_dialect.hpp"

namespace troupe::rules::connectors {
namespace {

namespace json = boost::json;
using kind = setting::kind;

constexpr auto tdengine_settings =
  joined(std::to_array<setting>({
           {"server",
            kind::text,
            "Host and port (6041) of taosAdapter, or a URL.",
            {},
            true},
           {"username", kind::text, "The user name.", R"("root")"},
           {"password", kind::secret, "The password of that user."},
         }),
         http_settings, ignored("auto_reconnect"));

constexpr auto tdengine_parameters =
  joined(std::to_array<setting>({
           {"database",
            kind::text,
            "The database that contains the tables.",
            {},
            true},
           {"sql",
            kind::text_template,
            "INSERT INTO air VALUES (${unique_ns}, ${temp})",
            {},
            true},
         }),
         ignored("undefined_vars_as_null"));

constexpr std::size_t statement_max = 1'000'000; // TDengine takes 1 MiB

outcome::kind kind_of_tdengine_code(std::int64_t code, std::string_view) {
  switch (code & 0xffff) {
  case 0x0200: // a value that is not allowed, such as NULL as the time
  case 0x0216: // syntax of a value
  case 0x0224: // value out of range
  case 0x060B: // time out of range
  case 0x2605: // type of a value
  case 0x2610: // name too long
  case 0x2617: // invalid name
  case 0x2635: // invalid time
  case 0x2653: // value too long
    return outcome::kind::rejected;
  default:
    // 0x03..: users and databases; 0x26..: the statement and its tables.
    return (code & 0xff00) == 0x0300 || (code & 0xff00) == 0x2600
             ? outcome::kind::misconfigured
             : outcome::kind::unavailable;
  }
}

constexpr rest_dialect tdengine{"TDengine 3", "text/plain",          0,
                                "desc",       kind_of_tdengine_code, 0x0357};

class tdengine_action final : public http_action {
public:
  tdengine_action(const url& base, const json::object& parameters)
    : target_{base.path + "/rest/sql/"
              + percent_encoded(text_of(parameters, "database"))},
      insert_{text_of(parameters, "sql")} {}

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override {
    to.parts = {insert_.render(output, memory, to.at)};
    if (insert_.has_varying_names())
      to.parts.emplace_back(insert_.render_names(output, memory));
    if (to.parts.front()->size() > statement_max)
      throw unfit_output{"the statement would have more than 1 MB"};
  }

  void check(http_client& client, const std::stop_token& stop) const override {
    // Needs the database, and has a short answer.
    tdengine.post(client, target_, "SHOW STABLES LIKE 'troupe'", stop);
  }

  routing destinations() const override {
    return !insert_.has_varying_names() ? routing::single : routing::inferred;
  }
  std::string destination_of(const record& made) const override {
    return *made.parts.back();
  }

  std::size_t send_first(http_client& client, std::string_view,
                         std::span<const record> what,
                         const std::stop_token& stop) const override {
    std::string rows;
    std::size_t count = 0;
    while (count < what.size()
           && rows.size() + what[count].parts.front()->size() <= statement_max)
      rows += *what[count++].parts.front();
    tdengine.post(client, target_, "INSERT INTO" + rows, stop);
    return count;
  }

private:
  std::string target_;
  insert_template insert_;
};

class tdengine_connector final : public http_connector {
public:
  using http_connector::http_connector;

  void check(http_client& client, const std::stop_token& stop) const override {
    tdengine.post(client, options().base.path + "/rest/sql",
                  "SELECT SERVER_VERSION()", stop);
  }

  std::unique_ptr<action> make_action(const json::object& parameters,
                                      std::size_t) const override {
    return std::make_unique<tdengine_action>(options().base, parameters);
  }
};

std::unique_ptr<connector> make_tdengine(const json::object& checked) {
  return std::make_unique<tdengine_connector>(
    database_options_of(checked, "server", 6041, ""));
}

} // namespace

connector_type tdengine_type() {
  return {"tdengine", "TDengine", tdengine_settings, tdengine_parameters,
          {},         500,        make_tdengine};
}

} // namespace troupe::rules::connectors
