#pragma once
// What MQTT prescribes for the messages to one client: packet identifiers,
// quotas, the states of QoS 1 and 2 and the queue of what waits. No socket,
// clock or actor: a caller carries events in and answers out.

#include "protocol/control_packet.hpp"
#include "protocol/message.hpp"
#include "protocol/receiver_group.hpp"
#include "protocol/ring.hpp"

#include <algorithm>
#include <list>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::protocol {

/// Where a message lies that a shard keeps until its receiver is done.
struct shard_position {
  static constexpr std::uint16_t none = 0xFFFF;
  std::uint16_t shard = none;
  std::uint64_t sequence = 0;
  explicit operator bool() const noexcept { return shard != none; }
};

/// Why a message was not delivered; each has a counter.
enum class drop_reason : std::uint8_t {
  none,
  queue_full,        ///< the bounded queue of a slow receiver
  qos0_slow,         ///< QoS 0 for a receiver that does not keep up
  expired,           ///< Message Expiry Interval ran out here
  too_large,         ///< over the receiver's Maximum Packet Size
  no_local,          ///< the publisher itself asked not to have it
  session_ended,     ///< the transient session went away with it
  refused,           ///< a negative PUBACK or PUBREC [MQTT-4.8.2-6]
  share_member_gone, ///< QoS 2 of a shared group, [MQTT-4.8.2-5]
  not_allowed,       ///< the receiver has lost the right since it was queued
  over_share,   ///< the receiver has its share of a disk that is getting full
  unsubscribed, ///< stored and unread when the receiver gave its filter up
};

/// How far a shared group's message has got among the members on one node.
struct member_search {
  static constexpr std::size_t attempts_max = 0x3FFF;
  std::uint16_t attempts : 14 = 0; ///< members that have not taken it
  bool found_busy : 1 = false;     ///< One of them might take it later.
  bool passed_on : 1 = false; ///< It has QoS 0, and another node refused it.
};

/// One message on its way to one receiver.
struct outbound {
  message_ptr message;
  shard_position position;
  receiver_group* group = nullptr; ///< borrowed; null: none
  /// Further Subscription Identifiers of overlapping filters, or the entries of
  /// a bundle (see copy_bundle.hpp); mostly null.
  std::unique_ptr<std::vector<std::uint32_t>> more_identifiers;
  std::uint32_t subscription_identifier = 0; ///< 0: none
  protocol::qos qos = qos::at_most_once;     ///< as granted
  bool retain : 1 = false;                   ///< as it goes out
  bool is_stored : 1 = false; ///< by its shard, behind the session's cursor
  member_search search{};     ///< with a `group`
};

struct client_session_options {
  /// QoS 1 and 2 messages unacknowledged at once: the smaller of the client's
  /// Receive Maximum and `mqtt.max_inflight` [MQTT-4.9.0-1].
  std::uint16_t send_quota = 32;
  std::size_t queue_max = 1'000;            ///< messages, 0: no limit
  std::size_t queue_bytes_max = 16'777'216; ///< bytes, 0: no limit
  bool queue_qos0 = true;
  /// Whether QoS 1 and 2 messages give way at `queue_max`. Otherwise they are
  /// queued beyond it, and only QoS 0 is dropped.
  bool drops_at_length = true;
  bool drops_at_bytes = true; ///< The same for `queue_bytes_max`.
  /// Breaks [MQTT-2.2.1-4] for QoS 1, so that a test sees that somebody
  /// notices.
  bool reuses_identifiers = false;
  /// A packet without an answer is overdue after this time; 0: never.
  std::uint16_t retry_interval_s = 0;
};

