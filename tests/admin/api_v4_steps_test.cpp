// The routes of /api/v4, with a function in the place of /api/v5.
#include "admin/api/api_path.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/v4/json_source.hpp"
#include "admin/api/v4/routes.hpp"

#include <boost/json.hpp>
#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

BOOST_AUTO_TEST_SUITE(api_v4_steps_test)

using namespace troupe::admin;
namespace json = boost::json;

namespace {

using v5_stand_in = std::function<api_result(const v4::v5_request&)>;

struct v4_answer {
  unsigned status = 0;
  json::object body;
};

v4_answer call(std::string_view method, std::string_view path,
               std::string_view query, std::string_view body,
               const v5_stand_in& current) {
  const auto* route = v4::find_route(method, path);
  BOOST_REQUIRE(route != nullptr);
  const auto read = v4::read_request(*route, path, query, body);
  auto step = route->translate(std::get<v4::v4_request>(read));
  while (!step.result) {
    const auto then = step.then;
    step = then(current(step.request));
  }
  const auto answer = to_http(std::move(*step.result));
  return {answer.status, json::parse(answer.body).as_object()};
}

std::string codes_in(const v4_answer& answer) {
  std::string codes;
  for (const auto& row : answer.body.at("data").as_array())
    codes += json::serialize(row.at("code")) + ' ';
  return codes;
}

/// A list of subscriptions to `a/0`, `b/1`, `a/2` and so on.
v5_stand_in subscriptions(std::size_t count) {
  return [count](const v4::v5_request& request) {
    const auto parameter = [&request](const std::string& name) {
      return std::stoul(
        request.target.substr(request.target.rfind(name) + name.size()));
    };
    const auto limit = parameter("limit=");
    BOOST_REQUIRE(limit <= 10'000U);
    const auto end = std::min<std::size_t>(count, parameter("page=") * limit);
    json::array rows;
    for (auto i = (parameter("page=") - 1) * limit; i < end; ++i)
      rows.emplace_back(json::object()).as_object()["topic"] =
        (i % 2 == 0 ? "a/" : "b/") + std::to_string(i);
    json::object page;
    page["data"] = std::move(rows);
    page["meta"] = json::object{{"count", count}, {"hasnext", end < count}};
    return api_result{json::value(std::move(page))};
  };
}

/// The first topic, the number of rows, `hasnext` and `count` of a page.
std::string page_summary(std::string_view query, std::size_t count) {
  const auto page =
    call("GET", "/subscriptions", query, "", subscriptions(count)).body;
  const auto& rows = page.at("data").as_array();
  return (rows.empty() ? "-" : json::serialize(rows[0].at("topic"))) + ' '
         + std::to_string(rows.size()) + ' '
         + json::serialize(page.at("meta").at("hasnext")) + ' '
         + json::serialize(page.at("meta").at("count"));
}

} // namespace

BOOST_AUTO_TEST_CASE(each_route_is_checked_as_the_route_that_it_calls) {
  const api_router router(api_subjects());
  const auto v5_call = [&router](api_method method, std::string_view target) {
    return std::get<api_router::found>(
             router.find(to_string(method), target.substr(0, target.find('?'))))
      .call;
  };
  const std::string item =
    R"({"topics":"a","payload":"","clientid":"c","as":"clientid","who":"c",)"
    R"("username":"u","password":"p"})";
  const std::string acl_row = R"({"topic":"a","action":"pub","access":"deny"})";
  const auto batch = '[' + item + ',' + item + ']';
  for (const auto& route : v4::all_routes()) {
    BOOST_TEST_INFO_SCOPE(route.path);
    BOOST_TEST(v4::find_route(to_string(route.method), route.path) == &route);
    const auto* declared = v5_call(route.method, route.v5_path);
    const auto read = v4::read_request(route, route.path, "",
                                       route.is_batch         ? batch
                                       : route.path == "/acl" ? acl_row
                                                              : item);
    const auto step = route.translate(std::get<v4::v4_request>(read));
    if (route.path != "/")
      BOOST_TEST(v5_call(step.request.method, step.request.target) == declared);
  }
}

BOOST_AUTO_TEST_CASE(a_payload_keeps_its_numbers_and_loses_its_blanks) {
  const std::string_view body =
    R"( {"a":{"payload":1},"b":"\\\",:]}","p\u0061yload" :
        { "t" : [21.5, 0.10, 123456789012345678901234567890, [ ], {}],
          "\u4e2d \/" : " \" " } , "z":null} )";
  BOOST_TEST(
    v4::compact_source(v4::source_member(body, "payload"))
    == R"({"t":[21.5,0.10,123456789012345678901234567890,[],{}],"中 /":" \" "})");
  BOOST_TEST(v4::source_member(body, "t").empty());
  BOOST_TEST(v4::source_parts("[ ]").empty());
  BOOST_TEST(v4::source_parts(R"([[1,2],"a,b",{"c":3}])").size() == 3U);
}

