// What actions make of outputs. Nothing connects.
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/http/target_template.hpp"
#include "rules/connectors/time_series/line_template.hpp"
#include "rules/connectors/time_series/row_times.hpp"

#include <boost/json/parse.hpp>
#include <boost/test/unit_test.hpp>

#include <set>

BOOST_AUTO_TEST_SUITE(rendering_test)

using namespace troupe;
using namespace troupe::rules::connectors;
namespace json = boost::json;

namespace {

struct example {
  std::string_view parameter; ///< the value of the one that is tried
  std::string_view x;         ///< the member of the output, as JSON
  /// The parts, between bars; or `unfit` for the output, `bad` for a setting.
  std::string_view expected;
};

struct trial {
  std::string_view type_name;
  std::string_view connector_json;
  std::string_view parameters_json = "{}";
  std::size_t batch_size = 1;

  std::string rendered(std::string_view name, const example& one) const try {
    const auto& type = connector_type_of(type_name);
    const auto made = type.make(checked(json::parse(connector_json).as_object(),
                                        type.connector_settings));
    auto parameters = json::parse(parameters_json).as_object();
    parameters[name] = one.parameter;
    rules::sql::arena memory;
    const auto output = rules::sql::make_map(
      memory, {{"x", rules::sql::parse_json(one.x, memory).value()}});
    record to{{.sequence = 7, .received_ms = 5}, "t", {}};
    made->make_action(checked(parameters, type.action_parameters), batch_size)
      ->render(output, memory, to);
    std::string text;
    for (const auto& part : to.parts)
      text += "|" + part.value_or("-");
    return text.substr(1);
  } catch (const unfit_output&) {
    return "unfit";
  } catch (const bad_setting&) {
    return "bad";
  }

  void check(std::string_view name, std::initializer_list<example> all) const {
    for (const auto& one : all) {
      BOOST_TEST_INFO(one.parameter << " with " << one.x);
      BOOST_TEST(rendered(name, one) == one.expected);
    }
  }
};

constexpr auto web = R"({"url":"http://localhost"})";
constexpr auto server = R"({"server":"localhost"})";

} // namespace

