// The type `influxdb`: lines to the write call of API 1 or 2.
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/http/http_connector.hpp"
#include "rules/connectors/time_series/line_template.hpp"

namespace troupe::rules::connectors {
namespace {

namespace json = boost::json;
using kind = setting::kind;

constexpr auto influxdb_settings =
  joined(std::to_array<setting>({
           {"server", kind::text, "Host and port (8086), or a URL.", {}, true},
           {"parameters.influxdb_type", kind::text, "The version of its API.",
            R"("influxdb_api_v2")", false, "influxdb_api_v1|influxdb_api_v2"},
           {"parameters.org", kind::text, "The organization, with API 2."},
           {"parameters.bucket", kind::text, "The bucket, with API 2."},
           {"parameters.token", kind::secret, "The token, with API 2."},
           {"parameters.database", kind::text, "The database, with API 1."},
           {"parameters.username", kind::text, "A credential for API 1."},
           {"parameters.password", kind::secret, "A credential for API 1."},
         }),
         http_settings);

constexpr auto influxdb_parameters = std::to_array<setting>({
  {"write_syntax",
   kind::text_template,
   "Lines such as: air,device=${clientid} temp=${temp},count=${n}i",
   {},
   true},
  {"precision", kind::text, "The unit of the times that lines name.", R"("ms")",
   false, "ns|us|ms|s"},
});

std::int64_t nanoseconds_in(std::string_view unit) {
  return unit == "s"    ? 1'000'000'000
         : unit == "ms" ? 1'000'000
         : unit == "us" ? 1'000
                        : 1;
}

class influxdb_action final : public http_action {
public:
  influxdb_action(const http_request& write, const json::object& parameters)
    : write_{write},
      lines_{text_of(parameters, "write_syntax"),
             nanoseconds_in(text_of(parameters, "precision"))} {}

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override {
    to.parts.resize(1);
    to.parts.front() = lines_.render(output, memory, to.at);
  }

  std::size_t send_first(http_client& client, std::string_view,
                         std::span<const record> what,
                         const std::stop_token& stop) const override {
    auto request = write_;
    for (const auto& one : what)
      request.body += *one.parts.front();
    const auto response = client.ask(request, stop);
    // A database that takes no further series says so as if a line were wrong.
    for (const auto* limit : {"max-series-per-database", "max-values-per-tag"})
      if (response.body.starts_with(R"({"error":"partial write: )"
                                    + std::string{limit}))
        throw failure{outcome::kind::unavailable, response.body, limit};
    // InfluxDB 3 answers 400 while its write-ahead log is full.
    if (response.status == 400
        && response.body.find("wal buffer is full") != std::string::npos)
      throw failure{outcome::kind::unavailable, response.body,
                    "wal buffer is full"};
    response.demand_success();
    return what.size();
  }

private:
  http_request write_;
  line_template lines_;
};

class influxdb_connector final : public http_connector {
public:
  influxdb_connector(http_options given, http_request write)
    : http_connector{std::move(given)},
      write_{std::move(write)} {}

  /// Writes no points, which tries credentials and database as `/ping` does
  /// not.
  void check(http_client& client, const std::stop_token& stop) const override {
    const auto response = client.ask(write_, stop);
    // Some versions complain, in JSON, that the points are missing.
    if (response.status != 400 || !response.body.starts_with('{'))
      response.demand_success();
  }

  std::unique_ptr<action> make_action(const json::object& parameters,
                                      std::size_t) const override {
    return std::make_unique<influxdb_action>(write_, parameters);
  }

private:
  http_request write_; ///< without a body
};

std::unique_ptr<connector> make_influxdb(const json::object& checked) {
  const auto api = text_of(checked, "parameters.influxdb_type");
  const auto needed = [&](const std::string& name) {
    const auto text = text_of(checked, name);
    if (text.empty())
      throw bad_setting{name + ": is needed, since parameters.influxdb_type is "
                        + api};
    return percent_encoded(text);
  };
  auto options = database_options_of(checked, "server", 8086, "parameters.");
  http_request write{.target = options.base.path,
                     .headers = "Content-Type: text/plain; charset=utf-8\n"};
  // Without `precision` both take nanoseconds.
  if (api == "influxdb_api_v1") {
    write.target += "/write?db=" + needed("parameters.database");
  } else {
    write.target += "/api/v2/write?bucket=" + needed("parameters.bucket");
    write.target += "&org=" + needed("parameters.org");
  }
  const auto token = secret_of(checked, "parameters.token");
  if (has_control(token))
    throw bad_setting{"parameters.token: must be one line"};
  if (!token.empty())
    write.headers += "Authorization: Token " + token + "\n";
  options.secrets.push_back(token);
  return std::make_unique<influxdb_connector>(std::move(options),
                                              std::move(write));
}

} // namespace

connector_type influxdb_type() {
  return {"influxdb", "InfluxDB", influxdb_settings, influxdb_parameters,
          {},         500,        make_influxdb};
}

} // namespace troupe::rules::connectors