/// See the head of the file. Not thread-safe.
class client_session {
public:
  client_session() = default;
  void configure(const client_session_options& options) noexcept {
    send_quota_ = options.send_quota;
    change_limits(options);
    reuses_identifiers_ = options.reuses_identifiers;
    retry_interval_s_ = options.retry_interval_s;
  }
  /// The limits of queues, while messages are on their way; what is beyond a
  /// smaller one stays. Quotas are what CONNECT and CONNACK agreed upon.
  void change_limits(const client_session_options& options) noexcept {
    queue_max_ = static_cast<std::uint32_t>(options.queue_max);
    queue_bytes_max_ = options.queue_bytes_max;
    queue_qos0_ = options.queue_qos0;
    drops_at_length_ = options.drops_at_length && queue_max_ != 0;
    drops_at_bytes_ = options.drops_at_bytes && queue_bytes_max_ != 0;
  }

  // ---- to the client: what may go out now ---------------------------------

  /// Whether one more QoS 1 or 2 message may be sent: quota is left
  /// [MQTT-4.9.0-2] and a packet identifier is free [MQTT-2.2.1-4].
  bool may_send() const noexcept {
    return unacknowledged_ < send_quota_ && waiting_ == 0 && open_ < 65'535;
  }

  /// Takes a packet identifier for `x` (QoS 1 or 2) and keeps it until it is
  /// acknowledged. Only if `may_send()`.
  std::uint16_t start(outbound&& x);

  /// Puts `x` behind what waits. While that would break a bound, a message
  /// gives way: the oldest QoS 0 one, else the oldest; `x` itself if it has
  /// QoS 0 and only others wait. Unless `is_at_drop_limit`, nothing gives way
  /// to QoS 1 or 2, and an `x` with QoS 0 does as soon as any of those wait.
  /// @param lost  called as `lost(outbound&&, drop_reason)` for each.
  template <class F>
  void enqueue(outbound&& x, F&& lost) {
    const bool is_stretched = queue_max_ != 0 && queue_.size() > queue_max_;
    const std::size_t bytes = queue_bytes_;
    victim gone;
    while ((gone = make_room(x)).why != drop_reason::none) {
      lost(std::move(gone.lost), gone.why);
      if (gone.was_new)
        return;
      // A queue that was allowed beyond its length only must not grow.
      if (is_stretched && queue_bytes_ + x.message->memory() <= bytes)
        break;
    }
    append(std::move(x));
  }

  /// A message that the queue had room for when it was taken over.
  void enqueue_accepted(outbound&& x) { append(std::move(x)); }

  /// Takes the message to send next off the queue.
  /// @returns false if the queue is empty or its head has to wait for quota.
  bool take_queued(outbound& out);
  /// Takes a message off the queue ahead of its turn.
  outbound take_queued_at(std::size_t index);
  /// The message that `take_queued` would take, or null.
  const outbound* next_queued();
  std::size_t queued() const noexcept { return queue_.size(); }
  /// Whether `take_resend` or `take_queued` may have anything to give.
  bool has_unsent() const noexcept { return waiting_ != 0 || !queue_.empty(); }
  std::size_t queued_bytes() const noexcept { return queue_bytes_; }
  /// The length up to which the queue is filled with stored messages.
  std::size_t queue_goal() const noexcept {
    return queue_max_ == 0 ? 1'000 : queue_max_;
  }
  /// @param more, more_bytes  messages elsewhere that are still to be queued.
  bool queue_full(std::size_t more = 0,
                  std::size_t more_bytes = 0) const noexcept {
    return (queue_max_ != 0 && queue_.size() + more >= queue_max_)
           || (queue_bytes_max_ != 0
               && queue_bytes_ + more_bytes >= queue_bytes_max_);
  }
  /// Whether one more QoS 1 or 2 message may displace another one.
  bool is_at_drop_limit() const noexcept {
    return (drops_at_length_ && queue_.size() >= queue_max_)
           || (drops_at_bytes_ && queue_bytes_ >= queue_bytes_max_);
  }
  /// Calls `f(outbound&)` for everything queued, oldest first.
  template <class F>
  void for_each_queued(F&& f) {
    for (std::size_t i = 0; i < queue_.size(); ++i)
      f(queue_[i]);
  }
  template <class F>
  void for_each_queued(F&& f) const {
    for (std::size_t i = 0; i < queue_.size(); ++i)
      f(queue_[i]);
  }
  void clear_queue() noexcept {
    queue_.clear();
    queue_bytes_ = 0;
    queued_qos0_ = 0;
  }

