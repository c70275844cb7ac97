// How calls of the HTTP API are found, checked and described, without sockets.
#include "admin/api/api_document.hpp"
#include "admin/api/api_input.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/api_workers.hpp"
#include "admin/api/caller_rate_limit.hpp"
#include "admin/operations/access/api_keys.hpp"
#include "config/sections.hpp"
#include "server/monitoring/recent_refusals.hpp"

#include <boost/json.hpp>
#include <boost/test/unit_test.hpp>

#include <future>
#include <set>

BOOST_AUTO_TEST_SUITE(api_test)

using namespace troupe::admin;
using namespace troupe::server;
namespace json = boost::json;

namespace {

void quick(api_server&, api_request&&, const http_reply&) {}

constexpr api_field inner[] = {integer("level", "A number").in(0, 9)};
constexpr api_field fields[] = {
  text("name", "A text").must().in(1, 8),
  text("kind", "A choice").one_of("a|b"),
  boolean("on", "A switch"),
  integer("size", "A number").in(1, 100),
  object("more", "Further ones", inner),
  map("labels", "Texts by name"),
  text("note", "A text or null").or_null(),
  text("was", "Of old programs").outdated(),
};
constexpr api_field body = object(fields);
constexpr api_field bodies = object(fields).many();
constexpr api_field parameters[] = {page_parameter, limit_parameter,
                                    text("like", "A part").many(),
                                    boolean("all", "All of them")};
constexpr api_outcome outcomes[] = {{200, "Done", body},
                                    {202, "A page", page_of(fields)}};
constexpr api_call calls[] = {
  {api_method::get, "/things/{id}", "Show", api_access::read, &quick,
   parameters, outcomes},
  {api_method::del, "/things/{id}", "Delete", api_access::change, &quick},
  {api_method::post,
   "/things/bulk",
   "Make many",
   api_access::change,
   &quick,
   {},
   {},
   &bodies},
  {api_method::post,
   "/things",
   "Make",
   api_access::change,
   &quick,
   {},
   {},
   &body},
  {.method = api_method::get,
   .path = "/old_things",
   .summary = "List",
   .access = api_access::read,
   .answer = &quick,
   .parameters = parameters,
   .strictness = api_strictness::lenient},
};
const api_subject subjects[] = {{"Things", calls}};

/// The path's places, or the methods it has.
std::string find(std::string_view method, std::string_view path) {
  const auto found = api_router{subjects}.find(method, path);
  if (const auto* none = std::get_if<api_router::missing>(&found))
    return "not: " + none->allowed;
  const auto& route = std::get<api_router::found>(found);
  std::string all{route.call->summary};
  for (const auto& [name, x] : route.places)
    all += ' ' + std::string{name} + '=' + std::string{x};
  return all;
}

std::string ask(std::string_view target, api_request& into) {
  const auto mark = target.find('?');
  const auto found = api_router{subjects}.find("GET", target.substr(0, mark));
  return read_parameters(std::get<api_router::found>(found),
                         mark == target.npos ? "" : target.substr(mark + 1),
                         into);
}
std::string ask(std::string_view target) {
  api_request ignored;
  return ask(target, ignored);
}

std::string send(std::string_view text, const api_call& to = calls[3]) {
  api_request into;
  return read_body(to, text, into);
}

} // namespace

BOOST_AUTO_TEST_CASE(a_path_is_split_before_it_is_decoded) {
  BOOST_TEST(find("GET", "/things/a%2Fb") == "Show id=a%2Fb");
  BOOST_TEST(find("GET", "/things/a/b") == "not: ");
  BOOST_TEST(find("GET", "/things//") == "not: ");
  BOOST_TEST(find("GET", "/things/") == "not: POST");
  api_request got;
  BOOST_TEST(ask("/things/a%2Fb+%C3%BC", got) == "");
  BOOST_TEST(got.parameter("id") == "a/b+\xC3\xBC");
}

BOOST_AUTO_TEST_CASE(fixed_paths_go_before_places) {
  BOOST_TEST(find("POST", "/things/bulk") == "Make many");
  BOOST_TEST(find("DELETE", "/things/bulk") == "Delete id=bulk");
}

BOOST_AUTO_TEST_CASE(a_path_says_which_methods_it_has) {
  BOOST_TEST(find("PUT", "/things/a") == "not: GET, DELETE");
  BOOST_TEST(find("HEAD", "/things/a") == "Show id=a");
  BOOST_TEST(find("get", "/things/a") == "not: GET, DELETE");
  BOOST_TEST(find("GET", "") == "not: ");
}

