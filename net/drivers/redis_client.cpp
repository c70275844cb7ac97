#include "net/drivers/redis_client.hpp"

#include "net/drivers/error_codes.hpp"
#include "net/drivers/failure.hpp"

namespace troupe::net::drivers {
namespace {

constexpr std::size_t reply_size_max = 64 << 20;

} // namespace

redis_client::redis_client(const endpoint& server, const redis_account& account,
                           const tls_options& tls, const patience& limit)
  : stream_{server, tls, limit},
    reader_{redisReaderCreate(), redisReaderFree} {
  if (!reader_)
    throw std::bad_alloc{};
  const auto log_in = [&](const command& words) {
    add(words);
    const auto reply = next_reply(limit);
    // A server without the command repeats the beginning of its arguments.
    if (const auto error = error_of(*reply))
      throw failure{kind_of_redis_error(*error),
                    error->substr(0, error->find(", with args"))};
  };
  if (!account.username.empty())
    log_in({"AUTH", account.username, account.password});
  else if (!account.password.empty())
    log_in({"AUTH", account.password});
  if (account.database != 0) {
    add({"SELECT", std::to_string(account.database)});
    next_success(limit);
  }
}

void redis_client::add(const command& words) {
  std::vector<const char*> starts(words.size());
  std::vector<std::size_t> sizes(words.size());
  for (std::size_t i = 0; i < words.size(); ++i) {
    starts[i] = words[i]->data();
    sizes[i] = words[i]->size();
  }
  char* bytes = nullptr;
  const int size = redisFormatCommandArgv(
    &bytes, static_cast<int>(words.size()), starts.data(), sizes.data());
  const std::unique_ptr<char, void (*)(char*)> owner{bytes, redisFreeCommand};
  if (size < 0)
    throw std::bad_alloc{};
  unsent_.append(bytes, size);
}

redis_reply redis_client::next_reply(const patience& limit) {
  if (!unsent_.empty())
    stream_.write(std::exchange(unsent_, {}), limit);
  for (std::size_t total = 0; total <= reply_size_max;) {
    void* reply = nullptr;
    if (redisReaderGetReply(reader_.get(), &reply) != REDIS_OK)
      throw misconfigured(std::string{"the server is not Redis: "}
                          + reader_->errstr);
    if (reply != nullptr)
      return {static_cast<redisReply*>(reply), freeReplyObject};
    char bytes[16 << 10];
    const auto size = stream_.read(bytes, limit);
    redisReaderFeed(reader_.get(), bytes, size);
    total += size;
  }
  throw misconfigured("Redis replies to one batch with more than 64 MiB");
}

redis_reply redis_client::next_success(const patience& limit) {
  auto reply = next_reply(limit);
  if (const auto error = error_of(*reply))
    throw failure{kind_of_redis_error(*error), *error,
                  summary_of_redis_error(*error)};
  return reply;
}

std::string summary_of_redis_error(const std::string& error) {
  // A script may return any text, so only capital letters count as a code.
  return "Redis error "
         + error.substr(0,
                        error.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ"));
}

std::optional<std::string> error_of(const redisReply& reply) {
  if (reply.type != REDIS_REPLY_ERROR)
    return std::nullopt;
  return std::string{reply.str, reply.len};
}

} // namespace troupe::net::drivers
