// Nodes that a DNS server of this test has.

#include "config/cluster_nodes.hpp"
#include "server/membership/node_discovery.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/test/unit_test.hpp>

#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <thread>

BOOST_AUTO_TEST_SUITE(node_discovery_test)

using namespace troupe;
using namespace troupe::server;

namespace {

namespace asio = boost::asio;
using asio::ip::udp;

constexpr const char* service = "_cluster._tcp.troupe.test";
enum : std::uint16_t { a = 1, aaaa = 28, srv = 33 };

void add_number(std::string& to, unsigned x) {
  to += static_cast<char>(x >> 8U);
  to += static_cast<char>(x & 0xFFU);
}

std::string encoded(std::string_view name) {
  std::string made;
  while (!name.empty()) {
    const auto label = name.substr(0, name.find('.'));
    made += static_cast<char>(label.size());
    made += label;
    name.remove_prefix(std::min(label.size() + 1, name.size()));
  }
  return made + '\0';
}

std::string service_at(const std::string& target, std::uint16_t port) {
  std::string made;
  for (const unsigned x : {0U, 0U, unsigned{port}}) // priority, weight, port
    add_number(made, x);
  return made + encoded(target);
}

/// Answers over UDP on a free port of loopback.
class dns_server {
public:
  dns_server() {
    receive();
    thread_ = std::thread{[this] { io_.run(); }};
  }
  ~dns_server() {
    io_.stop();
    thread_.join();
  }
  dns_server(const dns_server&) = delete;
  dns_server& operator=(const dns_server&) = delete;

  std::string address() const {
    return "127.0.0.1:" + std::to_string(socket_.local_endpoint().port());
  }
  void add(const std::string& name, std::uint16_t type,
           const std::string& data) {
    const std::lock_guard lock(mutex_);
    records_[encoded(name)].emplace(type, data);
  }
  void add_node(const std::string& name, std::uint16_t port) {
    add(service, srv, service_at(name + ".troupe.test", port));
    add(name + ".troupe.test", a, {127, 0, 0, 1});
  }
  void clear() {
    const std::lock_guard lock(mutex_);
    records_.clear();
  }
  /// From now on it takes questions, and says nothing.
  void fall_silent() {
    const std::lock_guard lock(mutex_);
    silent_ = true;
  }

private:
  void receive() {
    socket_.async_receive_from(
      asio::buffer(question_), from_,
      [this](const boost::system::error_code& error, std::size_t size) {
        if (error)
          return;
        answer({question_.data(), size});
        receive();
      });
  }

  void answer(std::string_view question) {
    constexpr std::size_t header = 12;
    const std::lock_guard lock(mutex_);
    const auto end = question.find('\0', header) + 1;
    const auto name = std::string{question.substr(header, end - header)};
    const auto type = static_cast<std::uint16_t>(
      static_cast<unsigned char>(question[end]) << 8U
      | static_cast<unsigned char>(question[end + 1]));
    if (silent_)
      return;
    const auto at = records_.find(name);
    const auto of = at == records_.end() ? decltype(at->second){} : at->second;
    std::string made{question.substr(0, 2)};
    for (const unsigned x : {at == records_.end() ? 0x8183U : 0x8180U, 1U,
                             static_cast<unsigned>(of.count(type)), 0U, 0U})
      add_number(made, x);
    made += question.substr(header, end + 4 - header);
    const auto [first, last] = of.equal_range(type);
    for (auto x = first; x != last; ++x) {
      // The name of the question, type, class, and a minute to live.
      for (const unsigned y : {0xC00CU, unsigned{type}, 1U, 0U, 60U,
                               static_cast<unsigned>(x->second.size())})
        add_number(made, y);
      made += x->second;
    }
    socket_.send_to(asio::buffer(made), from_);
  }

  asio::io_context io_{1};
  udp::socket socket_{io_, udp::endpoint{asio::ip::address_v4::loopback(), 0}};
  udp::endpoint from_;
  std::array<char, 4'096> question_{};
  std::mutex mutex_;
  std::map<std::string, std::multimap<std::uint16_t, std::string>> records_;
  bool silent_ = false;
  std::thread thread_;
};

struct a_node {
  test::temporary_directory directory;
  dns_server dns;
  config::settings its;
  std::vector<std::string> waited;
  std::vector<std::string> warned;
  std::function<void()> on_wait = [] {};

