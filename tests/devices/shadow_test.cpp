// Shadow requests, the rights to the topics of devices, and their rate limit.

#include "actors/devices/known_devices.hpp"
#include "actors/devices/request_limiter.hpp"
#include "actors/devices/topic_access.hpp"
#include "devices/shadow.hpp"
#include "devices/shadow_node.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <utility>

BOOST_AUTO_TEST_SUITE(shadow_test)

using namespace troupe;
using namespace std::chrono_literals;
using actors::topic_right;
using devices::answer_kind;
using devices::topic_kind;

namespace {

/// Keeps one shadow as a shard does.
struct stored_shadow {
  devices::shadow_request request{{topic_kind::none, "atm-1"}, {}, 100};
  std::optional<devices::shadow> stored;
  devices::shadow_result last;

  /// @returns the payload of `accepted` or `rejected`.
  std::string send(topic_kind kind, const std::string& payload) {
    request.topic.kind = kind;
    request.payload = payload;
    request.current = stored ? &*stored : nullptr;
    last = devices::handle_shadow_request(request);
    BOOST_REQUIRE(!last.answers.empty());
    const bool is_accepted = last.answers[0].kind == answer_kind::accepted;
    BOOST_TEST(is_accepted == (last.code == 200));
    if (!is_accepted)
      BOOST_TEST((last.answers.size() == 1 && !last.updated && !last.deleted));
    if (last.updated)
      stored = last.updated;
    if (last.deleted)
      request.last_version = std::exchange(stored, std::nullopt)->version;
    return last.answers[0].payload;
  }
  std::string update(const std::string& payload) {
    return send(topic_kind::shadow_update, payload);
  }
  /// @returns the stored state after an update that must be accepted.
  std::string merge(const std::string& state) {
    const auto answer = update(R"({"state":)" + state + '}');
    BOOST_TEST_REQUIRE(last.code == 200, answer);
    return stored->state;
  }
  std::string published(answer_kind kind) const {
    for (const auto& answer : last.answers)
      if (answer.kind == kind)
        return answer.payload;
    return {};
  }
  /// Returns a member of a published document as JSON, or empty text.
  std::string member(answer_kind kind, std::string_view key) const {
    devices::shadow_node document;
    devices::parse_shadow_json(published(kind), document);
    std::string text;
    if (const auto* found = document.find(key))
      devices::append_json(text, *found);
    return text;
  }
  /// @returns the code and the message of an update's refusal.
  std::string refusal_of(const std::string& payload) {
    update(payload);
    return member(answer_kind::rejected, "code") + ' '
           + member(answer_kind::rejected, "message");
  }
};

std::string delta_between(const std::string& desired,
                          const std::string& reported) {
  stored_shadow shadow;
  shadow.merge(R"({"desired":)" + desired + R"(,"reported":)" + reported + '}');
  return shadow.member(answer_kind::delta, "state");
}

std::string nested(int levels) {
  std::string text = "1";
  for (int i = 0; i < levels; ++i)
    text.insert(0, R"({"k":)").append(1, '}');
  return R"({"state":{"desired":)" + text + "}}";
}

} // namespace

// ---- shadows ---------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(an_update_is_answered_with_three_documents,
                        stored_shadow) {
  BOOST_TEST(update(R"({"state":{"desired":{"a":1}},"clientToken":"t"})")
             == R"({"state":{"desired":{"a":1}},)"
                R"("metadata":{"desired":{"a":{"timestamp":100}}},)"
                R"("version":1,"timestamp":100,"clientToken":"t"})");
  BOOST_TEST(member(answer_kind::documents, "previous").empty());

  request.now_s = 200;
  merge(R"({"desired":{"b":[1,{"c":2}]}})");
  BOOST_TEST(member(answer_kind::accepted, "state")
             == R"({"desired":{"b":[1,{"c":2}]}})");
  const std::string times =
    R"({"a":{"timestamp":100},"b":[{"timestamp":200},{"timestamp":200}]})";
  BOOST_TEST(published(answer_kind::delta)
             == R"({"state":{"a":1,"b":[1,{"c":2}]},"metadata":)" + times
                  + R"(,"version":2,"timestamp":200})");
  BOOST_TEST(published(answer_kind::documents)
             == R"({"previous":{"state":{"desired":{"a":1}},)"
                R"("metadata":{"desired":{"a":{"timestamp":100}}},)"
                R"("version":1},"current":{"state":{"desired":)"
                R"({"a":1,"b":[1,{"c":2}]}},"metadata":{"desired":)"
                  + times + R"(},"version":2},"timestamp":200})");

  request.now_s = 300;
  merge(R"({"desired":{"a":null}})");
  BOOST_TEST(stored->metadata
             == R"({"desired":{"b":[{"timestamp":200},{"timestamp":200}]}})");
}

