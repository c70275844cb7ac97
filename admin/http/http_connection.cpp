#include "admin/http/http_connection.hpp"

#include "net/tcp.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/rfc7230.hpp>
#include <boost/beast/http/status.hpp>

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>

namespace troupe::admin {

namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::ip::tcp;

/// So much is read at once.
constexpr std::size_t part_size = 16'384;

/// The answer to a request that cannot be read.
http_answer refusal(const boost::system::error_code& error) {
  http_answer made;
  if (error == http::error::header_limit) {
    made.status = 431;
    made.content_type = "application/json";
    made.body = R"({"code":"BAD_REQUEST","message":"the header is too large: )"
                R"(it may have 8 KB, together with the request line"})";
  } else if (error == http::error::body_limit) {
    made.status = 413;
    made.content_type = "application/json";
    made.body =
      R"({"code":"PAYLOAD_TOO_LARGE","message":"the body is larger )"
      R"(than http.max_body_size, or than 4 KB for a call without a body or without credentials"})";
  } else {
    made.status = 400;
    made.body = "the HTTP request is malformed: " + error.message() + '\n';
  }
  return made;
}

http_answer listener_is_full() {
  return {.status = 503,
          .content_type = "application/json",
          .body = R"({"code":"SERVICE_UNAVAILABLE","message":"all connections )"
                  R"(that http.max_connections allows are in use; try again, )"
                  R"(or raise that setting"})",
          .headers = {{"Retry-After", "1"}}};
}

} // namespace

http_connection::http_connection(tcp::socket socket,
                                 std::shared_ptr<const net::tls_context> tls,
                                 std::shared_ptr<void> place,
                                 http_connections& all, http_handler& by,
                                 std::function<bool()> has_room)
  : place_(std::move(place)),
    all_(all),
    by_(by),
    has_room_(std::move(has_room)),
    came_by_tls_(tls != nullptr),
    socket_(std::move(socket), std::move(tls)),
    until_(clock::now() + patience) {}

void http_connection::start() {
  boost::system::error_code error;
  auto& socket = socket_.plain();
  const auto peer = socket.remote_endpoint(error).address();
  if (!error) {
    const bool is_mapped = peer.is_v6() && peer.to_v6().is_v4_mapped();
    const auto its = is_mapped ? asio::ip::address{asio::ip::make_address_v4(
                       asio::ip::v4_mapped, peer.to_v6())}
                               : peer;
    address_ = its.to_string();
    from_here_ = its.is_loopback();
    socket.non_blocking(true, error);
  }
  if (error)
    return end();
  boost::system::error_code ignored; // of Unix sockets
  socket.set_option(tcp::no_delay{true}, ignored);
  if (socket_.established())
    receive();
  else
    greet();
}

void http_connection::greet() {
  socket_.plain().async_wait(
    tcp::socket::wait_read,
    [self = shared_from_this()](const boost::system::error_code& error) {
      using greeting = http_socket::greeting;
      if (error || self->state_ == state::ended)
        return self->end();
      switch (self->socket_.look_at_greeting()) {
      case greeting::none:
        return self->end(); // somebody looks whether the port is open
      case greeting::tls:
        self->greeted_ = true;
        return self->receive();
      case greeting::plain:
        self->answer(
          {.status = 400,
           .body =
             "this port uses TLS: use an address that begins with https://\n"});
      }
    });
}

void http_connection::look(clock::time_point now) {
  if (state_ == state::answering || state_ == state::fetching)
    return;
  if (state_ != state::streaming && unacknowledged_ != 0U)
    note_output_progress();
  if (state_ == state::streaming
        ? observer_.may_continue && !observer_.may_continue()
        : now >= until_)
    end();
}

// The kernel asks for more only when a third of its buffer is free, and still
// holds that buffer after the last write. Both take minutes on a slow line.
void http_connection::note_output_progress() {
  const auto left = net::unacknowledged_bytes(socket_.plain().native_handle());
  if (std::exchange(unacknowledged_, left) != left && left != 0)
    until_ = std::max(until_, write_deadline());
}

