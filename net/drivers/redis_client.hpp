#pragma once
// Requests to Redis and their replies. hiredis writes and reads the bytes, and
// our stream carries them: its own sockets have no TLS.

#include "net/drivers/redis_options.hpp"
#include "net/drivers/stream.hpp"

#include <hiredis/hiredis.h>

namespace troupe::net::drivers {

using redis_reply = std::unique_ptr<redisReply, void (*)(void*)>;

/// A connection. All calls throw `failure`, after which it is of no use.
class redis_client {
public:
  using command = std::vector<std::optional<std::string>>; ///< without nullopt

  /// Connects, logs in and selects the database.
  redis_client(const endpoint& server, const redis_account& account,
               const tls_options& tls, const patience& limit);

  /// It is sent when a reply is awaited.
  void add(const command& words);
  /// To the earliest command that has none yet; it may be an error.
  redis_reply next_reply(const patience& limit);
  /// Likewise, but an error is thrown.
  redis_reply next_success(const patience& limit);

private:
  stream stream_;
  std::unique_ptr<redisReader, void (*)(redisReader*)> reader_;
  std::string unsent_;
};

/// nullopt: it is no error.
std::optional<std::string> error_of(const redisReply& reply);
/// The `failure::summary` of such an error.
std::string summary_of_redis_error(const std::string& error);

} // namespace troupe::net::drivers
