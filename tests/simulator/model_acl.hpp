#pragma once
// The ACL of simulated nodes.

#include "actors/options/access_control.hpp"
#include "tests/simulator/history.hpp"

#include <memory>
#include <string_view>
#include <vector>

namespace troupe::simulator {

/// Allows everything but each client's `member::denied`.
class model_acl final : public auth::authorizer {
public:
  explicit model_acl(const history& seen) : seen_(seen) {}

  std::string_view name() const noexcept override { return "model"; }
  bool answers_at_once() const noexcept override { return true; }
  auth::authorization_answer authorize(const auth::identity& who,
                                       const auth::request& what,
                                       const answered&) override {
    if (what.what == auth::action::subscribe)
      for (const auto& x : seen_.members)
        if (!x.denied.empty() && x.name == who.client_id
            && matches(x.denied, what.topic))
          return auth::decision::deny;
    return auth::decision::allow;
  }

private:
  const history& seen_;
};

/// @param seen  outlives the nodes.
inline std::shared_ptr<const actors::access_control>
access_with_acl(const history& seen) {
  auto access = std::make_shared<actors::access_control>();
  access->authorization = std::make_shared<const auth::authorization_chain>(
    std::vector<std::shared_ptr<auth::authorizer>>{
      std::make_shared<model_acl>(seen)},
    auth::authorization_chain::options{});
  return access;
}

} // namespace troupe::simulator
