// Redis: a batch is one round trip, between MULTI and EXEC. A server that is
// full so refuses all of it, and no record overtakes one that was refused.

#include "rules/connectors/connector.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/redis/redis_action.hpp"
#include "rules/connectors/redis/redis_cluster_batch.hpp"

namespace troupe::rules::connectors {
namespace {

constexpr auto redis_connector_settings = joined(
  redis_settings(true),
  std::to_array<setting>({
    {"request_timeout", setting::kind::duration,
     "How long a batch, or a health check, may take.", R"("15s")", false, "",
     100, 3'600'000},
  }),
  tls_settings, ignored("parameters.pool_size", "parameters.auto_reconnect"));

constexpr auto redis_parameters = joined(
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
      throw failure{command.kind_of(*error), *error,
                    summary_of_redis_error(*error)};
  }
  into.culprits = std::move(culprits);
  if (into.culprits.empty())
    return;
  const auto error = error_of(*replies[into.taken]).value_or("");
  throw failure{outcome::kind::rejected, error, summary_of_redis_error(error)};
}

// After a MULTI that is forbidden, a batch would be carried out at each try.
void try_transaction(redis_client& client, const patience& limit) {
  client.add({"MULTI"});
  client.add({"EXEC"});
  client.next_success(limit);
  client.next_success(limit);
}

/// @returns an array with the reply to each record.
redis_reply transact(redis_client& client, const redis_action& command,
                     std::span<const record> what, const patience& limit) {
  client.add({"MULTI"});
  for (const auto& one : what)
    client.add(one.parts);
  client.add({"EXEC"});
  client.next_success(limit);
  for (std::size_t queued = 0; queued < what.size(); ++queued)
    if (const auto error = error_of(*client.next_reply(limit)))
      throw failure{command.kind_of(*error), *error};
  auto replies = client.next_success(limit);
  if (replies->type != REDIS_REPLY_ARRAY || replies->elements != what.size())
    throw unavailable("Redis did not execute the batch");
  return replies;
}

class redis_connection final : public connection {
public:
  explicit redis_connection(const redis_connector_options& options)
    : options_{options},
      secrets_{options.secrets()} {}

  outcome check(std::stop_token stop) override {
    return connected(stop, [&](const patience& limit) {
      router_->with_each_primary(limit, try_transaction);
    });
  }

  outcome check(const action& of, std::stop_token stop) override {
    return connected(stop, [&](const patience& limit) {
      const auto& name = static_cast<const redis_action&>(of).name();
      // Not every user may ask.
      const auto reply = router_->ask({"COMMAND", "INFO", name}, {}, limit);
      if (reply->type == REDIS_REPLY_ARRAY && reply->elements == 1
          && reply->element[0]->type == REDIS_REPLY_NIL)
        throw misconfigured("Redis has no command " + cited(name));
    });
  }

  outcome send(const action& of, std::string_view, std::span<const record> what,
               std::stop_token stop) override {
    const auto& command = static_cast<const redis_action&>(of);
    if (options_.type == redis_options::topology::cluster)
      return send_to_cluster(command, what, stop);
    redis_reply replies{nullptr, freeReplyObject};
    auto result = connected(stop, [&](const patience& limit) {
      router_->with_server(router_->primary_of({}, limit), limit,
                           [&](redis_client& client, const patience&) {
                             replies = transact(client, command, what, limit);
                           });
    });
    if (!replies)
      return result;
    const auto verdict = attempt(
      [&] {
        judge(command, {replies->element, replies->elements}, result);
      },
      secrets_);
    result.what = verdict.what;
    result.reason = verdict.reason;
    result.summary = verdict.summary;
    return result;
  }

private:
  outcome send_to_cluster(const redis_action& command,
                          std::span<const record> what,
                          const std::stop_token& stop) {
    redis_cluster_batch batch{command, what};
    auto result = connected(
      stop, [&](const patience& limit) { batch.send(*router_, limit); });
    batch.describe_progress(result);
    return result;
  }

  outcome connected(const std::stop_token& stop,
                    const std::function<void(const patience&)>& work) {
    const patience limit{options_.timeout, stop};
    auto result = attempt(
      [&] {
        if (!router_)
          router_.emplace(options_, limit, try_transaction);
        work(limit);
      },
      secrets_);
    if (result.what != outcome::kind::done
        && result.what != outcome::kind::rejected)
      router_.reset();
    return result;
  }

  const redis_connector_options& options_;
  std::vector<std::string> secrets_;
  std::optional<redis_router> router_;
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
          .connector_settings = redis_connector_settings,
          .action_parameters = redis_parameters,
          .make = construct<redis_connector>};
}

} // namespace troupe::rules::connectors
