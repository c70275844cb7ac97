#pragma once
// Who asks the HTTP API, and what they may.

#include "admin/api/api_call.hpp"
#include "admin/operations/api_keys.hpp"
#include "admin/operations/people.hpp"

#include <optional>
#include <string_view>

namespace troupe::admin {

/// Whether a role may use calls of this kind.
bool may(api_role has, api_access wanted) noexcept;

/// What stands behind `scheme` in an Authorization header; nullopt: another
/// scheme.
std::optional<std::string_view> credentials_in(std::string_view header,
                                               std::string_view scheme);

/// Reading is free for programs on this machine as long as nobody has a key:
/// whether such a program asks, and neither a proxy nor a stranger's web page.
bool is_local_program(const http_request& request);

/// Checks the Authorization header. For one thread.
class api_callers {
public:
  explicit api_callers(base::token_rate of_each_key) : keys_(of_each_key) {}

  struct permission {
    api_caller who{};
    std::optional<api_result> refusal{};
  };
  /// @param counts  towards the limit of a key.
  permission check(const http_request& request, const api_call& call,
                   bool counts);

  api_keys& keys() { return keys_; }
  /// The node's records, from its start on; they outlive this.
  void begin(actors::record_board& records) {
    records_ = &records;
    tokens_.emplace(records);
  }
  login_tokens& tokens() { return *tokens_; }

private:
  permission check_key(std::string_view encoded, const api_call& call,
                       bool counts);
  permission check_token(std::string_view token);
  /// Whether nobody has a key or a password yet.
  bool nobody_is_known() const;

  actors::record_board* records_ = nullptr;
  std::optional<login_tokens> tokens_;
  api_keys keys_;
};

} // namespace troupe::admin
