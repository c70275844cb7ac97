#pragma once
// A request and its answer, without sockets.

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::admin {

class http_headers {
public:
  virtual ~http_headers() = default;
  /// The value of the first one of this name; empty if it is missing.
  virtual std::string_view find(std::string_view name) const = 0;
  /// The values of all headers of this name, joined with commas.
  virtual std::string find_all(std::string_view name) const {
    return std::string{find(name)};
  }
  /// Whether the header is there, even if it is empty.
  virtual bool has(std::string_view name) const { return !find(name).empty(); }
};

/// What a connection has read. Borrowed from it: valid while `http_handler` is
/// called and has not answered.
struct http_request {
  std::string_view method; ///< as in the request line
  std::string_view target; ///< path and query, likewise
  const http_headers& headers;
  std::string_view body;
  std::string_view address; ///< of the other side, without port
  bool from_here = false;   ///< which is this machine
  /// The handler has admitted a streamed body, which it gets from `read_body`.
  bool body_follows = false;
  std::optional<std::uint64_t> content_length{};
};

/// Gets the next part of a request's body: an empty one at the end, and none if
/// the body is cut off or malformed.
using http_upload_callback = std::function<void(std::optional<std::string>)>;

/// A part of a response's body. One without bytes ends the body.
struct http_part {
  std::shared_ptr<const void> owner{}; ///< keeps `bytes` alive
  std::string_view bytes{};
  bool failed = false; ///< The connection is closed in the middle of the body.
};
/// To be called once, on the thread of the connection.
using http_part_callback = std::function<void(http_part)>;

struct http_answer {
  unsigned status = 200;
  std::string_view content_type = "text/plain; charset=utf-8"; ///< static
  std::string body{};
  /// Beside those that every answer has.
  std::vector<std::pair<std::string_view, std::string>> headers{};
  /// In place of `body`, if it is not null: bytes that live as long as the
  /// program.
  std::string_view fixed_body{};
  /// In place of `body`: is called whenever the client has taken the last part.
  std::function<void(http_part_callback)> next_part{};
  /// The size of all parts, if it is known. Otherwise they are sent as chunks.
  std::optional<std::uint64_t> parts_size{};
  /// Lives until the answer is written, and accounts for its memory.
  std::shared_ptr<const void> charge{};

  std::string_view content() const {
    return fixed_body.data() != nullptr ? fixed_body : std::string_view{body};
  }
};

/// Follows one request after its handler has taken it. Both may be empty.
struct http_observer {
  /// Gets the status when the answer begins.
  std::function<void(unsigned status)> on_status{};
  /// Asked about once a second during an answer without an end. False ends it.
  std::function<bool()> may_continue{};
};

/// The other end of one request, on the thread of its connection.
class http_exchange {
public:
  virtual ~http_exchange() = default;
  /// Once for each request, at once or later.
  virtual void answer(http_answer&& with) = 0;
  /// In place of `answer`: the head of an answer without an end, of which
  /// `send` adds parts.
  virtual void begin(http_answer&& head) = 0;
  /// @returns false: the other side takes too little, or has gone.
  virtual bool send(std::string&& part) = 0;
  /// Before `answer` or `begin`.
  virtual void observe(http_observer&& /*observer*/) {}
  /// Reads one part of a streamed body, before `answer`.
  virtual void read_body(http_upload_callback&& done) { done(std::nullopt); }
};

/// Where an answer goes; keeps nobody alive, so it may outlive the server.
/// Calls are for the thread of the connection.
class http_reply {
public:
  http_reply() = default;
  explicit http_reply(std::weak_ptr<http_exchange> to) : to_(std::move(to)) {}

  void operator()(http_answer&& with) const {
    if (const auto x = to_.lock())
      x->answer(std::move(with));
  }
  void begin(http_answer&& head) const {
    if (const auto x = to_.lock())
      x->begin(std::move(head));
  }
  void observe(http_observer&& observer) const {
    if (const auto x = to_.lock())
      x->observe(std::move(observer));
  }
  void read_body(http_upload_callback&& done) const {
    if (const auto x = to_.lock())
      x->read_body(std::move(done));
    else
      done(std::nullopt);
  }
  /// False: whoever asked has gone.
  bool waits() const { return !to_.expired(); }
  bool send(std::string&& part) const {
    const auto x = to_.lock();
    return x && x->send(std::move(part));
  }

private:
  std::weak_ptr<http_exchange> to_;
};

/// Answers requests, on the thread of the connections.
class http_handler {
public:
  /// Bytes of a body that nobody has to admit.
  static constexpr std::uint64_t small_body = 4'096;
  /// As the result of `admit`: `answer` is called at once, and reads the body.
  static constexpr std::uint64_t streamed_body =
    std::numeric_limits<std::uint64_t>::max();

  virtual ~http_handler() = default;
  /// The header of a request is there, and its body is not, wholly or in part.
  /// @returns the most bytes that it may have, or the refusal.
  virtual std::variant<std::uint64_t, http_answer>
  admit(const http_request& head) = 0;
  virtual void answer(const http_request& request, const http_reply& to) = 0;
  /// Whether the request may use the connections that a listener keeps in
  /// reserve. Its answer must not wait for anything slow.
  virtual bool is_health_check(const http_request& /*head*/) const {
    return false;
  }
  /// What was read until now has been handed over; the thread is about to wait.
  virtual void turn_ends() {}
  /// A connection ended before TLS was there.
  virtual void handshake_failed(std::string_view /*address*/,
                                std::string_view /*why*/) {}
};

} // namespace troupe::admin
