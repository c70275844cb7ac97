#pragma once
// Whether a client may do what it asks: one link of the chain that is asked.

#include "auth/identity.hpp"
#include "protocol/types.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::auth {

class acl;

enum class action : std::uint8_t { publish, subscribe };

/// One publication or one subscription.
struct request {
  action what = action::publish;
  std::string_view topic; ///< a Topic Name, or a Topic Filter without $share/
  protocol::qos qos = protocol::qos::at_most_once;
  bool retain = false; ///< of a publication
  /// The client has no CONNACK yet: this is its Will, or a subscription of the
  /// session that it resumes. A back end must not use an expired answer.
  bool connecting = false;
  /// Only a rule that names topics may allow it, and neither `no_match` nor a
  /// rule for all topics. The topics of registered devices demand that.
  bool needs_rule = false;
  /// For links that may wait: the verdict if all further links ignore it.
  bool is_allowed_otherwise = false;
  /// Any rule may allow it, but `no_match` may not. `$SYS` demands that.
  bool is_denied_by_default = false;
};

enum class decision : std::uint8_t {
  ignore, ///< no rule of mine says anything: the next one is asked
  allow,
  deny,
  later,   ///< `then` is going to be called
  failure, ///< The back end is down, too slow, or gave an invalid answer.
  busy,    ///< A failure because the back end's queue is full.
};

constexpr bool is_failure(decision what) noexcept {
  return what == decision::failure || what == decision::busy;
}

/// How long an answer may be reused, from the moment when it is given.
using validity = std::chrono::steady_clock::duration;
inline constexpr validity until_acl_changes = validity::max();

struct authorization_answer {
  /// A plain decision converts to an answer.
  authorization_answer(decision decided, validity reusable = until_acl_changes,
                       std::shared_ptr<const acl> all_rules = nullptr) noexcept
    : what{decided},
      valid_for{reusable},
      rules{std::move(all_rules)} {}

  decision what;
  /// A back end gives the time that its cache entry has left, also for
  /// `ignore`. A connection reuses the answer at most that long.
  validity valid_for;
  /// All rules that the link has for this client, or null if its answer depends
  /// on the request in another way. The connection then decides other topics by
  /// these rules for `valid_for`, without asking the link.
  std::shared_ptr<const acl> rules;
  /// Set for an `ignore` that may hide an outage, such as HTTP status 404. The
  /// chain calls it if no later link decides. It reports the outage, and
  /// returns `failure` or the expired answer that a connected client may still
  /// use.
  std::function<decision()> last_resort{};
  /// With `ignore`, an `allow` or a `deny` that replaces the chain's
  /// `no_match`.
  decision tentative = decision::ignore;
  /// With `ignore`: the link has an allow rule for this very client or user.
  bool has_own_allow = false;
};

/// Thread-safe; asked on reactors, so it never waits there.
class authorizer {
public:
  using answered = std::function<void(const authorization_answer&)>;

  virtual ~authorizer() = default;
  virtual std::string_view name() const noexcept = 0;
  /// Whether it never answers `later`. Then `then` may be empty, and the
  /// request need not be copied.
  virtual bool answers_at_once() const noexcept { return false; }
  /// Whether the next link is asked after a failure: `on_error = "ignore"`.
  virtual bool ignores_errors() const noexcept { return false; }
  /// @param then  if the answer is `later`: called once with another one, on
  ///              any thread, also before this has returned. `who` and `what`
  ///              are gone by then. Not called otherwise. Dropping it without
  ///              a call is a failure.
  virtual authorization_answer
  authorize(const identity& who, const request& what, const answered& then) = 0;
  /// Which rule of this one decides, for people, e.g. `acl.toml:12:1`; empty
  /// if it cannot say. For traces: may take its time, but does not wait.
  virtual std::string rule_of(const identity&, const request&) const {
    return {};
  }
};

} // namespace troupe::auth
