#include "auth/authorization_chain.hpp"

#include "auth/acl.hpp"

#include <algorithm>
#include <atomic>
#include <exception>
#include <optional>
#include <string>
#include <utility>

namespace troupe::auth {

namespace {

/// How long a verdict holds that was reached past a failed link.
constexpr std::chrono::seconds validity_after_failure{1};

/// The answer of a link's kept rules, if it has any that are still valid.
std::optional<authorization_answer> ask_kept(const client_rights& rights,
                                             std::size_t link,
                                             const identity& who,
                                             const request& what) {
  if (rights.kept == nullptr || link >= rights.kept->size())
    return std::nullopt;
  const auto& kept = (*rights.kept)[link];
  if (!kept.rules || rights.now >= kept.expires_at)
    return std::nullopt;
  return authorization_answer{kept.rules->decide(who, what).what,
                              kept.expires_at - rights.now};
}

void keep_rules(const client_rights& rights, std::size_t link,
                const authorization_answer& answer) {
  if (rights.kept == nullptr || !answer.rules)
    return;
  if (rights.kept->size() <= link)
    rights.kept->resize(link + 1);
  // The limit also keeps the sum from overflowing.
  const validity longest = std::chrono::hours{24};
  (*rights.kept)[link] = {answer.rules,
                          rights.now + std::min(answer.valid_for, longest)};
}

} // namespace

/// What the links that were asked so far mean for the verdict.
class authorization_chain::progress {
public:
  progress(decision no_match, bool is_explicit)
    : no_match_{no_match},
      is_explicit_{is_explicit} {}

  bool allows_otherwise() const { return no_match_ == decision::allow; }

  /// @returns the verdict, or nothing if the next link is to be asked.
  std::optional<verdict> take(const authorizer& link,
                              const authorization_answer& answer) {
    valid_for_ = std::min(valid_for_, answer.valid_for);
    switch (answer.what) {
    case decision::ignore:
      if (answer.tentative != decision::ignore) {
        no_match_ = answer.tentative;
        no_match_by_ = link.name();
      }
      if (answer.has_own_allow && !is_explicit_) {
        no_match_ = decision::deny;
        no_match_by_ = "no_match";
      }
      if (answer.last_resort)
        last_resorts_.push_back({answer.last_resort, link.name()});
      return std::nullopt;
    case decision::allow:
      return verdict{decision::allow, link.name(), valid_for_};
    case decision::deny:
      return failure_.value_or(
        verdict{decision::deny, link.name(), doubtful_validity()});
    default:
      break;
    }
    const verdict failed{answer.what == decision::busy ? decision::busy
                                                       : decision::failure,
                         link.name(), validity::zero()};
    if (!link.ignores_errors())
      return failed;
    if (!failure_)
      failure_ = failed;
    valid_for_ = std::min<validity>(valid_for_, validity_after_failure);
    return std::nullopt;
  }

  /// The verdict when all links have been asked.
  verdict at_end() const {
    const auto [last, link] = ask_last_resorts();
    if (failure_ && last != decision::allow)
      return *failure_;
    if (last == decision::ignore)
      return {no_match_, no_match_by_, doubtful_validity()};
    return {last, link,
            is_failure(last) ? validity::zero() : doubtful_validity()};
  }

private:
  struct last_resort {
    std::function<decision()> decide;
    std::string_view link;
  };

  /// The first one that decides counts. A denial drops messages, so it becomes
  /// a failure if a later link might have allowed the request.
  std::pair<decision, std::string_view> ask_last_resorts() const {
    std::pair<decision, std::string_view> denial{decision::ignore, {}};
    for (const auto& one : last_resorts_) {
      const auto said = one.decide();
      if (said == decision::deny)
        denial = {said, one.link};
      else if (said != decision::ignore)
        return {denial.first == decision::deny ? decision::failure : said,
                one.link};
    }
    return denial;
  }

  /// A verdict must not outlast the outage that may have caused it.
  validity doubtful_validity() const {
    return !last_resorts_.empty()
             ? std::min<validity>(valid_for_, validity_after_failure)
             : valid_for_;
  }

