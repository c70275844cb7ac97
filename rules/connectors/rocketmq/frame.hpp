#pragma once
// The frames of RocketMQ's remoting protocol: a JSON header and a body.

#include "net/drivers/failure.hpp"

#include <map>
#include <optional>

namespace troupe::rules::connectors::rocketmq {

enum class request_code : std::uint16_t {
  send = 10,
  pull = 11,
  query_offset = 14,
  heartbeat = 34,
  route = 105,
  cluster = 106,
};

/// Responses have further codes, which are all failures.
enum class response_code : std::int64_t {
  success = 0,
  unsupported = 3,
  flush_timeout = 10,
  no_replica = 11,
  replica_timeout = 12,
  illegal_message = 13,
  not_serving = 14,
  no_permission = 16,
  no_topic = 17,
  no_message = 19,
  pull_again = 20,
  offset_moved = 21,
  no_offset = 22,
  pull_consumers_refused = 24,
  no_group = 26,
};

/// Sorted by name, as the signature needs them. Values are UTF-8.
using header_fields = std::map<std::string, std::string, std::less<>>;

struct request {
  request_code code;
  header_fields fields{};
  std::string_view body{};
};

struct credentials {
  std::string access_key{}; ///< empty: requests are not signed
  std::string secret_key{};
  std::string security_token{};
};

struct frame {
  bool is_response = false; ///< false: a notification from the server
  response_code code{};
  std::int64_t request_id = 0;
  std::string remark{};
  header_fields fields{};
  std::string body{};
  std::int64_t version = 0; ///< the number of the server's release; 0: unknown

  /// @throws failure  the field is missing or negative.
  std::int64_t offset(std::string_view name) const;
  /// Tells whether the record, the settings or the server is at fault.
  /// @param subject  begins the reason.
  net::drivers::failure refusal(const std::string& subject) const;
};

/// @param id  is repeated in the response.
std::string encode(request what, std::int32_t id, const credentials& keys);

/// Removes the first frame from `input`, unless it is incomplete.
/// @throws failure  as soon as the bytes cannot be a frame.
std::optional<frame> take_frame(std::string& input);

} // namespace troupe::rules::connectors::rocketmq
