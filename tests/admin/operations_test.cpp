// The messages that carry operations between nodes, and the worker pool.
#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/clients/client_pages.hpp"
#include "admin/operations/operation_table.hpp"
#include "admin/operations/peer_protocol.hpp"
#include "admin/operations/worker_pool.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>
#include <future>
#include <set>

BOOST_AUTO_TEST_SUITE(operations_test)

using namespace troupe::admin;
using troupe::base::error_kind;
namespace json = boost::json;

BOOST_AUTO_TEST_CASE(every_command_can_be_sent_to_another_node) {
  std::set<std::string_view> names;
  for (const auto& entry : operation_table())
    BOOST_TEST(names.insert(entry.name).second,
               entry.name << " is there twice");
  for (const auto& command : ctl_commands())
    BOOST_TEST(names.contains(command.info().name),
               command.name << " is not in the table");
}

BOOST_AUTO_TEST_CASE(a_request_arrives_with_all_its_fields) {
  const ops::query_clients query{.client_ids = {"a", "b"},
                                 .clean_start = false,
                                 .connected_min_s = -5,
                                 .limit = 0,
                                 .offline = true};
  const auto arrived = decode_request(encode_request({query, "uid 7", true}));
  BOOST_REQUIRE(static_cast<bool>(arrived));
  BOOST_TEST(arrived->caller == "uid 7");
  BOOST_TEST(arrived->connected_only);
  BOOST_TEST(json::serialize(arrived->what.fields())
             == R"({"client_ids":["a","b"],"clean_start":false,)"
                R"("connected_min_s":-5,"limit":0,"offline":true})");
}

BOOST_AUTO_TEST_CASE(a_request_that_is_not_fully_understood_is_refused) {
  const ops::query_clients query{.limit = 1'234};
  const auto whole = encode_request({query, "uid 7", false});
  BOOST_REQUIRE(static_cast<bool>(decode_request(whole)));
  const auto changed = [&](std::string_view from, std::string_view to) {
    return std::string{whole}.replace(whole.find(from), from.size(), to);
  };
  BOOST_TEST(!decode_request(changed("clients", "nothing")));
  BOOST_TEST(!decode_request(changed("limit", "other")));
  BOOST_TEST(!decode_request(changed("1234", "-123")));
  BOOST_TEST(!decode_request(changed("1234", "true")));
  BOOST_TEST(!decode_request(changed("1234", "{{{{")));
  BOOST_TEST(!decode_request(R"({"command":"clients list","with":{}})"));
}

BOOST_AUTO_TEST_CASE(a_damaged_message_is_refused_without_an_exception) {
  const auto request = encode_request({ops::query_clients{}, "uid 7", false});
  const auto reply = encode_reply(json::parse(R"({"id":"x"})"));
  BOOST_TEST(json::serialize(*decode_reply(reply).value()) == R"({"id":"x"})");
  for (const auto& whole : {request, reply})
    for (std::size_t i = 0; i < whole.size(); ++i) {
      BOOST_TEST(!decode_request(whole.substr(0, i)));
      BOOST_TEST(!decode_reply(whole.substr(0, i)).has_value());
      auto damaged = whole;
      damaged[i] = static_cast<char>(~damaged[i]);
      BOOST_CHECK_NO_THROW(static_cast<void>(decode_request(damaged)));
      BOOST_CHECK_NO_THROW(decode_reply(damaged));
    }
}

BOOST_AUTO_TEST_CASE(an_error_keeps_its_kind_between_nodes) {
  for (int i = 0; i <= static_cast<int>(error_kind::internal); ++i) {
    const troupe::base::error sent{static_cast<error_kind>(i), "text"};
    const auto reply = decode_reply(encode_reply(sent));
    BOOST_TEST((reply.value().error().kind == sent.kind), "kind " << i);
  }
}

BOOST_AUTO_TEST_CASE(a_full_pool_refuses_and_finishes_what_it_accepted) {
  std::promise<void> release;
  const auto released = release.get_future().share();
  std::atomic<int> finished{0};
  const auto task = [&] {
    released.wait();
    ++finished;
  };
  worker_pool pool{2, 3};
  for (int i = 0; i < 3; ++i)
    BOOST_TEST(static_cast<bool>(pool.submit(task)));
  BOOST_TEST(!pool.submit(task));
  release.set_value();
  pool.join();
  BOOST_TEST(finished.load() == 3);
  BOOST_TEST(!pool.submit(task));
}

BOOST_AUTO_TEST_SUITE_END()
