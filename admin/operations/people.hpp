#pragma once
// People who use the dashboard, and the tokens that they log in for.

#include "actors/shards/record_board.hpp"
#include "admin/operations/api_role.hpp"

#include <boost/json/object.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin {

/// Where the records that all nodes share have them.
inline constexpr std::string_view person_records = "api/user/";

struct person {
  static constexpr std::size_t name_max = 100;   ///< bytes
  static constexpr std::size_t password_min = 8; ///< likewise

  std::string name;
  std::string hash; ///< of the password, see `auth::password_hash`
  api_role role = api_role::viewer;
  std::string description{};
  /// Changes with password and role: tokens of before are over then.
  std::string version{};
  bool has_payloads_scope = false;

  bool sees_payloads() const noexcept {
    return has_payloads_scope || role == api_role::administrator;
  }
};

std::string to_record(const person& x);
std::optional<person> person_from(std::string_view record);
/// As it is shown.
boost::json::object person_object(const person& x);

/// Takes some hundredths of a second. @returns why it is refused, or nothing.
std::string set_password(person& of, std::string_view password);
bool has_password(const person& of, std::string_view password);

/// Tokens that any node of the cluster takes: a signed text with name, version
/// and end. Thread-safe.
class login_tokens {
public:
  using clock = std::chrono::system_clock;
  static constexpr std::chrono::hours lifetime{8};

  /// @param records  outlives this.
  explicit login_tokens(actors::record_board& records) : records_(records) {}

  /// May wait, the first time in a cluster. @returns empty: no majority
  /// answers.
  std::string make(const person& of, std::int64_t now_ms);
  /// @returns whose it is; nullopt: it is none, or over.
  std::optional<person> check(std::string_view token, std::int64_t now_ms);
  /// It is refused from now on; may wait.
  void end(std::string_view token, std::int64_t now_ms);

private:
  std::string key(bool make_one);
  std::string sign(std::string_view text, std::string_view with) const;

  actors::record_board& records_;
};

} // namespace troupe::admin
