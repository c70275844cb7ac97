#pragma once
// Commands and rows of all kinds out of a random source.

#include "shard/log_codec.hpp"
#include "shard/state/retained_scan.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <random>
#include <string>
#include <vector>

namespace troupe::test {

using protocol::time_point;
using shard::row_family;
using shard::time_base;
using record_random = std::minstd_rand;

/// 100 hours and 300 us after the zero of a steady clock; 2026 has begun.
inline constexpr time_point record_start{std::chrono::hours{100}
                                         + std::chrono::microseconds{300}};
inline constexpr std::int64_t record_start_stored = 1'767'225'600'123;
inline constexpr time_base record_times{record_start, record_start_stored};

inline std::span<const std::uint8_t> as_bytes(std::string_view x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

/// Two digits for each byte.
inline std::string as_hex(std::string_view x) {
  static constexpr char digits[] = "0123456789abcdef";
  std::string out;
  for (const auto c : x) {
    out.push_back(digits[static_cast<unsigned char>(c) >> 4]);
    out.push_back(digits[static_cast<unsigned char>(c) & 15]);
  }
  return out;
}

/// What a random command is made of.
class record_source {
public:
  explicit record_source(std::uint32_t seed) : random_(seed) {}

  std::uint32_t below(std::uint32_t n) {
    return static_cast<std::uint32_t>(random_() % n);
  }
  bool coin() { return below(2) == 0; }
  std::uint64_t number() {
    const std::uint64_t high = random_();
    return (high << 32 ^ random_()) >> below(64);
  }
  std::uint16_t shard() { return static_cast<std::uint16_t>(below(64)); }
  std::uint16_t packet_identifier() {
    return static_cast<std::uint16_t>(1 + below(65'535));
  }
  std::string text(std::size_t least, std::size_t most) {
    std::string out;
    for (auto left =
           least + below(static_cast<std::uint32_t>(most - least + 1));
         left != 0; --left)
      out.push_back(static_cast<char>('a' + below(26)));
    return out;
  }
  std::string client_id() { return text(1, 20); }
  std::string topic() {
    auto out = text(0, 8);
    for (auto left = below(4); left != 0; --left)
      out += '/' + text(0, 8);
    return out.empty() ? "/" : out;
  }
  std::string filter() {
    const auto kind = below(4);
    return kind == 0 ? topic() + "/#" : kind == 1 ? "+/" + topic() : topic();
  }
  /// Ascending, none of them 0.
  std::vector<std::uint64_t> sequences() {
    std::vector<std::uint64_t> all(below(5));
    std::uint64_t last = 0;
    for (auto& x : all)
      x = last += 1 + (number() >> 8);
    return all;
  }
  /// Of a whole millisecond, so that it comes back as it was.
  time_point time() {
    return record_times.rounded(record_start
                                + std::chrono::milliseconds{below(1U << 30)});
  }
  time_point time_or_never() { return coin() ? time() : shard::never; }

  protocol::message_ptr message() {
    const auto name = topic();
    const auto payload = text(0, below(8) == 0 ? 2'000 : 80);
    const auto properties = coin() ? std::string{} : text(0, 30);
    protocol::message_options made;
    made.topic = name;
    made.payload = as_bytes(payload);
    made.properties[0] = as_bytes(properties);
    made.qos = static_cast<protocol::qos>(below(3));
    made.retain = coin();
    if (coin())
      made.message_expiry_interval = static_cast<std::uint32_t>(number());
    made.received_at = time();
    made.publisher = number();
    const auto origin = coin() ? text(1, 30) : std::string{};
    made.origin = origin;
    return protocol::message::make(made);
  }
  protocol::subscription_options options() {
    return {static_cast<protocol::qos>(below(3)), coin(), coin(),
            static_cast<protocol::retain_handling>(below(3))};
  }
  shard::subscription_record subscription() {
    shard::subscription_record x{coin() ? std::string{} : text(1, 9),
                                 filter(),
                                 options(),
                                 below(268'435'456),
                                 coin(),
                                 coin()};
    if (x.knows_sent && coin())
      x.sent = std::make_shared<const protocol::sent_filters>(
        protocol::sent_filters{{filter(), filter()}});
    return x;
  }
  std::vector<shard::cursor> cursors() {
    std::vector<shard::cursor> all(below(4));
    for (auto& x : all)
      x = {shard(), number()};
    return all;
  }
  std::vector<shard::kept_message> kept() {
    std::vector<shard::kept_message> all(below(4));
    for (auto& x : all) {
      x.what.message = message();
      if (coin())
        x.what.position = {shard(), number()};
      if (coin())
        x.what.more_identifiers = std::make_unique<std::vector<std::uint32_t>>(
          1 + below(5), 1 + below(9));
      x.what.subscription_identifier = below(268'435'456);
      x.what.qos = static_cast<protocol::qos>(below(3));
      x.what.retain = coin();
      x.packet_identifier = coin() ? packet_identifier() : std::uint16_t{0};
      x.released = coin();
    }
    return all;
  }
  std::vector<shard::outbound_state> states() {
    std::vector<shard::outbound_state> all(below(4));
    for (auto& x : all)
      x = {{shard(), number()},
           packet_identifier(),
           static_cast<shard::outbound_state::state>(below(3))};
    return all;
  }
  shard::inbound_identity inbound() {
    return {client_id(), number(), packet_identifier(), number()};
  }
  std::shared_ptr<shard::will_record> will() {
    auto x = std::make_shared<shard::will_record>();
    x->message = message();
    x->delay = std::chrono::seconds{static_cast<std::uint32_t>(number())};
    if (coin())
      x->author = std::make_shared<shard::will_author>(
        shard::will_author{text(0, 9), text(0, 9), text(0, 9), text(0, 9)});
    return x;
  }
  shard::session_user_ptr user() {
    return std::make_shared<const shard::session_user>(
      shard::session_user{text(0, 9), text(0, 9), text(0, 9), below(3)});
  }
  std::vector<shard::retained_cursor> retained_cursors() {
    std::vector<shard::retained_cursor> all;
    for (auto left = below(3); left != 0; --left)
      all.push_back({"a/+",
                     static_cast<std::uint8_t>(below(3)),
                     static_cast<std::uint32_t>(below(9)),
                     {{shard(), text(0, 9)}},
                     shard()});
    return all;
  }
  shard::checkpoint_command checkpoint() {
    shard::checkpoint_command x;
    x.client_id = client_id();
    x.epoch = number();
    x.kept = kept();
    x.cursors = cursors();
    for (auto left = below(3); left != 0; --left)
      x.open.push_back(packet_identifier());
    x.still_unsent = static_cast<std::uint32_t>(below(3));
    x.retained = retained_cursors();
    return x;
  }
  std::shared_ptr<shard::session_record> record() {
    auto x = std::make_shared<shard::session_record>();
    for (auto left = below(4); left != 0; --left)
      x->subscriptions.push_back(subscription());
    x->kept = kept();
    for (auto left = below(4); left != 0; --left)
      x->awaiting_release.push_back({packet_identifier(), shard(), number()});
    x->outbound = states();
    x->published_qos2 = coin();
    x->knows_all_inbound = coin();
    x->next_packet_identifier = packet_identifier();
    x->cursors = cursors();
    x->retained = retained_cursors();
    return x;
  }

  /// Kinds of commands that may be in the log.
  static constexpr std::uint32_t kinds = 40;
  shard::command command(std::uint32_t kind) {
    using namespace shard;
    switch (kind) {
    case 0: {
      publish_command x;
      x.message = message();
      x.delay_seconds = coin() ? 0 : static_cast<std::uint32_t>(number());
      x.is_exempt = coin();
      if (coin())
        x.writer = {shard(), number() | 1};
      if (coin())
        x.inbound = inbound();
      return x;
    }
    case 1:
      return claim();
    case 2: {
      release_command x;
      x.client_id = client_id();
      x.epoch = number();
      if (coin())
        x.record = record();
      x.expiry_interval = static_cast<std::uint32_t>(number());
      x.will = coin() ? release_command::will_fate::publish
                      : release_command::will_fate::discard;
      x.left_publications = coin();
      x.will_hold_s = static_cast<std::uint16_t>(number());
      return x;
    }
    case 3: {
      subscribe_command x;
      x.client_id = client_id();
      x.epoch = number();
      x.subscription = subscription();
      x.subscribes = coin();
      x.retained = retained_cursors();
      if (coin()) {
        x.who = client();
        x.token = static_cast<std::uint32_t>(number());
      }
      return x;
    }
    case 4:
      return checkpoint();
    case 5: {
      inbound_command x;
      x.client_id = client_id();
      x.epoch = number();
      x.packet_identifier = packet_identifier();
      x.shard = shard();
      x.begins = coin();
      x.digest = number();
      if (coin())
        x.who = client();
      return x;
    }
    case 6:
      return inbound_end_command{inbound(), {}};
    case 7:
      return inbound_forget_command{client_id(), number()};
    case 8: {
      outbound_command x;
      x.client_id = client_id();
      x.epoch = number();
      x.states = states();
      if (coin())
        x.checkpoint = std::make_shared<const checkpoint_command>(checkpoint());
      x.kept = kept();
      for (auto i = below(3); i > 0; --i)
        x.taken.push_back(
          {"group", "a/+", {static_cast<std::uint16_t>(below(16)), number()}});
      return x;
    }
    case 9: {
      hold_command x;
      x.client_id = client_id();
      x.subscription = subscription();
      x.holds = coin();
      x.cause = static_cast<hold_command::removal>(below(3));
      return x;
    }
    case 10:
      return advance_command{client_id(), number()};
    case 11:
      return group_done_command{text(1, 9), filter(), number()};
    case 12:
      return group_return_command{text(1, 9), filter(), message(), number()};
    case 13:
      return remove_retained_command{topic()};
    case 14:
      return time_command{static_cast<time_command::scope>(below(3))};
    case 15:
      return restart_command{coin() ? std::string{} : client_id()};
    case 16:
      return forwarded_command{shard(), number()};
    case 17:
      return group_cursor_command{text(1, 9), filter(), number(), sequences()};
    case 18:
      return limits_command{
        coin(),
        number(),
        number(),
        number(),
        coin() ? std::vector<std::uint32_t>{1, 7, 9}
               : std::vector<std::uint32_t>{},
        coin() ? shard::tenant_rooms{{"north", {1, 2, true}}, {"south", {}}}
               : shard::tenant_rooms{},
        coin(),
        static_cast<std::uint32_t>(number())};
    case 19:
      return node_ended_command{life(), coin() ? std::string{} : client_id(),
                                coin()};
    case 20:
      return group_member_command{
        text(1, 9), filter(), coin() ? life() : node_life::alone,
        coin(),     choice(), {},
        0,          number(), static_cast<std::uint32_t>(number())};
    case 21:
      if (coin())
        return group_credit_command{text(1, 9),   filter(),     number(),
                                    below(1'000), below(1'000), coin()};
      if (coin()) {
        group_offer_command x{text(1, 9), filter(), number(),
                              number(),   number(), sequences()};
        for (const auto sequence : x.sequences)
          x.slots.push_back(group_slot_of(sequence));
        return x;
      }
      return group_hand_command{text(1, 9), filter(), number(), number(),
                                leases()};
    case 22:
      if (coin())
        return end_idle_command{client_id()};
      return owner_silent_command{client_id(), number()};
    case 23:
      return put_record_command{
        text(1, 20), coin() ? std::nullopt : std::optional{text(0, 40)},
        coin() ? put_record_command::any : number(), 0,
        std::vector(below(3),
                    hold_command{client_id(), subscription(), coin(), {}, 0})};
    case 24:
      return give_up_command{coin() ? std::string{} : text(1, 9), filter(),
                             number(), number(), number()};
    case 25: {
      exclusive_command x{client_id(), number(), filter(), coin(), {}, 0};
      if (coin()) {
        x.who = client();
        x.token = static_cast<std::uint32_t>(number());
      }
      return x;
    }
    case 26:
      return fence_command{client()};
    case 27:
      if (coin())
        return presence();
      return settled_command{client()};
    case 28:
      return group_failure_command{text(1, 9), filter(), number()};
    case 29:
      return remove_delayed_command{time(), number()};
    case 30:
      return node_slow_command{life(), coin()};
    case 31:
      return version_command{coin() ? base::first_cluster_version
                                    : base::newest_cluster_version};
    case 32:
      return checksum_command{number()};
    case 33:
      return node_behind_command{life(), number(), coin()};
    case 34: {
      publish_command x;
      x.message = message();
      x.relayed_as = number() | 1U;
      return x;
    }
    case 35:
      return device_command{std::make_shared<const devices::change>(
        devices::change{devices::queue_executions{
          text(1, 9), 1, text(0, 9), text(0, 9), {client_id()}}})};
    case 36: {
      publish_command x;
      x.message = message();
      if (coin())
        x.inbound = inbound();
      x.requester = std::make_shared<const devices::requester>(
        devices::requester{text(0, 9), text(0, 9), coin(), coin()});
      return x;
    }
    case 37: {
      publish_command x;
      x.message = message();
      x.delay_seconds = below(100);
      x.tracking = std::make_shared<const devices::tracking>(
        devices::tracking{{number(), number()},
                          text(0, 9),
                          text(0, 9),
                          number(),
                          below(100),
                          below(100),
                          number(),
                          -7});
      return x;
    }
    case 38:
      if (coin())
        return advance_command{client_id(), number(), {shard(), number() | 1}};
      return term_command{{shard(), number() | 1}};
    default:
      return forward();
    }
  }
  shard::announcement announcement() {
    if (coin())
      return {};
    return {static_cast<shard::announcement::stage>(1 + below(3)), below(9),
            below(1'000), text(0, 9)};
  }
  shard::presence_command presence() {
    shard::presence_command x{
      static_cast<shard::presence_command::kind>(below(4)), client_id(),
      number(), announcement()};
    x.events.resize(below(3));
    for (auto& event : x.events) {
      event.message = message();
      event.is_exempt = coin();
    }
    x.goes_by_topic = coin();
    x.calls_hooks = coin();
    if (x.calls_hooks) {
      x.user_name = text(0, 9);
      x.reason = text(1, 9);
    }
    return x;
  }
  shard::claim_command claim() {
    shard::claim_command x;
    x.client_id = client_id();
    x.clean_start = coin();
    x.expiry_interval = static_cast<std::uint32_t>(number());
    if (coin())
      x.will = will();
    if (coin())
      x.user = user();
    x.any_user = coin();
    if (coin()) {
      x.who = client();
      x.patience = std::chrono::milliseconds{below(10'000)};
      x.only_resumes = coin();
      x.tenant_is_full = coin();
      x.fresh_until = coin() ? time() : shard::never;
      x.is_repeated = coin();
      x.announces = coin();
      x.arrival = {time_or_never(), std::chrono::milliseconds{below(10'000)},
                   connect_order()};
    }
    return x;
  }
  shard::connect_order connect_order() {
    if (coin())
      return {};
    return {number() | 1U, std::chrono::milliseconds{below(1'000'000)},
            static_cast<std::int64_t>(number())};
  }
  shard::share_choice choice() {
    return static_cast<shard::share_choice>(below(4));
  }
  std::vector<shard::group_lease> leases() {
    std::vector<shard::group_lease> all;
    for (const auto sequence : sequences())
      all.push_back({sequence, life()});
    return all;
  }
  shard::node_life life() {
    return shard::life_of(1 + below(shard::most_nodes), number());
  }
  /// A client of a cluster.
  shard::client_ref client() {
    return {static_cast<std::uint32_t>(number()),
            static_cast<std::uint16_t>(1 + below(65'535)),
            static_cast<std::uint16_t>(below(64)), life()};
  }
  shard::forward_command forward() {
    shard::forward_command x{
      shard(), number(),
      std::make_shared<shard::boxed_command>(
        shard::boxed_command{command(below(kinds - 1))})};
    if (auto* hold = std::get_if<shard::hold_command>(&x.what->what);
        hold != nullptr && coin()) {
      hold->who = client();
      hold->token = static_cast<std::uint32_t>(number());
    }
    return x;
  }
  shard::log_entry entry() {
    shard::log_entry x;
    x.at = time();
    if (coin()) {
      x.from = life();
      x.number = number();
      x.fences = static_cast<std::uint16_t>(number());
    }
    for (auto left = below(20); left != 0; --left)
      x.commands.push_back(command(below(kinds)));
    if (x.number % 2 == 1)
      x.publishers.assign(x.commands.size(), x.number);
    return x;
  }

  shard::applied_row applied() {
    shard::applied_row x;
    x.index = number();
    x.now = time();
    x.sequence = number();
    x.last_epoch = number();
    x.next_filter = static_cast<std::uint32_t>(number());
    x.next_delayed = number();
    x.forwarded = cursors();
    x.applied_from = cursors();
    x.sessions = number();
    x.offline = number();
    x.retained = number();
    x.delayed = number();
    x.backlog = number();
    for (auto left = below(4); left != 0; --left)
      x.proposers.push_back({life(),
                             number(),
                             coin() ? std::optional{client_id()} : std::nullopt,
                             coin(),
                             coin(),
                             number(),
                             {number(), number()}});
    std::vector<shard::former_owners::one> former;
    for (auto left = below(3); left != 0; --left)
      former.push_back({number(), client(), time_or_never(), number()});
    x.former = shard::former_owners{std::move(former)};
    x.leader_terms = cursors();
    return x;
  }
  shard::shared_record shared_record() { return {number() | 1, text(0, 40)}; }
  shard::session_row session() {
    shard::session_row x{number(),
                         number(),
                         coin(),
                         static_cast<std::uint32_t>(number()),
                         time_or_never(),
                         record(),
                         coin() ? will() : nullptr,
                         time_or_never(),
                         coin() ? user() : nullptr};
    if (coin())
      x.owner = client();
    if (coin()) {
      x.claim = std::make_shared<const shard::claim_command>(claim());
      x.claim_due = time();
    }
    x.will_held = coin();
    x.granted = {time_or_never(), connect_order(), time_or_never()};
    x.announced = announcement();
    x.early_timer = time_or_never();
    return x;
  }
  shard::filter_name filter_name() {
    return {coin() ? std::string{} : text(1, 9), filter()};
  }
  /// Not 0.
  std::uint32_t filter_id() {
    return std::max(static_cast<std::uint32_t>(number()), 1U);
  }
  shard::filter_row filter_row() {
    return {filter_id(), number(), number(), 0,
            coin() ? client_id() + '\0' : ""};
  }
  shard::holder_row holder() {
    return {number(), options(), below(268'435'456)};
  }
  shard::group_row group() {
    shard::group_row x{number(), sequences(), sequences(), coin()};
    x.grace_s = static_cast<std::uint32_t>(number());
    x.kept_until_ms = static_cast<std::int64_t>(number());
    x.unfinished = static_cast<std::int64_t>(number());
    x.gates_keys = coin();
    x.open_gates = sequences();
    for (const auto sequence : sequences())
      x.failures[sequence] = 1 + below(9);
    if (coin())
      x.nodes = shard::group_nodes_row{{{life(), 1 + below(9)}, {life(), 1}},
                                       leases(),
                                       number(),
                                       number(),
                                       number(),
                                       number(),
                                       choice()};
    if (x.nodes && coin())
      x.nodes->queue =
        shard::group_queue_row{choice(),
                               number(),
                               number(),
                               number(),
                               number(),
                               {{{life(), number()}, 1 + below(9), below(99)}},
                               {{7, number(), number()}},
                               {{1 + below(9), 7, {life(), number()}}},
                               {{1 + below(9), 0}}};
    return x;
  }
  shard::page_row page() {
    shard::page_row x;
    auto at = sequences();
    at.push_back((at.empty() ? 0 : at.back()) + 1 + below(9));
    for (const auto sequence : at)
      x.entries.push_back(
        {sequence, coin() ? message() : protocol::message_ptr{}});
    if (coin())
      x.filter = {coin() ? "pumps" : "", "plant/+"};
    return x;
  }
  shard::message_row stored() {
    shard::message_row x{message(), {}};
    for (auto left = below(5); left != 0; --left)
      x.filters.push_back(static_cast<std::uint32_t>(number()));
    return x;
  }
  shard::timer_row timer() {
    const auto kind = static_cast<shard::timer_kind>(below(4));
    if (kind == shard::timer_kind::delayed)
      return {{time(), kind, storage::key_of(number())}, message()};
    return {{time(), kind,
             kind == shard::timer_kind::retained ? shard::retained_key(topic())
                                                 : client_id()},
            {}};
  }

private:
  record_random random_;
};

} // namespace troupe::test
