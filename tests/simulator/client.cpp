#include "tests/simulator/client.hpp"

#include <algorithm>
#include <sys/socket.h>
#include <unistd.h>

namespace troupe::simulator {

using protocol::byte_buffer;
using protocol::packet_type;

namespace {

/// Two nodes may take CONNECTs that are closer together for simultaneous.
constexpr milliseconds claim_resolution{25};

protocol::bytes_view view(std::string_view x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

} // namespace

client::client(history& seen, trace& notes, const client_shape& shape)
  : seen_(seen),
    notes_(notes),
    shape_(shape),
    who_(seen.add_member(shape.id, shape.expiry != 0)) {
  seen.members[who_].share = shape.share;
  seen.members[who_].is_limited = shape.packet_size_max != 0;
}

client::~client() {
  drop();
  for (const auto fd : ghosts_)
    ::close(fd);
}

void client::violated(const char* invariant, const std::string& text) {
  seen_.violated(invariant, shape_.id + ": " + text);
}

// ---- connections -----------------------------------------------------------

bool client::backs_off_from(std::uint64_t process) const noexcept {
  if (process_ != 0 && process == process_)
    return false;
  return seen_.time < stays_until_
         || (changes_session_ && !connected_ && age() < claim_resolution);
}

bool client::may_pipeline() const noexcept {
  return outgoing_.empty()
         && (!durable()
             || (expiry() >= std::chrono::hours{1}
                 && (clean_start_ || session_ == belief::there)));
}

bool client::awaits_pubcomp_after_resume() const noexcept {
  return connected_
         && std::any_of(outgoing_.begin(), outgoing_.end(),
                        [](const outgoing& x) { return x.is_release_resent; });
}

bool client::may_be_closed() const noexcept {
  // A session that has lost a subscription to the ACL is disconnected.
  return seen_.may_close() || may_be_overtaken() || !record().denied.empty();
}

void client::connect(int fd, bool clean_start,
                     std::optional<std::uint32_t> will_delay,
                     std::uint64_t process) {
  if (changes_session_ && !connected_)
    stays_until_ = dialed_at_ + claim_resolution;
  if (open()) {
    ghosts_.push_back(fd_);
    if (connected_ && out_.empty()) {
      superseded_fd_ = fd_;
      superseded_connection_ = record().connection;
    }
    numbers.lost = true;
    fd_ = -1;
    closed("taken over");
  }
  if (process_ == 0 || process != process_)
    granted_elsewhere_by_ = granted_by_;
  process_ = process;
  fd_ = fd;
  dialed_at_ = seen_.time;
  clean_start_ = clean_start || unsure_ || !durable();
  notes_.note(shape_.id + (clean_start_ ? " connects anew" : " connects"));
  seen_.connecting(who_, clean_start_);
  if (clean_start_) {
    forget_session();
    unsure_ = true; // until it is answered
  }
  if (clean_start_ || session_ == belief::none)
    session_ = belief::nobody_knows;
  protocol::connect_packet packet;
  packet.version = shape_.version;
  packet.client_id = shape_.id;
  packet.clean_start = clean_start_;
  if (shape_.version == protocol_version::mqtt_5_0) {
    packet.receive_maximum = shape_.receive_maximum;
    if (shape_.packet_size_max != 0)
      packet.maximum_packet_size = shape_.packet_size_max;
    if (durable())
      packet.session_expiry_interval = shape_.expiry;
  }
  will_.reset();
  std::string topic;
  std::string payload;
  if (will_delay) {
    const bool delays =
      shape_.version == protocol_version::mqtt_5_0 && durable();
    will_ =
      seen_.set_will(who_, milliseconds{delays ? 1'000 * *will_delay : 0});
    topic = "will/" + shape_.id;
    payload = 'w' + std::to_string(*will_);
    packet.will.emplace();
    packet.will->topic = topic;
    packet.will->payload = view(payload);
    packet.will->qos = qos::exactly_once;
    packet.will->delay_interval = *will_delay;
  }
  byte_buffer bytes;
  protocol::encode_connect(bytes, packet);
  put(bytes);
  changes_session_ = clean_start_ && durable();
}

bool client::may_seem_outdated() const noexcept {
  return !connected_ && granted_elsewhere_by_
         && dialed_at_ < *granted_elsewhere_by_ + claim_resolution
         && age() > milliseconds{250};
}

bool client::may_be_overtaken() const noexcept {
  return std::any_of(unanswered_by_.begin(), unanswered_by_.end(),
                     [this](std::uint64_t process) {
                       return process == 0 || process != process_;
                     });
}

void client::forget_unanswered_connects() {
  if (!unanswered_by_.empty())
    granted_by_ = seen_.time;
  if (may_be_overtaken())
    granted_elsewhere_by_ = seen_.time;
  unanswered_by_.clear();
}

void client::note_connack() {
  granted_by_ = seen_.time;
  changes_session_ = false;
  if (abandoned_at_ && dialed_at_ >= *abandoned_at_ + claim_resolution)
    forget_unanswered_connects();
}

void client::abandon(departure how) {
  if (how == departure::disconnect)
    disconnect(reason_code::normal_disconnection);
  flush();
  if (how == departure::reset)
    return drop();
  if (how != departure::left_open)
    ::shutdown(fd_, SHUT_WR);
  ghosts_.push_back(std::exchange(fd_, -1));
  record().old_sockets.emplace_back(record().dialed_at, not_yet);
  numbers.lost = true;
  closed(how == departure::left_open ? "left open" : "FIN");
}

void client::deny(const std::string& filter) {
  notes_.note(shape_.id + " is denied "
              + (filter.empty() ? "nothing" : filter));
  record().denied = filter;
  seen_.withdraws(who_, filter);
}

void client::ping() {
  byte_buffer bytes;
  auto* packet = bytes.extend(2);
  packet[0] = 0xC0;
  packet[1] = 0;
  put(bytes);
  ++pings_;
}

void client::disconnect(reason_code reason) {
  notes_.note(shape_.id + " says goodbye");
  byte_buffer bytes;
  if (shape_.version == protocol_version::mqtt_5_0) {
    protocol::disconnect_packet packet;
    packet.reason = reason;
    protocol::encode_disconnect(bytes, packet, shape_.version);
  } else {
    auto* packet = bytes.extend(2);
    packet[0] = 0xE0;
    packet[1] = 0;
    reason = reason_code::success;
  }
  put(bytes);
  if (reason == reason_code::success && will_)
    seen_.wills[*will_].said_goodbye = true;
  said_goodbye_ = true;
}

void client::closed(std::string_view how) {
  notes_.note(shape_.id + " closed: " + std::string{how});
  if (connected_)
    closed_at_ = seen_.time;
  // Whatever the node has by then may be what this CONNECT made, when the
  // session before had expired.
  if (!connected_ && session_ == belief::there
      && seen_.time >= closed_at_ + seen_.shortest(expiry()))
    unsure_ = true;
  if (!connected_) {
    abandoned_at_ = dialed_at_;
    unanswered_by_.insert(process_);
  }
  if (will_ && !out_.empty()) // a goodbye in there was not said
    seen_.wills[*will_].said_goodbye = false;
  connected_ = false;
  slow_ = was_idle_ = false;
  line_lasts_.reset();
  pings_ = 0;
  said_goodbye_ = false;
  out_.clear();
  in_.clear();
  unanswered_.clear();
  leaving_.clear();
  withheld_.clear();
  acknowledged_.clear();
  before_pubrec_.clear();
  repeated_releases_.clear();
  asked_.clear();
  withdrawn_.clear();
  will_.reset();
  noticed_.reset();
  // Before MQTT 5.0 Clean Session says that the session ends with this, too.
  const bool ends =
    !durable()
    || (shape_.version != protocol_version::mqtt_5_0 && clean_start_);
  seen_.closed(who_, ends);
  if (ends) {
    // A CONNECT that is read late finds no session, and begins one.
    session_ = durable() && abandoned_at_ ? belief::nobody_knows : belief::none;
    forget_session();
  }
}

void client::drop() {
  if (!open())
    return;
  ::close(fd_);
  fd_ = -1;
  numbers.lost = true;
  closed("cut");
}

void client::cut(std::size_t sent, bool reads) {
  if (open() && sent != 0)
    send_some(sent);
  if (open() && reads)
    read_all();
  drop();
}

void client::lose_power() {
  notes_.note(shape_.id + " loses its power");
  drop();
  outgoing_.clear();
}

void client::closed_by_node() {
  ::close(fd_);
  fd_ = -1;
  numbers.lost = true;
  if (!said_goodbye_ && !may_be_closed())
    violated("protocol", "the node closed the connection");
  closed("by the node");
}

void client::forget_session() {
  outgoing_.clear();
  received_.clear();
  confirmed_.clear();
}

void client::node_starts() {
  forget_unanswered_connects();
  numbers = {};
}

void client::node_is_idle() {
  forget_unanswered_connects();
  abandoned_at_.reset();
  changes_session_ = false;
  was_idle_ = connected_;
  record().has_old_socket = has_old_socket();
  if (!open() && !has_old_socket() && !noticed_)
    noticed_ = seen_.time;
  if (!ghosts_.empty() && connected_)
    violated("I5", "its connection before this one is still open");
  check_answered();
}

void client::check_answered() {
  if (open() && !connected_)
    violated("I12", "CONNECT was not answered");
  if (connected_)
    for (const auto& x : outgoing_)
      violated("I12",
               "publication " + std::to_string(x.index) + " is not answered");
  if (connected_ && (!asked_.empty() || !withdrawn_.empty()))
    violated("I12", "SUBSCRIBE or UNSUBSCRIBE is not answered");
  if (connected_ && !repeated_releases_.empty())
    violated("I12", "a repeated PUBREL is not answered");
  if (pings_ != 0)
    violated("I12", "PINGREQ is not answered");
  for (const auto& [identifier, payload] : received_)
    if (connected_ && !slow_ && confirmed_.contains(identifier))
      violated("I12", "PUBREC for " + payload + " is not answered");
}

// ---- what it sends ---------------------------------------------------------

void client::put(const byte_buffer& x) {
  if (said_goodbye_)
    return; // nothing follows DISCONNECT
  changes_session_ |= !connected_;
  const auto bytes = x.view();
  out_.append(reinterpret_cast<const char*>(bytes.data()), bytes.size());
}

std::uint16_t client::free_identifier() {
  // The lowest, so that each is used again as soon as it may be.
  for (std::uint16_t id = 1;; ++id)
    if (std::none_of(outgoing_.begin(), outgoing_.end(),
                     [&](const auto& x) { return x.identifier == id; }))
      return id;
}

void client::publish(const std::string& topic, const publish_shape& how) {
  auto& x = seen_.publish(who_, topic);
  x.qos = how.qos;
  x.retain = how.retain;
  x.expires = how.expiry && shape_.version == protocol_version::mqtt_5_0;
  if (how.delay != 0)
    x.delay = milliseconds{1'000 * how.delay};
  outgoing made{0, x.index, how, topic};
  if (how.delay != 0)
    made.topic = "$delayed/" + std::to_string(how.delay) + '/' + topic;
  if (how.qos != qos::at_most_once) {
    made.identifier = free_identifier();
    outgoing_.push_back(made);
  }
  notes_.note(shape_.id + " publishes " + std::to_string(x.index) + " to "
              + made.topic + ", QoS "
              + std::to_string(static_cast<int>(how.qos))
              + (x.expires ? ", expires" : ""));
  put_publish(made, false);
}

void client::publish_on_old_connection(const std::string& topic) {
  if (superseded_fd_ < 0 || !connected_ || said_goodbye_)
    return;
  auto& x = seen_.publish(who_, topic);
  x.qos = qos::at_least_once;
  x.connection = superseded_connection_;
  x.is_superseded = true;
  notes_.note(shape_.id + " publishes " + std::to_string(x.index)
              + " on its old connection");
  auto waiting = std::exchange(out_, {});
  put_publish({next_request_++, x.index, {}, topic}, false);
  ::send(superseded_fd_, out_.data(), out_.size(), MSG_NOSIGNAL);
  out_ = std::move(waiting);
}

void client::put_publish(const outgoing& x, bool dup) {
  const auto payload =
    std::to_string(x.index) + std::string(x.how.padding, '.');
  protocol::publish_packet packet;
  packet.topic = x.topic;
  packet.payload = view(payload);
  packet.qos = x.how.qos;
  packet.retain = x.how.retain;
  packet.dup = dup;
  packet.packet_identifier = x.identifier;
  if (shape_.version == protocol_version::mqtt_5_0)
    packet.message_expiry_interval = x.how.expiry;
  byte_buffer bytes;
  protocol::encode_publish(bytes, packet, shape_.version);
  put(bytes);
  ++numbers.publishes;
}

void client::put_ack(packet_type type, std::uint16_t identifier) {
  protocol::ack_packet packet;
  packet.type = type;
  packet.packet_identifier = identifier;
  byte_buffer bytes;
  protocol::encode_ack(bytes, packet, shape_.version);
  put(bytes);
}

void client::answer(packet_type type, std::uint16_t identifier) {
  if (slow_ || said_goodbye_
      || (type == packet_type::puback && std::exchange(skips_puback_, false))) {
    withheld_.push_back({type, identifier});
    return;
  }
  switch (type) {
  case packet_type::puback:
    seen_.acknowledged(who_, unanswered_[identifier]);
    if (!retained_.contains(identifier))
      acknowledged_.push_back(unanswered_[identifier]);
    leaving_.push_back(identifier);
    ++numbers.acks;
    break;
  case packet_type::pubrec:
    seen_.acknowledged(who_, received_[identifier]);
    confirmed_.insert(identifier);
    before_pubrec_[identifier] = std::exchange(acknowledged_, {});
    break;
  default: // PUBCOMP
    leaving_.push_back(identifier);
    ++numbers.acks;
  }
  put_ack(type, identifier);
}

void client::be_slow(bool slow) {
  if (slow_ != slow)
    notes_.note(shape_.id + (slow ? " is slow" : " acknowledges"));
  slow_ = slow;
  skips_puback_ = false;
  if (!slow_)
    for (const auto& x : std::exchange(withheld_, {}))
      answer(x.type, x.identifier);
}

void client::acknowledge_one() {
  if (!slow_ || withheld_.empty())
    return;
  const auto oldest = withheld_.front();
  withheld_.erase(withheld_.begin());
  slow_ = false;
  answer(oldest.type, oldest.identifier);
  slow_ = true;
}

void client::subscribe(const std::string& filter, protocol::qos most,
                       protocol::retain_handling handling) {
  notes_.note(shape_.id + " subscribes to " + filter);
  auto& x = seen_.subscribes(who_, filter, shape_.share);
  x.qos = most;
  if (handling == protocol::retain_handling::send_on_subscribe && !durable())
    seen_.members[who_].reads = seen_.now;
  const auto text =
    shape_.share.empty() ? filter : "$share/" + shape_.share + '/' + filter;
  const protocol::subscription_request one{text,
                                           {most, false, false, handling}};
  protocol::subscribe_options_list packet;
  packet.packet_identifier = next_request_;
  packet.filters = {&one, 1};
  asked_[next_request_++] =
    static_cast<std::size_t>(&x - seen_.members[who_].subscriptions.data());
  byte_buffer bytes;
  protocol::encode_subscribe(bytes, packet, shape_.version);
  put(bytes);
}

void client::unsubscribe(const std::string& filter) {
  notes_.note(shape_.id + " unsubscribes from " + filter);
  seen_.withdraws(who_, filter);
  const auto text =
    shape_.share.empty() ? filter : "$share/" + shape_.share + '/' + filter;
  const std::string_view one = text;
  const auto identifier = next_request_++;
  withdrawn_[identifier] = {filter, seen_.members[who_].subscriptions.size()};
  byte_buffer bytes;
  protocol::encode_unsubscribe(bytes, identifier, {&one, 1}, shape_.version);
  put(bytes);
}

// ---- bytes -----------------------------------------------------------------

bool client::send_some(std::size_t most) {
  bool moved = false;
  while (open() && !out_.empty() && most != 0) {
    const auto sent =
      ::send(fd_, out_.data(), std::min(most, out_.size()), MSG_NOSIGNAL);
    if (sent <= 0)
      break;
    most -= static_cast<std::size_t>(sent);
    out_.erase(0, static_cast<std::size_t>(sent));
    moved = true;
  }
  // Only from now on the node may use them again.
  if (out_.empty())
    for (const auto identifier : std::exchange(leaving_, {}))
      unanswered_.erase(identifier);
  return moved;
}

bool client::read_all() {
  bool moved = false;
  bool ended = false;
  std::array<char, 16'384> buffer;
  while (!ended) {
    const auto size = ::recv(fd_, buffer.data(), buffer.size(), 0);
    if (size < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
      break;
    moved = true;
    ended = size <= 0;
    if (size > 0)
      in_.append(buffer.data(), static_cast<std::size_t>(size));
  }
  std::size_t used = 0;
  while (open()) {
    const auto next =
      protocol::next_frame(view(in_).subspan(used), protocol::no_packet_limit);
    if (!next) {
      violated("protocol", "the node sent what is no packet");
      break;
    }
    if (!next.value())
      break;
    used += next.value()->size;
    take(*next.value());
  }
  if (open())
    in_.erase(0, used);
  if (ended && open())
    closed_by_node();
  return moved;
}

bool client::watch_ghosts() {
  return std::erase_if(
           ghosts_,
           [this](int fd) {
             std::array<char, 4'096> buffer;
             ssize_t size = 0;
             while ((size = ::recv(fd, buffer.data(), buffer.size(), 0)) > 0) {
             } // nobody is there who would read it
             const bool ended =
               size == 0 || (errno != EAGAIN && errno != EWOULDBLOCK);
             if (ended)
               ::close(fd);
             if (ended && fd == superseded_fd_)
               superseded_fd_ = -1;
             return ended;
           })
         != 0;
}

bool client::pump() {
  bool moved = watch_ghosts();
  if (moved && ghosts_.empty())
    for (auto& period : record().old_sockets)
      period.second = std::min(period.second, seen_.now);
  if (open())
    moved |= send_some(out_.size());
  if (open())
    moved |= read_all();
  if (open() && said_goodbye_ && out_.empty())
    drop();
  return moved;
}

} // namespace troupe::simulator
