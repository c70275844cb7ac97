#include "admin/api/upload_reader.hpp"

#include "admin/operations/errors.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <chrono>
#include <future>
#include <utility>

namespace troupe::admin {

upload_reader::upload_reader(boost::asio::io_context& io,
                             const http_request& request, http_reply connection,
                             const std::atomic<bool>& stopping)
  : io_(io),
    connection_(std::move(connection)),
    stopping_(stopping),
    size_(request.content_length),
    small_body_(request.body),
    has_more_(request.body_follows) {}

base::result<std::string> upload_reader::read() {
  if (failure_)
    return *failure_;
  if (!has_more_)
    return std::exchange(small_body_, {});
  auto part = receive();
  if (!part)
    failure_ = part.error();
  else if (part->empty())
    has_more_ = false;
  return part;
}

base::result<std::string> upload_reader::receive() {
  const auto promise =
    std::make_shared<std::promise<std::optional<std::string>>>();
  auto arrival = promise->get_future();
  boost::asio::post(io_, [connection = connection_, promise] {
    connection.read_body([promise](std::optional<std::string> part) {
      promise->set_value(std::move(part));
    });
  });
  // It waits in steps, because a client must not delay a shutdown.
  for (;;) {
    if (stopping_.load())
      return ops::unavailable("the broker is stopping");
    if (arrival.wait_for(std::chrono::milliseconds{100})
        == std::future_status::ready)
      break;
  }
  auto part = arrival.get();
  if (!part)
    return ops::invalid("the body of the request is incomplete or has a "
                        "malformed chunk; send it again");
  return std::move(*part);
}

} // namespace troupe::admin