BOOST_AUTO_TEST_CASE(a_batch_publishes_its_valid_items_once_and_in_order) {
  constexpr unsigned size = 6;
  for (unsigned invalid = 0; invalid < 1U << size; ++invalid) {
    std::string batch;
    std::string expected_topics;
    std::string expected_codes;
    for (unsigned i = 0; i < size; ++i) {
      const bool is_invalid = (invalid >> i & 1U) != 0;
      batch += (i == 0 ? R"([{"topic":")" : R"(,{"topic":")")
               + std::to_string(i) + (is_invalid ? R"(","qos":7})" : R"("})");
      expected_topics += is_invalid ? "" : std::to_string(i);
      expected_codes += is_invalid ? "108 " : "0 ";
    }
    std::string published;
    const auto current = [&published](const v4::v5_request& request) {
      if (request.body.find("qos") != std::string::npos)
        return api_result::failure(400, "BAD_REQUEST", "wrong QoS");
      auto messages = json::parse(request.body);
      if (messages.is_object())
        published += messages.at("topic").as_string().c_str();
      else
        for (const auto& message : messages.as_array())
          published += message.at("topic").as_string().c_str();
      return api_result{std::move(messages)}; // a row without an error for each
    };
    const auto answer =
      call("POST", "/mqtt/publish_batch", "", batch + ']', current);
    BOOST_TEST(answer.status == 200U);
    BOOST_TEST(codes_in(answer) == expected_codes);
    BOOST_TEST(published == expected_topics);
  }
}

BOOST_AUTO_TEST_CASE(a_message_that_was_not_stored_is_never_a_success) {
  const auto current = [](const v4::v5_request&) {
    return api_result{503, json::parse(R"([{"id":"1"},{"reason_code":16},
      {"reason_code":151,"message":"quota_exceeded"}])")};
  };
  const auto batch = call("POST", "/mqtt/publish_batch", "",
                          R"([{"topic":"a"},{"topics":"b,c"}])", current);
  BOOST_TEST(batch.status == 503U);
  BOOST_TEST(batch.body.at("code").as_int64() == 102);
  BOOST_TEST(codes_in(batch) == "0 102 ");
  const auto single =
    call("POST", "/mqtt/publish", "", R"({"topics":"a,b,c"})", current);
  BOOST_TEST(single.status == 503U);
  BOOST_TEST(single.body.at("code").as_int64() == 102);
}

BOOST_AUTO_TEST_CASE(an_outage_ends_a_batch_and_is_no_missing_client) {
  int requests = 0;
  const auto current = [&requests](const v4::v5_request&) {
    ++requests;
    return api_result::failure(503, "SERVICE_UNAVAILABLE", "no quorum");
  };
  const auto batch = call(
    "POST", "/mqtt/subscribe_batch", "",
    R"([{"clientid":"a","topics":"x,y"},{"clientid":"b"},{"clientid":"c","topic":"x"}])",
    current);
  BOOST_TEST(requests == 1);
  BOOST_TEST(batch.status == 503U);
  BOOST_TEST(codes_in(batch) == "102 115 102 ");
  BOOST_TEST(call("GET", "/clients/a", "", "", current).status == 503U);
  BOOST_TEST(call("DELETE", "/clients/a", "", "", current).status == 503U);
}

BOOST_AUTO_TEST_CASE(a_page_may_span_several_pages_of_the_current_api) {
  BOOST_TEST(page_summary("_page=2&_limit=3", 7) == R"("b/3" 3 true 7)");
  BOOST_TEST(page_summary("_page=0&_limit=7", 7) == R"("a/0" 7 false 7)");
  BOOST_TEST(page_summary("_page=9", 7) == "- 0 false 7");
  BOOST_TEST(page_summary("", 10'001) == R"("a/0" 10000 true 10001)");
  BOOST_TEST(page_summary("_limit=999999", 10'001)
             == R"("a/0" 10001 false 10001)");
  BOOST_TEST(page_summary("_page=2&_limit=10500", 21'001)
             == R"("a/10500" 10500 true 21001)");
  BOOST_TEST(page_summary("_match_topic=b/%23&_page=2&_limit=2", 10'010)
             == R"("b/5" 2 true -1)");
  BOOST_TEST(page_summary("_match_topic=b/%23&_page=2&_limit=5000", 10'010)
             == R"("b/10001" 5 false 5005)");
  const auto refusal =
    call("GET", "/subscriptions", "_limit=999999", "", subscriptions(100'001));
  BOOST_TEST(refusal.body.at("code").as_int64() == 108);
}

BOOST_AUTO_TEST_SUITE_END()
