#include "cluster/links/node_tls.hpp"
#include "net/pem_files.hpp"
#include "tests/cluster/links/hub_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(node_tls_test)

using namespace troupe;
using namespace troupe::cluster::links;

namespace {

/// Carries what `from` has for `to`, `at_once` bytes at a time.
std::string carry(tls_session& from, tls_session& to,
                  std::size_t at_once = 100'000) {
  const auto all = std::exchange(from.out(), {});
  std::string heard;
  std::array<std::uint8_t, 1'000> room{};
  for (bytes_view left{all}; !left.empty();) {
    const auto some = left.first(std::min(at_once, left.size()));
    left = left.subspan(some.size());
    to.feed(some);
    while (const auto size = to.read(room))
      heard.append(room.begin(), room.begin() + size);
  }
  return heard;
}

bytes_view view(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

} // namespace

BOOST_AUTO_TEST_CASE(records_may_come_byte_by_byte) {
  test::cluster_files files;
  tls_session a{std::make_shared<const node_tls>(files.node("a"), "a"), true};
  tls_session b{std::make_shared<const node_tls>(files.node("b"), "b"), false};
  for (int i = 0; i < 3; ++i) {
    carry(a, b, 1);
    carry(b, a, 1);
  }
  BOOST_TEST_REQUIRE(a.established());
  BOOST_TEST_REQUIRE(b.established());
  BOOST_TEST((a.peer_names() == std::vector<std::string>{"b"}));
  BOOST_TEST((b.peer_names() == std::vector<std::string>{"a"}));
  const std::string text(50'000, 'x');
  a.write(view(text));
  BOOST_TEST((carry(a, b, 1) == text));
  a.finish();
  carry(a, b);
  BOOST_TEST(b.ended());
}

BOOST_AUTO_TEST_CASE(keys_change_while_data_flows) {
  test::cluster_files files;
  tls_session a{std::make_shared<const node_tls>(files.node("a"), "a"), true,
                10};
  tls_session b{std::make_shared<const node_tls>(files.node("b"), "b"), false};
  for (int i = 0; i < 3; ++i) {
    carry(a, b);
    carry(b, a);
  }
  for (int i = 0; i < 100; ++i) {
    const auto text = "message " + std::to_string(i);
    a.write(view(text));
    b.write(view(text));
    BOOST_TEST_REQUIRE(carry(a, b) == text);
    BOOST_TEST_REQUIRE(carry(b, a) == text);
  }
  BOOST_TEST(a.key_changes() == 10);
  BOOST_TEST(b.key_changes() == 0);
}

BOOST_AUTO_TEST_CASE(a_list_with_a_wrong_date_refuses_only_what_it_revokes) {
  test::cluster_files files;
  auto own = files.node("a");
  const auto good = std::make_shared<const node_tls>(files.node("b"), "b");
  const auto bad = std::make_shared<const node_tls>(files.node("c"), "c");
  const auto tomorrow =
    std::chrono::system_clock::now() + std::chrono::hours{12};
  files.authority.revoke(net::text_of(files.files_of("c").certificate),
                         tomorrow);
  files.folder.write("crl.pem", files.authority.revoked(tomorrow));
  own.crl = files.folder.path("crl.pem");
  const auto context = std::make_shared<const node_tls>(own, "a");
  for (const auto& other : {good, bad}) {
    tls_session a{context, true};
    tls_session peer{other, false};
    for (int i = 0; i < 3; ++i) {
      carry(a, peer);
      carry(peer, a);
    }
    BOOST_TEST(a.established() == (other == good), a.trouble());
    BOOST_TEST((a.trouble().find("revoked") != std::string::npos)
               == (other == bad));
  }
}

BOOST_AUTO_TEST_SUITE_END()