  decision no_match_;
  bool is_explicit_;
  std::string_view no_match_by_ = "no_match";
  validity valid_for_ = until_acl_changes;
  std::optional<verdict> failure_; ///< the first one that was ignored
  std::vector<last_resort> last_resorts_;
};

/// A request that may outlive the call that made it.
class authorization_chain::pending
  : public std::enable_shared_from_this<pending> {
public:
  pending(std::shared_ptr<const chain> of, const identity& who,
          const request& what, progress so_far, answered then)
    : chain_{std::move(of)},
      who_{client_facts::of(who)},
      topic_{what.topic},
      what_{what},
      progress_{std::move(so_far)},
      then_{std::move(then)} {
    what_.topic = topic_;
  }

  /// Asks the links from `next` on.
  verdict run(std::size_t next, const client_rights& rights);
  /// Continues with an answer that `link` gave through its callback.
  void resume(std::size_t link, const authorization_answer& answer) noexcept {
    try {
      auto result = progress_.take(*chain_->links[link], answer);
      if (!result)
        result = run(link + 1, {});
      if (result->what != decision::later)
        then_(*result);
    } catch (const std::exception&) {
      // The caller's timeout ends the request.
      return;
    }
  }

private:
  std::shared_ptr<const chain> chain_;
  client_facts who_;
  std::string topic_;
  request what_;
  progress progress_;
  answered then_;
};

/// One link was asked: it is answered once, whoever answers or drops it.
class authorization_chain::question {
public:
  question(std::shared_ptr<pending> of, std::size_t link)
    : of_{std::move(of)},
      link_{link} {}
  question(const question&) = delete;
  question& operator=(const question&) = delete;
  ~question() { answer(decision::failure); }

  /// @returns what was asked; null if it was answered before. A link that keeps
  /// its answered question keeps nothing of it, least of all itself.
  std::shared_ptr<pending> take() noexcept {
    return done_.exchange(true) ? nullptr : std::move(of_);
  }

  /// The link's answer, after the call.
  void answer(const authorization_answer& late) noexcept {
    if (const auto of = take())
      of->resume(link_, late);
  }

private:
  std::shared_ptr<pending> of_;
  std::size_t link_;
  std::atomic<bool> done_ = false;
};

authorization_chain::verdict
authorization_chain::pending::run(std::size_t next,
                                  const client_rights& rights) {
  for (; next != chain_->links.size(); ++next) {
    auto& link = *chain_->links[next];
    auto answer = ask_kept(rights, next, who_.view(), what_);
    if (!answer) {
      what_.is_allowed_otherwise = progress_.allows_otherwise();
      const auto asked = std::make_shared<question>(shared_from_this(), next);
      try {
        answer = link.authorize(
          who_.view(), what_,
          [asked](const authorization_answer& late) { asked->answer(late); });
      } catch (...) {
        answer = authorization_answer{decision::failure};
      }
      // Either the link has called back, or will, or the question is dropped;
      // if it called back and answered as well, what it said first counts.
      if (answer->what == decision::later || !asked->take())
        return {decision::later, link.name()};
      keep_rules(rights, next, *answer);
    }
    if (const auto result = progress_.take(link, *answer))
      return *result;
  }
  return progress_.at_end();
}

authorization_chain::authorization_chain()
  : authorization_chain({}, options{}) {}

authorization_chain::authorization_chain(
  std::vector<std::shared_ptr<authorizer>> links, options how) {
  const bool waits =
    std::any_of(links.begin(), links.end(),
                [](const auto& link) { return !link->answers_at_once(); });
  chain_ = std::make_shared<const chain>(chain{std::move(links), how, waits});
}

std::string authorization_chain::rule_of(std::string_view by,
                                         const identity& who,
                                         const request& what) const {
  for (const auto& x : chain_->links)
    if (x->name() == by)
      return x->rule_of(who, what);
  return {};
}

authorization_chain::verdict
authorization_chain::authorize(const identity& who, const client_rights& rights,
                               const request& what,
                               const answered& then) const {
  if (rights.superuser)
    return {decision::allow, "superuser"};
  if (const auto* rules = rights.login_acl) {
    if (const auto found = rules->decide(who, what).what;
        found != decision::ignore)
      return {found, "login"};
    if (rules->no_match() == decision::deny)
      return {decision::deny, "login"};
  }
  progress so_far{what.needs_rule || what.is_denied_by_default ? decision::deny
                  : rights.login_acl != nullptr                ? rights.no_match
                                                : chain_->how.no_match,
                  chain_->how.is_no_match_explicit};
  for (std::size_t next = 0; next != chain_->links.size(); ++next) {
    auto& link = *chain_->links[next];
    auto answer = ask_kept(rights, next, who, what);
    if (!answer && !link.answers_at_once())
      return then ? std::make_shared<pending>(chain_, who, what, so_far, then)
                      ->run(next, rights)
                  : verdict{decision::later, link.name()};
    if (!answer)
      try {
        answer = link.authorize(who, what, {});
      } catch (...) {
        answer = authorization_answer{decision::failure};
      }
    if (const auto result = so_far.take(link, *answer))
      return *result;
  }
  return so_far.at_end();
}

} // namespace troupe::auth
