#pragma once
// The rules of one connection between two nodes: bytes in, events and bytes
// out. No socket, clock or thread.

#include "cluster/links/frames.hpp"
#include "cluster/links/hello.hpp"
#include "cluster/links/message_history.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace troupe::cluster::links {

using time_point = std::chrono::steady_clock::time_point;

struct link_limits {
  /// From the beginning of the connection to the end of the handshake.
  std::chrono::milliseconds handshake_timeout{5'000};
  std::chrono::milliseconds ping_interval{500};
  /// Without a byte from the other end the link ends.
  std::chrono::milliseconds silence_max{3'000};
  std::size_t message_max = 512'000'000; ///< bytes, of one that is received
  /// Bytes that the bulk lane takes before the owner is done with them.
  std::size_t window = 8'388'608;
  /// Waiting bytes above which the consensus lane drops what is new.
  std::size_t consensus_queue_max = 16'777'216;
  /// Waiting bytes above which the bulk lane says that it is full; it is not
  /// any more with half of them.
  std::size_t bulk_queue_full = 16'777'216;
  /// Bytes of the bulk lane's `message_history`; 0: it has none. A `hub`
  /// divides them among its peers.
  std::size_t history_max = 0;
};

/// Counts one connection.
struct link_counters {
  std::uint64_t messages_sent = 0;
  std::uint64_t messages_received = 0;
  std::uint64_t messages_dropped = 0; ///< by the consensus lane, or too long
  std::chrono::microseconds round_trip{0}; ///< of the last ping; 0: none yet
};

/// What a link tells. It may be asked for anything but `receive` and `output`
/// meanwhile, and must outlive the call.
class link_events {
public:
  /// The other end has introduced itself, and `compare` found nothing wrong.
  /// @param own  what this end will answer if it was dialed; its attempts may
  ///             be set here, as it is known now who the peer is.
  /// @returns why it is refused, with a text for both sides; or nothing.
  virtual std::optional<ending> judge(const hello& theirs, hello& own) = 0;
  /// Both sides have accepted each other: messages flow from now on.
  virtual void on_up(const hello& theirs) = 0;
  /// @param bytes  borrowed until this returns, unless they are `kept()`.
  /// @returns whether the owner is done with them; if not, it says so with
  ///          `link_end::release`, and the bulk lane takes less until then.
  virtual bool on_message(std::uint16_t channel,
                          const base::shared_bytes& bytes) = 0;
  /// The bulk lane has more waiting than it should, or has not any more.
  virtual void on_full(bool full) = 0;
  /// Nothing follows but what `output` still has to say to the peer.
  virtual void on_end(const ending& why) = 0;

protected:
  ~link_events() = default;
};

/// One end of a connection. Whoever dialed introduces itself first; the other
/// one answers with its own `hello` if it accepts; the first one then says
/// `welcome`. Either may say why it refuses instead.
class link_end {
public:
  enum class role : std::uint8_t { dials, is_dialed };

  /// @param expected  whom it has dialed; none if it `is_dialed`.
  link_end(link_events& events, const link_limits& limits, hello own, role its,
           node_id expected, time_point now);

  /// Takes what came, in parts of any size. Before the handshake is over it
  /// holds up to 4 KiB of them, afterwards a frame and an unfinished message.
  void receive(bytes_view in, time_point now);
  /// Notices what did not happen. To be called several times in each of the
  /// intervals of `link_limits`.
  void tick(time_point now);

  /// Takes a message for the peer, in order with the others.
  /// @returns false: dropped, as the link is not up, the peer does not take
  ///          messages of that length, or too much waits in the consensus lane.
  bool send(std::uint16_t channel, std::string bytes);
  /// The owner is done with `bytes` of messages that it was given.
  void release(std::size_t bytes);
  /// Ends the link and lets the peer know.
  void end(cause why, std::string text);
  /// The connection is gone: nothing can be said any more.
  void lost(cause why, std::string text);

  /// Appends frames to `to` until it has about `room` bytes or nothing may be
  /// sent now.
  /// @param to  empty, or what earlier calls appended.
  void output(std::vector<std::uint8_t>& to, std::size_t room, time_point now);
  bool has_output() const noexcept;

  bool is_up() const noexcept { return phase_ == phase::up; }
  bool has_ended() const noexcept { return phase_ == phase::ended; }
  /// Of the peer, once it has introduced itself.
  const std::optional<hello>& peer() const noexcept { return theirs_; }
  links::lane lane() const noexcept { return own_.lane; }
  std::size_t waiting() const noexcept { return waiting_; }
  const link_counters& counters() const noexcept { return counters_; }
  std::size_t history_bytes() const noexcept {
    return history_ ? history_->kept_bytes() : 0;
  }

private:
  enum class phase : std::uint8_t {
    hello,   ///< nothing came yet
    welcome, ///< the peer has to accept the answer
    up,
    ended,
  };
  struct outgoing {
    std::uint16_t channel = 0;
    std::string bytes;
  };
  /// A message of which parts are missing.
  struct incoming {
    std::uint16_t channel = 0;
    std::uint64_t left = 0;
    std::string bytes;
    std::size_t referred = 0; ///< bytes that came as references
  };

  void take(bytes_view frame, time_point now);
  /// @param cost  in credit.
  void take_part(const part& x, std::size_t cost, bool is_reference);
  void take_hello(const hello& x);
  void deliver(std::uint16_t channel, const base::shared_bytes& bytes,
               std::size_t referred);
  void come_up();
  void finish(const ending& why, bool tell);
  void grant();
  bool may_send_part() const noexcept;
  void write_part(std::vector<std::uint8_t>& to, time_point now);
  /// Sets `match_` to the next run of the first message that the peer has.
  void find_match(bytes_view message);
  void finish_first(time_point now);
  void check_full();

  link_events& events_;
  link_limits limits_;
  hello own_;
  role role_;
  node_id expected_;
  phase phase_ = phase::hello;
  std::optional<hello> theirs_;

  std::vector<std::uint8_t> partial_; ///< the beginning of a frame
  std::optional<incoming> message_;
  std::optional<message_history> history_; ///< if both ends keep one

  std::deque<outgoing> queue_;
  std::size_t sent_of_first_ = 0;     ///< bytes of the first in `queue_`
  std::size_t referred_of_first_ = 0; ///< those of them sent as references
  std::optional<message_history::match> match_;
  std::size_t waiting_ = 0; ///< bytes in `queue_`, with an allowance
  bool full_ = false;

  // What is to be said before messages: at most one of each.
  bool hello_due_ = false;
  bool welcome_due_ = false;
  bool credit_due_ = false;
  bool ping_due_ = false;
  std::optional<std::uint64_t> pong_due_;
  std::optional<ending> ending_due_;

  // Credit, in bytes of frames with parts since the beginning.
  std::uint64_t sent_ = 0;
  std::uint64_t may_send_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t granted_ = 0;
  std::uint64_t held_ = 0; ///< by the owner

  time_point began_;
  time_point heard_;
  time_point ticked_;
  time_point next_ping_;
  std::uint64_t ping_ = 0; ///< the last one's number
  std::optional<time_point> ping_sent_;
  link_counters counters_;
};

} // namespace troupe::cluster::links