BOOST_AUTO_TEST_CASE(wrong_escapes_are_refused) {
  for (const auto* x : {"%00", "a%0", "%", "%zz", "%FF", "%C3", "%ED%A0%80"}) {
    BOOST_TEST(!decode_url(x, true), x);
    BOOST_TEST(ask(std::string{"/things/"} + x).find("path's id")
                 != std::string::npos,
               x);
    BOOST_TEST(ask(std::string{"/things/a?like="} + x)
                   .find("not correctly percent-encoded in")
                 != std::string::npos,
               x);
  }
  BOOST_TEST(*decode_url("a%3Ab+c", true) == "a:b c");
  BOOST_TEST(*decode_url("a%3Ab+c", false) == "a:b+c");
}

BOOST_AUTO_TEST_CASE(paths_and_queries_may_hold_unescaped_characters) {
  struct example {
    std::string_view sent;
    std::string_view in_path;
    std::string_view in_query;
  };
  const example all[] = {
    {"a b", "a b", "a b"},
    {"a+b%2Bc%20", "a+b+c ", "a b+c "},
    {"${x}", "${x}", "${x}"},
    {"a[0]|^`\"<>\\#", "a[0]|^`\"<>\\#", "a[0]|^`\"<>\\#"},
    {"u:p@[::1];a=b", "u:p@[::1];a=b", "u:p@[::1];a=b"},
    {"\xC3\xBC%c3%Bc", "\xC3\xBC\xC3\xBC", "\xC3\xBC\xC3\xBC"},
    {"%2541", "%41", "%41"},
    {"%26%3D%3F%2F", "&=?/", "&=?/"},
    {"..", "..", ".."},
  };
  for (const auto& one : all) {
    BOOST_TEST_INFO_SCOPE(one.sent);
    const std::string sent{one.sent};
    api_request request;
    BOOST_TEST(ask("/things/" + sent + "?&like[]=" + sent + "&", request)
               == "");
    BOOST_TEST(request.parameter("id") == one.in_path);
    BOOST_TEST(request.parameter("like") == one.in_query);
  }
  BOOST_TEST(decode_url({}, true).value() == "");
  for (const auto* wrong :
       {"%4", "%41%", "%41%4", "%%41", "%4g", "%+1", "\xFF"})
    BOOST_TEST(!decode_url(wrong, true), wrong);
  BOOST_TEST(!decode_url({"a\0b", 3}, false));
}

