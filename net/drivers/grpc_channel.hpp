#pragma once
// Unary gRPC calls on one HTTP/2 connection, with nghttp2 as the codec.

#include "net/drivers/stream.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

struct nghttp2_session;

namespace troupe::net::drivers {

struct grpc_answer {
  enum class kind : std::uint8_t {
    message,
    failed,
    unimplemented, ///< The server lacks the service or the method.
    unprocessed,   ///< The server has not seen the call, which may be repeated.
  };
  std::int32_t call = 0;
  kind what = kind::failed;
  std::string text{};   ///< the message, or else the reason
  std::string detail{}; ///< the server's own words, which may quote the request
};

/// Many calls may be open at once, and one write carries all that have started.
/// The caller keeps their deadlines. For one thread. The constructor, `flush`
/// and `receive` throw `failure`, after which only `take_answers` is of use.
class grpc_channel {
public:
  /// @param tls  Its context is changed to offer HTTP/2.
  /// @param bell  an eventfd, each write to which ends `wait`; -1: none.
  grpc_channel(const endpoint& to, const tls_options& tls,
               const patience& limit, int bell = -1);
  grpc_channel(const grpc_channel&) = delete;
  grpc_channel& operator=(const grpc_channel&) = delete;
  ~grpc_channel();

  /// How many calls the server takes at once. It is 0 after a GOAWAY.
  std::size_t capacity() const;
  /// @returns the number of the call. Later calls have higher numbers.
  std::int32_t start(std::string_view path, std::string_view message,
                     std::size_t answer_bytes_max);
  /// The call gets no answer.
  void cancel(std::int32_t call);

  void flush(const patience& limit);
  /// @returns whether `receive` has something to read.
  bool wait(std::chrono::milliseconds at_most);
  /// Reads without blocking.
  void receive();
  std::vector<grpc_answer> take_answers();

private:
  struct callbacks;
  struct open_call {
    std::string request;
    std::size_t sent = 0; ///< bytes of `request`
    std::size_t answer_bytes_max = 0;
    std::string body;
    std::string http_status;
    std::string grpc_status;
    std::string grpc_message;
  };

  std::string authority_;
  bool has_tls_;
  stream stream_;
  std::unordered_map<std::int32_t, open_call> calls_;
  std::vector<grpc_answer> answers_;
  std::string output_;
  std::vector<char> input_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_;
  int epoll_ = -1;
};

} // namespace troupe::net::drivers
