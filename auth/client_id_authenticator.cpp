#include "auth/client_id_authenticator.hpp"

#include "auth/lockout_name.hpp"

namespace troupe::auth {

namespace {

/// Names the user in `accepted` if the password is also that user's.
void prove_user_name(authenticator& users,
                     std::shared_ptr<const credentials> what,
                     authentication_answer accepted,
                     const authenticator::answered& then) {
  users.authenticate(std::move(what), [answer = std::move(accepted), then](
                                        authentication_answer of_user) mutable {
    using protocol::reason_code;
    if (of_user.reason == reason_code::success)
      answer.who.user_name = of_user.who.user_name;
    else if (of_user.reason != reason_code::bad_user_name_or_password)
      answer = std::move(of_user); // The hash was not computed.
    then(std::move(answer));
  });
}

} // namespace

client_id_authenticator::client_id_authenticator(
  const file_authenticator_options& options, password_precedence precedence,
  std::shared_ptr<user_source> clients, std::shared_ptr<authenticator> users,
  std::shared_ptr<hash_pool> pool)
  : passwords_(options, std::move(clients), std::move(pool)),
    precedence_(precedence),
    users_(std::move(users)) {}

std::string_view client_id_authenticator::name() const noexcept {
  return client_id_link;
}

void client_id_authenticator::authenticate(
  std::shared_ptr<const credentials> what, answered then) {
  const auto& who = what->who;
  if (!version_of(who.client_id))
    return then(authentication_answer::ignored("unknown Client Identifier"));
  const bool is_user = who.user_name && users_->version_of(*who.user_name);
  if (is_user && precedence_ == password_precedence::username)
    return then(authentication_answer::ignored("the user's password counts"));
  const bool tries_user = is_user && precedence_ == password_precedence::either;
  auto renamed = std::make_shared<credentials>(*what);
  renamed->who.user_name = who.client_id;
  passwords_.authenticate(
    std::move(renamed), [tries_user, what, users = is_user ? users_ : nullptr,
                         done = std::move(then)](authentication_answer answer) {
      answer.who.user_name.clear();
      if (users && answer.what == authentication_answer::outcome::allow)
        return prove_user_name(*users, what, std::move(answer), done);
      if (tries_user
          && answer.reason == protocol::reason_code::bad_user_name_or_password)
        answer = authentication_answer::ignored("wrong password");
      done(std::move(answer));
    });
}

std::optional<std::uint64_t>
client_id_authenticator::version_of(std::string_view client_id) const {
  return passwords_.version_of(client_id);
}

} // namespace troupe::auth