void http_connection::note_input_progress(std::size_t size) {
  if (state_ != state::uploading
      && !(state_ == state::reading && parser_ && reads_large_body_))
    return;
  body_progress_ += size;
  if (body_progress_ < part_size)
    return;
  body_progress_ = 0;
  until_ = clock::now() + patience_for_body;
}

std::optional<http_connection::eviction_order>
http_connection::evictable(clock::time_point now) const {
  if (state_ == state::draining)
    return eviction_order{0, waits_since_};
  if (state_ != state::reading || (parser_ && reads_large_body_)
      || now < waits_since_ + crowded_timeout)
    return std::nullopt;
  return eviction_order{idle_ ? 2 : 1, waits_since_};
}

// ---- reading ---------------------------------------------------------------

void http_connection::receive() {
  if (receiving_)
    return;
  if (from_ == to_)
    from_ = to_ = 0;
  if (input_.size() - to_ < part_size / 2) {
    if (from_ != 0)
      input_.erase(0, from_);
    to_ -= from_;
    from_ = 0;
    input_.resize(to_ + part_size);
  }
  receiving_ = true;
  socket_.async_read_some(
    asio::buffer(input_.data() + to_, input_.size() - to_),
    [self = shared_from_this()](const boost::system::error_code& error,
                                std::size_t size) {
      self->receiving_ = false;
      // Whoever closes half of the connection wants no answer any more.
      if (error || self->state_ == state::ended)
        return self->end();
      if (self->state_ == state::streaming || self->state_ == state::draining)
        return self->receive(); // into the same place, to see the end
      self->to_ += size;
      self->note_input_progress(size);
      if (self->state_ == state::uploading)
        return self->parse_upload();
      self->go_on();
    });
}

void http_connection::go_on() {
  if (stepping_)
    return;
  stepping_ = true;
  while (state_ == state::reading && step()) {
  }
  stepping_ = false;
  if (state_ == state::reading)
    receive();
}

bool http_connection::step() {
  if (from_ == to_)
    return false;
  if (!parser_) {
    parser_.emplace();
    parser_->header_limit(header_max);
    parser_->body_limit(boost::none);
    header_taken_ = false;
    until_ = clock::now() + patience;
    if (idle_)
      waits_since_ = clock::now();
    idle_ = false;
    reads_large_body_ = false;
  }
  boost::system::error_code error;
  while (from_ != to_ && !parser_->is_done()) {
    from_ +=
      parser_->put(asio::buffer(input_.data() + from_, to_ - from_), error);
    if (error == http::error::need_more)
      return false;
    if (error) {
      refuse(error);
      return true;
    }
    if (parser_->is_header_done() && !header_taken_ && !take_header())
      return true;
  }
  if (!parser_->is_done())
    return false;
  hand_over();
  return true;
}

/// @returns false: the request was refused, or its handler reads the body.
bool http_connection::take_header() {
  header_taken_ = true;
  const auto& head = parser_->get();
  version_ = head.version();
  keep_alive_ = head.keep_alive();
  head_only_ = head.method() == http::verb::head;
  if (!is_counted_ && !by_.is_health_check(request())) {
    is_counted_ = has_room_();
    if (!is_counted_) {
      keep_alive_ = false;
      answer(listener_is_full());
      return false;
    }
  }
  parser_->eager(true);
  if (parser_->is_done())
    return true;
  const auto length = parser_->content_length();
  const bool waits =
    http::token_list{head[http::field::expect]}.exists("100-continue");
  if (length && *length <= http_handler::small_body && !waits)
    return true;
  auto said = by_.admit(request());
  if (auto* no = std::get_if<http_answer>(&said)) {
    keep_alive_ = false; // its body is not read
    answer(std::move(*no));
    return false;
  }
  const auto most = std::get<std::uint64_t>(said);
  if (most == http_handler::streamed_body) {
    owes_continue_ = waits;
    hand_over();
    return false;
  }
  if (length && *length > most) {
    refuse(http::error::body_limit);
    return false;
  }
  parser_->body_limit(most);
  reads_large_body_ = most > http_handler::small_body;
  if (reads_large_body_)
    until_ = clock::now() + patience_for_body;
  if (waits && from_ == to_)
    socket_.write_aside(continue_line); // it would go on without
  return true;
}