  // ---- from the client: acknowledgements ----------------------------------

  enum class ack : std::uint8_t {
    settled,  ///< the message is done; `outbound` is handed to the caller
    release,  ///< PUBREC taken: send PUBREL [MQTT-4.3.3-4]; `settled` has the
              ///< position, no message
    unknown,  ///< no such packet identifier in the right state
    repeated, ///< PUBREC again: send PUBREL again
  };
  struct ack_answer {
    ack what = ack::unknown;
    outbound settled;
  };
  ack_answer on_puback(std::uint16_t packet_identifier);
  /// @param failed  its Reason Code is 0x80 or greater: settles the message.
  ack_answer on_pubrec(std::uint16_t packet_identifier, bool failed);
  ack_answer on_pubcomp(std::uint16_t packet_identifier);

  std::size_t send_quota() const noexcept { return send_quota_; }
  /// PUBLISH packets that use the quota of this connection.
  std::size_t unacknowledged() const noexcept { return unacknowledged_; }
  /// Messages that are not settled, of earlier connections included.
  std::size_t in_flight_count() const noexcept { return open_; }
  /// How many of the oldest open messages come from an earlier connection, or
  /// were sent before one that is settled.
  std::size_t overtaken() const noexcept;
  /// Whether a QoS 1 message without a group has been started or settled since
  /// `clear_qos1_news`.
  bool has_qos1_news() const noexcept { return has_qos1_news_; }
  void clear_qos1_news() noexcept { has_qos1_news_ = false; }

  /// What is in flight, in the order it was first sent.
  struct in_flight {
    outbound what;
    std::uint16_t packet_identifier = 0;
    enum class state : std::uint8_t {
      waiting,  ///< not sent on this connection yet
      sent,     ///< PUBLISH is out
      released, ///< PUBREL is out, or to be sent first on this connection
      settled,
    };
    state now = state::sent;
    bool uses_quota : 1 = true;   ///< its PUBLISH was sent on this connection
    bool is_recorded : 1 = false; ///< the session's stored record has a copy
    bool is_new : 1 = false; ///< from `start_later`, so it has no DUP at first
    /// From `note_written`, and wraps around; 0: no answer is awaited yet.
    std::uint32_t written_at_ms = 0;
  };
  /// Calls `f(in_flight&)` for all that is not settled, oldest first.
  template <class F>
  void for_each_in_flight(F&& f) {
    if (earlier_)
      for (auto& x : earlier_->all)
        if (x.now != in_flight::state::settled)
          f(x);
    for (std::size_t i = 0; i < in_flight_.size(); ++i)
      if (in_flight_[i].now != in_flight::state::settled)
        f(in_flight_[i]);
  }
  template <class F>
  void for_each_in_flight(F&& f) const {
    if (earlier_)
      for (const auto& x : earlier_->all)
        if (x.now != in_flight::state::settled)
          f(x);
    for (std::size_t i = 0; i < in_flight_.size(); ++i)
      if (in_flight_[i].now != in_flight::state::settled)
        f(in_flight_[i]);
  }
  /// What `packet_identifier` stands for, or null.
  in_flight* in_flight_with(std::uint16_t packet_identifier) noexcept {
    return find(packet_identifier);
  }
  /// Whether its PUBLISH still has to be sent on this connection.
  bool awaits_resend(std::uint16_t packet_identifier) noexcept;
  /// Takes a packet identifier for `x` (QoS 1 or 2), whatever the quota is.
  /// `take_resend` returns it before anything else can start.
  in_flight& start_later(outbound&& x);
  /// Puts one entry of an earlier connection back, in order, before anything is
  /// started. An identifier that is in flight is ignored. Its PUBLISH is to
  /// be sent again before anything new [MQTT-4.4.0-1], within the quota.
  void restore(in_flight&& x);
  /// The next PUBLISH to send again, or null; it counts as sent now.
  const in_flight* take_resend();
  /// The same for one that `awaits_resend`, ahead of its turn.
  const in_flight& take_resend(std::uint16_t packet_identifier);
  /// The PUBLISH that `take_resend` would return, or null.
  const in_flight* next_resend();
  void set_next_packet_identifier(std::uint16_t next) noexcept {
    if (open_ == 0 && next != 0)
      next_identifier_ = next;
  }
  std::uint16_t next_packet_identifier() const noexcept {
    return next_identifier_;
  }