BOOST_AUTO_TEST_CASE(a_caller_over_the_rate_limit_is_told_how_long_to_wait) {
  using namespace std::chrono_literals;
  const caller_rate_limit::time_point start{};
  const api_caller script{api_caller::kind::key, "a"};
  caller_rate_limit limit{{.tokens = 2, .per = 10s}};
  BOOST_TEST(!limit.take(script, start));
  BOOST_TEST(!limit.take(script, start));
  BOOST_TEST(limit.take(script, start).value().count() == 5);
  // Other callers have their own buckets, and do not refill this one.
  BOOST_TEST(!limit.take({api_caller::kind::key, "b"}, start));
  BOOST_TEST(!limit.take({api_caller::kind::person, "a"}, start));
  BOOST_TEST(!limit.take({}, start));
  // Refused requests are not counted.
  BOOST_TEST(limit.take(script, start + 4'999ms).value().count() == 1);
  BOOST_TEST(!limit.take(script, start + 5s));
  BOOST_TEST(limit.take(script, start + 5s).value().count() == 5);

  caller_rate_limit unlimited{{}};
  BOOST_TEST(!unlimited.take(script, start));
}

BOOST_AUTO_TEST_CASE(the_default_rate_limit_stops_only_a_loop_over_clients) {
  using namespace std::chrono_literals;
  const auto rate = troupe::config::http{}.client_list_rate_limit.value();
  const auto allowed = [&](int requests, std::chrono::microseconds interval) {
    caller_rate_limit limit{{rate.count, rate.per}};
    caller_rate_limit::time_point now{};
    int count = 0;
    for (int i = 0; i < requests; ++i, now += interval)
      count += limit.take({}, now) ? 0 : 1;
    return count;
  };
  // All pages of 1,200,000 clients at once.
  BOOST_TEST(allowed(12'000, 0ms) == 12'000);
  // An hour of 100 dashboards of one user, each of which asks every 5 s.
  BOOST_TEST(allowed(72'000, 50ms) == 72'000);
  // A loop gets the burst, and 20 pages in each of its 100 seconds.
  BOOST_TEST(allowed(100'001, 1ms) == 12'000 + 20 * 100);
}

BOOST_AUTO_TEST_CASE(parameters_are_checked) {
  api_request got;
  BOOST_TEST(ask("/things/a?page=2&limit=50&like=x&like=y&_t=1", got) == "");
  BOOST_TEST(got.page() == 2U);
  BOOST_TEST(got.limit() == 50U);
  BOOST_TEST(got.all("like") == (std::vector<std::string>{"x", "y"}),
             boost::test_tools::per_element());
  api_request other;
  BOOST_TEST(ask("/things/a", other) == "");
  BOOST_TEST(other.page() == 1U);
  BOOST_TEST(other.limit() == 100U);
  BOOST_TEST(ask("/things/a?limit=0")
             == "limit has to be a whole number from 1 to 10000, not 0");
  BOOST_TEST(ask("/things/a?page=1x")
             == "page has to be a whole number from 1 to 1000000000, not 1x");
  BOOST_TEST(ask("/things/a?all=yes")
             == "all has to be true or false, not yes");
  BOOST_TEST(ask("/things/a?page=1&page=2") == "page may be given only once");
  BOOST_TEST(ask("/things/a?page=&all=") == "");
  BOOST_TEST(ask("/things/a?lik=x")
             == "there is no parameter lik; there are: page, limit, like, all");
  BOOST_TEST(ask("/old_things?lik=x") == "");
  std::string repeated = "/things/a?";
  for (std::size_t i = 0; i < query_items_max; ++i)
    repeated += "like=x&";
  BOOST_TEST(ask(repeated) == "");
  BOOST_TEST(ask(repeated + "like=x").starts_with("like has 1001 items"));
}

BOOST_AUTO_TEST_CASE(a_body_is_checked_against_its_declaration) {
  BOOST_TEST(send(R"({"name":"x","kind":"b","on":true,"size":7,"note":null,)"
                  R"("more":{"level":3},"labels":{"a":"b"},"was":"y"})")
             == "");
  BOOST_TEST(send("").starts_with("the body is not valid JSON: "));
  BOOST_TEST(
    send("{\"name\":\"x\"} x").starts_with("the body is not valid JSON: "));
  BOOST_TEST(
    send("{\"name\":\"\xFF\"}").starts_with("the body is not valid JSON: "));
  BOOST_TEST(send("[]") == "the body has to be an object, not an array");
  BOOST_TEST(send("{}") == "name is missing: it has to be a text");
  BOOST_TEST(send(R"({"name":[]})") == "name has to be a text, not an array");
  BOOST_TEST(send(R"({"name":{}})") == "name has to be a text, not an object");
  BOOST_TEST(send(R"({"name":""})")
             == "name has to have from 1 to 8 bytes, and has 0");
  BOOST_TEST(send(R"({"name":"x","kind":"c"})")
             == "kind has to be one of a, b, not \"c\"");
  BOOST_TEST(send(R"({"name":"x","size":101})")
             == "size has to be a whole number from 1 to 100, not 101");
  BOOST_TEST(send(R"({"name":"x","more":{"level":"3x"}})")
             == "more.level has to be a whole number from 0 to 9, not \"3x\"");
  BOOST_TEST(send(R"({"name":"x","labels":{"a":[]}})")
             == "labels.a has to be a text, not an array");
  BOOST_TEST(send(R"({"name":"x","more":{"lvl":3}})")
             == "there is no field more.lvl; there are: level");
  BOOST_TEST(send(R"({"name":"x","on\u001b":1})")
             == "there is no field on\\x1b; there are: name, kind, on, size, "
                "more, labels, note");
  BOOST_TEST(send("x", calls[1]) == "this call takes no body");
}

BOOST_AUTO_TEST_CASE(neighbouring_types_are_converted_and_null_is_dropped) {
  const auto converted = [](std::string_view sent) {
    api_request request;
    const auto wrong = read_body(calls[3], sent, request);
    return wrong.empty() ? json::serialize(request.body) : wrong;
  };
  BOOST_TEST(
    converted(R"({"name":7,"on":"true","size":"7","more":{"level":3.0}})")
    == R"({"name":"7","on":true,"size":7,"more":{"level":3}})");
  BOOST_TEST(converted(R"({"name":21.5,"on":0,"labels":{"a":true,"b":null}})")
             == R"({"name":"21.5","on":false,"labels":{"a":"true"}})");
  BOOST_TEST(converted(R"({"kind":null,"name":"x","other":null,"note":null})")
             == R"({"name":"x","note":null})");
  BOOST_TEST(converted(R"({"name":null})")
             == "name is missing: it has to be a text");
  // A conversion never changes a value.
  for (const auto* field :
       {R"("size":1.5)", R"("size":"1.5")", R"("size":"")", R"("size":1e30)",
        R"("size":true)", R"("on":2)", R"("on":"yes")",
        R"("note":89860012345678901234)", R"("note":0.12345678901234567)"})
    BOOST_TEST(converted(R"({"name":"x",)" + std::string{field} + '}')
                   .find(" has to be ")
                 != std::string::npos,
               field);
  BOOST_TEST(send(" {}\n", calls[1]) == "");
}

BOOST_AUTO_TEST_CASE(a_list_names_the_place_of_a_mistake) {
  const auto& many = calls[2];
  BOOST_TEST(send("[]", many) == "");
  BOOST_TEST(send(R"([{"name":"x"},{"name":"y"}])", many) == "");
  BOOST_TEST(send(R"([{"name":"x"},{"name":[]}])", many)
             == "[1].name has to be a text, not an array");
  BOOST_TEST(
    send("{}", many)
    == "the body has to be an array in which each value is an object; it "
       "is an object");
}

BOOST_AUTO_TEST_CASE(the_document_has_every_call) {
  const auto made = api_document(subjects, "/api/v5");
  const auto& paths = made.at("paths").as_object();
  BOOST_TEST(paths.size() == 4U);
  const auto& show = paths.at("/things/{id}").at("get").as_object();
  BOOST_TEST(show.at("parameters").as_array().size() == 5U);
  const auto& schema = paths.at("/things")
                         .at("post")
                         .at("requestBody")
                         .at("content")
                         .at("application/json")
                         .at("schema")
                         .as_object();
  BOOST_TEST(json::serialize(schema.at("required")) == R"(["name"])");
  BOOST_TEST(
    json::serialize(schema.at("properties").at("kind"))
    == R"({"type":"string","enum":["a","b"],"description":"A choice"})");
  BOOST_TEST(!schema.at("properties").as_object().contains("was"));
}

BOOST_AUTO_TEST_CASE(each_call_is_declared_once) {
  std::set<std::string> known;
  for (const auto& subject : api_subjects())
    for (const auto& x : subject.calls) {
      const auto name =
        std::string{to_string(x.method)} + ' ' + std::string{x.path};
      BOOST_TEST(known.insert(name).second, name);
      BOOST_TEST(!x.summary.empty(), name);
      BOOST_TEST(!x.outcomes.empty(), name);
    }
}

// ---- keys
// --------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_key_file_is_read_as_people_save_it) {
  std::vector<std::string> problems;
  const auto all = read_key_file("# ours\n\nshop:s 1:publisher\nold:s2\n"
                                 "eye:s3:viewer",
                                 "keys", problems);
  BOOST_TEST(problems.empty());
  BOOST_TEST_REQUIRE(all.size() == 3U);
  BOOST_TEST((all[0].role == api_role::publisher));
  BOOST_TEST((all[1].role == api_role::administrator));
  BOOST_TEST(all[2].digest == digest_of("eye", "s3"));
  read_key_file("x\n:y\nk:s:root\nk:\na:b\na:c\n\x01:x", "keys", problems);
  BOOST_TEST_REQUIRE(problems.size() == 6U);
  BOOST_TEST(problems[0] == "keys:1: expected key:secret or key:secret:role");
  BOOST_TEST(problems[2].starts_with("keys:3: the role has to be "));
  BOOST_TEST(problems[4] == "keys:6: the key a is defined twice");
  BOOST_TEST(problems[5].starts_with("keys:7: has to be UTF-8"));
}

BOOST_AUTO_TEST_CASE(a_key_is_taken_with_its_secret_until_it_ends) {
  api_key made;
  made.name = "shop";
  made.expires_ms = 5'000;
  const auto secret = fill_in_secret(made);
  api_keys all{{}};
  BOOST_TEST(all.empty());
  const auto record = to_record(made);
  BOOST_TEST(record.find(secret) == std::string::npos);
  all.changed("api/key/shop", &record);
  BOOST_TEST(!all.empty());
  BOOST_TEST(all.find(made.id, secret, 4'999) != nullptr);
  BOOST_TEST(all.find(made.id, secret, 5'000) == nullptr);
  BOOST_TEST(all.find(made.id, secret + "x", 0) == nullptr);
  BOOST_TEST(all.find(made.id, "", 0) == nullptr);
  BOOST_TEST(all.find("shop", secret, 0) == nullptr);
  made.enabled = false;
  const auto off = to_record(made);
  all.changed("api/key/shop", &off);
  BOOST_TEST(all.find(made.id, secret, 0) == nullptr);
  all.changed("api/key/shop", nullptr);
  BOOST_TEST(all.empty());
}

BOOST_AUTO_TEST_CASE(a_file_with_keys_is_replaced_as_a_whole) {
  std::vector<std::string> problems;
  api_keys all{{}};
  all.set_file(read_key_file("a:1\nb:2", "keys", problems));
  all.set_file(read_key_file("b:3", "keys", problems));
  BOOST_TEST(all.find("a", "1", 0) == nullptr);
  BOOST_TEST(all.find("b", "2", 0) == nullptr);
  BOOST_TEST(all.find("b", "3", 0) != nullptr);
}

BOOST_AUTO_TEST_CASE(a_key_has_so_many_calls_and_then_waits) {
  std::vector<std::string> problems;
  api_keys all{{2, std::chrono::seconds{10}}};
  all.set_file(read_key_file("a:1\nb:2", "keys", problems));
  const auto now = api_keys::clock::now() + std::chrono::minutes{1};
  const auto& a = *all.find("a", "1", 0);
  BOOST_TEST(!all.charge(a, now));
  BOOST_TEST(!all.charge(a, now));
  const auto wait = all.charge(a, now);
  BOOST_TEST_REQUIRE(wait.has_value());
  BOOST_TEST(wait->count() == 5);
  BOOST_TEST(!all.charge(*all.find("b", "2", 0), now));
  BOOST_TEST(!all.charge(a, now + std::chrono::seconds{5}));
}

BOOST_AUTO_TEST_CASE(the_end_of_a_key_is_a_time) {
  BOOST_TEST(*read_expiry("infinity") == api_key::never);
  BOOST_TEST(*read_expiry("2027-07-01T12:00:00Z") == 1'814'443'200'000);
  BOOST_TEST(*read_expiry("1814443200") == 1'814'443'200'000);
  BOOST_TEST(*read_expiry("1814443200000") == 1'814'443'200'000);
  for (const auto* x : {"soon", "-1", "0", "12x"})
    BOOST_TEST(!read_expiry(x), x);
}

BOOST_AUTO_TEST_CASE(
  scopes_of_a_key_come_from_its_line_and_stay_in_its_record) {
  std::vector<std::string> problems;
  const auto all = read_key_file(
    "a:1:viewer:audit,monitoring\nb:2\nc:3:viewer:\nd:4:viewer:all", "keys",
    problems);
  BOOST_TEST_REQUIRE(problems.size() == 1U);
  BOOST_TEST(problems[0].starts_with("keys:4: there is no scope all"));
  const auto stored = [&](std::size_t i) {
    return api_key_from(to_record(all.at(i)))->scopes;
  };
  BOOST_TEST(allows(stored(0), route_scope::monitoring));
  BOOST_TEST(!allows(stored(0), route_scope::connections));
  BOOST_TEST(allows(stored(1), route_scope::connections));
  BOOST_TEST(!allows(stored(2), route_scope::connections));
  BOOST_TEST(allows(stored(2), route_scope::none));
}

BOOST_AUTO_TEST_CASE(slow_exports_of_devices_do_not_delay_a_list) {
  const api_router router{api_subjects()};
  const auto route = [&](std::string_view path) {
    return *std::get<api_router::found>(router.find("GET", path)).call;
  };
  std::promise<void> release;
  std::promise<void> listed;
  const auto released = release.get_future().share();
  const auto list = listed.get_future();
  api_workers workers;
  for (int i = 0; i < 8; ++i)
    BOOST_CHECK(workers.submit(route("/devices/export"),
                               [released] { released.wait(); }));
  BOOST_CHECK(workers.submit(route("/clients"), [&] { listed.set_value(); }));
  BOOST_CHECK(list.wait_for(std::chrono::seconds{30})
              == std::future_status::ready);
  release.set_value();
}

BOOST_AUTO_TEST_CASE(refusals_are_counted_bounded_and_forgotten) {
  recent_refusals all;
  const recent_refusals::time_point now{};
  for (int i = 0; i != 1'000; ++i) {
    all.add({"stranger-" + std::to_string(i), "", "", "", now});
    all.add({"till", "", "", "", now});
  }
  BOOST_TEST(all.latest(now).size() == recent_refusals::clients_max);
  BOOST_TEST(all.latest(now).front().times == 1'000U);
  BOOST_TEST(all.latest(now + recent_refusals::remembered).empty());
}

BOOST_AUTO_TEST_SUITE_END()