http_request http_connection::request() const {
  const auto& x = parser_->get();
  const auto text = [](auto of) {
    return std::string_view{of.data(), of.size()};
  };
  const auto length = parser_->content_length();
  return {text(x.method_string()),
          text(x.target()),
          *this,
          x.body(),
          address_,
          from_here_,
          !parser_->is_done(),
          length ? std::optional<std::uint64_t>{*length} : std::nullopt};
}

std::string_view http_connection::find(std::string_view name) const {
  const auto& all = parser_->get();
  const auto x = all.find(boost::beast::string_view{name.data(), name.size()});
  return x == all.end()
           ? std::string_view{}
           : std::string_view{x->value().data(), x->value().size()};
}

std::string http_connection::find_all(std::string_view name) const {
  std::string values;
  const auto [first, last] = parser_->get().equal_range(
    boost::beast::string_view{name.data(), name.size()});
  for (auto at = first; at != last; ++at)
    values.append(values.empty() ? "" : ",")
      .append(at->value().data(), at->value().size());
  return values;
}

bool http_connection::has(std::string_view name) const {
  const auto& all = parser_->get();
  return all.find(boost::beast::string_view{name.data(), name.size()})
         != all.end();
}

void http_connection::observe(http_observer&& observer) {
  observer_ = std::move(observer);
}

void http_connection::report_status(unsigned status) {
  if (const auto on_status = std::exchange(observer_.on_status, nullptr))
    on_status(status);
}

void http_connection::hand_over() {
  state_ = state::answering;
  by_.answer(request(), http_reply{weak_from_this()});
}

void http_connection::refuse(const boost::system::error_code& error) {
  keep_alive_ = false;
  answer(refusal(error));
}

// ---- writing ---------------------------------------------------------------

std::string http_connection::head_of(const http_answer& x, bool endless) const {
  const auto reason =
    http::obsolete_reason(static_cast<http::status>(x.status));
  std::string made;
  made.reserve(256);
  made += version_ == 10 ? "HTTP/1.0 " : "HTTP/1.1 ";
  made += std::to_string(x.status);
  made += ' ';
  made.append(reason.data(), reason.size());
  made += "\r\nServer: troupe\r\n";
  const bool has_body = x.status != 204 && x.status != 304;
  if (has_body) {
    made += "Content-Type: ";
    made += x.content_type;
    made += "\r\n";
  }
  bool cached = false;
  for (const auto& [name, value] : x.headers) {
    cached = cached || name == "Cache-Control";
    made += name;
    made += ": ";
    made += value;
    made += "\r\n";
  }
  if (!cached)
    made += "Cache-Control: no-store\r\n";
  if (endless) {
    if (version_ != 10)
      made += "Transfer-Encoding: chunked\r\n";
  } else if (has_body) {
    made += "Content-Length: "
            + std::to_string(x.parts_size.value_or(x.content().size()))
            + "\r\n";
  }
  if (version_ == 10 && keep_alive_)
    made += "Connection: keep-alive\r\n";
  else if (version_ != 10 && !keep_alive_)
    made += "Connection: close\r\n";
  made += "\r\n";
  return made;
}

void http_connection::answer(http_answer&& with) {
  // After the head, closing is the only way to tell the client of an error.
  if (state_ == state::streaming)
    return end();
  if (state_ != state::answering && state_ != state::reading
      && state_ != state::uploading)
    return;
  report_status(with.status);
  observer_ = {};
  answer_ = std::move(with);
  const bool lacks_size = answer_.next_part && !answer_.parts_size;
  if ((parser_ && !parser_->is_done()) || (lacks_size && version_ == 10))
    keep_alive_ = false; // The next request or response could not be found.
  head_ = head_of(answer_, lacks_size);
  if (head_only_ || answer_.status == 204) {
    answer_.body.clear();
    answer_.fixed_body = {};
  } else if (answer_.next_part && answer_.parts_size != std::uint64_t{0}) {
    download_ =
      download_progress{std::move(answer_.next_part), answer_.parts_size};
  }
  state_ = state::writing;
  sent_ = 0;
  write();
}

