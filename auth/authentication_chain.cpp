#include "auth/authentication_chain.hpp"

#include "auth/lockout_name.hpp"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

namespace troupe::auth {

namespace {

using outcome = authentication_answer::outcome;
using guess = authentication_answer::guess;

/// One client's way along the chain.
class run : public std::enable_shared_from_this<run> {
public:
  run(std::shared_ptr<const authentication_chain::list> all,
      std::shared_ptr<const credentials> what, bool allow_anonymous,
      authentication_chain::answered then)
    : all_(std::move(all)),
      what_(std::move(what)),
      allow_anonymous_(allow_anonymous),
      then_(std::move(then)) {}

  void ask(std::size_t index);

  void take(std::size_t index, authentication_answer said) {
    const auto& link = (*all_)[index];
    std::string name{link->name()};
    question_ = question_ * 31 + said.question;
    if (said.what == outcome::ignore) {
      is_token_ = is_token_ || said.attempt == guess::none;
      if (said.attempt == guess::repeated)
        has_repeated_answer_ = true;
      else if (is_password_backend(name))
        has_fresh_answer_ = true;
      if (!said.detail.empty())
        ignored_ += (ignored_.empty() ? "" : "; ") + name + ": " + said.detail;
      return ask(index + 1);
    }
    if (said.what == outcome::failure && link->ignores_errors()) {
      if (!failure_)
        failure_ = chain_answer{std::move(said), nullptr, std::move(name)};
      return ask(index + 1);
    }
    const auto by = said.what == outcome::allow ? link : nullptr;
    if (by && said.who.user_name.empty() && what_->who.user_name) {
      said.who.user_name = *what_->who.user_name;
      said.who.has_unproved_name = !link->checks_user_name();
    }
    if (!said.is_tentative)
      return finish({std::move(said), by, std::move(name)});
    tentative_ = chain_answer{std::move(said), by, std::move(name)};
    ask(index + 1);
  }

private:
  void finish(chain_answer x) {
    if (is_token_)
      x.said.attempt = guess::none;
    x.said.question = question_;
    // What it holds may hold this.
    const auto then = std::exchange(then_, nullptr);
    then(std::move(x));
  }

  chain_answer nobody_knows() const {
    if (failure_)
      return *failure_;
    if (tentative_)
      return *tentative_;
    const auto is_hook = [](const auto& link) { return link->is_hook(); };
    const bool nameless = !what_->who.user_name && !what_->password;
    if (!nameless && !std::all_of(all_->begin(), all_->end(), is_hook)) {
      auto unknown = authentication_answer::wrong_password("unknown user");
      unknown.detail = ignored_;
      if (has_repeated_answer_ && !has_fresh_answer_)
        unknown.attempt = guess::repeated;
      return {std::move(unknown), nullptr};
    }
    if (!allow_anonymous_)
      return {authentication_answer::denied("anonymous is not allowed"),
              nullptr};
    account who{what_->who.user_name.value_or("")};
    return {authentication_answer::allowed(std::move(who), "anonymous"),
            nullptr};
  }

  std::shared_ptr<const authentication_chain::list> all_;
  std::shared_ptr<const credentials> what_;
  bool allow_anonymous_;
  authentication_chain::answered then_;
  std::optional<chain_answer> failure_;   ///< the first one that was ignored
  std::string ignored_;                   ///< why links ignored the client
  std::optional<chain_answer> tentative_; ///< the last one
  // What the links that ignored the client have said about its password:
  std::uint64_t question_ = 0; ///< of all links so far
  bool is_token_ = false;
  bool has_repeated_answer_ = false;
  bool has_fresh_answer_ = false; ///< from a back end
};

/// The one answer of one authenticator: the first counts, and none is a
/// failure. An answered reply no longer refers to the client.
class reply {
public:
  reply(std::shared_ptr<run> to, std::size_t index)
    : to_(std::move(to)),
      index_(index) {}
  reply(const reply&) = delete;
  reply& operator=(const reply&) = delete;
  ~reply() {
    try {
      if (!given_.test())
        give(authentication_answer::failed("it did not answer"));
    } catch (...) { // NOLINT(bugprone-empty-catch): there is nobody to tell
    }
  }

  void give(authentication_answer said) {
    if (!given_.test_and_set())
      std::exchange(to_, nullptr)->take(index_, std::move(said));
  }

private:
  std::shared_ptr<run> to_;
  std::size_t index_;
  std::atomic_flag given_;
};

void run::ask(std::size_t index) {
  if (index == all_->size())
    return finish(nobody_knows());
  const auto one = std::make_shared<reply>(shared_from_this(), index);
  try {
    if ((*all_)[index]->is_hook()) {
      auto told = std::make_shared<credentials>(*what_);
      told->is_allowed_otherwise = nobody_knows().allowed();
      what_ = std::move(told);
    }
    (*all_)[index]->authenticate(
      what_, [one](authentication_answer said) { one->give(std::move(said)); });
  } catch (...) {
    one->give(authentication_answer::failed("internal error"));
  }
}

} // namespace

void authentication_chain::authenticate(std::shared_ptr<const credentials> what,
                                        bool allow_anonymous,
                                        answered then) const {
  std::make_shared<run>(all_, std::move(what), allow_anonymous, std::move(then))
    ->ask(0);
}

} // namespace troupe::auth
