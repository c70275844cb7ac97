#pragma once
// One connection of the HTTP listener.

#include "admin/http/http_body.hpp"
#include "admin/http/http_message.hpp"
#include "admin/http/http_socket.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/http/parser.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>

namespace troupe::admin {

class http_connection;
using http_connections = std::unordered_set<std::shared_ptr<http_connection>>;

/// Reads requests with HTTP/1.0 and 1.1, one after the other, and writes their
/// answers. On the thread of the socket. Lives while it is in `all`.
class http_connection : public http_exchange,
                        private http_headers,
                        public std::enable_shared_from_this<http_connection> {
public:
  using clock = std::chrono::steady_clock;
  /// For a request, for the next part of an answer to be taken, and for the
  /// other side to close behind the last one.
  static constexpr std::chrono::seconds patience{10};
  /// For each 16 KB of a body that the handler admitted, and for any progress
  /// of a download.
  static constexpr std::chrono::seconds patience_for_body{60};
  /// Between two requests.
  static constexpr std::chrono::seconds idle_max{75};
  /// When the listener is full, a connection that has waited this long for a
  /// request is closed to make room.
  static constexpr std::chrono::seconds crowded_timeout{1};
  static constexpr std::uint32_t header_max = 8'192;
  /// Of an answer without an end that the other side has not taken.
  static constexpr std::size_t unsent_max = std::size_t{1} << 20;
  static constexpr std::size_t upload_part_size = std::size_t{256} << 10;

  /// @param tls    null: it is spoken without
  /// @param place  kept while it lives
  /// @param all    which has it until it ends; outlives it, as `by` does
  /// @param has_room  is asked before the first request that is not a health
  ///                  check. If it returns false, that request is refused.
  http_connection(boost::asio::ip::tcp::socket socket,
                  std::shared_ptr<const net::tls_context> tls,
                  std::shared_ptr<void> place, http_connections& all,
                  http_handler& by, std::function<bool()> has_room);
  void start();
  /// Ends it if the other side has taken too long, or may not go on reading.
  void look(clock::time_point now);

  /// Which connection of a full listener is closed first: the smallest.
  /// Refused requests come before unfinished ones, those before idle
  /// connections, and the older before the younger.
  using eviction_order = std::pair<int, clock::time_point>;
  /// @returns nullopt if it must stay: it is being answered, its caller is
  ///          known and sends a large body, or it has hardly had time.
  std::optional<eviction_order> evictable(clock::time_point now) const;
  bool came_by_tls() const { return came_by_tls_; }
  /// Whether it counts against the limit, because it has been used for more
  /// than health checks.
  bool is_counted() const { return is_counted_; }
  void end();

  void answer(http_answer&& with) override;
  void begin(http_answer&& head) override;
  bool send(std::string&& part) override;
  void observe(http_observer&& observer) override;
  void read_body(http_upload_callback&& done) override;

private:
  using parser = boost::beast::http::request_parser<http_body>;
  static constexpr std::string_view continue_line =
    "HTTP/1.1 100 Continue\r\n\r\n";
  enum class state : std::uint8_t {
    reading,
    answering, ///< the handler has the request
    uploading, ///< the handler waits for a part of the request's body
    writing,
    fetching,  ///< waits for a part of the response's body
    streaming, ///< an answer without an end
    draining,  ///< all is said; what still comes is passed over
    ended,
  };
  /// A response whose body comes from `http_answer::next_part`.
  struct download_progress {
    std::function<void(http_part_callback)> next_part;
    std::optional<std::uint64_t> remaining;
    std::shared_ptr<const void> part_owner{};
    bool has_parts = false;
    bool is_complete = false;
  };

  /// Waits for the first bytes where TLS is spoken.
  void greet();
  void receive();
  void go_on();
  /// @returns false: more has to come first.
  bool step();
  bool take_header();
  void hand_over();
  void refuse(const boost::system::error_code& error);
  std::string head_of(const http_answer& x, bool endless) const;
  void write();
  void write_rest();
  void written();
  void drain();
  void parse_upload();
  void fetch_part();
  void write_part(http_part&& part);
  clock::time_point write_deadline() const;
  /// Puts the deadline off if the other side has acknowledged more output.
  void note_output_progress();
  /// Puts the deadline off while an admitted body keeps arriving.
  void note_input_progress(std::size_t size);
  void report_status(unsigned status);
  http_request request() const;
  std::string_view find(std::string_view name) const override;
  std::string find_all(std::string_view name) const override;
  bool has(std::string_view name) const override;

  std::shared_ptr<void> place_;
  http_connections& all_;
  http_handler& by_;
  std::function<bool()> has_room_;
  bool is_counted_ = false;
  const bool came_by_tls_;
  http_socket socket_;
  std::string address_;
  bool from_here_ = false;
  bool greeted_ = false; ///< the other side has begun a handshake
  state state_ = state::reading;
  bool stepping_ = false;  ///< `go_on` is under way
  bool receiving_ = false; ///< so is a read
  bool keep_alive_ = false;
  bool head_only_ = false;
  unsigned version_ = 11;
  bool idle_ = false; ///< it was answered, and nothing has come since
  clock::time_point until_;
  /// The start of the wait for the current or the next request.
  clock::time_point waits_since_ = clock::now();
  bool reads_large_body_ = false;
  std::size_t body_progress_ = 0; ///< bytes since the deadline was put off
  /// The socket's output at the last `look`; nullopt: more was written since.
  std::optional<std::uint32_t> unacknowledged_ = 0;
  http_observer observer_;
  std::string input_; ///< what came
  std::size_t from_ = 0;
  std::size_t to_ = 0; ///< of `input_`: not read yet
  std::optional<parser> parser_;
  bool header_taken_ = false;
  std::string head_;
  http_answer answer_;
  std::size_t sent_ = 0;
  std::string stream_;         ///< parts that wait while another one is written
  bool owes_continue_ = false; ///< the client waits for status 100
  http_upload_callback upload_callback_;
  std::optional<download_progress> download_;
};

} // namespace troupe::admin