BOOST_FIXTURE_TEST_CASE(objects_are_merged_and_null_removes, stored_shadow) {
  merge(R"({"desired":{"z":{"x":1,"y":[1,2]},"a":1},"reported":{"r":1}})");
  BOOST_TEST(merge(R"({"desired":{"z":{"x":null,"y":[3],"n":{"m":null}}}})")
             == R"({"desired":{"a":1,"z":{"n":{},"y":[3]}},)"
                R"("reported":{"r":1}})");
  BOOST_TEST(merge(R"({"desired":{"a":{"b":1},"z":7},"reported":null})")
             == R"({"desired":{"a":{"b":1},"z":7}})");
  BOOST_TEST(
    merge(R"({"desired":{"a":null,"z":null},"reported":{"k":1,"k":2}})")
    == R"({"reported":{"k":2}})");
  BOOST_TEST(merge("{}") == R"({"reported":{"k":2}})");
  BOOST_TEST(merge("null") == "{}");
  BOOST_TEST(stored->metadata == "{}");
  BOOST_TEST(stored->version == 6U);
}

BOOST_FIXTURE_TEST_CASE(numbers_and_texts_keep_their_values, stored_shadow) {
  const std::string values =
    R"({"reported":{"a\"b":"line\n\u0001\\ 温度","n":[0.1,-0,1E2,21.50,)"
    R"(18446744073709551615,123456789012345678901234567890]}})";
  BOOST_TEST(merge(values) == values);
  BOOST_TEST(merge("{}") == values);
  BOOST_TEST(merge(R"({"reported":{"\u006e":"\u00e9","a\"b":null}})")
             == R"({"reported":{"n":"é"}})");
}

BOOST_AUTO_TEST_CASE(the_delta_has_the_leaves_that_differ) {
  BOOST_TEST(delta_between(R"({"a":{"b":1,"c":2},"d":true,"e":[1,2]})",
                           R"({"a":{"b":1,"c":3},"e":[2,1],"f":1})")
             == R"({"a":{"c":2},"d":true,"e":[1,2]})");
  BOOST_TEST(delta_between(R"({"a":{"b":1},"c":1})", R"({"a":1,"c":"1"})")
             == R"({"a":{"b":1},"c":1})");
  BOOST_TEST(delta_between(R"({"a":1,"b":0.1,"c":[100,{"d":0}],"e":{}})",
                           R"({"a":1.0,"b":0.10000000000000001,)"
                           R"("c":[1e2,{"d":-0}],"e":{"f":1}})")
               .empty());
  BOOST_TEST(
    delta_between(R"({"a":9007199254740993})", R"({"a":9007199254740992})")
    == R"({"a":9007199254740993})");
}

BOOST_AUTO_TEST_CASE(the_delta_has_no_empty_objects) {
  BOOST_TEST(
    delta_between(R"({"a":{"b":null},"c":{"d":{}}})", R"({"c":1})").empty());
  BOOST_TEST(delta_between(R"({"a":{"b":{},"c":[]}})", "null")
             == R"({"a":{"c":[]}})");
}

BOOST_FIXTURE_TEST_CASE(a_null_version_or_token_counts_as_missing,
                        stored_shadow) {
  BOOST_TEST(update(R"({"state":{},"version":null,"clientToken":null})")
             == R"({"state":{},"metadata":{},"version":1,"timestamp":100})");
}

BOOST_FIXTURE_TEST_CASE(get_leaves_empty_sections_out, stored_shadow) {
  const auto state = [this] {
    send(topic_kind::shadow_get, R"({"version":99})");
    BOOST_TEST((last.answers.size() == 1 && !last.updated));
    return member(answer_kind::accepted, "state");
  };
  merge(R"({"desired":{"a":1}})");
  BOOST_TEST(state() == R"({"delta":{"a":1},"desired":{"a":1}})");
  merge(R"({"reported":{"a":1}})");
  BOOST_TEST(state() == R"({"desired":{"a":1},"reported":{"a":1}})");
  merge("null");
  BOOST_TEST(send(topic_kind::shadow_get, "")
             == R"({"state":{},"metadata":{},"version":3,"timestamp":100})");
}

