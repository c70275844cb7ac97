// Nodes that must not be connected: both sides say why.

#include "cluster/links/connection.hpp"
#include "net/tls_context.hpp"
#include "tests/cluster/links/hub_support.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/test/unit_test.hpp>

#include <filesystem>

BOOST_AUTO_TEST_SUITE(hub_refusals_test)

using namespace troupe;
using namespace troupe::cluster::links;
using namespace std::chrono_literals;
using test::test_node;

namespace {

/// `a` dials `b`, and neither gets through.
void check_refused(test_node& a, test_node& b, cause why,
                   const std::string& words) {
  a.hub->set_peers({{b.id() == a.id() ? node_id{99} : b.id(), b.address()}});
  BOOST_TEST(a.wait([&] { return !a.unreachable.empty(); }));
  BOOST_TEST(name_of(a.first_unreachable().why) == name_of(why));
  BOOST_TEST(a.first_unreachable().text.find(words) != std::string::npos,
             a.first_unreachable().text);
  BOOST_TEST(b.wait_log(words));
  BOOST_TEST(a.up.empty());
  BOOST_TEST(b.up.empty());
}

} // namespace

BOOST_AUTO_TEST_CASE(a_node_of_another_cluster) {
  test::cluster_files files;
  test_node a{files, 1};
  test_node b{files, 2, [](hub_options& x) { x.own.cluster.fill(9); }};
  check_refused(a, b, cause::other_cluster, "correct the address");
}

BOOST_AUTO_TEST_CASE(a_node_that_is_no_member) {
  test::cluster_files files;
  test_node a{files, 1};
  test_node b{files, 2};
  b.strangers.insert(a.id());
  check_refused(a, b, cause::not_a_member, "let it join first");
}

BOOST_AUTO_TEST_CASE(a_copy_of_the_node_itself) {
  test::cluster_files files;
  test_node a{files, 1};
  test_node b{files, 1};
  check_refused(a, b, cause::own_number, "was a data directory copied?");
}

BOOST_AUTO_TEST_CASE(a_copy_of_a_node_that_is_connected) {
  test::cluster_files files;
  test_node a{files, 1};
  test_node b{files, 2};
  test::introduce({&a, &b});
  BOOST_TEST_REQUIRE(a.wait_up(b));
  test_node copy{files, 2};
  copy.hub->set_peers({{a.id(), a.address()}});
  BOOST_TEST(copy.wait([&] { return !copy.unreachable.empty(); }));
  BOOST_TEST((copy.first_unreachable().why == cause::clone));
  BOOST_TEST(a.wait_log("two processes"));
  const std::lock_guard lock(a.mutex);
  BOOST_TEST(a.up.size() == 2);
  BOOST_TEST(a.downs.empty());
}

BOOST_AUTO_TEST_CASE(an_earlier_start_of_a_node) {
  test::cluster_files files;
  test_node a{files, 1};
  test_node b{files, 2, [](hub_options& x) { x.own.incarnation = 5; }};
  a.hub->set_peers({{b.id(), b.address(), 6}});
  BOOST_TEST(a.wait([&] { return !a.unreachable.empty(); }));
  BOOST_TEST((a.first_unreachable().why == cause::older_incarnation));
  BOOST_TEST(b.wait_log("has seen number 6"));
}

BOOST_AUTO_TEST_CASE(a_node_that_is_removed_while_it_is_connected) {
  test::cluster_files files;
  test_node a{files, 1};
  test_node b{files, 2};
  test::introduce({&a, &b});
  BOOST_TEST_REQUIRE(a.wait_up(b));
  BOOST_TEST_REQUIRE(b.wait_up(a));
  {
    // As a member does. Both have dialed, and an attempt of b that is still
    // under way would otherwise replace the connection with the news.
    const std::lock_guard lock(a.mutex);
    a.strangers.insert(b.id());
  }
  a.hub->set_peers({});
  BOOST_TEST_REQUIRE(b.wait([&] { return b.downs.size() >= 2; }));
  const std::lock_guard lock(b.mutex);
  for (const auto& x : b.downs) {
    BOOST_TEST((x.why == cause::removed), x.text);
    BOOST_TEST(x.text.find("was removed from cluster \"plant\"")
               != std::string::npos);
  }
}