  // ---- resending on a live connection -------------------------------------

  bool retries() const noexcept { return retry_interval_s_ != 0; }
  /// The PUBLISH or PUBREL with this identifier goes out now. One that waits
  /// for a commit must not become overdue before that.
  /// @returns whether the caller has to begin polling `overdue`.
  bool note_written(std::uint16_t packet_identifier, time_point now) noexcept;
  /// The identifiers whose packets are to be sent again, oldest message first.
  std::vector<std::uint16_t> overdue(time_point now) const;
  /// Ends the polling if nothing is in flight. @returns whether it goes on.
  bool keep_polling() noexcept {
    is_polled_ = open_ != 0;
    return is_polled_;
  }

  /// Gives memory back that an idle session does not need.
  void shrink() noexcept {
    in_flight_.shrink();
    queue_.shrink();
  }

private:
  /// The open messages that are older than all in `in_flight_`. They may have
  /// any identifiers, so a skipped acknowledgement blocks only its own.
  struct earlier_messages {
    using place = std::list<in_flight>::iterator;
    std::list<in_flight> all; ///< oldest first; not empty
    std::unordered_map<std::uint16_t, place> by_identifier;
    place resend_at = all.end(); ///< no entry before it waits
  };
  struct victim {
    outbound lost;
    drop_reason why = drop_reason::none;
    bool was_new = false; ///< it is what was to be added
  };
  victim make_room(outbound& x);
  void append(outbound&& x);
  /// The entry with this identifier in any state, or null.
  in_flight* entry_of(std::uint16_t packet_identifier) noexcept;
  in_flight* find(std::uint16_t packet_identifier) noexcept;
  void note_open(const outbound& x) noexcept;
  void add_earlier(in_flight&& x);
  void erase_earlier(std::uint16_t packet_identifier) noexcept;
  void pop_settled() noexcept;
  bool is_sparse() const noexcept {
    return in_flight_.size() >= std::min(2U * open_ + 256U, 65'535U);
  }
  /// Moves on to a free identifier, and old messages out of a sparse ring.
  void free_identifier();
  ack_answer settle(in_flight& x) noexcept;
  void take_identifier() noexcept {
    next_identifier_ = next_identifier_ == 65'535
                         ? std::uint16_t{1}
                         : static_cast<std::uint16_t>(next_identifier_ + 1);
  }

  ring<in_flight> in_flight_; ///< identifiers of neighbours follow each other
  ring<outbound> queue_;
  std::unique_ptr<earlier_messages> earlier_; ///< mostly null
  std::size_t queue_bytes_ = 0;
  std::size_t queue_bytes_max_ = 16'777'216;
  std::uint32_t queue_max_ = 1'000;
  std::uint32_t queued_qos0_ = 0;
  std::uint16_t unacknowledged_ = 0;
  std::uint16_t waiting_ = 0;   ///< entries of that state
  std::uint16_t open_ = 0;      ///< entries that are not settled
  std::uint16_t resend_at_ = 0; ///< no entry of the ring before it waits
  std::uint16_t send_quota_ = 32;
  std::uint16_t next_identifier_ = 1;
  std::uint16_t retry_interval_s_ = 0;
  bool is_polled_ = false;
  bool has_qos1_news_ = false;
  bool queue_qos0_ = true;
  bool drops_at_length_ = true;
  bool drops_at_bytes_ = true;
  bool reuses_identifiers_ = false;
};

} // namespace troupe::protocol
