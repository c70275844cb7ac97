#pragma once
// A model client: a session from the client's side, over many connections.

#include "protocol/codec.hpp"
#include "tests/simulator/history.hpp"
#include "tests/simulator/trace.hpp"

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::simulator {

using protocol::protocol_version;
using protocol::reason_code;

struct client_shape {
  std::string id;
  protocol_version version = protocol_version::mqtt_5_0;
  std::uint32_t expiry = 0; ///< seconds; 0: its session ends with a connection
  std::uint16_t receive_maximum = 65'535; ///< MQTT 5.0
  std::string share{};                    ///< the group it is in, if any
  std::uint32_t packet_size_max = 0;      ///< MQTT 5.0; 0: no limit
};

/// How a client gives up a connection that does not answer.
enum class departure : std::uint8_t {
  fin,        ///< The node reads the end of the stream, and can still write.
  reset,      ///< The node sees a hang-up, and its writes fail.
  disconnect, ///< DISCONNECT, and then FIN
  left_open,  ///< The node notices nothing.
};

struct publish_shape {
  protocol::qos qos = qos::at_least_once;
  bool retain = false;
  std::optional<std::uint32_t> expiry{}; ///< seconds, MQTT 5.0
  std::uint32_t delay = 0;               ///< seconds of `$delayed/`; 0: none
  std::size_t padding = 0;               ///< bytes behind what the payload says
};

/// Keeps to the standard, remembers what a session has to, and tells the
/// history what it sees. Does nothing by itself: bytes move in `pump`.
class client {
public:
  client(history& seen, trace& notes, const client_shape& shape);
  ~client();
  client(const client&) = delete;
  client& operator=(const client&) = delete;

  const client_shape& shape() const noexcept { return shape_; }
  bool durable() const noexcept { return shape_.expiry != 0; }
  milliseconds expiry() const noexcept {
    return milliseconds{1'000 * std::uint64_t{shape_.expiry}};
  }
  bool open() const noexcept { return fd_ >= 0; }
  bool connected() const noexcept { return connected_; }
  /// It has said goodbye: nothing more can be sent.
  bool leaves() const noexcept { return said_goodbye_; }
  /// Publications that are not complete.
  std::size_t under_way() const noexcept { return outgoing_.size(); }

  /// What the history knows of this client.
  member& record() const { return seen_.members[who_]; }
  bool has_old_socket() const noexcept { return !ghosts_.empty(); }
  /// CONNECT, PINGREQ or a change of its subscriptions has no answer yet.
  bool awaits_answer() const noexcept {
    return !connected_ || pings_ != 0 || !asked_.empty() || !withdrawn_.empty();
  }
  /// A PUBREL that it has resent after a reconnect has no PUBCOMP yet.
  bool awaits_pubcomp_after_resume() const noexcept;
  /// The time since its last CONNECT.
  milliseconds age() const noexcept { return seen_.time - dialed_at_; }
  /// CONNECTs to two nodes within a few milliseconds have no order. A client
  /// that abandons one that would change its session therefore waits before it
  /// goes to another `machine::process`.
  bool backs_off_from(std::uint64_t process) const noexcept;
  /// Whether packets may follow its CONNECT at once: it knows which session it
  /// will get, and has nothing to repeat first.
  bool may_pipeline() const noexcept;

  // ---- what it does --------------------------------------------------------
  /// With an open connection: from another place, under the same name.
  /// @param process  see `machine::process`; 0: it is not known.
  void connect(int fd, bool clean_start,
               std::optional<std::uint32_t> will_delay,
               std::uint64_t process = 0);
  void publish(const std::string& topic, const publish_shape& how);
  /// Publishes on the connection that this one has taken over, if its node has
  /// not closed it yet.
  void publish_on_old_connection(const std::string& topic);
  void subscribe(const std::string& filter, protocol::qos most,
                 protocol::retain_handling handling);
  void unsubscribe(const std::string& filter);
  void ping();
  void disconnect(reason_code reason);
  /// Sends its output, and never reads from this connection again.
  void abandon(departure how);
  /// The ACL denies it this filter from its next connection on; empty: none.
  void deny(const std::string& filter);
  /// Sends its output without reading.
  void flush() { send_some(out_.size()); }
  /// While it is slow, it reads and does not acknowledge.
  void be_slow(bool slow);
  /// Withholds only its next PUBACK, until `be_slow(false)`.
  void skip_puback() noexcept { skips_puback_ = true; }
  /// While it is slow, it acknowledges the oldest message.
  void acknowledge_one();
  /// The connection breaks when this many more PUBLISH packets have arrived and
  /// the next one is on its way. Without a number, the line is good.
  void break_line_after(std::optional<std::size_t> publishes) noexcept {
    line_lasts_ = publishes;
  }
  bool has_bad_line() const noexcept { return line_lasts_.has_value(); }
  /// Moves bytes both ways. @returns whether there were any.
  bool pump();
  /// For poll(2); -1 without a connection.
  int socket() const noexcept { return fd_; }
  /// Whether `pump` has work even if its socket has no input.
  bool needs_pump() const noexcept {
    return !out_.empty() || said_goodbye_ || has_old_socket();
  }
  /// The connection breaks.
  /// @param sent  bytes of its output that still reach the node.
  /// @param reads  whether it reads what the node has sent.
  void cut(std::size_t sent, bool reads);
  void drop();
  /// The connection breaks, and the client forgets its unfinished publications.
  /// It will use their identifiers for other messages.
  void lose_power();

  // ---- what it sent and got, since the node started -------------------------
  struct counts {
    std::uint64_t publishes = 0; ///< PUBLISH packets put out
    std::uint64_t acks = 0;      ///< PUBACK and PUBCOMP put out
    std::uint64_t got = 0;       ///< PUBLISH packets read
    bool lost = false;           ///< a connection ended with some under way
  };
  counts numbers{};

  /// A life of the node begins, which knows of no connection.
  void node_starts();
  /// The node is idle, and had time to notice all that the client did.
  void node_is_idle();
  /// Whatever it asked for has been answered, or its connection is closed
  /// (I12).
  void check_answered();

private:
  struct outgoing {
    std::uint16_t identifier;
    std::size_t index;
    publish_shape how;
    std::string topic;
    bool released = false; ///< PUBREC came
    bool is_release_resent = false;
  };

  void put(const protocol::byte_buffer& x);
  void put_publish(const outgoing& x, bool dup);
  void put_ack(protocol::packet_type type, std::uint16_t identifier);
  void answer(protocol::packet_type type, std::uint16_t identifier);
  bool send_some(std::size_t most);
  bool read_all();
  bool watch_ghosts();
  void take(const protocol::frame& in);
  void on_connack(const protocol::frame& in);
  void on_publish(const protocol::frame& in);
  void on_ack(const protocol::frame& in);
  void on_suback(const protocol::frame& in);
  void on_unsuback(const protocol::frame& in);
  void on_disconnect(const protocol::frame& in);
  bool may_be_closed() const noexcept;
  void closed_by_node();
  void closed(std::string_view how);
  /// From now on, an earlier CONNECT must not take the session.
  void note_connack();
  /// Whether I5 lets the node refuse this CONNECT: it has waited long, and
  /// clocks cannot order it with the last grant on another node.
  bool may_seem_outdated() const noexcept;
  /// Whether an unanswered CONNECT to another node may take this one over.
  bool may_be_overtaken() const noexcept;
  /// None of the unanswered CONNECTs can be granted any more.
  void forget_unanswered_connects();
  void resume();
  void forget_session();
  std::uint16_t free_identifier();
  void violated(const char* invariant, const std::string& text);

  history& seen_;
  trace& notes_;
  client_shape shape_;
  std::size_t who_;

  // ---- of the connection ---------------------------------------------------
  int fd_ = -1;
  bool connected_ = false; ///< CONNACK came
  bool clean_start_ = false;
  bool said_goodbye_ = false;
  milliseconds dialed_at_{0};
  /// Its CONNECT ends a durable session, or has packets behind it.
  bool changes_session_ = false;
  /// When it sent the last CONNECT that got no answer and may still be read.
  std::optional<milliseconds> abandoned_at_;
  /// The process that has its CONNECT; 0: only clocks order that with others.
  std::uint64_t process_ = 0;
  milliseconds stays_until_{0}; ///< with `process_`, for an earlier CONNECT
  /// The processes that have such CONNECTs.
  std::set<std::uint64_t> unanswered_by_;
  /// No earlier CONNECT, except an unanswered one, was granted after this time.
  std::optional<milliseconds> granted_by_;
  /// The same for the CONNECTs to other processes than `process_`.
  std::optional<milliseconds> granted_elsewhere_by_;
  bool was_idle_ = false; ///< The nodes were idle, so its claim is committed.
  std::size_t pings_ = 0; ///< unanswered ones
  bool slow_ = false;
  bool skips_puback_ = false;
  std::optional<std::size_t> line_lasts_; ///< see `break_line_after`
  std::set<std::uint16_t> retained_;      ///< of `unanswered_`, with RETAIN
  /// The payloads of the live QoS 1 messages acknowledged since the last
  /// PUBREC.
  std::vector<std::string> acknowledged_;
  std::map<std::uint16_t, std::vector<std::string>> before_pubrec_;
  std::string out_;
  std::string in_;
  std::vector<int> ghosts_; ///< old sockets, until the node closes them
  /// The last of these that had a CONNACK, or -1, and its number.
  int superseded_fd_ = -1;
  std::size_t superseded_connection_ = 0;
  std::map<std::uint16_t, std::string> unanswered_; ///< PUBLISH in this one
  std::vector<std::uint16_t> leaving_; ///< of these, answered in `out_`
  struct withheld {
    protocol::packet_type type;
    std::uint16_t identifier;
  };
  std::vector<withheld> withheld_;
  /// The identifiers of repeated PUBREL packets that have no PUBCOMP yet.
  std::multiset<std::uint16_t> repeated_releases_;
  /// By identifier of a SUBSCRIBE, its index in `member::subscriptions`.
  std::map<std::uint16_t, std::size_t> asked_;
  /// By identifier of an UNSUBSCRIBE, its filter and the number of
  /// subscriptions that were made before it.
  std::map<std::uint16_t, std::pair<std::string, std::size_t>> withdrawn_;
  /// Publishing and asking never use the same identifiers.
  std::uint16_t next_request_ = 30'000;
  std::optional<std::size_t> will_;

  // ---- of the session ------------------------------------------------------
  enum class belief { none, there, nobody_knows };
  belief session_ = belief::none;
  bool unsure_ = false;       ///< of its own state: to begin with Clean Start
  milliseconds closed_at_{0}; ///< the last connection that was answered
  std::optional<milliseconds> noticed_; ///< the node knew that it was gone
  std::vector<outgoing> outgoing_;
  std::map<std::uint16_t, std::string> received_; ///< QoS 2, until PUBREL
  std::set<std::uint16_t> confirmed_;             ///< PUBREC was sent
};

} // namespace troupe::simulator