BOOST_AUTO_TEST_CASE(a_certificate_of_another_authority) {
  test::cluster_files files;
  test::cluster_files others;
  for (const bool dials : {true, false}) {
    test_node a{files, 1};
    test_node b{others, 2};
    auto& from = dials ? a : b;
    auto& to = dials ? b : a;
    from.hub->set_peers({{to.id(), to.address()}});
    BOOST_TEST(from.wait([&] { return !from.unreachable.empty(); }));
    BOOST_TEST((from.first_unreachable().why == cause::wrong_certificate));
    BOOST_TEST(from.wait_log("must be issued by the cluster's CA"));
    BOOST_TEST(to.wait_log("does not accept this node's certificate"));
  }
}

BOOST_AUTO_TEST_CASE(a_node_that_says_another_name_than_its_certificate) {
  test::cluster_files files;
  test_node b{files, 2};
  // A hub would refuse its own certificate, so this is one connection alone.
  struct liar final : connection_owner {
    std::optional<ending> judge(connection&, const hello&, hello&) override {
      return std::nullopt;
    }
    void on_up(connection&, const hello&) override {}
    bool on_message(connection&, std::uint16_t,
                    const troupe::base::shared_bytes&) override {
      return true;
    }
    void on_full(connection&, bool) override {}
    void on_end(connection&, const ending& x) override { why = x; }
    void on_closed(connection&) override {}
    ending why;
  } owner;
  boost::asio::io_context io;
  boost::asio::ip::tcp::socket socket{io};
  socket.connect({boost::asio::ip::address_v4::loopback(), b.hub->port()});
  connection_options how;
  how.own = b.options.own;
  how.own.node = node_id{3};
  how.own.node_name = "node3";
  how.role = link_end::role::dials;
  turns its_turns;
  const auto its = std::make_shared<connection>(
    owner, its_turns, std::move(socket),
    std::make_shared<const node_tls>(files.node("node9"), "node9"), how);
  its->start();
  io.run_for(10s);
  BOOST_TEST(name_of(owner.why.why) == "wrong_certificate");
  BOOST_TEST(owner.why.text.find("a certificate for \"node9\"")
             != std::string::npos);
  BOOST_TEST(b.wait_log("a certificate for \"node9\""));
}

BOOST_AUTO_TEST_CASE(own_certificates_that_others_would_refuse_stop_the_start) {
  test::cluster_files files;
  test::cluster_files others;
  const auto check = [&](const net::certificate_pair& shown,
                         const std::string& words) {
    files.folder.write("own.pem", shown.certificate);
    files.folder.write("own.key", shown.key);
    BOOST_CHECK_EXCEPTION((test_node{files, 1,
                                     [&](hub_options& x) {
                                       x.certificates = files.files_of("own");
                                     }}),
                          net::tls_error, [&](const net::tls_error& e) {
                            BOOST_TEST_MESSAGE(e.what());
                            return std::string{e.what()}.find(words)
                                   != std::string::npos;
                          });
  };
  const auto today = files.today();
  check(files.authority.issue_node("node2", today), "do not include \"node1\"");
  check(files.authority.issue_server({"node1"}, today),
        "for both servers and clients");
  check(files.authority.issue_client("node1", today),
        "for both servers and clients");
  check(others.authority.issue_node("node1", today),
        "would be refused by the other nodes");
  check(files.authority.issue_node("node1", {today.from, today.from + 1min}),
        "expired");
}

BOOST_AUTO_TEST_CASE(certificates_are_replaced_while_it_runs) {
  test::cluster_files files;
  test::cluster_files later;
  test_node a{files, 1};
  test_node b{later, 2};
  a.hub->set_peers({{b.id(), b.address()}});
  BOOST_TEST_REQUIRE(a.wait([&] { return !a.unreachable.empty(); }));
  const auto own = later.node("node1");
  for (const auto& name : {"node1.pem", "node1.key", "ca.pem"})
    std::filesystem::copy_file(
      later.folder / name, files.folder / name,
      std::filesystem::copy_options::overwrite_existing);
  a.hub->reload_certificates(a.options.certificates);
  BOOST_TEST(a.wait_up(b));
  // What cannot be used changes nothing.
  files.folder.write("node1.pem", "nothing");
  BOOST_CHECK_THROW(a.hub->reload_certificates(a.options.certificates),
                    net::tls_error);
}

BOOST_AUTO_TEST_SUITE_END()
