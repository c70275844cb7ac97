#pragma once
// All authenticators, one after the other.

#include "auth/authenticator.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::auth {

/// The last word about a client.
struct chain_answer {
  authentication_answer said;
  /// The one that recognised it, for `version_of`; null: it is anonymous.
  std::shared_ptr<const authenticator> by;
  /// The name of the link that allowed, denied or failed; empty: none did.
  std::string link{};

  bool allowed() const noexcept {
    return said.what == authentication_answer::outcome::allow;
  }
};

/// The first that does not ignore a client decides. If all do, it is anonymous,
/// which is allowed only where the caller says so and only
/// - to clients that gave neither user name nor password, or
/// - to all if there is no authenticator: nothing could have known a name.
/// An authenticator that throws, or that drops its `then` without an answer,
/// fails. A failure ends the login, unless the link `ignores_errors`. Then the
/// next links may allow or deny the client, but if they all ignore it, the
/// failure is the answer. The caller has the clock, so it handles timeouts.
/// Immutable, so shared by all threads; a run outlives the chain it began on.
class authentication_chain {
public:
  using list = std::vector<std::shared_ptr<authenticator>>;
  using answered = std::function<void(chain_answer)>;

  explicit authentication_chain(list all)
    : all_(std::make_shared<const list>(std::move(all))) {}

  /// @param allow_anonymous  depends on the client's listener.
  /// @param then  called exactly once, before this returns or later, on any
  ///              thread. Its `said.what` is never `ignore`.
  void authenticate(std::shared_ptr<const credentials> what,
                    bool allow_anonymous, answered then) const;
  bool empty() const noexcept { return all_->empty(); }

private:
  std::shared_ptr<const list> all_;
};

} // namespace troupe::auth
