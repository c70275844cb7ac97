// What a model client makes of what the node sends.

#include "actors/feed/feed_items.hpp"
#include "tests/simulator/client.hpp"

#include <algorithm>

namespace troupe::simulator {

using protocol::packet_type;

namespace {

constexpr milliseconds expiry_slack{1'500};

std::string text_of(protocol::bytes_view x) {
  return {reinterpret_cast<const char*>(x.data()), x.size()};
}

} // namespace

void client::take(const protocol::frame& in) {
  if (in.type() == packet_type::publish && line_lasts_ && (*line_lasts_)-- == 0)
    return drop();
  notes_.note(shape_.id + " < " + std::to_string(in.first_byte) + ' '
              + text_of(in.body));
  if (shape_.packet_size_max != 0 && in.size > shape_.packet_size_max)
    violated("protocol", "a packet exceeds its Maximum Packet Size");
  switch (in.type()) {
  case packet_type::connack:
    on_connack(in);
    break;
  case packet_type::publish:
    on_publish(in);
    break;
  case packet_type::puback:
  case packet_type::pubrec:
  case packet_type::pubrel:
  case packet_type::pubcomp:
    on_ack(in);
    break;
  case packet_type::suback:
    on_suback(in);
    break;
  case packet_type::unsuback:
    on_unsuback(in);
    break;
  case packet_type::disconnect:
    on_disconnect(in);
    break;
  case packet_type::pingresp:
    if (pings_-- == 0)
      violated("protocol", "PINGRESP without a PINGREQ");
    break;
  default:
    violated("protocol", "the node sent what only clients send");
  }
}

void client::on_disconnect(const protocol::frame& in) {
  if (!may_be_closed())
    violated("protocol", "the node sent DISCONNECT");
  // Only the Reason String tells a gap from the other causes of 0x89.
  if (text_of(in.body).find(actors::lost_in_gap.cause) == std::string::npos)
    return;
  const auto& all = record().subscriptions;
  const bool may_miss_message =
    !durable()
    && std::any_of(all.begin(), all.end(), [](const subscription& x) {
         return x.qos != qos::at_most_once;
       });
  // A resumed session may ask all shards before its first QoS 2 message.
  const bool may_survey =
    durable()
    && std::ranges::none_of(seen_.publications, [this](const publication& x) {
         return x.publisher == who_ && x.qos == qos::exactly_once
                && x.connection == record().connection && x.accepted != not_yet;
       });
  const bool may_miss_answer =
    !asked_.empty() || !withdrawn_.empty() || (!durable() && !was_idle_)
    || std::any_of(outgoing_.begin(), outgoing_.end(), [&](const outgoing& x) {
         // The shard may have refused a delayed message.
         return x.released || (may_survey && x.how.qos == qos::exactly_once)
                || seen_.publications[x.index].delay.count() >= 0;
       });
  if (!may_miss_message && !may_miss_answer)
    violated("gap", "it was disconnected, although it has missed nothing");
}

void client::on_connack(const protocol::frame& in) {
  const auto read = protocol::decode_connack(in, shape_.version);
  const auto try_again = shape_.version == protocol_version::mqtt_5_0
                           ? reason_code::server_busy
                           : reason_code::server_unavailable;
  if (read && read.value().reason == try_again && may_seem_outdated())
    unanswered_by_.insert(0);
  if (read && (seen_.may_close() || may_be_overtaken())
      && read.value().reason != reason_code::success)
    return; // and it closes
  if (!read || connected_ || read.value().reason != reason_code::success) {
    violated("protocol", "CONNACK is malformed, the second, or refuses, after "
                           + std::to_string(age().count()) + " ms");
    return;
  }
  const bool present = read.value().session_present;
  if (present && (clean_start_ || session_ == belief::none))
    violated("session", "Session Present is 1 where there was none");
  else if (present && noticed_
           && seen_.time > *noticed_ + expiry() + expiry_slack)
    violated("session", "Session Present is 1, but it has expired");
  else if (!present && !clean_start_ && session_ == belief::there
           && seen_.time < closed_at_ + seen_.shortest(expiry()))
    violated("session", "Session Present is 0, but it has not expired");
  if (!present && !clean_start_) {
    forget_session();
    seen_.session_ended(who_);
  }
  connected_ = true;
  unsure_ = false;
  note_connack();
  session_ = durable() ? belief::there : belief::none;
  seen_.connected(who_, present);
  if (will_)
    seen_.wills[*will_].certain = true;
  if (present)
    resume();
  // As a device that reports "online" on its Will Topic, with the Will's QoS.
  if (seen_.awaits_will(who_))
    publish("will/" + shape_.id, {.qos = qos::exactly_once});
}

/// [MQTT-4.4.0-1]: under the old identifiers, in the old order.
void client::resume() {
  for (auto& x : outgoing_)
    if (x.released) {
      x.is_release_resent = true;
      put_ack(packet_type::pubrel, x.identifier);
    } else if (seen_.publications[x.index].connection != record().connection) {
      seen_.resent(x.index);
      put_publish(x, true);
    }
}

void client::on_publish(const protocol::frame& in) {
  std::array<std::uint32_t, 32> identifiers{};
  const auto read =
    protocol::decode_publish_from_server(in, shape_.version, identifiers);
  if (!read) {
    violated("protocol", "PUBLISH is malformed");
    return;
  }
  const auto& x = read.value();
  const auto payload = text_of(x.payload);
  const auto id = x.packet_identifier;
  const auto what = "PUBLISH " + std::to_string(id) + " of \"" + payload
                    + "\" at QoS " + std::to_string(static_cast<int>(x.qos));
  ++numbers.got;
  bool again = false;
  if (x.qos != qos::at_most_once) {
    if (unanswered_.contains(id))
      violated("I4", what + ": the identifier is in use in this connection for "
                       + unanswered_[id]);
    unanswered_[id] = payload;
    if (x.retain)
      retained_.insert(id);
    else
      retained_.erase(id);
    if (unanswered_.size() > shape_.receive_maximum)
      violated("protocol", what + ": more than Receive Maximum");
    const auto known = received_.find(id);
    again = known != received_.end();
    if (again && (x.qos == qos::at_least_once || known->second != payload))
      violated("I4",
               what + ": the identifier waits for PUBREL of " + known->second);
    else if (again && !x.dup)
      violated("I4", what + ": sent again without DUP");
    if (x.qos == qos::exactly_once && !again) {
      received_[id] = payload;
      confirmed_.erase(id);
    }
  }
  if (!again && payload.starts_with('w'))
    seen_.will_came(std::stoul(payload.substr(1)));
  else if (!again)
    seen_.received(
      who_, x.topic, payload,
      {seen_.now, x.qos, x.dup, x.retain, seen_.members[who_].connection});
  if (x.qos == qos::at_least_once)
    answer(packet_type::puback, id);
  else if (x.qos == qos::exactly_once)
    answer(packet_type::pubrec, id);
}

void client::on_ack(const protocol::frame& in) {
  const auto read = protocol::decode_ack(in, shape_.version);
  if (!read) {
    violated("protocol", "an acknowledgement is malformed");
    return;
  }
  const auto id = read.value().packet_identifier;
  const auto reason = static_cast<unsigned>(read.value().reason);
  const auto text = std::to_string(id);
  if (in.type() == packet_type::pubrel) {
    if (!confirmed_.contains(id))
      violated("I4", "PUBREL " + text + " without a PUBREC");
    received_.erase(id);
    if (const auto earlier = before_pubrec_.extract(id))
      for (const auto& payload : earlier.mapped())
        seen_.note_final(who_, payload);
    answer(packet_type::pubcomp, id);
    return;
  }
  const auto at =
    std::find_if(outgoing_.begin(), outgoing_.end(),
                 [&](const outgoing& x) { return x.identifier == id; });
  if (const auto repeated = repeated_releases_.find(id);
      in.type() == packet_type::pubcomp && repeated != repeated_releases_.end()
      && (at == outgoing_.end() || !at->released)) {
    repeated_releases_.erase(repeated);
    return;
  }
  const bool once = at != outgoing_.end() && at->how.qos == qos::exactly_once;
  if (at == outgoing_.end() || once == (in.type() == packet_type::puback)
      || (in.type() == packet_type::pubcomp && !at->released)) {
    violated("I4", "PUBACK, PUBREC or PUBCOMP " + text + " for nothing");
    return;
  }
  if (in.type() == packet_type::pubcomp) {
    outgoing_.erase(at);
    return;
  }
  if (reason >= 0x80) {
    seen_.refused(at->index, reason);
    outgoing_.erase(at);
    return;
  }
  if (!at->released)
    seen_.accepted(at->index);
  if (in.type() == packet_type::puback) {
    outgoing_.erase(at);
  } else {
    at->released = true;
    put_ack(packet_type::pubrel, id);
    if (at->index % 4 == 3 && !said_goodbye_) { // [MQTT-4.3.3-11]
      repeated_releases_.insert(id);
      put_ack(packet_type::pubrel, id);
    }
  }
}

void client::on_suback(const protocol::frame& in) {
  std::array<reason_code, 4> reasons{};
  const auto read = protocol::decode_suback(in, shape_.version, reasons);
  const auto at =
    read ? asked_.find(read.value().packet_identifier) : asked_.end();
  if (at == asked_.end()) {
    violated("protocol", "SUBACK is malformed, or for nothing");
    return;
  }
  auto& all = seen_.members[who_].subscriptions;
  if (at->second < all.size() && all[at->second].withdrawn == not_yet) {
    auto& x = all[at->second];
    if (x.filter == record().denied) {
      if (reasons[0] != reason_code::not_authorized)
        violated("rights", "the ACL denies its SUBSCRIBE to " + x.filter);
      x.withdrawn = seen_.now;
    } else if (static_cast<int>(reasons[0]) != static_cast<int>(x.qos))
      violated("refused", "SUBSCRIBE to " + x.filter);
    if (x.granted == not_yet)
      x.granted = seen_.now;
  }
  asked_.erase(at);
}

void client::on_unsuback(const protocol::frame& in) {
  std::array<reason_code, 4> reasons{};
  const auto read = protocol::decode_unsuback(in, shape_.version, reasons);
  const auto at =
    read ? withdrawn_.find(read.value().packet_identifier) : withdrawn_.end();
  if (at == withdrawn_.end()) {
    violated("protocol", "UNSUBACK is malformed, or for nothing");
    return;
  }
  auto& all = seen_.members[who_].subscriptions;
  for (std::size_t i = 0; i < std::min(all.size(), at->second.second); ++i)
    if (auto& x = all[i]; x.filter == at->second.first && x.ended == not_yet)
      x.ended = seen_.now;
  withdrawn_.erase(at);
}

} // namespace troupe::simulator