  a_node() {
    its.node.name = "troupe-1";
    its.node.data_dir = directory.path().string();
    its.storage.enable = true;
    its.cluster.enable = true;
    its.cluster.discovery = service;
    its.cluster.discovery_server = dns.address();
    its.cluster.cacertfile = its.cluster.certfile = its.cluster.keyfile = "x";
  }
  std::vector<std::string> find() {
    return with_found_nodes(
             its, [this](const std::string& x) { warned.push_back(x); },
             [this](std::string x) {
               waited.push_back(std::move(x));
               on_wait();
             })
      .cluster.nodes.texts;
  }
};

using lines = std::vector<std::string>;

std::string failure(const std::function<void()>& f) {
  try {
    f();
  } catch (const std::runtime_error& e) {
    return e.what();
  }
  return "nothing";
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_name_gives_the_number_of_a_node) {
  using config::number_in_name;
  BOOST_TEST((number_in_name("troupe-0") == 1U));
  BOOST_TEST((number_in_name("troupe-4094") == 4'095U));
  BOOST_TEST((number_in_name("7") == 8U));
  for (const auto* x : {"", "troupe", "troupe-4095", "troupe-0a",
                        "troupe-99999999999999999999"})
    BOOST_TEST(!number_in_name(x), x);
}

BOOST_AUTO_TEST_CASE(records_are_read_with_their_addresses) {
  dns_server dns;
  dns.add_node("troupe-0", 7'001);
  dns.add("six.test", aaaa, std::string(15, '\0') + '\1');
  dns.add("none.test", srv, service_at("x.test", 1));
  const dns_client client{dns.address()};
  const auto found = client.services(service);
  BOOST_REQUIRE(found.size() == 1U);
  BOOST_TEST(found.front().target == "troupe-0.troupe.test");
  BOOST_TEST(found.front().port == 7'001);
  BOOST_TEST(client.address("troupe-0.troupe.test") == "127.0.0.1");
  BOOST_TEST(client.address("six.test") == "[::1]");
  BOOST_TEST(client.address("none.test").empty());
  BOOST_TEST(client.address("nobody.test").empty());
}

BOOST_AUTO_TEST_CASE(what_the_dns_does_not_say_is_named) {
  dns_server dns;
  dns.add("troupe.test", a, {127, 0, 0, 1});
  dns.add("bad.test", srv, "short");
  const dns_client client{dns.address()};
  const auto asked = [&](const char* name) {
    return failure([&] { client.services(name); });
  };
  BOOST_TEST(has(asked("nobody.test"), "nobody.test is not known"));
  BOOST_TEST(client.services("troupe.test").empty());
  BOOST_TEST(has(asked("bad.test"), "has a malformed answer"));
  dns.fall_silent();
  const auto begin = std::chrono::steady_clock::now();
  BOOST_TEST(has(asked(service), "got no answer from " + dns.address()));
  BOOST_TEST(
    (std::chrono::steady_clock::now() - begin < std::chrono::seconds{30}));
}

BOOST_AUTO_TEST_CASE(records_that_are_no_nodes_are_named) {
  const auto made = [](const std::vector<srv_record>& all) {
    return failure([&] { nodes_of(all, [](const auto& x) { return x; }); });
  };
  BOOST_TEST(has(made({{"mqtt.test", 1}}), "mqtt.test as a node"));
  BOOST_TEST(has(made({{"a-0.test", 1}, {"b-0.test", 1}}),
                 "a-0.test:1 and b-0.test:1, which both are node 1"));
  BOOST_TEST(has(made({{"a-0.test", 0}}), "not a host name with a port"));
  BOOST_TEST(made({{"a-0.test", 1}, {"a-0.test", 1}}) == "nothing");
}

BOOST_AUTO_TEST_CASE(a_first_start_waits_until_all_are_there) {
  a_node x;
  x.on_wait = [&] {
    switch (x.waited.size()) {
    case 1:
      return x.dns.add_node("troupe-0", 7'000);
    case 2:
      return x.dns.add_node("troupe-1", 7'001);
    default:
      return x.dns.add_node("troupe-2", 7'002);
    }
  };
  BOOST_TEST(
    x.find()
      == (lines{"1 troupe-0 127.0.0.1:7000", "2 troupe-1 127.0.0.1:7001",
                "3 troupe-2 127.0.0.1:7002"}),
    boost::test_tools::per_element());
  BOOST_REQUIRE(x.waited.size() == 3U);
  BOOST_TEST(has(x.waited[0], "is not known"));
  BOOST_TEST(has(x.waited[1], "has troupe-0, and not this node, troupe-1"));
  BOOST_TEST(has(x.waited[2], "has troupe-0, troupe-1: 2 of 3 nodes"));
  BOOST_TEST(x.warned.empty());
}

BOOST_AUTO_TEST_CASE(nodes_are_hosts_under_a_name_without_services) {
  a_node x;
  x.its.cluster.discovery = "troupe.test";
  x.its.cluster.bind.port = 7'883;
  x.dns.add("troupe.test", a, {127, 0, 0, 1});
  x.dns.add("troupe-0.troupe.test", a, {127, 0, 0, 1});
  x.dns.add("troupe-1.troupe.test", a, {127, 0, 0, 2});
  x.on_wait = [&] {
    x.dns.add("troupe-2.troupe.test", aaaa, std::string(15, '\0') + '\3');
  };
  BOOST_TEST(x.find()
               == (lines{"1 troupe-0 127.0.0.1:7883",
                         "2 troupe-1 127.0.0.2:7883", "3 troupe-2 [::3]:7883"}),
             boost::test_tools::per_element());
  BOOST_REQUIRE(x.waited.size() == 1U);
  BOOST_TEST(has(x.waited[0], "troupe.test has troupe-0, troupe-1: 2 of 3"));
}

BOOST_AUTO_TEST_CASE(later_starts_need_no_dns) {
  a_node x;
  for (const auto* name : {"troupe-0", "troupe-1", "troupe-2"})
    x.dns.add_node(name, static_cast<std::uint16_t>(7'000 + name[7]));
  const auto first = x.find();
  x.dns.clear();
  BOOST_TEST(x.find() == first, boost::test_tools::per_element());
  BOOST_REQUIRE(x.warned.size() == 1U);
  BOOST_TEST(has(x.warned[0], "continuing with the nodes in"));
  BOOST_TEST(x.waited.empty());
  // One that has moved is found there, and one without a record is kept.
  x.dns.add_node("troupe-0", 9'000);
  auto moved = first;
  moved[0] = "1 troupe-0 127.0.0.1:9000";
  BOOST_TEST(x.find() == moved, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(a_node_without_an_address_hides_no_move_of_another) {
  a_node x;
  for (const auto* name : {"troupe-0", "troupe-1", "troupe-2"})
    x.dns.add_node(name, static_cast<std::uint16_t>(7'000 + name[7]));
  x.find();
  const auto known = saved_nodes(x.its);
  x.dns.clear();
  x.dns.add_node("troupe-0", 9'000);
  x.dns.add(service, srv, service_at("troupe-2.troupe.test", 9'002));
  auto moved = known;
  moved[1] = "1 troupe-0 127.0.0.1:9000";
  BOOST_CHECK(find_nodes_again(x.its, known) == moved);
  save_nodes(x.its, moved);
  BOOST_CHECK(saved_nodes(x.its) == moved);
  auto ambiguous = moved;
  ambiguous[3] = "3 troupe-2 127.0.0.1:9000";
  save_nodes(x.its, ambiguous);
  BOOST_CHECK(saved_nodes(x.its) == moved);
}

BOOST_AUTO_TEST_CASE(who_begins_the_cluster_has_to_be_there) {
  config::settings of;
  of.node.name = "troupe-1";
  of.cluster.discovery = service;
  const found_nodes found{
    {2, "2 troupe-1 b:1"}, {3, "3 troupe-2 c:1"}, {4, "4 troupe-3 d:1"}};
  BOOST_TEST(has(missing_in(found, of), "not node 1, which bootstraps"));
}

BOOST_AUTO_TEST_SUITE_END()
