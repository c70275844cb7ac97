#include "auth/hooks/hook_access.hpp"

#include "protocol/topic.hpp"

#include <algorithm>
#include <utility>

namespace troupe::auth::hooks {

namespace {

class decision_call final : public hook_call {
public:
  explicit decision_call(std::function<void(const hook_reply&)> then)
    : then_{std::move(then)} {}
  void finish(const hook_reply& reply) override { then_(reply); }

private:
  std::function<void(const hook_reply&)> then_;
};

authentication_answer login_answer_of(const hook_reply& reply) {
  if (reply.what == hook_reply::kind::busy)
    return authentication_answer::busy();
  if (reply.what == hook_reply::kind::failed)
    return authentication_answer::failed(std::string{reply.error});
  if (!reply.has_value())
    return authentication_answer::ignored("no decision");
  account client;
  client.is_unlisted = true; // The server may accept everybody.
  auto answer = reply.is_allowed
                  ? authentication_answer::allowed(client, "hook")
                  : authentication_answer::denied("refused by a hook");
  answer.is_tentative = reply.what == hook_reply::kind::proceed;
  return answer;
}

class hook_authenticator final : public authenticator {
public:
  hook_authenticator(std::weak_ptr<hook_server> server, std::string title)
    : server_{std::move(server)},
      name_{std::move(title)} {}

  std::string_view name() const noexcept override { return name_; }
  bool is_hook() const noexcept override { return true; }
  std::optional<std::uint64_t> version_of(std::string_view) const override {
    return 0;
  }

  void authenticate(std::shared_ptr<const credentials> what,
                    answered then) override {
    const auto server = server_.lock();
    if (!server)
      return then(authentication_answer::failed("it was replaced"));
    // As a failure, this would let any client pass an ignored server.
    if (what->password && !protocol::is_valid_utf8(*what->password))
      return then(authentication_answer::denied(
        "a hook cannot check a password that is not UTF-8"));
    auto call = std::make_shared<decision_call>(
      [tell = std::move(then)](const hook_reply& reply) {
        tell(login_answer_of(reply));
      });
    call->request = {.point = hook_point::client_authenticate,
                     .client = what->who,
                     .password = what->password.value_or(""),
                     .is_allowed = what->is_allowed_otherwise};
    server->submit(std::move(call));
  }

private:
  std::weak_ptr<hook_server> server_;
  std::string name_;
};

authorization_answer acl_answer_of(const hook_reply& reply, bool needs_rule,
                                   validity valid_for) {
  if (reply.what == hook_reply::kind::busy)
    return decision::busy;
  if (reply.what == hook_reply::kind::failed)
    return decision::failure;
  if (!reply.error.empty()) // An ignored failure must not outlast its cause.
    valid_for = std::min<validity>(valid_for, std::chrono::seconds{1});
  authorization_answer answer{decision::ignore, valid_for};
  // A server cannot say whether it allows this topic or simply all.
  if (reply.has_value() && !(needs_rule && reply.is_allowed))
    (reply.what == hook_reply::kind::stop ? answer.what : answer.tentative) =
      reply.is_allowed ? decision::allow : decision::deny;
  return answer;
}

class hook_authorizer final : public authorizer {
public:
  hook_authorizer(std::weak_ptr<hook_server> server, std::string title,
                  validity valid_for)
    : server_{std::move(server)},
      name_{std::move(title)},
      valid_for_{valid_for} {}

  std::string_view name() const noexcept override { return name_; }

  authorization_answer authorize(const identity& who, const request& what,
                                 const answered& then) override {
    const auto server = server_.lock();
    if (!server)
      return decision::failure;
    auto call = std::make_shared<decision_call>(
      [then, needs_rule = what.needs_rule,
       valid_for = valid_for_](const hook_reply& reply) {
        then(acl_answer_of(reply, needs_rule, valid_for));
      });
    call->request = {.point = hook_point::client_authorize,
                     .client = client_facts::of(who),
                     .is_allowed = what.is_allowed_otherwise,
                     .what = what.what,
                     .text = std::string{what.topic}};
    server->submit(std::move(call));
    return decision::later;
  }

private:
  std::weak_ptr<hook_server> server_;
  std::string name_;
  validity valid_for_;
};

} // namespace

std::shared_ptr<authenticator>
make_hook_authenticator(std::weak_ptr<hook_server> server,
                        const std::string& name) {
  return std::make_shared<hook_authenticator>(std::move(server),
                                              "exhook:" + name);
}

std::shared_ptr<authorizer>
make_hook_authorizer(std::weak_ptr<hook_server> server, const std::string& name,
                     validity valid_for) {
  return std::make_shared<hook_authorizer>(std::move(server), "exhook:" + name,
                                           valid_for);
}

} // namespace troupe::auth::hooks
