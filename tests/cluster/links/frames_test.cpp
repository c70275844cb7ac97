#include "cluster/links/frames.hpp"
#include "tests/cluster/links/link_support.hpp"

#include <boost/test/unit_test.hpp>
#include <capnp/serialize.h>

#include <later.capnp.h>

BOOST_AUTO_TEST_SUITE(frames_test)

using namespace troupe;
using namespace troupe::cluster::links;
using test::node;

namespace {

test::bytes written(const frame& x) {
  test::bytes made;
  write_frame(made, x);
  return made;
}

/// As `capnp convert` would write it.
test::bytes flat(capnp::MessageBuilder& x) {
  const auto words = capnp::messageToFlatArray(x);
  const auto all = words.asBytes();
  return {all.begin(), all.end()};
}

} // namespace

BOOST_AUTO_TEST_CASE(a_hello_comes_back_as_it_was) {
  auto x = node(3, std::string{"a\0b", 3}, lane::consensus);
  x.versions = {2, 9};
  x.incarnation = 11;
  x.attempt = 12;
  x.oldest_attempt = 13;
  x.window = 14;
  x.message_max = 15;
  x.site = "west";
  const auto y = std::get<hello>(read_frame(written(x)));
  BOOST_TEST(y.site == "west");
  BOOST_TEST(y.versions.lowest == 2);
  BOOST_TEST(y.versions.highest == 9);
  BOOST_TEST((y.cluster == x.cluster));
  BOOST_TEST(y.cluster_name == "plant");
  BOOST_TEST((y.node == x.node));
  BOOST_TEST(y.node_name == x.node_name);
  BOOST_TEST(y.incarnation == 11);
  BOOST_TEST(y.instance == x.instance);
  BOOST_TEST((y.lane == lane::consensus));
  BOOST_TEST(y.attempt == 12);
  BOOST_TEST(y.oldest_attempt == 13);
  BOOST_TEST(y.window == 14);
  BOOST_TEST(y.message_max == 15);
}

BOOST_AUTO_TEST_CASE(a_frame_is_a_message_of_capn_proto_as_it_stands) {
  const auto bytes = written(ping{0x0102030405060708});
  const test::bytes wanted{
    0, 0, 0, 0, 4, 0, 0, 0, // one segment of 4 words
    0, 0, 0, 0, 2, 0, 1, 0, // a struct of 2 words and 1 pointer
    4, 0, 0, 0, 0, 0, 0, 0, // which member of the union it is
    8, 7, 6, 5, 4, 3, 2, 1, // its number
    0, 0, 0, 0, 0, 0, 0, 0, // nothing is pointed to
  };
  BOOST_TEST((bytes == wanted));
}

BOOST_AUTO_TEST_CASE(what_a_later_version_adds_is_passed_over) {
  capnp::MallocMessageBuilder builder;
  auto to = builder.initRoot<test::later::Frame>().initHello();
  const auto x = node(2, "b");
  to.setMagic(0x6b6e'696c'6570'7274);
  to.setLowestVersion(1);
  to.setHighestVersion(999);
  to.setLane(1);
  to.setClusterId({x.cluster.data(), x.cluster.size()});
  to.setNode(2);
  to.setNodeName("b");
  to.setZone("east");
  to.setWeight(7);
  test::noted_end end{node(1, "a"), link_end::role::is_dialed};
  end.its.receive(flat(builder), {});
  BOOST_TEST(end.endings.empty());
  end.its.receive(written(welcome{}), {});
  BOOST_TEST_REQUIRE(end.up.has_value());
  BOOST_TEST(end.up->node_name == "b");
  // And a kind of frame that nobody knows yet.
  capnp::MallocMessageBuilder other;
  other.initRoot<test::later::Frame>().setNews("all is well");
  end.its.receive(flat(other), {});
  end.its.receive(written(part{1, 0, {}}), {});
  BOOST_TEST(end.endings.empty());
  BOOST_TEST(end.received.size() == 1);
}

BOOST_AUTO_TEST_CASE(each_changed_byte_is_a_frame_or_an_error) {
  const test::bytes text(20, 'x');
  for (const frame& x : {frame{node(2, "b")}, frame{part{1, 5, text}},
                         frame{ending{cause::removed, "gone"}}}) {
    const auto good = written(x);
    for (std::size_t i = frame_header; i < good.size(); ++i)
      for (const unsigned change : {1U, 0x80U, 0xFFU}) {
        auto bad = good;
        bad[i] = static_cast<std::uint8_t>(bad[i] ^ change);
        try {
          const auto got = read_frame(bad);
          if (const auto* its = std::get_if<part>(&got))
            BOOST_TEST(its->bytes.size() <= bad.size());
        } catch (const frame_error& e) {
          BOOST_TEST(std::string_view{e.what()} != "");
        }
      }
  }
}

BOOST_AUTO_TEST_CASE(names_and_texts_are_cut_to_what_is_allowed) {
  const auto x =
    std::get<hello>(read_frame(written(node(1, std::string(999, 'n')))));
  BOOST_TEST(x.node_name.size() == name_max);
  const auto y = std::get<ending>(
    read_frame(written(ending{cause::removed, std::string(9'999, 't')})));
  BOOST_TEST(y.text.size() == 1'000);
}

BOOST_AUTO_TEST_SUITE_END()