BOOST_AUTO_TEST_CASE(a_placeholder_stays_within_its_segment_of_a_path) {
  const trial http{"http", R"({"url":"http://localhost/a?k=1"})",
                   R"({"body":"b"})"};
  http.check("path",
             {
               {"", "1", "/a?k=1||b"},
               {"/b c/${x}", R"("d/e?#")", "/a/b%20c/d%2Fe%3F%23?k=1||b"},
               {"?v=${x}", R"("../&k=2")", "/a?k=1&v=..%2F%26k%3D2||b"},
               {"${x}", R"("%2e%2e")", "/a/%252e%252e?k=1||b"},
               {"${x}", R"("..")", "unfit"},
               {"${x}${x}/b", R"(".")", "unfit"},
               {"${x}", R"("b/../..")", "unfit"},
               {"../b", "1", "bad"},
               {"${x", "1", "bad"},
             });
}

BOOST_AUTO_TEST_CASE(only_plain_urls_of_the_web_and_sound_headers_are_taken) {
  for (const auto* bad :
       {R"({"url":"ftp://localhost"})", R"({"url":"localhost"})",
        R"({"url":"http://u:p@localhost"})", R"({"url":"http://${x}/"})",
        R"({"url":"http://localhost","ssl":{"enable":true}})",
        R"({"url":"http://localhost","headers":{"a":"b\r\nc: d"}})",
        R"({"url":"http://localhost","headers":{"a: b":"c"}})",
        R"({"url":"http://localhost","headers":{"Content-Length":1}})"})
    trial{"http", bad}.check("body", {{"b", "1", "bad"}});
}

BOOST_AUTO_TEST_CASE(a_url_is_split_and_its_parts_stay_as_they_were_written) {
  const std::pair<std::string_view, std::string_view> all[] = {
    {"http://h", "h:80||"},
    {"https://H_1.example:8443/", "H_1.example:8443|/|"},
    {"https://h?a=1", "h:443||a=1"},
    {"h:0081/a", "h:81|/a|"},
    {"h", "h:8086||"},
    {"http://10.0.0.1:65535", "10.0.0.1:65535||"},
    {"http://10.0.0.1.example.org/", "10.0.0.1.example.org:80|/|"},
    {"http://[::1]/a", "[::1]:80|/a|"},
    {"[::ffff:10.0.0.1]:81", "[::ffff:10.0.0.1]:81||"},
    {"http://[10.0.0.1]", "10.0.0.1:80||"},
    {"http://h/a b/${x.y[1]}?c d=${z}", "h:80|/a b/${x.y[1]}|c d=${z}"},
    {"http://h/a+b?c+d=[1|2]&&e", "h:80|/a+b|c+d=[1|2]&&e"},
    {"http://h/\xC3\xBC?\xC3\xBC", "h:80|/\xC3\xBC|\xC3\xBC"},
    {"http://h/%2f%zz%?%41%4", "h:80|/%2f%zz%|%41%4"},
    {"http://h//a@b:c/./?d@e?f/", "h:80|//a@b:c/./|d@e?f/"},
    {"http://h/a#b?c#d", "h:80|/a#b|c#d"},
  };
  for (const auto& [text, expected] : all) {
    BOOST_TEST_INFO_SCOPE(text);
    const auto parsed = parse_url(text, "url", 8'086);
    BOOST_TEST(parsed.https == text.starts_with("https"));
    BOOST_TEST(parsed.server.text() + '|' + parsed.path + '|' + parsed.query
               == expected);
  }
}

BOOST_AUTO_TEST_CASE(the_error_about_a_url_names_the_part_that_is_wrong) {
  constexpr std::string_view scheme = "url: must begin with http:// or";
  constexpr std::string_view user = "url: must not contain user and password";
  constexpr std::string_view host = "url, its host: must be HOST, HOST:PORT";
  const std::pair<std::string_view, std::string_view> all[] = {
    {"", scheme},
    {"h:80", scheme},
    {"ftp://h", scheme},
    {"http://u:s3cret@h", user},
    {"http://u:s3cret@@h/", user},
    {"http://@h", user},
    {"http://", host},
    {"http:///a", host},
    {"http://h:", host},
    {"http://h:0", host},
    {"http://h:65536", host},
    {"http://h:99999", host},
    {"http://a b", host},
    {"http://%68", host},
    {"http://h#a", host},
    {"http://[::1", host},
    {"http://[v1.a]", host},
  };
  for (const auto& [text, expected] : all) {
    BOOST_TEST_INFO_SCOPE(text);
    std::string error;
    try {
      parse_url(text, "url");
    } catch (const bad_setting& e) {
      error = e.what();
    }
    BOOST_TEST(error.substr(0, expected.size()) == expected);
    BOOST_TEST(error.find("s3cret") == std::string::npos);
  }
}

BOOST_AUTO_TEST_CASE(a_path_keeps_its_escapes_and_gets_those_that_it_lacks) {
  const trial http{"http", web, R"({"body":"b"})"};
  http.check("path", {
                       {"a+b?c=d+e f", "1", "/a+b?c=d+e%20f||b"},
                       {"[1|2]#\xC3\xBC", "1", "/%5B1%7C2%5D%23%C3%BC||b"},
                       {"%2f%zz%%?%", "1", "/%2f%zz%%?%||b"},
                       {":@!$&'()*,;=~", "1", "/:@!$&'()*,;=~||b"},
                       {"${x}", R"("-._~ +%\u00fc\u0000")",
                        "/-._~%20%2B%25%C3%BC%00||b"},
                       {"a${x}", R"("")", "/a||b"},
                     });
  BOOST_TEST(percent_encoded("", "/%") == "");
  BOOST_TEST(percent_encoded("%/a b%", "/%") == "%/a%20b%");
}

BOOST_AUTO_TEST_CASE(a_placeholder_cannot_add_a_header) {
  const trial http{"http", web, R"({"headers":{"From":"${x}"}})"};
  http.check("body",
             {{"b", "1", "/|from: 1\n|b"}, {"b", R"("a\r\nb: c")", "unfit"}});
}

BOOST_AUTO_TEST_CASE(a_placeholder_cannot_change_the_shape_of_a_body) {
  const trial http{"http", web};
  http.check(
    "body",
    {
      {"", "1", R"(/||{"x":1})"},
      {"${x}", R"("a\"")", R"(/||a")"},
      {R"(["\"${x}"])", R"("\",\"\\")", R"(/||["\"\",\"\\"])"},
      {"[${x}]", "89860012345678901234", "/||[89860012345678901234]"},
      {"[${x}]", R"("89860012345678901234")", R"(/||["89860012345678901234"])"},
      {"[${x},${y}]", R"("1,2")", R"(/||["1,2",null])"},
      {"[${x}]", R"("{\"a\":1}")", R"(/||[{"a":1}])"},
      {R"(["\${x}"])", "1", "bad"},
    });
  const trial form{
    "http", web,
    R"({"headers":{"Content-Type":"application/x-www-form-urlencoded"}})"};
  form.check("body", {{"a=${x}", R"("&b=")", "/||a=%26b%3D"}});
}

BOOST_AUTO_TEST_CASE(each_body_of_a_batch_is_one_json_value) {
  const trial http{"http", web, "{}", 2};
  http.check("body", {
                       {"${x}", R"("1,2")", R"(/||"1,2")"},
                       {"is ${x}", "1", R"(/||"is 1")"},
                       {"{a:${x}}", "1", "bad"},
                     });
  http.check("method", {{"get", "1", "bad"}});
}

BOOST_AUTO_TEST_CASE(lines_of_influxdb_are_escaped_and_typed) {
  const trial influx{
    "influxdb",
    R"({"server":"localhost","parameters":{"org":"o","bucket":"b"}})"};
  influx.check("write_syntax",
               {
                 {"m a=${x},b=${x}i,c=\"${x}\",d=2u", "1",
                  "m a=1,b=1i,c=\"1\",d=2u 5000007\n"},
                 {"m,t=${x} f=${x}", R"("a, =\"")",
                  "m,t=a\\,\\ \\=\" f=\"a, =\\\"\" 5000007\n"},
                 {"m,t=${y} f=${y},g=${x} ${y}", "true", "m g=true 5000007\n"},
                 {"a\\ b f=1 ${x}\n m f=${y}\n", "2", "a\\ b f=1 2000000\n"},
                 {"m f=${x}", "null", "unfit"},
                 {"m f=${x}i", "1.5", "unfit"},
                 {"m f=${x}u", "-1", "unfit"},
                 {"m f=1 ${x}", "9000000000000000", "unfit"},
                 {"m,t=${x} f=1", R"("a\nb")", "unfit"},
                 {"m,t=${x} f=1", R"("a\\")", "unfit"},
                 {"${x} f=1", R"("#a")", "unfit"},
                 {"m", "1", "bad"},
                 {" ", "1", "bad"},
                 {"m f=\"a", "1", "bad"},
                 {"m f=1 g=2", "1", "bad"},
                 {"m f=${x", "1", "bad"},
               });
}

BOOST_AUTO_TEST_CASE(influxdb_gets_strings_as_strings_and_no_rounded_integer) {
  const trial influx{
    "influxdb",
    R"({"server":"localhost","parameters":{"org":"o","bucket":"b"}})"};
  influx.check("write_syntax", {
                                 {"m f=${x}", R"("6222020200112233445")",
                                  "m f=\"6222020200112233445\" 5000007\n"},
                                 {"m f=${x},g=true", R"("true")",
                                  "m f=\"true\",g=true 5000007\n"},
                                 {"m f=${x}", "89860012345678901234",
                                  "m f=\"89860012345678901234\" 5000007\n"},
                                 {"m f=${x}u", "18446744073709551615",
                                  "m f=18446744073709551615u 5000007\n"},
                                 {"m f=${x}u", "18446744073709551616", "unfit"},
                                 {"m f=${x}", "9007199254740993", "unfit"},
                               });
}

BOOST_AUTO_TEST_CASE(records_of_one_millisecond_have_times_of_their_own) {
  std::set<std::int64_t> times;
  for (std::uint16_t shard = 0; shard < 16; ++shard)
    for (std::uint32_t item = 0; item < 24; ++item)
      for (std::uint64_t sequence = 62'400; sequence < 62'600; ++sequence)
        times.insert(point_time_ns({shard, item, sequence, 5}));
  BOOST_TEST(times.size() == 16U * 24 * 200);
  BOOST_TEST(*times.begin() >= 5'000'000);
  BOOST_TEST(*times.rbegin() < 6'000'000);
  const auto unstored = point_time_ns({});
  BOOST_TEST(point_time_ns({}) != unstored);
}

BOOST_AUTO_TEST_CASE(many_outputs_of_one_millisecond_have_times_of_their_own) {
  std::set<std::int64_t> times;
  for (std::uint32_t item = 0; item < 300; ++item)
    for (std::uint64_t sequence = 1; sequence <= 200; ++sequence)
      times.insert(point_time_ns({0, item, sequence, 5}));
  BOOST_TEST(times.size() == 300U * 200);
}

BOOST_AUTO_TEST_CASE(a_reading_gets_its_stored_time_or_the_next_free_one) {
  row_times device;
  device.add_stored(10, 1);
  device.add_stored(12, 2);
  BOOST_CHECK(device.assign(3, 10) == 11);
  BOOST_CHECK(device.assign(2, 10) == 12);
  BOOST_CHECK(device.assign(4, 11) == 13);
  BOOST_CHECK(device.assign(5, 20) == 20);
  BOOST_CHECK(device.assign(6, 9) == 9);
  BOOST_CHECK(device.assign(7, 9) == 14);
  BOOST_CHECK(device.assign(3, 10) == 11);
}

BOOST_AUTO_TEST_CASE(a_reading_does_not_move_beyond_the_limit) {
  row_times device;
  for (std::int64_t id = 0; id <= row_times::shift_max; ++id)
    BOOST_REQUIRE(device.assign(id, 0) == id);
  BOOST_CHECK(!device.assign(-1, 0));
  BOOST_CHECK(device.assign(-2, 1) == row_times::shift_max + 1);
}

BOOST_AUTO_TEST_CASE(a_missing_field_is_no_topic_key_or_payload) {
  const trial mqtt{"mqtt", server, R"({"topic":"t","payload":"p"})"};
  mqtt.check("topic", {{"a/${y}", "1", "unfit"},
                       {"a/${x}", "null", "unfit"},
                       {"a/${x}", R"("undefined")", "a/undefined|p|1|-"}});
  mqtt.check("payload",
             {{"${y}", "1", "unfit"}, {"${x}", "null", "t|null|1|-"}});
  const trial kafka{"kafka_producer", R"({"bootstrap_hosts":"localhost"})",
                    R"({"topic":"t"})"};
  kafka.check("topic", {{"t${y}", "1", "unfit"}});
  for (const auto* message : {R"({"topic":"t","message":{"key":"k${y}"}})",
                              R"({"topic":"t","message":{"value":"${y}"}})"})
    trial{kafka.type_name, kafka.connector_json, message}.check(
      "topic", {{"t", "1", "unfit"}});
  const trial rocketmq{"rocketmq", R"({"servers":"localhost:1"})",
                       R"({"topic":"t"})"};
  for (const auto* name : {"topic", "key", "tag"})
    rocketmq.check(name, {{"a${y}", "1", "unfit"}});
  rocketmq.check("template", {{"${y}", "1", "unfit"}});
  const trial http{"http", web, R"({"body":"b","headers":{"From":"${y}"}})"};
  http.check("path", {{"${y}", "1", "unfit"}, {"?a=${y}", "1", "unfit"}});
  http.check("body", {{"${y}", "1", "unfit"}, {"${x}", "1", "/||1"}});
  trial{"http", web, "{}", 2}.check("body", {{"${y}", "1", "unfit"}});
  trial{"http", web, R"({"method":"get"})"}.check("body",
                                                  {{"${y}", "1", "/||"}});
  const trial influx{
    "influxdb",
    R"({"server":"localhost","parameters":{"org":"o","bucket":"b"}})"};
  influx.check("write_syntax", {{"${y} f=1", "1", "unfit"},
                                {"m,t=a${y} f=1", "1", "unfit"},
                                {"m ${y}=1", "1", "unfit"}});
  trial{"iotdb", R"({"base_url":"http://localhost"})",
        R"({"data":[{"measurement":"${y}","data_type":"double","value":1}]})"}
    .check("device_id", {{"p", "1", "unfit"}});
}

BOOST_AUTO_TEST_CASE(values_for_tdengine_are_quoted_as_their_place_demands) {
  const trial tdengine{"tdengine", server, R"({"database":"d"})"};
  tdengine.check(
    "sql",
    {
      {"insert into t values (${x},'${x}','${y}',1-${x});", "-1",
       " t values (-1,'-1',NULL,1- -1)"},
      {"INSERT INTO t VALUES (${x},'a''${x}')", R"x("\\')")x",
       R"x( t VALUES ('\\\')','a''\\\')'))x"},
      // The second part is the destination.
      {"INSERT INTO t_${x} VALUES (1)", R"("a1")", " t_a1 VALUES (1)|a1."},
      {"INSERT INTO `${x}` VALUES (1)", R"("a-1")", " `a-1` VALUES (1)|a-1."},
      {"INSERT INTO ${x} VALUES (1)", R"("other.t")", "unfit"},
      {"INSERT INTO `${x}` VALUES (1)", R"("a` b")", "unfit"},
      {"INSERT INTO t VALUES (${x})", R"("\u0000")", "unfit"},
      {"INSERT INTO t VALUES ('${x})", "1", "bad"},
      {"INSERT INTO t VALUES (1); DROP TABLE t", "1", "bad"},
      {"INSERT INTO ${x}", "1", "bad"},
      {"DELETE FROM t", "1", "bad"},
    });
}

BOOST_AUTO_TEST_CASE(a_placeholder_stays_within_its_level_of_a_device) {
  const trial iotdb{
    "iotdb", R"({"base_url":"http://localhost"})",
    R"({"data":[{"measurement":"a","data_type":"double","value":1},
                {"measurement":"b","data_type":"INT32","value":"${x.b}"}]})"};
  iotdb.check(
    "device_id",
    {
      {"root.p.${x}", R"("a.`*")",
       R"(root.p.`a.``*`|root.`p`.`a.``*`|5|5|"a"|"DOUBLE"|1.0)"},
      {"${x}", R"("p.7")", R"(root.p.`7`|root.`p`.`7`|5|5|"a"|"DOUBLE"|1.0)"},
      {"root.p.${x}", R"("Root")", "unfit"},
      {"root.${x}.d", R"("root")", "unfit"},
      {"${x}", R"("root.p.`root`")", "unfit"},
      {"p", R"({"b":"2"})",
       R"(root.p|root.`p`|5|5|"a","b"|"DOUBLE","INT32"|1.0,2)"},
      {"p", R"({"b":3000000000})", "unfit"},
      {"p.${y}", "1", "unfit"},
    });
  iotdb.check("data", {{"a", "1", "bad"}});
}

BOOST_AUTO_TEST_CASE(kafka_takes_the_settings_of_emqx) {
  const trial kafka{
    "kafka_producer",
    R"({"bootstrap_hosts":"localhost:1, localhost","authentication":"none",
        "socket_opts":{"nodelay":true},"ssl":{"enable":false}})",
    R"({"required_acks":"all_isr","buffer":{"mode":"memory"},"topic":"t",
        "message":{"value":"v"},"partition_strategy":"random"})"};
  kafka.check("topic", {{"t${x}", "1", "t1|-|v|5"},
                        {"${x}", R"("a/b")", "unfit"},
                        {"a b", "1", "bad"}});
  kafka.check(
    "kafka_headers",
    {{"${x}", R"({"a":1,"troupe-id":2})", "t|-|v|5|a|1"}, {"a", "1", "bad"}});
  kafka.check("partition_strategy", {{"key_dispatch", "1", "unfit"}});
}

BOOST_AUTO_TEST_CASE(nothing_is_published_for_which_a_broker_would_disconnect) {
  const trial mqtt{"mqtt", server, R"({"topic":"t","payload":"p"})"};
  mqtt.check("topic", {
                        {"$a/${x}", R"("温度")", "$a/温度|p|1|-"},
                        {"${x}", R"("$a")", "unfit"},
                        {"${x}", R"("")", "unfit"},
                        {"${x}", R"("a/#")", "unfit"},
                        {"${x}", R"("\u0085")", "unfit"},
                        {"${x}", R"("\uffff")", "unfit"},
                        {"+/${x}", "1", "bad"},
                      });
  mqtt.check(
    "qos",
    {{"${x}", "2", "t|p|2|-"}, {"${x}", "3", "unfit"}, {"3", "1", "bad"}});
  mqtt.check("retain", {{"${x}", "true", "t|p|1|"}, {"yes", "1", "bad"}});
}

BOOST_AUTO_TEST_SUITE_END()
