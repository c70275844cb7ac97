// What the answers of a hook server mean, and which calls are repeated.

#include "auth/hooks/instance_health.hpp"
#include "auth/hooks/retry_policy.hpp"

#include <boost/json.hpp>
#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(retry_policy_test)

using namespace troupe::auth::hooks;
using namespace std::chrono_literals;
using troupe::net::drivers::grpc_answer;
using troupe::net::drivers::grpc_prefix;
using troupe::net::drivers::grpc_response;
using result = grpc_answer::kind;
using step = next_step::kind;

namespace {

constexpr hook_time start{1h};

hook_settings settings_with(const char* failed_action = "deny") {
  const boost::json::object given{{"name", "main"},
                                  {"url", "http://127.0.0.1:1"},
                                  {"failed_action", failed_action}};
  return hook_settings{*validate_hook_server(given)};
}

queued_call call_of(hook_point point, bool is_patient,
                    std::size_t bytes = 500) {
  const auto call = std::make_shared<hook_call>();
  call->request.point = point;
  call->request.client.client_id = "atm";
  queued_call made{call, start};
  made.is_patient = is_patient;
  made.bytes = bytes;
  return made;
}

grpc_answer answer_with(const char* http, const char* status,
                        const char* message = "", std::string body = {}) {
  grpc_response response;
  response.add_header(":status", http);
  response.add_header("grpc-status", status);
  response.add_header("grpc-message", message);
  response.add_header("grpc-encoding", "deflate");
  response.body = std::move(body);
  return std::move(response).to_answer(100);
}

std::string compressed(std::string_view bytes) {
  auto body = grpc_prefix(bytes.size()).append(bytes);
  body.front() = 1;
  return body;
}

} // namespace

BOOST_AUTO_TEST_CASE(statuses_tell_an_outage_from_a_verdict_and_a_size_limit) {
  BOOST_TEST((answer_with("502", "").what == result::unavailable));
  BOOST_TEST((answer_with("413", "").what == result::too_large));
  BOOST_TEST((answer_with("200", "14").what == result::unavailable));
  BOOST_TEST((answer_with("200", "13").what == result::failed));
  BOOST_TEST((answer_with("200", "8", "Concurrent RPC limit exceeded!").what
              == result::unavailable));
  BOOST_TEST((answer_with("200", "8", "Received message larger than max").what
              == result::too_large));
  BOOST_TEST(answer_with("200", "2", "%E5%AF%86 100% %zz %4").detail
             == "密 100% %zz %4");
}

BOOST_AUTO_TEST_CASE(a_compressed_answer_has_to_be_whole_and_within_the_limit) {
  using namespace std::string_view_literals;
  constexpr auto hello = "x\x9c\xcbH\xcd\xc9\xc9\x07\x00\x06,\x02\x15"sv;
  constexpr auto thousand_zeros =
    "x\x9c\x63`\x18\x05\xa3`\x14\x0cw\x00\x00\x03\xe8\x00\x01"sv;
  BOOST_TEST(answer_with("200", "0", "", compressed(hello)).text == "hello");
  for (std::size_t size = 0; size < hello.size(); ++size)
    BOOST_TEST(
      (answer_with("200", "0", "", compressed(hello.substr(0, size))).what
       == result::failed));
  BOOST_TEST(answer_with("200", "0", "", compressed(thousand_zeros)).text
             == "the answer has more than 100 bytes");
}

BOOST_AUTO_TEST_CASE(
  a_message_is_repeated_for_minutes_and_a_login_for_seconds) {
  const auto deny = settings_with();
  auto message = call_of(hook_point::message_publish, true);
  auto login = call_of(hook_point::client_authenticate, false);
  const auto after = [](auto time, queued_call& call, const auto& settings) {
    return step_after({result::unavailable, start + time}, call, settings).what;
  };
  BOOST_TEST((after(299s, message, deny) == step::repeat));
  BOOST_TEST((after(300s, message, deny) == step::fail));
  BOOST_TEST((after(2s, login, deny) == step::repeat));
  BOOST_TEST((after(5s, login, deny) == step::fail));
  BOOST_TEST((after(0s, login, settings_with("ignore")) == step::fail));
  BOOST_TEST(
    (step_after({result::failed, start}, message, deny).what == step::fail));
  BOOST_TEST((give_up_time(message, deny, start - 4min) == start + 1min));
}

BOOST_AUTO_TEST_CASE(a_verdict_is_final_when_no_connection_is_left_to_try) {
  auto call = call_of(hook_point::message_publish, false);
  const auto next =
    step_after({.what = result::failed, .now = start, .has_untried = true},
               call, settings_with("ignore"));
  BOOST_TEST((next.what == step::repeat && next.at == start));
  for (std::uint64_t connection = 1; connection <= 5; ++connection) {
    BOOST_TEST(!has_tried(call, connection, "a"));
    call.failed_on.push_back({connection, "a"});
  }
  BOOST_TEST(has_tried(call, 6, "a"));
  BOOST_TEST(!has_tried(call, 7, "b"));
}

BOOST_AUTO_TEST_CASE(an_instance_fails_until_it_answers_the_same_kind_of_call) {
  using presence = instance_health::presence;
  constexpr auto publish = hook_point::message_publish;
  instance_health health{5s};
  const auto is_shown = [&](auto time, presence state = presence::connected) {
    return !health.review(start + time, [state](const auto&) { return state; })
              .empty();
  };
  health.blame("a", publish, "it hangs", start);
  health.served("a", hook_point::client_connected);
  BOOST_TEST(health.avoids("a", publish, start + 9s));
  BOOST_TEST(!health.avoids("a", publish, start + 10s));
  BOOST_TEST(is_shown(1min));
  BOOST_TEST(is_shown(1h, presence::unreachable));
  health.served("a", publish);
  BOOST_TEST(is_shown(19s));
  BOOST_TEST(!is_shown(20s));
  health.blame("a", publish, "it hangs", start);
  BOOST_TEST(!is_shown(1s, presence::removed));
}

BOOST_AUTO_TEST_CASE(only_a_healthy_server_cancels_a_call_for_its_size) {
  const auto third_step = [](bool is_healthy, std::size_t largest_answered) {
    auto call = call_of(hook_point::message_publish, true, 50'000);
    next_step last;
    for (const auto time : {1s, 2s, 3s})
      last = step_after({result::canceled, start + time,
                         is_healthy ? start + time - 1ms : start, false,
                         largest_answered},
                        call, settings_with());
    return last.what;
  };
  BOOST_TEST((third_step(true, 1'000) == step::too_large));
  BOOST_TEST((third_step(false, 1'000) == step::repeat));
  BOOST_TEST((third_step(true, 50'000) == step::repeat));
}

BOOST_AUTO_TEST_CASE(no_call_of_a_client_overtakes_its_repetition) {
  call_queue queue;
  queue.push(call_of(hook_point::message_publish, true));
  queue.push(call_of(hook_point::client_disconnected, false));
  queue.repeat(queue.pop(true).value(), start + 1s);
  queue.release_due(start);
  BOOST_TEST(!queue.has_ready());
  queue.release_due(start + 1s);
  auto repeated = queue.pop(true).value();
  BOOST_TEST(repeated.is_patient);
  queue.repeat(std::move(repeated), start + 2s);
  const auto is_message = [](const queued_call& x) { return x.is_patient; };
  BOOST_TEST(queue.take_if(is_message).size() == 1U);
  BOOST_TEST(
    (queue.pop(true).value().point == hook_point::client_disconnected));
}

BOOST_AUTO_TEST_SUITE_END()
