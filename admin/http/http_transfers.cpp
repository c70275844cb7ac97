// Bodies of requests and responses that a connection transfers in parts.

#include "admin/http/http_connection.hpp"

#include <boost/asio/post.hpp>
#include <boost/beast/http/error.hpp>

#include <array>
#include <cstdio>
#include <utility>

namespace troupe::admin {

void http_connection::read_body(http_upload_callback&& done) {
  if (state_ != state::answering || !parser_)
    return done(std::nullopt);
  // The client has waited for this, so a refusal has cost it no upload.
  if (std::exchange(owes_continue_, false) && from_ == to_)
    socket_.write_aside(continue_line);
  state_ = state::uploading;
  until_ = clock::now() + patience_for_body;
  upload_callback_ = std::move(done);
  parse_upload();
}

void http_connection::parse_upload() {
  boost::system::error_code error;
  while (from_ != to_ && !parser_->is_done() && !error)
    from_ += parser_->put(
      boost::asio::buffer(input_.data() + from_, to_ - from_), error);
  // What the parser leaves is the beginning of a chunk's header or a trailer.
  const bool is_malformed = error
                            && (error != boost::beast::http::error::need_more
                                || to_ - from_ > header_max);
  auto& body = parser_->get().body();
  if (!is_malformed && !parser_->is_done() && body.size() < upload_part_size)
    return receive();
  state_ = state::answering;
  const auto done = std::exchange(upload_callback_, nullptr);
  if (is_malformed)
    return done(std::nullopt);
  done(std::exchange(body, {}));
}

void http_connection::fetch_part() {
  state_ = state::fetching;
  download_->next_part([weak = weak_from_this()](http_part part) {
    const auto self = weak.lock();
    if (!self)
      return;
    // A source may call back at once, and other connections need the thread.
    boost::asio::post(self->socket_.plain().get_executor(),
                      [self, part = std::move(part)]() mutable {
                        self->write_part(std::move(part));
                      });
  });
}

void http_connection::write_part(http_part&& part) {
  if (state_ != state::fetching)
    return;
  auto& download = *download_;
  const auto size = part.bytes.size();
  // Closing is the only way left to tell the client that the body is cut off.
  if (part.failed
      || (download.remaining && (size == 0 || size > *download.remaining)))
    return end();
  head_.clear();
  if (download.remaining) {
    *download.remaining -= size;
  } else if (version_ != 10) {
    std::array<char, 32> line{};
    std::snprintf(line.data(), line.size(), "%s%zx\r\n%s",
                  download.has_parts ? "\r\n" : "", size,
                  size == 0 ? "\r\n" : "");
    head_ = line.data();
  }
  download.has_parts = true;
  download.is_complete = size == 0 || download.remaining == std::uint64_t{0};
  download.part_owner = std::move(part.owner);
  answer_.fixed_body = part.bytes;
  state_ = state::writing;
  if (size == 0 && head_.empty())
    return written();
  write();
}

} // namespace troupe::admin
