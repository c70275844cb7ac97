// The type `iotdb`: rows to `insertRecords` of Apache IoTDB's REST interface.
#include "base/ascii.hpp"
#include "protocol/hash.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/time_series/rest_dialect.hpp"
#include "rules/connectors/time_series/row_times.hpp"

#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>

#include <cassert>
#include <cfloat>
#include <cmath>
#include <map>
#include <random>
#include <ranges>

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
  {"timestamp", kind::text_template,
   "The default is the first free millisecond from the message's arrival on."},
});

/// The series in which a row without a timestamp has the ID of its reading.
constexpr std::string_view id_series = "troupe_id";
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
std::string path_node(std::string_view name, bool always_quotes = false) {
  // IoTDB accepts `root` in quotes, but then cannot list its devices, and after
  // a crash it discards everything that follows in its write-ahead log.
  if (name.empty() || has_control(name) || base::lower_case(name) == "root")
    throw unfit_output{cited(name) + " cannot be a level of a path"};
  if (!always_quotes && is_word(name)
      && (name.front() < '0' || name.front() > '9'))
    return std::string{name};
  std::string quoted = "`";
  for (const char c : name)
    quoted.append(c == '`' ? 2 : 1, c);
  return quoted + '`';
}

/// Only the template's own dots part levels, unless it is one placeholder.
std::vector<std::string> device_levels(const sql::text_template& device,
                                       sql::value output, sql::arena& memory) {
  std::vector<std::string> levels(1);
  bool in_backticks = false;
  for (const auto& piece : device.pieces()) {
    const auto x = name_part_of(piece, "device_id", output, memory);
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
  return levels;
}

std::string device_path(const std::vector<std::string>& levels,
                        bool always_quotes) {
  std::string path = "root";
  for (const auto& level : levels)
    path += '.' + path_node(level, always_quotes);
  return path;
}

/// IoTDB answers with its own choice of quotes.
std::string without_backticks(std::string path) {
  std::erase(path, '`');
  return path;
}

/// Empty if there is no such type.
std::string_view data_type_named(std::string_view name) {
  for (const auto type : data_types)
    if (base::lower_case(type) == base::lower_case(name))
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

/// The time of a row, and whether that is only the earliest one for it.
using row_time = std::pair<std::int64_t, bool>;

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
  row_time time(sql::value output, sql::arena& memory,
                const position& at) const {
    const auto x = value_of(timestamp, output, memory);
    const auto text = sql::to_text(x);
    if (is_missing(x) || timestamp.pieces().empty())
      return {at.timestamp_ms(), true};
    if (text == "now" || text == "now_ms")
      return {at.timestamp_ms(), false};
    if (text == "now_us" || text == "now_ns")
      return {at.timestamp_ms() * (text == "now_us" ? 1'000 : 1'000'000), true};
    if (const auto number = integer_in(x, memory))
      return {*number, false};
    throw unfit_output{cited(text) + " is not a timestamp"};
  }

  void add_to(std::map<row_time, row>& rows, sql::value output,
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
             json_string(path_node(
               render_name(measurement, "a measurement", output, memory))));
    add_item(to.types, json_string(type));
    add_item(to.values, json_as(type, x, memory));
  }

  sql::text_template measurement;
  sql::text_template data_type;
  sql::text_template value;
  sql::text_template timestamp;
};

/// The parts of a record: its device, and then `row_part` for each row.
struct device_part {
  enum : std::uint8_t { path, quoted_path, count };
};
struct row_part {
  /// `salt` is absent if the time is fixed, and else a part of the row's ID.
  enum : std::uint8_t { time, salt, measurements, types, values, count };
};

/// A row of a request.
struct outgoing_row {
  const record& of;
  std::span<const std::optional<std::string>> parts;
  std::int64_t time = 0;
  std::optional<std::int64_t> id{}; ///< absent if the time is fixed

  std::string device_key() const {
    return without_backticks(*of.parts[device_part::path]);
  }
};

std::vector<outgoing_row> outgoing_rows(std::string_view sink,
                                        std::span<const record> what) {
  std::vector<outgoing_row> rows;
  for (const auto& one : what)
    for (auto rest = std::span{one.parts}.subspan(device_part::count);
         !rest.empty(); rest = rest.subspan(row_part::count)) {
      auto& added =
        rows.emplace_back(one, rest, std::stoll(*rest[row_part::time]));
      if (const auto& salt = rest[row_part::salt])
        added.id = static_cast<std::int64_t>(
          protocol::hash64(record_id(sink, one.at) + '-' + *salt) >> 1U);
    }
  return rows;
}

std::string insert_request(std::span<const outgoing_row> rows,
                           bool is_aligned) {
  std::string devices, times, measurements, types, values;
  for (const auto& one : rows) {
    const auto list = [&](std::size_t part, const std::string& of_id) {
      return '[' + *one.parts[part] + (one.id ? ',' + of_id : "") + ']';
    };
    add_item(devices, json_string(*one.of.parts[device_part::path]));
    add_item(times, std::to_string(one.time));
    add_item(measurements,
             list(row_part::measurements, json_string(id_series)));
    add_item(types, list(row_part::types, R"("INT64")"));
    add_item(values,
             list(row_part::values, std::to_string(one.id.value_or(0))));
  }
  return R"({"is_aligned":)" + std::string{is_aligned ? "true" : "false"}
         + R"(,"devices":[)" + devices + R"(],"timestamps":[)" + times
         + R"(],"measurements_list":[)" + measurements
         + R"(],"data_types_list":[)" + types + R"(],"values_list":[)" + values
         + "]}";
}

/// Asks for the IDs at all times that the rows with an ID can get.
std::string id_query(std::span<const outgoing_row> rows) {
  std::set<std::string_view> paths;
  std::int64_t first = INT64_MAX;
  std::int64_t last = INT64_MIN;
  for (const auto& one : rows)
    if (one.id) {
      paths.insert(*one.of.parts[device_part::quoted_path]);
      first = std::min(first, one.time);
      last = std::max(last, one.time + row_times::shift_max);
    }
  std::string devices;
  for (const auto path : paths)
    add_item(devices, path);
  return R"({"row_limit":500000,"sql":)"
         + json_string("select " + std::string{id_series} + " from " + devices
                       + " where time >= " + std::to_string(first)
                       + " and time <= " + std::to_string(last)
                       + " align by device")
         + '}';
}

/// By `outgoing_row::device_key`.
std::map<std::string, row_times> stored_times_in(std::string_view answer) try {
  std::map<std::string, row_times> devices;
  const auto table = json::parse(answer);
  const auto* times = table.as_object().if_contains("timestamps");
  if (times == nullptr || times->is_null())
    return devices;
  const auto& columns = table.at("values");
  for (std::size_t i = 0; i < times->as_array().size(); ++i)
    devices[without_backticks(std::string{columns.at(0).at(i).as_string()})]
      .add_stored(times->at(i).as_int64(), columns.at(1).at(i).as_int64());
  return devices;
} catch (const std::exception&) {
  throw misconfigured("IoTDB's series " + std::string{id_series}
                      + " cannot be read; it must have the type INT64");
}

class iotdb_action final : public http_action {
public:
  iotdb_action(const url& base, const json::object& parameters,
               device_locks& locks)
    : calls_{base.path + "/rest/v2/"},
      device_{parameter_template(parameters, "device_id")},
      is_aligned_{boolean_of(parameters, "is_aligned")},
      locks_{locks} {
    for (const auto& item : objects_of(parameters, "data", data_settings))
      series_.emplace_back(item);
    if (series_.empty())
      throw bad_setting{"parameters.data: must name a measurement"};
  }

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override {
    std::map<row_time, row> rows;
    for (const auto& one : series_)
      one.add_to(rows, output, memory, to.at);
    if (rows.empty())
      throw unfit_output{"no measurement has a value in the rule's output"};
    if (std::ranges::count(rows | std::views::keys, true, &row_time::second)
        > 1)
      throw unfit_output{"its timestamps are now in different precisions"};
    const auto levels = device_levels(device_, output, memory);
    to.parts = {device_path(levels, false), device_path(levels, true)};
    for (const auto& [when, one] : rows) {
      // A message that was not stored has no position to derive an ID from.
      thread_local std::mt19937_64 chance{std::random_device{}()};
      const auto time = std::to_string(when.first);
      std::optional<std::string> salt;
      if (when.second)
        salt = to.at.sequence == 0 ? std::to_string(chance()) : time;
      to.parts.insert(to.parts.end(),
                      {time, salt, one.measurements, one.types, one.values});
    }
  }

  routing destinations() const override {
    return device_.is_constant() ? routing::single : routing::inferred;
  }
  std::string destination_of(const record& made) const override {
    // Parked records are stored under the hash of this text.
    const auto name = json_string(*made.parts[device_part::path]);
    return name.substr(0, name.size() - 1);
  }

  std::size_t send_first(http_client& client, std::string_view sink,
                         std::span<const record> what,
                         const std::stop_token& stop) const override {
    auto rows = outgoing_rows(sink, what);
    drop_distant_records(rows);
    std::set<std::string> devices;
    for (const auto& one : rows)
      if (one.id)
        devices.insert(one.device_key());
    std::optional<device_locks::guard> lock;
    if (!devices.empty()) {
      lock.emplace(locks_, std::move(devices), stop);
      assign_times(rows, iotdb.post(client, calls_ + "query", id_query(rows),
                                    stop, "values"));
    }
    iotdb.post(client, calls_ + "insertRecords",
               insert_request(rows, is_aligned_), stop);
    return static_cast<std::size_t>(&rows.back().of - what.data()) + 1;
  }

private:
  /// Keeps the query's range short. Dead letters can be days apart, and times
  /// in different precisions centuries, which exhausts IoTDB's memory.
  static void drop_distant_records(std::vector<outgoing_row>& rows) {
    constexpr std::int64_t minute_ms = 60'000;
    constexpr std::int64_t minute_ns = minute_ms * 1'000'000;
    const auto has_id = [](const outgoing_row& one) {
      return one.id.has_value();
    };
    const auto first = std::ranges::find_if(rows, has_id);
    const auto far =
      std::find_if(first, rows.end(), [&](const outgoing_row& one) {
        return one.id
               && (std::abs(one.time - first->time) > minute_ns
                   || std::abs(one.of.at.timestamp_ms()
                               - first->of.at.timestamp_ms())
                        > minute_ms);
      });
    if (far == rows.end())
      return;
    const auto* const end = &far->of;
    while (&rows.back().of >= end)
      rows.pop_back();
    assert(!rows.empty());
  }

  static void assign_times(std::span<outgoing_row> rows,
                           std::string_view stored) {
    auto devices = stored_times_in(stored);
    for (auto& one : rows) {
      if (!one.id)
        continue;
      const auto time = devices[one.device_key()].assign(*one.id, one.time);
      if (!time)
        throw failure{outcome::kind::rejected,
                      "the device has more readings than IoTDB has times for: "
                      "give each reading a timestamp, or use IoTDB's "
                      "timestamp_precision us with the timestamp now_us"};
      one.time = *time;
    }
  }

  std::string calls_; ///< the path before the name of a call
  sql::text_template device_;
  bool is_aligned_;
  std::vector<series> series_;
  device_locks& locks_;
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
    return std::make_unique<iotdb_action>(options().base, parameters, locks_);
  }

private:
  mutable device_locks locks_;
};

std::unique_ptr<connector> make_iotdb(const json::object& checked) {
  auto options =
    database_options_of(checked, "base_url", 18080, "authentication.");
  options.response_max = std::size_t{32} << 20; // for the IDs of stored rows
  return std::make_unique<iotdb_connector>(std::move(options));
}

} // namespace

connector_type iotdb_type() {
  return {"iotdb", "Apache IoTDB", iotdb_settings, iotdb_parameters, {},
          500,     make_iotdb};
}

} // namespace troupe::rules::connectors
