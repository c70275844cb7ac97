// The type `iotdb`: rows to `insertRecords` of Apache IoTDB's REST interface.
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/time_series/rest_dialect.hpp"

#include <boost/json/object.hpp>

#include <cfloat>
#include <cmath>
#include <map>

namespace troupe::rules::connectors {
namespace {

namespace json = boost::json;
using kind = setting::kind;

constexpr auto iotdb_settings = joined(
  std::to_array<setting>({
    {"base_url",
     kind::text,
     "The URL of its REST service, such as http://example.org:18080",
     {},
     true},
    {"driver",
     kind::text,
     "The protocol for connecting to IoTDB.",
     {},
     false,
     "restapi"},
    {"authentication.username", kind::text, "The user name.", R"("root")"},
    {"authentication.password", kind::secret, "The password of that user."},
  }),
  http_settings, ignored("iotdb_version"));

constexpr auto iotdb_parameters = joined(
  std::to_array<setting>({
    {"device_id", kind::text_template, "root.plant.${clientid}", {}, true},
    {"data",
     kind::any,
     R"([{"measurement":"temp","data_type":"double","value":"${temp}"}])",
     {},
     true},
    {"is_aligned", kind::boolean, "Whether the series of a device are aligned.",
     "false"},
  }),
  ignored("max_retries"));

constexpr auto data_settings = std::to_array<setting>({
  {"measurement", kind::text_template, "The name of the series.", {}, true},
  {"data_type", kind::text_template, "Such as double or text.", {}, true},
  {"value", kind::text_template, "Such as ${temp}.", {}, true},
  {"timestamp", kind::text_template, {}, R"("now")"},
});

/// The lists of a request, which have an item for each row. A record has a
/// part for each.
constexpr std::string_view lists[] = {"devices", "timestamps",
                                      "measurements_list", "data_types_list",
                                      "values_list"};
constexpr std::string_view data_types[] = {"TEXT",  "BOOLEAN", "INT32",
                                           "INT64", "FLOAT",   "DOUBLE"};

outcome::kind kind_of_code(std::int64_t code, std::string_view message) {
  // IoTDB wraps errors in creating a series. 509 is then a name such as `time`,
  // and 506 is a path that is both a device and a series.
  if (code == 507
      && (message.starts_with("TSStatus(code:506,")
          || message.starts_with("TSStatus(code:509,")))
    return outcome::kind::rejected;
  // The user lacks WRITE_SCHEMA, which a new series needs.
  if (code == 305 && message.find("No permissions") != std::string_view::npos)
    return outcome::kind::misconfigured;
  // An illegal path, a time that is too old, a value of another type; the last
  // also comes under general codes. 701 is a value that cannot be read, and 302
  // says that some of the rows have failed.
  if (code == 509 || code == 607 || code == 614 || code == 701 || code == 302
      || message.find("is not consistent") != std::string_view::npos)
    return outcome::kind::rejected;
  // No such database or series; users and their rights.
  return code == 500 || code == 508 || code / 100 == 8
           ? outcome::kind::misconfigured
           : outcome::kind::unavailable;
}

constexpr rest_dialect iotdb{"IoTDB",   "application/json", 200,
                             "message", kind_of_code,       801};

void add_item(std::string& list, std::string_view item) {
  list.append(list.empty() ? "" : ",").append(item);
}

std::string json_string(std::string_view text) {
  return sql::to_json(sql::value::text(text));
}

/// One level of a path, whatever is in `name`.
std::string path_node(std::string_view name) {
  // IoTDB accepts `root` in quotes, but then cannot list its devices, and after
  // a crash it discards everything that follows in its write-ahead log.
  if (name.empty() || has_control(name) || lower_case(name) == "root")
    throw unfit_output{cited(name) + " cannot be a level of a path"};
  if (is_word(name) && (name.front() < '0' || name.front() > '9'))
    return std::string{name};
  std::string quoted = "`";
  for (const char c : name)
    quoted.append(c == '`' ? 2 : 1, c);
  return quoted + '`';
}

/// Only the template's own dots part levels, unless it is one placeholder.
std::string device_path(const sql::text_template& device, sql::value output,
                        sql::arena& memory) {
  std::vector<std::string> levels(1);
  bool in_backticks = false;
  for (const auto& piece : device.pieces()) {
    const auto x = piece.look_up(output, memory);
    if (is_missing(x))
      throw unfit_output{cited(piece.text)
                         + " of device_id is missing in the rule's output"};
    const bool has_syntax = !piece.is_placeholder || is_one_placeholder(device);
    for (const char c : sql::to_text(x)) {
      if (has_syntax && c == '`')
        in_backticks = !in_backticks;
      else if (has_syntax && c == '.' && !in_backticks)
        levels.emplace_back();
      else
        levels.back() += c;
    }
  }
  if (levels.size() > 1 && levels.front() == "root")
    levels.erase(levels.begin());
  std::string path = "root";
  for (const auto& level : levels)
    path += '.' + path_node(level);
  return path;
}

/// Empty if there is no such type.
std::string_view data_type_named(std::string_view name) {
  for (const auto type : data_types)
    if (lower_case(type) == lower_case(name))
      return type;
  return {};
}

std::string json_as(std::string_view type, sql::value x, sql::arena& memory) {
  if (type == "TEXT")
    return json_string(sql::to_text(x));
  if (type == "BOOLEAN") {
    if (const auto truth = boolean_in(x))
      return *truth ? "true" : "false";
  } else if (type.starts_with("INT")) {
    const auto number = integer_in(x, memory);
    if (number && (type == "INT64" || std::in_range<std::int32_t>(*number)))
      return std::to_string(*number);
  } else if (const auto number = number_in(x, memory);
             number.is_number()
             && (type == "DOUBLE"
                 || std::abs(number.as_floating()) <= FLT_MAX)) {
    return sql::to_json(sql::value::floating(number.as_floating()));
  }
  throw unfit_output{cited(sql::to_text(x)) + " is no " + std::string{type}};
}

/// What a device has measured at one time: items of JSON arrays.
struct row {
  std::string measurements;
  std::string types;
  std::string values;
};

/// An item of the parameter `data`.
struct series {
  explicit series(const json::object& item)
    : measurement{parameter_template(item, "measurement")},
      data_type{parameter_template(item, "data_type")},
      value{parameter_template(item, "value")},
      timestamp{parameter_template(item, "timestamp")} {
    if (data_type.is_constant() && data_type_named(data_type.source()).empty())
      throw bad_setting{"parameters.data: data_type must be text, boolean, "
                        "int32, int64, float or double"};
  }

