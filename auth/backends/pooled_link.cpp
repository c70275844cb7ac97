#include "auth/backends/pooled_link.hpp"

#include "protocol/hash.hpp"

namespace troupe::auth::backends {

namespace {

class pooled_authenticator final
  : public backend_authenticator,
    public std::enable_shared_from_this<pooled_authenticator> {
public:
  pooled_authenticator(std::shared_ptr<link_common> common,
                       std::shared_ptr<worker_pool> pool)
    : backend_authenticator{std::move(common)},
      pool_{std::move(pool)} {}

  void authenticate(std::shared_ptr<const credentials> login,
                    answered then) override {
    const auto& target = pool_->target();
    const bool lacks_password = target.checks_password() && !login->password;
    if (lacks_password && (login->who.user_name || !target.gates_anonymous()))
      return finish(authentication_answer::ignored("no password"), then);
    const auto who = login->who.view();
    const auto password =
      login->password ? std::string_view{*login->password} : std::string_view{};
    query asked;
    try {
      asked.values = target.render({who, password});
    } catch (const std::exception&) {
      return finish(authentication_answer::wrong_password(
                      "the credentials cannot be sent to the back end"),
                    then);
    }
    if (target.checks_password())
      asked.password = password;
    std::uint64_t question = 0;
    for (const auto& value : asked.values)
      question = protocol::hash64(value, question);
    pool_->ask_and_call(
      std::move(asked), [self = shared_from_this(), lacks_password, question,
                         done = std::move(then)](const query_result& result) {
        auto answer = login_answer_of(result);
        if (lacks_password
            && answer.what != authentication_answer::outcome::failure)
          answer = authentication_answer::ignored("no password");
        answer.question = question;
        self->finish(std::move(answer), done);
      });
  }

private:
  std::shared_ptr<worker_pool> pool_;
};

authorization_answer acl_answer_of(const query_result& result,
                                   const identity& who, const request& what,
                                   const std::weak_ptr<worker_pool>& pool) {
  if (!result.answer)
    return {result.queue_full ? decision::busy : decision::failure,
            validity::zero()};
  const auto& rules = result.answer->rules;
  authorization_answer answer{rules ? rules->decide(who, what).what
                                    : result.answer->what,
                              result.valid_for, rules};
  if (result.answer->denies_last)
    answer.last_resort = [] { return decision::deny; };
  else if (!result.answer->inconclusive.empty())
    answer.last_resort = [pool, result] {
      if (const auto running = pool.lock())
        running->report_outage(result.answer->inconclusive);
      if (!result.stale)
        return decision::failure;
      return result.stale->denies_last ? decision::deny : result.stale->what;
    };
  return answer;
}

class pooled_authorizer final : public authorizer {
public:
  pooled_authorizer(std::shared_ptr<link_common> common,
                    std::shared_ptr<worker_pool> pool)
    : common_{std::move(common)},
      pool_{std::move(pool)} {}

  std::string_view name() const noexcept override { return common_->name; }
  bool ignores_errors() const noexcept override {
    return common_->ignores_errors;
  }

  authorization_answer authorize(const identity& who, const request& what,
                                 const answered& then) override {
    query asked;
    try {
      asked.values = pool_->target().render({who, {}, &what});
    } catch (const std::exception&) {
      common_->count(decision::deny);
      return decision::deny;
    }
    auto result =
      pool_->ask(asked, !what.connecting, answer_later(who, what, then));
    if (!result)
      return decision::later;
    auto answer = acl_answer_of(*result, who, what, pool_);
    // A client that has got a right since then has it after a reconnect.
    if (result->cached_since && *result->cached_since < who.connected_at) {
      if (answer.what == decision::allow) {
        answer.rules = nullptr; // They must not deny the next topic.
      } else {
        result = pool_->ask(std::move(asked), !what.connecting,
                            answer_later(who, what, then), who.connected_at);
        if (!result)
          return decision::later;
        answer = acl_answer_of(*result, who, what, pool_);
      }
    }
    common_->count(answer.what);
    return answer;
  }

private:
  /// The handler has copies of `who` and `what`, which are only borrowed.
  result_handler answer_later(const identity& who, const request& what,
                              const answered& then) const {
    return [common = common_, pool = std::weak_ptr{pool_},
            client = client_facts::of(who), topic = std::string{what.topic},
            what, then](const query_result& result) {
      auto kept = what;
      kept.topic = topic;
      const auto answer = acl_answer_of(result, client.view(), kept, pool);
      common->count(answer.what);
      then(answer);
    };
  }

  std::shared_ptr<link_common> common_;
  std::shared_ptr<worker_pool> pool_;
};

} // namespace

void link_common::count(decision what) noexcept {
  counts_[static_cast<std::size_t>(what)].fetch_add(1,
                                                    std::memory_order_relaxed);
}

void link_common::count(const authentication_answer& answer) noexcept {
  switch (answer.what) {
  case authentication_answer::outcome::allow:
    return count(decision::allow);
  case authentication_answer::outcome::deny:
    return count(decision::deny);
  case authentication_answer::outcome::ignore:
    return count(decision::ignore);
  case authentication_answer::outcome::failure:
    return count(answer.reason == protocol::reason_code::server_busy
                   ? decision::busy
                   : decision::failure);
  }
}

void link_common::add_to(link_stats& stats) const noexcept {
  const auto count_of = [this](decision what) {
    return counts_[static_cast<std::size_t>(what)].load(
      std::memory_order_relaxed);
  };
  stats.allowed = count_of(decision::allow);
  stats.denied = count_of(decision::deny);
  stats.ignored = count_of(decision::ignore);
  stats.queue_full = count_of(decision::busy);
  stats.failed = count_of(decision::failure) + stats.queue_full;
  stats.total = stats.allowed + stats.denied + stats.ignored + stats.failed;
}

authentication_answer login_answer_of(const query_result& result) {
  if (!result.answer)
    return result.queue_full ? authentication_answer::busy()
                             : authentication_answer::failed(result.error);
  const auto& answer = *result.answer;
  if (answer.what == decision::allow)
    return authentication_answer::allowed(
      answer.who, answer.cause == reply{}.cause ? "password" : answer.cause);
  auto refusal = answer.what == decision::ignore
                   ? authentication_answer::ignored(answer.cause)
                 : answer.wrong_password
                   ? authentication_answer::wrong_password(answer.cause)
                   : authentication_answer::denied(answer.cause);
  refusal.who.user_name = answer.who.user_name; // for the lockout
  if (result.is_repeated)
    refusal.attempt = authentication_answer::guess::repeated;
  return refusal;
}

link_parts pooled_parts(purpose used_for, std::shared_ptr<link_common> common,
                        const std::shared_ptr<worker_pool>& pool) {
  link_parts parts;
  parts.pools.push_back(pool);
  if (used_for == purpose::authentication)
    parts.login =
      std::make_shared<pooled_authenticator>(std::move(common), pool);
  else
    parts.source = std::make_shared<pooled_authorizer>(std::move(common), pool);
  return parts;
}

} // namespace troupe::auth::backends
