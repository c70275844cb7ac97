// What makes a PUBLISH another message, and what a retransmission may change.

#include "protocol/codec.hpp"
#include "protocol/publish_digest.hpp"
#include "tests/protocol/wire.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(publish_digest_test)

using namespace troupe::protocol;
using namespace troupe::test;

namespace {

publish_digest digest_for(std::uint8_t first_byte, const bytes& body,
                          bool is_mqtt5 = true) {
  const auto whole = packet(first_byte, body);
  const auto decoded = decode_publish(frame_of(whole), is_mqtt5 ? v5 : v3_1_1);
  BOOST_TEST_REQUIRE(decoded.has_value());
  return digest_of(decoded.value(), is_mqtt5);
}

bytes body_of(const char* topic, const bytes& its_properties,
              const char* payload) {
  return text(topic) + u16(1) + properties(its_properties) + raw(payload);
}

const bytes content_type = u8(0x03) + text("json");
const bytes note = user_property("till", "7");
const bytes both = content_type + note;

} // namespace

BOOST_AUTO_TEST_CASE(a_retransmission_has_the_same_digest) {
  const auto first = digest_for(0x34, body_of("t", both, "p"));
  const auto alias = u8(0x23) + u16(3);
  const auto expiry = u8(0x02) + u32(60);
  for (const auto& its :
       {both, note + content_type, content_type + alias + expiry + note})
    BOOST_TEST(digest_for(0x3C, body_of("t", its, "p")) == first);
  BOOST_TEST(
    !differ(digest_for(0x3C, text("t") + u16(1) + raw("p"), false), first));
  BOOST_TEST(!differ(0, first));
}

BOOST_AUTO_TEST_CASE(any_other_change_makes_another_message) {
  const auto first = digest_for(0x34, body_of("tp", both, "q"));
  BOOST_TEST(differ(digest_for(0x35, body_of("tp", both, "q")), first));
  for (const auto& other : {body_of("t", both, "pq"), body_of("tq", both, "q"),
                            body_of("tp", both, ""), body_of("tp", {}, "q"),
                            body_of("tp", both + note, "q")})
    BOOST_TEST(differ(digest_for(0x34, other), first));
}

BOOST_AUTO_TEST_CASE(the_calculation_never_changes) {
  BOOST_TEST(digest_for(0x34, body_of("t", both, "p")) == 0xAD0C8A12DA2C05BAU);
}

BOOST_AUTO_TEST_SUITE_END()
