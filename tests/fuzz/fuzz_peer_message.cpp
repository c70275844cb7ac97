// The messages between members. The first byte chooses the kind, and whether
// the rest is aligned. A decoder refuses its input with a `record_error`, or
// returns a value that survives being encoded and decoded again.

#include "actors/feed/feed_codec.hpp"
#include "cluster/members/cluster_clock.hpp"
#include "cluster/members/leader_message.hpp"
#include "cluster/members/node_messages.hpp"
#include "cluster/members/notice.hpp"
#include "cluster/members/questions.hpp"
#include "cluster/members/reachability.hpp"
#include "cluster/members/reports.hpp"
#include "cluster/members/state_letters.hpp"
#include "shard/record_error.hpp"

#include <cstdlib>
#include <optional>

namespace {

using namespace troupe::cluster;
using namespace troupe::cluster::members;

links::bytes_view bytes_of(const std::string& text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

template <class Decode>
void round_trip(links::bytes_view input, Decode decode) {
  std::string first;
  try {
    first = encode(decode(input));
  } catch (const troupe::shard::record_error&) {
    return;
  }
  if (encode(decode(bytes_of(first))) != first)
    std::abort();
}

/// Times saturate when they are read, so only a second round has to be equal.
void take_feed_message(letter_kind kind, links::bytes_view input) {
  using namespace troupe::actors;
  const troupe::shard::time_base times{troupe::shard::time_point{}, 0};
  const auto again = [&](links::bytes_view in) {
    if (kind == letter_kind::feed_publications)
      return encode_publication_batch(decode_publication_batch(in, times),
                                      times);
    return kind == letter_kind::feed_request
             ? encode_feed_request(decode_feed_request(in))
             : encode_feed_frame(decode_feed_frame(in, times), times);
  };
  std::string first;
  try {
    first = again(input);
  } catch (const troupe::shard::record_error&) {
    return;
  }
  if (again(bytes_of(first)) != first)
    std::abort();
}

struct counting_transport final : post {
  void send(std::vector<links::letter>& all) override { sent += all.size(); }
  std::size_t sent = 0;
};

/// A question gets one reply unless it is refused, and a reply gets none.
void take_question_or_reply(letter_kind kind, links::bytes_view input) {
  constexpr links::node_id peer{2};
  counting_transport transport;
  questions node{transport,
                 [](links::node_id, const std::string& question,
                    const questions::reply& done) { done(question); }};
  node.up(peer);
  node.ask({peer}, "?", {}, [](const std::vector<node_answer>&) {});
  std::size_t expected = transport.sent;
  try {
    node.take(peer, kind, input);
    expected += kind == letter_kind::question ? 1 : 0;
  } catch (const troupe::shard::record_error&) {
    if (!node.open())
      std::abort();
  }
  if (transport.sent != expected)
    std::abort();
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data,
                                      std::size_t size) {
  if (size == 0)
    return 0;
  const std::vector<std::uint8_t> aligned(data + 1, data + size);
  const auto input = data[0] < 128 ? links::bytes_view{aligned}
                                   : links::bytes_view{data + 1, size - 1};
  switch (const auto kind = static_cast<letter_kind>(data[0] % 32)) {
  case letter_kind::state:
    round_trip(input, decode_part);
    break;
  case letter_kind::answer:
    round_trip(input, decode_answer);
    break;
  case letter_kind::report:
    round_trip(input, decode_report);
    break;
  case letter_kind::heartbeat:
    round_trip(input, decode_heartbeat);
    break;
  case letter_kind::probe:
    round_trip(input, decode_probe);
    break;
  case letter_kind::leader:
    round_trip(input, decode_leader_message);
    break;
  case letter_kind::member_list:
    round_trip(input, decode_member_list);
    break;
  case letter_kind::relayed:
    round_trip(input, decode_relayed);
    break;
  case letter_kind::notice:
    round_trip(input, [](links::bytes_view in) {
      // The name is escaped and cut, which a second round would repeat.
      return notice{decode_notice(in).ended_before};
    });
    break;
  case letter_kind::time:
    round_trip(input, [](links::bytes_view in) {
      return decode_telling(
        {reinterpret_cast<const char*>(in.data()), in.size()});
    });
    break;
  case letter_kind::question:
  case letter_kind::reply:
    take_question_or_reply(kind, input);
    break;
  case letter_kind::feed_request:
  case letter_kind::feed_frame:
  case letter_kind::feed_publications:
    take_feed_message(kind, input);
    break;
  default: // `fuzz_log_entry` covers proposals
    break;
  }
  return 0;
}