  /// "Now" is when the message came, so that a repeat overwrites.
  std::int64_t time(sql::value output, sql::arena& memory,
                    const position& at) const {
    const auto x = value_of(timestamp, output, memory);
    const auto text = sql::to_text(x);
    if (is_missing(x) || text == "now" || text == "now_ms")
      return at.timestamp_ms();
    if (text == "now_us" || text == "now_ns")
      return at.timestamp_ms() * (text == "now_us" ? 1'000 : 1'000'000);
    if (const auto number = integer_in(x, memory))
      return *number;
    throw unfit_output{cited(text) + " is not a timestamp"};
  }

  void add_to(std::map<std::int64_t, row>& rows, sql::value output,
              sql::arena& memory, const position& at) const {
    const auto x = value_of(value, output, memory);
    if (is_missing(x))
      return;
    const auto type_name = data_type.render(output, memory);
    const auto type = data_type_named(type_name);
    if (type.empty())
      throw unfit_output{cited(type_name) + " is not a data_type"};
    auto& to = rows[time(output, memory, at)];
    add_item(to.measurements,
             json_string(path_node(measurement.render(output, memory))));
    add_item(to.types, json_string(type));
    add_item(to.values, json_as(type, x, memory));
  }

  sql::text_template measurement;
  sql::text_template data_type;
  sql::text_template value;
  sql::text_template timestamp;
};

class iotdb_action final : public http_action {
public:
  iotdb_action(const url& base, const json::object& parameters)
    : target_{base.path + "/rest/v2/insertRecords"},
      device_{parameter_template(parameters, "device_id")},
      is_aligned_{boolean_of(parameters, "is_aligned")} {
    for (const auto& item : objects_of(parameters, "data", data_settings))
      series_.emplace_back(item);
    if (series_.empty())
      throw bad_setting{"parameters.data: must name a measurement"};
  }

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override {
    std::map<std::int64_t, row> rows;
    for (const auto& one : series_)
      one.add_to(rows, output, memory, to.at);
    if (rows.empty())
      throw unfit_output{"no measurement has a value in the rule's output"};
    const auto device = json_string(device_path(device_, output, memory));
    to.parts.assign(std::size(lists), "");
    for (const auto& [time, one] : rows) {
      const std::string items[] = {
        device, std::to_string(time), "[" + one.measurements + "]",
        "[" + one.types + "]", "[" + one.values + "]"};
      for (std::size_t i = 0; i < std::size(lists); ++i)
        add_item(*to.parts[i], items[i]);
    }
  }

  routing destinations() const override {
    return device_.is_constant() ? routing::single : routing::inferred;
  }
  std::string destination_of(const record& made) const override {
    // The list repeats the quoted device for each timestamp.
    const auto devices = *made.parts.front() + ",\"";
    return devices.substr(0, devices.find("\",\""));
  }

  std::size_t send_first(http_client& client, std::string_view,
                         std::span<const record> what,
                         const std::stop_token& stop) const override {
    std::string members =
      is_aligned_ ? R"("is_aligned":true)" : R"("is_aligned":false)";
    for (std::size_t i = 0; i < std::size(lists); ++i) {
      std::string items;
      for (const auto& one : what)
        add_item(items, *one.parts[i]);
      add_item(members, json_string(lists[i]) + ":[" + items + "]");
    }
    iotdb.post(client, target_, "{" + members + "}", stop);
    return what.size();
  }

private:
  std::string target_;
  sql::text_template device_;
  bool is_aligned_;
  std::vector<series> series_;
};

class iotdb_connector final : public http_connector {
public:
  using http_connector::http_connector;

  /// A query, since `/ping` does not look at credentials.
  void check(http_client& client, const std::stop_token& stop) const override {
    iotdb.post(client, options().base.path + "/rest/v2/query",
               R"({"sql":"count databases"})", stop, "values");
  }

  std::unique_ptr<action> make_action(const json::object& parameters,
                                      std::size_t) const override {
    return std::make_unique<iotdb_action>(options().base, parameters);
  }
};

std::unique_ptr<connector> make_iotdb(const json::object& checked) {
  return std::make_unique<iotdb_connector>(
    database_options_of(checked, "base_url", 18080, "authentication."));
}

} // namespace

connector_type iotdb_type() {
  return {"iotdb", "Apache IoTDB", iotdb_settings, iotdb_parameters, {},
          500,     make_iotdb};
}

} // namespace troupe::rules::connectors