BOOST_FIXTURE_TEST_CASE(versions_are_checked_and_outlast_a_deletion,
                        stored_shadow) {
  const std::string conflict = R"(409 "Version conflict")";
  BOOST_TEST(refusal_of(R"({"state":{},"version":1})") == conflict);
  merge("{}");
  update(R"({"state":{},"version":1})");
  BOOST_TEST(refusal_of(R"({"state":{},"version":1})") == conflict);
  send(topic_kind::shadow_delete, R"({"version":1})");
  BOOST_TEST(last.code == 409);
  BOOST_TEST(send(topic_kind::shadow_delete, "")
             == R"({"version":2,"timestamp":100})");
  BOOST_TEST(send(topic_kind::shadow_delete, "")
             == R"({"code":404,"message":"No shadow exists with name: )"
                R"('atm-1'","timestamp":100})");
  request.topic.subject = "screen";
  send(topic_kind::shadow_get, "");
  BOOST_TEST(member(answer_kind::rejected, "message")
             == R"("No shadow exists with name: 'screen'")");
  update(R"({"state":{},"version":2})");
  BOOST_TEST(member(answer_kind::accepted, "version") == "3");
}

BOOST_FIXTURE_TEST_CASE(each_invalid_update_has_its_message, stored_shadow) {
  const std::string too_deep =
    "JSON contains too many levels of nesting; maximum is 8";
  const std::string invalid_node = "State contains an invalid node";
  const std::pair<std::string, std::string> cases[] = {
    {"{", "Invalid JSON"},
    {"[]", "Invalid JSON"},
    {R"({"state":{}} x)", "Invalid JSON"},
    {R"({"state":{"desired":{"a":1e999}}})", "Invalid JSON"},
    {"{\"state\":{\"desired\":{\"a\":\"\xff\"}}}", "Invalid JSON"},
    {"", "Missing required node: state"},
    {R"({"desired":{}})", "Missing required node: state"},
    {R"({"state":[]})", "State node must be an object"},
    {R"({"state":{"desired":1}})", "Desired node must be an object"},
    {R"({"state":{"reported":[]}})", "Reported node must be an object"},
    {R"({"state":{},"version":"0"})", "Invalid version"},
    {R"({"state":{},"version":-1})", "Invalid version"},
    {R"({"state":{},"version":0.5})", "Invalid version"},
    {R"({"state":{},"clientToken":7})", "Invalid clientToken"},
    {R"({"state":{},"clientToken":")" + std::string(65, 't') + R"("})",
     "Invalid clientToken"},
    {nested(9), too_deep},
    {nested(5'000), too_deep},
    {R"({"state":{"delta":{}}})", invalid_node},
    {R"({"state":{"desired":{"a":[1,null]}}})", invalid_node},
    {R"({"state":{"desired":{"a":[{"b":null}]}}})", invalid_node},
  };
  for (const auto& one : cases)
    BOOST_TEST(refusal_of(one.first) == "400 \"" + one.second + '"');
  update(nested(8));
  BOOST_TEST(last.code == 200);
  update(R"({"state":{},"clientToken":")" + std::string(64, 't') + R"("})");
  BOOST_TEST(last.code == 200);
}

BOOST_FIXTURE_TEST_CASE(no_part_of_a_request_is_accepted, stored_shadow) {
  const std::string whole = R"({"state":{"desired":{"a":[-1.5e3,"\u00e9"]}}})";
  for (std::size_t size = 0; size < whole.size(); ++size) {
    update(whole.substr(0, size));
    BOOST_TEST(last.code == 400);
  }
  update(whole);
  BOOST_TEST(last.code == 200);
}

BOOST_FIXTURE_TEST_CASE(the_size_limit_applies_to_the_merged_state,
                        stored_shadow) {
  const std::string frame = R"({"desired":{"a":""}})";
  merge(R"({"desired":{"a":")" + std::string(8'192 - frame.size(), 'x')
        + R"("}})");
  BOOST_TEST(stored->state.size() == 8'192U);
  const std::string too_large =
    R"(413 "The payload exceeds the maximum size allowed")";
  BOOST_TEST(refusal_of(R"({"state":{"desired":{"b":1}}})") == too_large);
  BOOST_TEST(refusal_of(R"({"state":{}})" + std::string(131'072, ' '))
             == too_large);
  merge(R"({"desired":{"a":null,"b":1}})");
}

BOOST_FIXTURE_TEST_CASE(a_schema_checks_the_merged_section_that_has_changed,
                        stored_shadow) {
  merge(R"({"desired":{"old":1},"reported":{"model":"x"}})");
  const devices::schema_check needs_model =
    [](std::string_view json) -> std::optional<std::string> {
    if (json.find("model") != std::string_view::npos)
      return std::nullopt;
    return "data.model is missing";
  };
  request.desired_schema = request.reported_schema = &needs_model;
  merge(R"({"reported":{"cash":1}})");
  for (const std::string state :
       {R"({"reported":{"model":null}})", R"({"desired":{"new":1}})"})
    BOOST_TEST(refusal_of(R"({"state":)" + state + '}')
               == R"(400 "State contains an invalid node")");
  BOOST_TEST(member(answer_kind::rejected, "detail")
             == R"("after the update, desired would not match the schema of )"
                R"(the device's kind: data.model is missing")");
  BOOST_TEST(merge(R"({"desired":null,"reported":null})") == "{}");
}

BOOST_FIXTURE_TEST_CASE(every_refusal_repeats_the_token, stored_shadow) {
  const auto check = [this](const std::string& expected) {
    BOOST_TEST(refusal_of(R"({"state":{},"clientToken":"a\"b"})") == expected);
    BOOST_TEST(member(answer_kind::rejected, "clientToken") == R"("a\"b")");
  };
  request.has_room = false;
  check(R"(400 "Too many named shadows; maximum is 16")");
  request.device_exists = false;
  check(R"(404 "Thing not found")");
  request.throttled = true;
  check(R"(429 "Too Many Requests")");
}

// ---- rights ----------------------------------------------------------------

namespace {

const actors::topic_user north_device{"atm-1", "north", true};
const actors::topic_user north_gateway{"hub", "north", true};
const actors::topic_user north_neighbour{"atm-2", "north", true};
const actors::topic_user north_application{"hub", "north", false};
const actors::topic_user south_device{"hub", "south", true};
const actors::topic_user south_application{"app", "south", false};
const actors::topic_user office_application{"app", "", false};
const actors::device_registration registered{true, "north", "hub"};
const actors::device_registration unregistered{};

std::string below_atm(std::string_view suffix) {
  return std::string{"$aws/things/atm-1/"}.append(suffix);
}

} // namespace

BOOST_AUTO_TEST_CASE(only_a_device_and_its_gateway_need_no_rule) {
  const std::pair<actors::topic_user, topic_right> cases[] = {
    {north_device, topic_right::granted},
    {north_gateway, topic_right::granted},
    {north_neighbour, topic_right::needs_rule},
    {north_application, topic_right::needs_rule},
    {office_application, topic_right::needs_rule},
  };
  protocol::origin answer;
  answer.client_id = "atm-1";
  answer.device_tenant = "north";
  answer.device_gateway = "hub";
  for (const auto& one : cases) {
    const auto& user = one.first;
    BOOST_TEST((right_to_publish(user, below_atm("jobs/get"), true, &registered)
                == one.second));
    BOOST_TEST(
      (right_to_subscribe(user, below_atm("#"), &registered) == one.second));
    BOOST_TEST(
      (right_to_receive(user, below_atm("jobs/notify"), answer, false, nullptr)
       == one.second));
    for (const auto* suffix : {"shadow/get/accepted", "shadow/other"})
      BOOST_TEST((right_to_publish(user, below_atm(suffix), true, &registered)
                  == topic_right::denied));
    BOOST_TEST(
      (right_to_publish(user, below_atm("shadow/get"), false, &registered)
       == topic_right::denied));
  }
  for (const auto& user : {south_device, south_application})
    BOOST_TEST(
      (right_to_receive(user, below_atm("jobs/notify"), answer, true, nullptr)
       == topic_right::denied));
}

BOOST_AUTO_TEST_CASE(a_device_needs_no_lookup_for_its_own_topics) {
  const auto topic = below_atm("log");
  BOOST_TEST((right_to_publish(north_device, topic, true, nullptr)
              == topic_right::needs_acl));
  BOOST_TEST((right_to_receive(north_device, topic, {}, true, nullptr)
              == topic_right::granted));
  BOOST_TEST((right_to_publish(north_gateway, topic, true, nullptr)
              == topic_right::needs_lookup));
  BOOST_TEST((right_to_receive(north_gateway, topic, {}, true, nullptr)
              == topic_right::needs_lookup));
  BOOST_TEST((right_to_subscribe(north_gateway, "$aws/things/+/#", nullptr)
              == topic_right::needs_rule));
}

BOOST_AUTO_TEST_CASE(unknown_and_foreign_names_are_ordinary_for_applications) {
  const auto topic = below_atm("shadow/get/accepted");
  BOOST_TEST((right_to_publish(office_application, topic, true, &unregistered)
              == topic_right::unchanged));
  BOOST_TEST((right_to_publish(south_application, topic, true, &registered)
              == topic_right::unchanged));
  BOOST_TEST((right_to_subscribe(south_application, topic, &registered)
              == topic_right::unchanged));
  BOOST_TEST((right_to_subscribe(north_application, "$aws/things/+/#", nullptr)
              == topic_right::unchanged));
  BOOST_TEST((right_to_receive(office_application, topic, {}, false, nullptr)
              == topic_right::unchanged));
  BOOST_TEST((right_to_receive(north_device, topic, {}, true, nullptr)
              == topic_right::denied));
}

BOOST_AUTO_TEST_CASE(a_tenants_device_reaches_no_topic_outside_its_tenant) {
  for (const auto& topic : {below_atm("log"), std::string{"$aws/things/x"}})
    for (const auto* found : {&registered, &unregistered}) {
      BOOST_TEST((right_to_publish(south_device, topic, true, found)
                  == topic_right::denied));
      BOOST_TEST((right_to_receive(south_device, topic, {}, true, found)
                  == topic_right::denied));
    }
}

BOOST_AUTO_TEST_CASE(a_lookup_is_remembered_for_a_second) {
  const std::chrono::steady_clock::time_point start{1h};
  actors::known_devices known;
  BOOST_TEST(known.begin_lookup("atm-1"));
  for (int i = 0; i < 1'000; ++i)
    known.store("other-" + std::to_string(i), {}, start);
  BOOST_TEST(!known.find("other-0", start));
  BOOST_TEST(!known.begin_lookup("atm-1"));
  BOOST_TEST(!known.find("atm-1", start));
  known.store("atm-1", registered, start);
  const auto* found = known.find("atm-1", start + 999ms);
  BOOST_TEST((found != nullptr && found->gateway == "hub"));
  BOOST_TEST(!known.find("atm-1", start + 1s));
  BOOST_TEST(known.begin_lookup("atm-1"));
}

BOOST_AUTO_TEST_CASE(each_device_has_twenty_requests_a_second) {
  const std::chrono::steady_clock::time_point start{1h};
  actors::request_limiter limiter{devices::device_options{}};
  for (int i = 0; i < 20; ++i)
    BOOST_TEST(limiter.admit("atm-1", start));
  BOOST_TEST(!limiter.admit("atm-1", start + 49ms));
  BOOST_TEST(limiter.admit("atm-2", start + 49ms));
  BOOST_TEST(limiter.admit("atm-1", start + 50ms));
  BOOST_TEST(!limiter.admit("atm-1", start + 50ms));

  for (const auto* prefix : {"early-", "late-"})
    for (int i = 0; i < 5'000; ++i)
      limiter.admit(prefix + std::to_string(i),
                    start + (prefix[0] == 'e' ? 10s : 20s));
  BOOST_TEST(limiter.size() == 5'000U);
}

BOOST_AUTO_TEST_CASE(a_device_waits_for_one_request_however_many_it_has_sent) {
  const std::chrono::steady_clock::time_point start{1h};
  actors::request_limiter limiter{devices::device_options{}};
  for (int i = 0; i < 20; ++i)
    BOOST_TEST(!limiter.charge({"", "atm-1"}, "atm-1", start));
  for (int i = 0; i < 1'000; ++i)
    BOOST_TEST((limiter.charge({"", "atm-1"}, "atm-1", start) == start + 50ms));
  BOOST_TEST(!limiter.charge({"", "backend", true}, "atm-1", start));
  BOOST_TEST(!limiter.charge({"", "atm-1"}, "atm-1", start + 100ms));
}

BOOST_AUTO_TEST_CASE(a_gateway_waits_only_when_its_reserve_is_used_up) {
  const std::chrono::steady_clock::time_point start{1h};
  actors::request_limiter limiter{devices::device_options{}};
  const actors::request_limiter::sender hub{"", "hub", true};
  for (int i = 0; i < 2'020; ++i)
    BOOST_TEST((limiter.charge(hub, "loop", start).value_or(start) == start));
  BOOST_TEST((limiter.charge(hub, "loop", start) == start + 500us));
  BOOST_TEST(!limiter.charge(hub, "quiet", start));
}

BOOST_AUTO_TEST_SUITE_END()