/// Mostly the socket takes all of it at once.
void http_connection::write() {
  const auto body = answer_.content();
  const std::array<asio::const_buffer, 2> all{
    asio::buffer(head_), asio::buffer(body.data(), body.size())};
  boost::system::error_code error;
  sent_ = socket_.write_some(all, error);
  unacknowledged_.reset();
  if (error && error != asio::error::would_block)
    return end();
  if (sent_ == head_.size() + body.size())
    return written();
  until_ = write_deadline();
  write_rest();
}

http_connection::clock::time_point http_connection::write_deadline() const {
  // A device stops reading while it writes its flash memory.
  return clock::now() + (download_ ? patience_for_body : patience);
}

void http_connection::write_rest() {
  const auto body = answer_.content();
  const auto in_head = std::min(sent_, head_.size());
  const auto in_body = sent_ - in_head;
  const std::array<asio::const_buffer, 2> rest{
    asio::buffer(head_.data() + in_head, head_.size() - in_head),
    asio::buffer(body.data() + in_body, body.size() - in_body)};
  socket_.async_write_some(
    rest, [self = shared_from_this()](const boost::system::error_code& error,
                                      std::size_t size) {
      if (error || self->state_ == state::ended)
        return self->end();
      self->sent_ += size;
      self->unacknowledged_.reset();
      self->until_ = self->write_deadline();
      if (self->sent_ < self->head_.size() + self->answer_.content().size())
        return self->write_rest();
      self->written();
    });
}

void http_connection::written() {
  answer_ = {};
  answer_.body.shrink_to_fit(); // The assignment keeps the capacity.
  if (state_ == state::streaming) {
    if (stream_.empty())
      return;
    head_ = std::exchange(stream_, {});
    sent_ = 0;
    return write_rest();
  }
  if (download_ && !download_->is_complete)
    return fetch_part();
  download_.reset();
  parser_.reset();
  if (!keep_alive_) {
    socket_.shutdown_send();
    return drain();
  }
  state_ = state::reading;
  idle_ = true;
  waits_since_ = clock::now();
  until_ = waits_since_ + idle_max;
  if (stepping_ || from_ == to_)
    return go_on();
  // A handler must not get the next request while it answers this one.
  asio::post(socket_.plain().get_executor(),
             [self = shared_from_this()] { self->go_on(); });
}

/// Whoever still sends gets the answer all the same: what comes is read until
/// the other side closes, for as long as the deadline lets it.
void http_connection::drain() {
  state_ = state::draining;
  from_ = to_ = 0;
  until_ = clock::now() + patience;
  receive();
}

void http_connection::end() {
  if (state_ == state::ended)
    return;
  state_ = state::ended;
  if (greeted_ && !socket_.established())
    by_.handshake_failed(address_,
                         socket_.trouble().empty()
                           ? "the client did not complete its TLS handshake"
                           : socket_.trouble());
  socket_.close();
  if (const auto done = std::exchange(upload_callback_, nullptr))
    done(std::nullopt);
  all_.erase(shared_from_this());
}

// ---- answers without an end ------------------------------------------------

void http_connection::begin(http_answer&& head) {
  if (state_ != state::answering)
    return;
  report_status(head.status);
  keep_alive_ = false;
  head_ = head_of(head, true);
  answer_ = {};
  parser_.reset();
  sent_ = 0;
  from_ = to_ = 0;
  state_ = state::streaming;
  write_rest();
  receive(); // tells when the other side goes
}

bool http_connection::send(std::string&& part) {
  if (state_ != state::streaming)
    return false;
  if (part.empty())
    return true; // it would be the end
  if (stream_.size() > unsent_max) {
    end();
    return false;
  }
  const bool writes = sent_ < head_.size();
  auto& to = writes ? stream_ : head_;
  if (!writes) {
    head_.clear();
    sent_ = 0;
  }
  if (version_ != 10) {
    std::array<char, 24> size{};
    std::snprintf(size.data(), size.size(), "%zx\r\n", part.size());
    to += size.data();
  }
  to += part;
  if (version_ != 10)
    to += "\r\n";
  if (!writes)
    write_rest();
  return true;
}

} // namespace troupe::admin
