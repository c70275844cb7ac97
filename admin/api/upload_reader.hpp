#pragma once
// Gives a blocking handler the body of its request in parts.

#include "admin/http/http_message.hpp"
#include "base/result.hpp"

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

namespace boost::asio {
class io_context;
} // namespace boost::asio

namespace troupe::admin {

/// The connection reads its socket only during `read`, so a slow handler slows
/// the client down. It is created on the HTTP thread, and used by one worker.
class upload_reader {
public:
  /// `io` runs the connection. It and `stopping` outlive every `read`.
  upload_reader(boost::asio::io_context& io, const http_request& request,
                http_reply connection, const std::atomic<bool>& stopping);

  /// The Content-Length, which a chunked request does not have.
  std::optional<std::uint64_t> size() const { return size_; }
  /// Blocks until the next part of about 256 KB has arrived.
  /// @returns an empty text at the end of a complete body.
  base::result<std::string> read();

private:
  base::result<std::string> receive();

  boost::asio::io_context& io_;
  http_reply connection_;
  const std::atomic<bool>& stopping_;
  std::optional<std::uint64_t> size_;
  std::string small_body_; ///< arrived with the header
  bool has_more_;
  std::optional<base::error> failure_;
};

} // namespace troupe::admin
