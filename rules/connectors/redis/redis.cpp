// Redis: a batch is one round trip, between MULTI and EXEC. A server that is
// full so refuses all of it, and no record overtakes one that was refused.

#include "net/drivers/redis_client.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/redis/redis_action.hpp"

namespace troupe::rules::connectors {
namespace {

constexpr auto connector_settings = joined(
  std::to_array<setting>({
    {"parameters.redis_type", setting::kind::text,
     "Only a single server is supported, not Sentinel or Cluster.",
     R"("single")", false, "single"},
    {"parameters.server", setting::kind::text, "HOST or HOST:PORT.", "", true},
    {"parameters.database", setting::kind::integer,
     "The number of the database.", "0"},
    {"parameters.username", setting::kind::text,
     "The user name, if it is not the default user."},
    {"parameters.password", setting::kind::secret,
     "The password of that user."},
    {"request_timeout", setting::kind::duration,
     "How long a batch, or a health check, may take.", R"("15s")", false, "",
     100, 3'600'000},
  }),
  tls_settings, ignored("parameters.pool_size", "parameters.auto_reconnect"));

constexpr auto action_parameters = joined(
  std::to_array<setting>({
    {"command_template", setting::kind::texts,
     "The name of a command, then a template for each argument.", "", true},
  }),
  ignored("redis_type"));

struct redis_connector_options : redis_options {
  explicit redis_connector_options(const boost::json::object& checked)
    : redis_options{checked, "parameters."},
      timeout{duration_of(checked, "request_timeout")} {}

  std::chrono::milliseconds timeout;
};

/// Redis goes on after a command that fails within EXEC.
/// @param into  gets `taken` and `culprits`.
/// @throws failure  unless all have succeeded.
void judge(const redis_action& command, std::span<redisReply*> replies,
           outcome& into) {
  std::vector<std::size_t> culprits;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    const auto error = error_of(*replies[i]);
    if (!error)
      continue;
    culprits.push_back(i);
    into.taken = culprits.front();
    if (command.kind_of(*error) != outcome::kind::rejected)
      throw failure{command.kind_of(*error), *error};
  }
  into.culprits = std::move(culprits);
  if (!into.culprits.empty())
    throw rejected(*error_of(*replies[into.taken]));
}

class redis_connection final : public connection {
public:
  explicit redis_connection(const redis_connector_options& options)
    : options_{options} {}

  outcome check(std::stop_token stop) override {
    return connected(stop, [&](const patience& limit) { ping(limit); });
  }

  outcome check(const action& of, std::stop_token stop) override {
    return connected(stop, [&](const patience& limit) {
      const auto& name = static_cast<const redis_action&>(of).name();
      client_->add({"COMMAND", "INFO", name});
      const auto reply = client_->next_reply(limit); // not every user may ask
      if (reply->type == REDIS_REPLY_ARRAY && reply->elements == 1
          && reply->element[0]->type == REDIS_REPLY_NIL)
        throw misconfigured("Redis has no command " + cited(name));
    });
  }

  outcome send(const action& of, std::string_view, std::span<const record> what,
               std::stop_token stop) override {
    const auto& command = static_cast<const redis_action&>(of);
    redis_reply replies{nullptr, freeReplyObject};
    auto result = connected(stop, [&](const patience& limit) {
      replies = transact(command, what, limit);
    });
    if (!replies)
      return result;
    const auto verdict = attempt(
      [&] {
        judge(command, {replies->element, replies->elements}, result);
      },
      {&options_.password, 1});
    result.what = verdict.what;
    result.reason = verdict.reason;
    return result;
  }

private:
  outcome connected(const std::stop_token& stop,
                    const std::function<void(const patience&)>& work) {
    const patience limit{options_.timeout, stop};
    auto result = attempt(
      [&] {
        if (!client_)
          log_in(limit);
        work(limit);
      },
      {&options_.password, 1});
    if (result.what != outcome::kind::done)
      client_.reset();
    return result;
  }

  void log_in(const patience& limit) {
    client_.emplace(options_, limit);
    ping(limit);
  }

  // After a MULTI that is forbidden, a batch would be carried out at each try.
  void ping(const patience& limit) {
    client_->add({"MULTI"});
    client_->add({"EXEC"});
    client_->next_success(limit);
    client_->next_success(limit);
  }

  /// @returns an array with the reply to each record.
  redis_reply transact(const redis_action& command,
                       std::span<const record> what, const patience& limit) {
    client_->add({"MULTI"});
    for (const auto& one : what)
      client_->add(one.parts);
    client_->add({"EXEC"});
    client_->next_success(limit);
    for (std::size_t queued = 0; queued < what.size(); ++queued)
      if (const auto error = error_of(*client_->next_reply(limit)))
        throw failure{command.kind_of(*error), *error};
    auto replies = client_->next_success(limit);
    if (replies->type != REDIS_REPLY_ARRAY || replies->elements != what.size())
      throw unavailable("Redis did not execute the batch");
    return replies;
  }

  const redis_connector_options& options_;
  std::optional<redis_client> client_;
};

class redis_connector final : public connector {
public:
  explicit redis_connector(const boost::json::object& checked)
    : options_{checked} {}

  std::unique_ptr<connection> open() const override {
    return std::make_unique<redis_connection>(options_);
  }

  std::unique_ptr<action> make_action(const boost::json::object& parameters,
                                      std::size_t) const override {
    return std::make_unique<redis_action>(
      texts_of(parameters, "command_template"));
  }

private:
  redis_connector_options options_;
};

} // namespace

connector_type redis_type() {
  return {.name = "redis",
          .title = "Redis",
          .connector_settings = connector_settings,
          .action_parameters = action_parameters,
          .make = construct<redis_connector>};
}

} // namespace troupe::rules::connectors
